import { basic } from "../../support/credentials.ts";
import { TestBroker } from "../../support/test_broker.ts";
import { run } from "../../../cli/testing/run.ts";
import { setPassword } from "../../../client/admin/scram_passwords.ts";
import { assertEquals } from "../../../lib/testing/assert.ts";
import { systemRandom } from "../../../lib/random.ts";
import { authenticateClient } from "../../../security/sasl/client_authentication.ts";
import { CONSOLE } from "../../../services/console/mount.ts";

const MECHANISMS = ["SCRAM-SHA-256", "SCRAM-SHA-512"];

const start = () =>
  TestBroker.start({
    "listeners": "SASL_PLAINTEXT://127.0.0.1:0",
    "inter.broker.listener.name": "SASL_PLAINTEXT",
    "sasl.enabled.mechanisms": MECHANISMS.join(),
    "initial.users": "admin:old",
    "takhin.http.auth": "required",
    "connection.failed.authentication.delay.ms": "0",
  }, { httpAddress: "127.0.0.1:0", mounts: [CONSOLE] });

/** The mechanisms by which admin can authenticate with this password. */
async function acceptedMechanisms(node: TestBroker, password: string): Promise<string[]> {
  const accepted: string[] = [];
  for (const mechanism of MECHANISMS) {
    await authenticateClient(
      await node.connect(),
      { mechanism, user: "admin", password },
      systemRandom,
    )
      .then(() => accepted.push(mechanism), () => {});
  }
  return accepted;
}

Deno.test("users: changing or removing your own user affects every mechanism", async () => {
  await using node = await start();
  const send = async (method: string, password: string, body?: object) => {
    const response = await fetch(`${node.broker.httpUrl}/api/v1/users/admin`, {
      method,
      headers: { ...basic("admin", password), "content-type": "application/json" },
      body: JSON.stringify(body),
    });
    await response.body?.cancel();
    return response.status;
  };
  let old = "old";
  for (const mechanism of [undefined, ...MECHANISMS]) {
    const password = `new-${mechanism}`;
    assertEquals(await send("PUT", old, { password, mechanism }), 200);
    assertEquals([await acceptedMechanisms(node, old), await acceptedMechanisms(node, password)], [
      [],
      MECHANISMS,
    ]);
    assertEquals(await send("PUT", old, { password }), 401);
    old = password;
  }
  assertEquals(await send("DELETE", old), 200);
  assertEquals(await acceptedMechanisms(node, old), []);
});

Deno.test("users: the commands change and remove the user that they authenticate as", async () => {
  await using node = await start();
  const [config, passwordFile] = ["client.properties", "password"].map((f) =>
    `${node.directory}.${f}`
  );
  const user = async (mechanism: string, password: string, ...args: string[]) => {
    const module = "org.apache.kafka.common.security.scram.ScramLoginModule";
    const properties = [
      `bootstrap.servers=127.0.0.1:${node.port}`,
      "security.protocol=SASL_PLAINTEXT",
      `sasl.mechanism=${mechanism}`,
      `sasl.jaas.config=${module} required username="admin" password="${password}";`,
    ];
    await Deno.writeTextFile(config, properties.join("\n"));
    const { code, err } = await run("user", ...args, "--command-config", config);
    assertEquals([code, err], [0, ""]);
  };
  try {
    await Deno.writeTextFile(passwordFile, "new\n");
    await user(MECHANISMS[0], "old", "add", "admin", "--password-file", passwordFile);
    assertEquals([await acceptedMechanisms(node, "old"), await acceptedMechanisms(node, "new")], [
      [],
      MECHANISMS,
    ]);
    await user(MECHANISMS[1], "new", "remove", "admin");
    assertEquals(await acceptedMechanisms(node, "new"), []);
  } finally {
    for (const path of [config, passwordFile]) await Deno.remove(path);
  }
});

Deno.test("users: setting a password for one mechanism never leaves the other without a credential", async () => {
  await using node = await start();
  using cluster = node.broker.serviceHost.internalClient("test");
  const send = cluster.request.bind(cluster);
  const deletions: unknown[] = [];
  cluster.request = (api, body, ...rest) => {
    if ("deletions" in body) deletions.push(body.deletions);
    return send(api, body, ...rest);
  };
  await setPassword(cluster, "admin", "old", { mechanism: MECHANISMS[1] });
  // Clients treat a failed authentication as fatal, however short the gap is.
  assertEquals(deletions, []);
  assertEquals(await acceptedMechanisms(node, "old"), MECHANISMS);
});
