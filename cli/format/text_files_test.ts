/** The files that users supply have the same meaning in every Unicode encoding and with every line ending. */
import { Buffer } from "node:buffer";
import { assert, assertEquals, assertRejects } from "../../lib/testing/assert.ts";
import { ArgumentError, readArguments } from "../../lib/text/args.ts";
import { TemporaryDirectory } from "../../tests/support/temporary_directory.ts";
import { DEFINITION_OPTIONS, readDefinition } from "../commands/connector/input.ts";
import { readOptionFile } from "../connection/http_credentials.ts";
import { readPassword } from "./password.ts";

const SECRET = "s3crét//#";
const JSON_CONFIG = `{"name": "c",\n"connector.class": "C", "password": "${SECRET}"}\n`;

type Reader = (path: string) => string | Promise<string>;

const readConnector = async (path: string): Promise<string> =>
  (await readDefinition(readArguments([path], DEFINITION_OPTIONS))).config.password;

const FILES: Record<string, [text: string, read: Reader]> = {
  "a password file": [`${SECRET}\n`, readPassword],
  "an API key file": [`${SECRET}\n`, (path) => readOptionFile("--api-key-file", path)],
  "a JSON connector config": [JSON_CONFIG, readConnector],
  "a connector config with comments": [`# a\n// b\n/* c\n */\n${JSON_CONFIG}`, readConnector],
  "a connector's properties file": [
    `# a\nname=c\nconnector.class = C\npassword=${SECRET}\n`,
    readConnector,
  ],
};

function savedForms(text: string): Uint8Array[] {
  return ["\n", "\r\n", "\r"].map((end) => text.replaceAll("\n", end))
    .flatMap((each) => [each, `\ufeff${each}`])
    .flatMap((
      each,
    ) => [Buffer.from(each), Buffer.from(each, "utf16le"), Buffer.from(each, "utf16le").swap16()]);
}

for (const [name, [text, read]] of Object.entries(FILES)) {
  Deno.test(`${name} is read in any Unicode encoding`, async () => {
    await using directory = await TemporaryDirectory.create();
    const path = `${directory.path}/file`;
    for (const bytes of savedForms(text)) {
      await Deno.writeFile(path, bytes);
      assertEquals(await read(path), SECRET, bytes.toHex());
    }
  });
}

Deno.test("a password in a legacy encoding is rejected without being quoted", async () => {
  await using directory = await TemporaryDirectory.create();
  const path = `${directory.path}/file`;
  await Deno.writeFile(path, Buffer.from(`password=${SECRET}`, "latin1"));
  for (const read of [readPassword, readConnector]) {
    const { message } = await assertRejects(() => read(path), ArgumentError, "save it as UTF-8");
    assert(!message.includes("s3cr"), message);
  }
});
