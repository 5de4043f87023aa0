import { assertEquals } from "../../lib/testing/assert.ts";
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
