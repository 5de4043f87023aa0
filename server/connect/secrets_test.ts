import { BrokerConfig } from "../../config/broker_config.ts";
import { ConfigError } from "../../connect/data/errors.ts";
import { assertEquals, assertRejects } from "../../lib/testing/assert.ts";
import { TemporaryDirectory } from "../../tests/support/temporary_directory.ts";
import { Secrets } from "./secrets.ts";

function secretsWith(directories: string[], variables: string[] = []): Secrets {
  return new Secrets(
    new BrokerConfig(
      new Map([
        ["takhin.connect.secret.dirs", directories.join()],
        ["takhin.connect.secret.variables", variables.join()],
      ]),
    ),
  );
}

async function resolve(secrets: Secrets, text: string): Promise<string> {
  return (await secrets.resolve({ key: text })).key;
}

Deno.test("secrets: only files inside the listed directories are resolved", async () => {
  await using root = await TemporaryDirectory.create();
  const [allowed, sibling] = [root.join("a"), root.join("ab")];
  for (const directory of [allowed, sibling]) {
    await Deno.mkdir(directory);
    await Deno.writeTextFile(`${directory}/db`, "password=p$&${env:X}");
  }
  await Deno.symlink(`${sibling}/db`, `${allowed}/link`);
  const secrets = secretsWith([allowed]);
  assertEquals(await resolve(secrets, `<\${file:${allowed}/db:password}>`), "<p$&${env:X}>");
  assertEquals(await resolve(secrets, `\${dir:${allowed}:db}`), "password=p$&${env:X}");
  assertEquals(await resolve(secrets, "${vault:a:b} ${topic}"), "${vault:a:b} ${topic}");
  await assertRejects(() => resolve(secrets, `\${file:${allowed}/db:user}`), ConfigError, "no key");
  for (const name of ["../ab/db", "link", "missing", "."]) {
    const text = `\${dir:${allowed}:${name}}`;
    await assertRejects(() => resolve(secrets, text), ConfigError, "is not a readable file");
  }
  await assertRejects(() => resolve(secretsWith([]), `\${dir:${allowed}:db}`), ConfigError);
});

Deno.test("secrets: only the listed variables are resolved, and their values are redacted", async () => {
  Deno.env.set("SECRETS_TEST_PORT", "5432");
  Deno.env.set("SECRETS_TEST_PASSWORD", 'a "long" one\n');
  const exact = secretsWith([], ["SECRETS_TEST_P", "SECRETS_TEST_PORT"]);
  assertEquals(await resolve(exact, "${env:SECRETS_TEST_PORT}"), "5432");
  await assertRejects(() => resolve(exact, "${env:SECRETS_TEST_PASSWORD}"), Error, "not listed");

  const secrets = secretsWith([], ["SECRETS_TEST_*"]);
  await assertRejects(() => resolve(secrets, "${env:SECRETS_TEST_X}"), Error, "has no variable");
  await resolve(secrets, "${env:SECRETS_TEST_PORT}${env:SECRETS_TEST_PASSWORD}");
  assertEquals(
    secrets.redact('db:5432 154321 xa "long" onex a \\"long\\" one a%20%22long%22%20one'),
    "db:[hidden] 154321 x[hidden]x [hidden] [hidden]",
  );
  assertEquals(
    secrets.redactValue({ name: "5432", items: [{ errors: ["port 5432"] }] }, ["errors"]),
    { name: "5432", items: [{ errors: ["port [hidden]"] }] },
  );
});
