import { relative, resolve } from "node:path";
import { assert, assertEquals } from "../../lib/testing/assert.ts";
import { testdataPath } from "../../lib/testing/testdata.ts";
import { TemporaryDirectory } from "../../tests/support/temporary_directory.ts";
import { TestBroker } from "../../tests/support/test_broker.ts";
import { lines, runWith } from "../testing/run.ts";

async function configHome() {
  const home = await TemporaryDirectory.create();
  const takhin = (...args: string[]) =>
    runWith({ environment: { XDG_CONFIG_HOME: home.path } }, ...args);
  return {
    takhin,
    profile: (...args: string[]) => takhin("profile", ...args),
    directory: home.join("takhin/profiles"),
    async write(name: string, text: string): Promise<string> {
      await Deno.writeTextFile(home.join(name), text);
      return home.join(name);
    },
    [Symbol.asyncDispose]: () => home[Symbol.asyncDispose](),
  };
}

Deno.test("profile: create, use, list, set and delete", async () => {
  await using home = await configHome();
  const { profile } = home;
  assertEquals((await profile("current")).code, 1);
  assertEquals((await profile("create", "a", "-b", "a:1", "--tls", "--http", "a:2/")).code, 0);
  assertEquals((await profile("create", "b", "-b", "b:1,b:2")).code, 0);
  assertEquals((await profile("current")).code, 1, "creating a profile does not select it");
  assertEquals((await profile("use", "b")).out, "Using profile b (b:1,b:2).\n");
  assertEquals(lines((await profile("list")).out), [
    "CURRENT  NAME  BOOTSTRAP-SERVERS  SECURITY   HTTP",
    "         a     a:1                SSL        http://a:2",
    "*        b     b:1,b:2            PLAINTEXT  -",
  ]);
  await profile("set", "a", "-c", "client.id=ci", "--delete-config", "takhin.http.url");
  assertEquals(JSON.parse((await profile("show", "a", "--json")).out).properties, {
    "bootstrap.servers": "a:1",
    "security.protocol": "SSL",
    "client.id": "ci",
  });
  await profile("use", "--none");
  assertEquals((await profile("current")).code, 1);
  await profile("use", "b");
  assertEquals((await profile("current")).out, "b\n");
  assertEquals((await profile("delete", "b")).code, 0);
  assertEquals((await profile("current")).code, 1);
  assertEquals(Array.from(Deno.readDirSync(home.directory), ({ name }) => name), ["a.properties"]);
});

Deno.test("profile: TLS and SCRAM settings work, and the secrets stay private", async () => {
  const secret = String.raw`s3cret"\é#`;
  await using node = await TestBroker.start({
    "listeners": "SASL_SSL://127.0.0.1:0",
    "inter.broker.listener.name": "SASL_SSL",
    "sasl.enabled.mechanisms": "SCRAM-SHA-512",
    "initial.users": `alice:${secret}`,
    "ssl.keystore.type": "PEM",
    "ssl.keystore.location": testdataPath("tls/server.pem"),
  });
  await using home = await configHome();
  const { profile, takhin, write } = home;
  const created = await profile(
    ...["create", "p", "-b", `localhost:${node.port}`, "--use"],
    ...["--tls-ca-file", relative(Deno.cwd(), testdataPath("tls/ca.crt"))],
    ...["--user", "alice", "--password-file", await write("password", `${secret}\r\n`)],
    ...["--http", "https://h", "--api-key-file", await write("key", "s3cret-key\n")],
  );
  assertEquals([created.code, created.err], [0, ""]);
  assertEquals(await takhin("topic", "list"), { code: 0, out: "", err: "" });
  const path = `${home.directory}/p.properties`;
  assertEquals((await profile("create", "copy", "--command-config", path)).code, 0);
  assertEquals((await takhin("topic", "list", "--profile", "copy")).code, 0);

  await Deno.writeTextFile(path, "basic.auth.user.info=u:s3cret\n", { append: true });
  for (const args of [["show"], ["show", "--json"], ["list"], ["list", "--json"]]) {
    const { code, out, err } = await profile(...args);
    assert(code === 0 && !(out + err).includes("s3cret"), out + err);
  }
  const { properties } = JSON.parse((await profile("show", "--json")).out);
  assertEquals(properties["ssl.truststore.location"], resolve(testdataPath("tls/ca.crt")));
  if (Deno.build.os === "windows") return; // Windows has no mode bits.
  const modes = [path, home.directory].map((each) => Deno.statSync(each).mode! & 0o777);
  assertEquals(modes, [0o600, 0o700]);
  await Deno.chmod(path, 0o644);
  assert((await takhin("topic", "list")).err.includes("every user can read it"));
});

Deno.test("profile: invalid input is rejected and changes nothing", async () => {
  await using home = await configHome();
  const { profile, write } = home;
  await profile("create", "p", "-b", "a:1");
  const typo = await write("typo.properties", "security.protocl=SSL\n");
  const cases: [args: string[], expected: string][] = [
    [["create", "../x", "-b", "a:1"], "not a valid profile name"],
    [["create", "P", "-b", "b:1"], "profile p already exists"],
    [["create", "q"], "bootstrap.servers is missing"],
    [["set", "p"], "nothing to change"],
    [["set", "q", "--tls"], "profile q not found"],
    [["set", "p", "-b", '"a:1"'], "the quotes are part of the value"],
    [["set", "p", "-b", "a"], "host:port"],
    [["set", "p", "--tls-ca-file", "/does/not/exist"], "/does/not/exist"],
    [["set", "p", "--ca-file", typo], "use --tls-ca-file"],
    [["set", "p", "--http", "https://u:s3cret@h"], "without a user or password"],
    [["set", "p", "--command-config", typo], "would be plaintext"],
    [["set", "p", "-c", "s3cret"], "expected KEY=VALUE"],
    [["set", "p", "-c", "client.ids=x"], "did you mean client.id?"],
    [["set", "p", "--password-file", typo], "requires --user"],
    [["set", "p", "--user", "u", "--sasl-mechanism", "GSSAPI"], "does not work with GSSAPI"],
    [["set", "p", "--delete-config", "client.id"], "does not set client.id"],
    [["use", "q"], "profile q not found"],
    [["delete", "q"], "profile q not found"],
  ];
  for (const [args, expected] of cases) {
    const { code, err } = await profile(...args);
    assert(code === 2 && err.includes(expected) && !err.includes("s3cret"), `${args}: ${err}`);
  }
  assertEquals(
    Deno.readTextFileSync(`${home.directory}/p.properties`),
    "bootstrap.servers=a\\:1\n",
  );
  assertEquals([...Deno.readDirSync(home.directory)].length, 1);
});

Deno.test("profile: a corrupt profile is reported with its line, and can be repaired", async () => {
  await using home = await configHome();
  const { profile, takhin } = home;
  await profile("create", "p", "-b", "a:1", "--use");
  await Deno.writeTextFile(`${home.directory}/p.properties`, "# Edited\nbootstrap.servers=a\n");
  for (const { code, err } of [await takhin("topic", "list"), await profile("list")]) {
    assert(code !== 0 && err.includes("p.properties:2: bootstrap.servers"), err);
  }
  assertEquals((await profile("set", "p", "-b", "a:1")).code, 0);
  assertEquals((await profile("list")).code, 0);
});
