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
  const allowed = root.join("a");
  const sibling = root.join("ab");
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

Deno.test("secrets: a value with 250,000 unclosed variables stays as it is", async () => {
  // A quadratic scan of this value takes a quarter of an hour.
  const text = "${a:b}" + "${a:".repeat(250_000);
  assertEquals(await resolve(secretsWith([]), text), text);
});

Deno.test("secrets: repetitions of a variable count toward the resolved size", async () => {
  await using root = await TemporaryDirectory.create();
  await Deno.writeTextFile(root.join("large"), "x".repeat(200_000));
  const secrets = secretsWith([root.path]);
  const variable = `\${dir:${root.path}:large}`;
  assertEquals((await resolve(secrets, variable.repeat(5))).length, 1_000_000);
  const config = { a: variable.repeat(3), b: variable.repeat(3) };
  await assertRejects(() => secrets.resolve(config), ConfigError, "may resolve to at most");
});

Deno.test("secrets: a prefix does not cover the node's own variables, but a full name does", async () => {
  const variables = {
    AWS_SECRETS_TEST: "a",
    APP_KEYSTORE: "store",
    APP_JAAS: "jaas",
    APP_DB: "db",
  };
  using cleanup = new DisposableStack();
  for (const [name, value] of Object.entries(variables)) {
    Deno.env.set(name, value);
    cleanup.defer(() => Deno.env.delete(name));
  }
  const secrets = new Secrets(
    new BrokerConfig(
      new Map([
        ["takhin.connect.secret.variables", "A*"],
        ["ssl.keystore.password", "store"],
        ["listener.name.x.plain.sasl.jaas.config", 'M required username="db" password="jaas";'],
      ]),
    ),
  );
  for (const name of ["AWS_SECRETS_TEST", "APP_KEYSTORE", "APP_JAAS"]) {
    await assertRejects(() => resolve(secrets, `\${env:${name}}`), ConfigError, "node's own");
  }
  assertEquals(await resolve(secrets, "${env:APP_DB}"), "db");
  assertEquals(
    await resolve(secretsWith([], ["AWS_SECRETS_TEST"]), "${env:AWS_SECRETS_TEST}"),
    "a",
  );
});

Deno.test("secrets: a prefix does not cover the credentials of the store's cloud", async () => {
  const urls = {
    AZURE_STORAGE_KEY: "az://logs",
    AZURE_STORAGE_SAS_TOKEN: "az://logs",
    AZURE_FEDERATED_TOKEN_FILE: "az://logs",
    GOOGLE_APPLICATION_CREDENTIALS: "gs://logs",
  };
  const secretsOf = (url: string) =>
    new Secrets(
      new BrokerConfig(
        new Map([
          ["takhin.connect.secret.variables", "AZURE_*,GOOGLE_*"],
          ["takhin.remote.url", url],
        ]),
      ),
    );
  for (const [name, url] of Object.entries(urls)) {
    using cleanup = new DisposableStack();
    Deno.env.set(name, "value");
    cleanup.defer(() => Deno.env.delete(name));
    const reference = `\${env:${name}}`;
    await assertRejects(() => resolve(secretsOf(url), reference), ConfigError, "node's own");
    assertEquals(await resolve(secretsOf("s3://logs"), reference), "value");
  }
});

Deno.test("secrets: literal credentials in keys, URLs and headers are redacted", () => {
  const secrets = secretsWith([]);
  secrets.hideLiterals({
    "database.password": "one",
    "http.headers.authorization": "Bearer two",
    "http.url": "https://user:thr%65e@host/?access_token=four&page=five",
    "http.headers.additional": "x-key:sixsixsix,x-debug:true",
  });
  assertEquals(
    secrets.redact("one two three four sixsixsix five true user"),
    "[hidden] ".repeat(5) + "five true user",
  );
});
