import { ConfigError } from "../../config/parse.ts";
import { systemFiles } from "../../lib/fs/files.ts";
import { assertEquals, assertRejects } from "../../lib/testing/assert.ts";
import { checkStart } from "../../server/start_broker.ts";
import { TemporaryDirectory } from "../../tests/support/temporary_directory.ts";
import { keytabProblem, lastValidKeytab } from "./keytab.ts";

/** One entry for kafka/host@R, with a made-up key. */
const KEYTAB = "\x05\x02\0\0\0\x2f\0\x02\0\x01R\0\x05kafka\0\x04host" +
  "\0\0\0\x01\0\0\0\0\x01\0\x11\0\x100123456789abcdef";

Deno.test("a keytab that is missing, empty, invalid or for another principal fails startup", async () => {
  await using directory = await TemporaryDirectory.create();
  const path = directory.join("keytab");
  const config = {
    "listeners": "SASL_PLAINTEXT://127.0.0.1:0",
    "inter.broker.listener.name": "SASL_PLAINTEXT",
    "sasl.enabled.mechanisms": "GSSAPI",
    "listener.name.sasl_plaintext.gssapi.sasl.jaas.config":
      `Krb5LoginModule required keyTab="${path}" principal="kafka/other@R";`,
  };
  const cases = [[null, "cannot read"], ["", "empty"], ["BQIA", "not a"], [
    KEYTAB,
    "no key",
  ]] as const;
  for (const [content, message] of cases) {
    if (content !== null) await Deno.writeTextFile(path, content);
    await assertRejects(() => checkStart({ config }), ConfigError, message);
  }
  for (const principal of [null, "kafka/host", "kafka/HOST@R"]) {
    assertEquals(keytabProblem(`FILE:${path}`, principal, systemFiles), null);
  }
});

Deno.test("a keytab that ends within an entry, or is for another realm, is rejected", async () => {
  await using directory = await TemporaryDirectory.create();
  const path = directory.join("keytab");
  const isValid = (content: string) => {
    Deno.writeTextFileSync(path, content);
    return keytabProblem(path, "kafka/host@R", systemFiles) === null;
  };
  const keytab = KEYTAB.replace("host", "peer") + KEYTAB.slice(2);
  for (let i = 0; i <= keytab.length; i++) {
    assertEquals(isValid(keytab.slice(0, i)), i === keytab.length);
  }
  assertEquals(isValid(KEYTAB + KEYTAB.slice(2, 30)), false);
  assertEquals(isValid(KEYTAB.replace("R", "S")), false);
});

Deno.test("a keytab that has lost its newest key is rejected, but other keys can be removed", async () => {
  await using directory = await TemporaryDirectory.create();
  const key = (version: number) =>
    KEYTAB.slice(2).replace("\x01\0\x11", `${String.fromCharCode(version)}\0\x11`);
  const cases: [before: string, after: string, isValid: boolean][] = [
    [key(2) + key(3), key(2), false],
    [key(2) + key(3), key(3), true],
    [key(3) + key(2), key(3), true],
    [key(2) + key(3), key(1), true],
    [key(2) + key(2), key(2), true],
    [key(2) + key(3).replace("host", "peer"), key(2), true],
  ];
  for (const [i, [before, after, isValid]] of cases.entries()) {
    const path = directory.join(String(i));
    for (const entries of [before, after]) {
      Deno.writeTextFileSync(path, KEYTAB.slice(0, 2) + entries);
      lastValidKeytab(path, "client", "kafka/host@R", systemFiles);
    }
    assertEquals(keytabProblem(path, "kafka/host@R", systemFiles) === null, isValid, `case ${i}`);
  }
});
