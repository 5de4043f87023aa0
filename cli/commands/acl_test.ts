import { assertEquals, assertMatch } from "../../lib/testing/assert.ts";
import { SecuredBroker } from "../../tests/support/secured_broker.ts";
import { lines, run } from "../testing/run.ts";

const MODULE = "org.apache.kafka.common.security";

Deno.test("user and acl commands: add, list and remove users and ACLs", async () => {
  await using secured = await SecuredBroker.start({
    "sasl.enabled.mechanisms": "PLAIN,SCRAM-SHA-256",
  });
  const directory = await Deno.makeTempDir();
  const as = async (user: string, password: string, mechanism: string, ...command: string[]) => {
    const path = `${directory}/${user}.properties`;
    const module = mechanism === "PLAIN" ? "plain.PlainLoginModule" : "scram.ScramLoginModule";
    await Deno.writeTextFile(
      path,
      `security.protocol=SASL_PLAINTEXT\nsasl.mechanism=${mechanism}\n` +
        `sasl.jaas.config=${MODULE}.${module} required username="${user}" password="${password}";\n`,
    );
    const connectArgs = ["-b", `127.0.0.1:${secured.node.port}`, "--command-config", path];
    return await run(...command, ...connectArgs);
  };
  const admin = (...command: string[]) => as("admin", "admin-secret", "PLAIN", ...command);
  const carol = (...command: string[]) => as("carol", "c-pw", "SCRAM-SHA-256", ...command);
  try {
    await Deno.writeTextFile(`${directory}/password`, "c-pw\n");
    const added = await admin("user", "add", "carol", "--password-file", `${directory}/password`);
    assertEquals(added, { code: 0, out: "Set the password of user carol.\n", err: "" });
    assertEquals((await admin("user", "list")).out, "carol\n");
    await admin("topic", "create", "orders");
    assertEquals((await carol("topic", "list")).out, "");
    const acl = ["carol", "read,describe-configs", "--topic", "ord", "--prefix"];
    assertEquals((await admin("acl", "add", ...acl)).out, "Added 2 ACLs.\n");
    assertEquals((await carol("topic", "list")).out, "orders\n");
    assertEquals(lines((await admin("acl", "list")).out), [
      "PRINCIPAL   PERMISSION  OPERATION         RESOURCE  NAME    HOST",
      "User:carol  allow       describe-configs  Topic     ord...  *",
      "User:carol  allow       read              Topic     ord...  *",
    ]);
    assertEquals((await admin("acl", "remove", ...acl)).out, "Removed 2 ACLs.\n");
    assertEquals((await carol("topic", "list")).out, "");
    await admin("user", "remove", "carol");
    assertEquals((await carol("topic", "list")).code, 1);
    const bad = await admin("acl", "add", "carol", "look", "--topic", "t");
    assertEquals([bad.code, bad.err.includes('"look"; expected one of all, read, write')], [
      2,
      true,
    ]);
  } finally {
    await Deno.remove(directory, { recursive: true });
  }
});

Deno.test("acl commands: every resource and host applies, and impossible names are reported", async () => {
  await using secured = await SecuredBroker.start({ "sasl.enabled.mechanisms": "PLAIN" });
  const path = await Deno.makeTempFile();
  using _ = { [Symbol.dispose]: () => Deno.removeSync(path) };
  await Deno.writeTextFile(
    path,
    "security.protocol=SASL_PLAINTEXT\nsasl.mechanism=PLAIN\nsasl.jaas.config=" +
      `${MODULE}.plain.PlainLoginModule required username="admin" password="admin-secret";\n`,
  );
  const acl = (line: string) =>
    run("acl", ...line.split(" "), `-b127.0.0.1:${secured.node.port}`, "--command-config", path);
  const all = "ann describe --deny --prefix=no --topic a --topic b --topic a --group g --group h " +
    "--transactional-id x --transactional-id y --host 10.0.0.1 --host 10.0.0.2";
  assertEquals(await acl(`add ${all}`), { code: 0, out: "Added 12 ACLs.\n", err: "" });
  assertEquals(JSON.parse((await acl(`remove ${all} --dry-run --json`)).out).matching.length, 12);
  assertEquals(await acl(`remove ${all}`), { code: 0, out: "Removed 12 ACLs.\n", err: "" });
  assertMatch((await acl("remove ann read --topic a")).err, /no ACL matches/);
  for (const name of ["a,b", "a*", "* --prefix"]) {
    assertEquals((await acl(`add ann read --topic ${name}`)).code, 2, name);
    assertEquals((await acl(`remove ann read --topic ${name}`)).code, 2, name);
    assertMatch((await acl(`add ann read --group ${name}`)).err, /^Warning: --group/);
  }
  assertMatch((await acl("add ann,bob read --topic *")).err, /one user/);

  for (const principal of ["User:*", "ApiKey:ci", "User:Group:a"]) {
    assertEquals((await acl(`add ${principal} read --topic t`)).err, "");
  }
  assertEquals((await acl("list")).err, "");
  for (const principal of ["Group:payments", "Group:sales", "user:alice", "Users:a"]) {
    const { code, out, err } = await acl(`add ${principal} read,write --topic t --json`);
    assertEquals([code, Object.keys(JSON.parse(out)), lines(err).length], [0, ["added"], 1]);
    assertMatch(err, new RegExp(`^Warning: .*"${principal.split(":")[0]}".*DENY denies nothing`));
  }
  const { code, out, err } = await acl("list --json");
  assertEquals([code, err.match(/"\w+"/g)], [0, ['"Group"', '"Users"', '"user"']]);
  for (const line of lines(out)) assertEquals(Object.keys(JSON.parse(line)).length, 6);

  // Write does not apply to a group, but each operation and resource has a DENY that does.
  assertEquals((await acl("add ann read,write --deny --topic t --group g")).out, "Added 3 ACLs.\n");
  const partial = await acl("add ann read --deny --topic t --cluster");
  assertEquals(partial.code, 1);
  assertMatch(partial.err, /^Only the valid ACLs were added.*READ does not apply/s);
});
