import { assert, assertEquals } from "../../lib/testing/assert.ts";
import { systemFiles } from "../../lib/fs/files.ts";
import { systemRandom } from "../../lib/random.ts";
import { OffsetCommit } from "../../protocol/messages/08_offset_commit.ts";
import { FindCoordinator } from "../../protocol/messages/10_find_coordinator.ts";
import { authenticateClient } from "../../security/sasl/client_authentication.ts";
import {
  type AuthHeaders,
  basic,
  bearer,
  Credentials,
  plainJaas,
} from "../../tests/support/credentials.ts";
import { batchOf, produceBatch } from "../../tests/support/wire_records.ts";
import { SECURED, SecuredBroker } from "../../tests/support/secured_broker.ts";
import { type Configs, createTopic, TestBroker } from "../../tests/support/test_broker.ts";
import { TestCluster } from "../../tests/support/test_cluster.ts";
import { waitUntil } from "../../lib/testing/wait.ts";

const start = (configs: Configs = {}) =>
  TestBroker.start({ ...SECURED, ...configs }, { httpAddress: "127.0.0.1:0" });

async function get(node: Pick<TestBroker, "broker">, headers: AuthHeaders, path = "/session") {
  const response = await fetch(node.broker.httpUrl + path, { headers });
  return { status: response.status, text: await response.text() };
}

const statusOf = async (node: TestBroker, user: string, password = "p") =>
  (await get(node, basic(user, password))).status;

function withInternalListener(externalProtocol: string, configs: Configs) {
  const { "listener.name.sasl_plaintext.plain.sasl.jaas.config": _, ...secured } = SECURED;
  return TestBroker.start({
    ...secured,
    "listeners": "EXTERNAL://127.0.0.1:0,INTERNAL://127.0.0.1:0",
    "listener.security.protocol.map": `EXTERNAL:${externalProtocol},INTERNAL:SASL_PLAINTEXT`,
    "inter.broker.listener.name": "INTERNAL",
    "sasl.mechanism.inter.broker.protocol": "PLAIN",
    "listener.name.internal.plain.sasl.jaas.config": plainJaas({ node: "p", other: "p" }, "node"),
    ...configs,
  }, { httpAddress: "127.0.0.1:0" });
}

Deno.test("HTTP authentication: users of the internal listener are not accepted", async () => {
  await using node = await withInternalListener("SASL_PLAINTEXT", {
    "listener.name.external.plain.sasl.jaas.config": plainJaas({ alice: "p" }),
  });
  const statuses = ["node", "other", "alice"].map((user) => statusOf(node, user));
  assertEquals(await Promise.all(statuses), [401, 401, 200]);
  assert((await get(node, basic("other", "p"))).text.includes("takhin api-key create"));
});

Deno.test("HTTP authentication: if no other listener has users, only the inter-broker user is excluded", async () => {
  await using node = await withInternalListener("PLAINTEXT", { "initial.users": "node:p;carol:p" });
  const statuses = ["node", "other", "carol"].map((user) => statusOf(node, user));
  assertEquals(await Promise.all(statuses), [401, 200, 200]);
});

Deno.test("HTTP authentication: a cluster rejects the inter-broker user on a shared listener, with an explanation", async () => {
  await using cluster = await TestCluster.start(3, () => ({
    "listener.security.protocol.map": "PLAINTEXT:SASL_PLAINTEXT,CONTROLLER:SASL_PLAINTEXT",
    "inter.broker.listener.name": "PLAINTEXT",
    "sasl.enabled.mechanisms": "PLAIN,SCRAM-SHA-512",
    "sasl.mechanism.inter.broker.protocol": "PLAIN",
    "sasl.mechanism.controller.protocol": "PLAIN",
    "listener.name.plaintext.plain.sasl.jaas.config": plainJaas({ node: "p", voter: "p" }, "node"),
    "listener.name.controller.plain.sasl.jaas.config": plainJaas({ voter: "p" }, "voter"),
    "initial.users": "admin:p;node:scram",
    "takhin.http.address": "127.0.0.1:0",
    "connection.failed.authentication.delay.ms": "0",
  }));
  const node = { broker: cluster.nodes[0].broker! };
  assertEquals((await get(node, basic("admin", "p"))).status, 200);
  for (const attempt of ["node:p", "node:scram", "node:incorrect", "voter:p"]) {
    const [user, password] = attempt.split(":");
    const { status, text } = await get(node, basic(user, password));
    assertEquals([status, text.includes("takhin api-key create")], [401, true], attempt);
  }
  using credentials = new Credentials(node.broker);
  const key = bearer(await credentials.createKey("console", { user: "node" }));
  assertEquals((await get(node, key)).status, 200);
});

Deno.test("HTTP authentication: a single node with one listener accepts its inter-broker user", async () => {
  await using node = await start({
    "sasl.mechanism.inter.broker.protocol": "PLAIN",
    "listener.name.sasl_plaintext.plain.sasl.jaas.config": plainJaas({ admin: "p" }, "admin"),
  });
  assertEquals(await statusOf(node, "admin"), 200);
});

Deno.test("authentication: a secret in the wrong place reaches neither the log nor the response", async () => {
  await using node = await start({ "sasl.enabled.mechanisms": "PLAIN,SCRAM-SHA-256" });
  using credentials = new Credentials(node.broker);
  const key = await credentials.createKey("ci");
  const secret = key.slice(-48);
  const token = `eyJhbGciOiJub25lIn0.${"e30x".repeat(20)}.`;
  const misplaced = [
    `${key} `,
    `\t${key}\n`,
    `"${key}"`,
    key.slice(1),
    secret,
    `Bearer ${key}`,
    token,
  ];
  const responses = [];
  for (const text of misplaced) {
    for (const headers of [basic(text, ""), basic("alice", text), bearer(text.trim())]) {
      responses.push(await get(node, headers));
    }
    const attempt = { mechanism: "SCRAM-SHA-256", user: text, password: "p" };
    responses.push(
      await authenticateClient(await node.connect(), attempt, systemRandom).catch(String),
    );
  }
  const output = JSON.stringify([responses, node.logger.lines]);
  assert(output.includes("[redacted]"));
  assertEquals(new RegExp(`${secret.slice(8, 24)}|e30xe30x`).exec(output)?.[0], undefined);
});

Deno.test("HTTP authentication: guessing across usernames is limited, and a valid user still authenticates", async () => {
  await using node = await start({ "connection.failed.authentication.delay.ms": "50" });
  const guesses = Array.from({ length: 100 }, (_, i) => statusOf(node, `user-${i}`));
  await Promise.race(guesses);
  assertEquals(await statusOf(node, "alice", "alice-secret"), 200);
  assertEquals(new Set(await Promise.all(guesses)), new Set([401, 429]));
});

Deno.test("metrics and health: with an authorizer, names need DESCRIBE on the cluster", async () => {
  await using node = await start();
  using credentials = new Credentials(node.broker);
  const admin = await node.connect();
  const attempt = { mechanism: "PLAIN", user: "admin", password: "admin-secret" };
  await authenticateClient(admin, attempt, systemRandom);
  await createTopic(admin, "hidden-topic");
  await produceBatch(admin, "hidden-topic", batchOf(["a"]));
  const topics = [{
    name: "hidden-topic",
    partitions: [{ partitionIndex: 0, committedOffset: 0 }],
  }];
  await waitUntil(async () => {
    await admin.request(FindCoordinator, 4, { keyType: 0, coordinatorKeys: ["hidden-group"] });
    const response = await admin.request(OffsetCommit, 8, { groupId: "hidden-group", topics });
    return response.topics[0].partitions[0].errorCode === 0;
  });
  const monitor = bearer(await credentials.createKey("monitor", { role: "view" }));
  const named = 'consumergroup="hidden-group",topic="hidden-topic"';
  await waitUntil(async () => (await get(node, monitor, "/metrics")).text.includes(named));

  const queries = ["", "?topic=hidden-topic", "?group=hidden-group", "?name[]=kafka_log_log_size"];
  const paths = [...queries.map((query) => `/metrics${query}`), "/health", "/health/ready"];
  for (const headers of [{}, basic("alice", "alice-secret"), basic("alice", "wrong")]) {
    for (const path of paths) {
      const { status, text } = await get(node, headers, path);
      assertEquals(status, 200, path);
      assertEquals(/hidden-|__consumer_offsets|admin/.exec(text)?.[0], undefined, path);
    }
  }
  const { text } = await get(node, {}, "/metrics");
  assert(/^kafka_server_brokertopicmetrics_messagesin_total [1-9]/m.test(text));
  assert(/^kafka_coordinator_group_groupmetadatamanager_numgroups 1/m.test(text));
});

Deno.test("metrics: omitted series are reported, and the documented API key restores them", async () => {
  await using secured = await SecuredBroker.start({}, { httpAddress: "127.0.0.1:0" });
  const { node } = secured;
  await createTopic(secured.admin, "orders");
  using credentials = new Credentials(node.broker);
  const key = bearer(await credentials.createKey("prom", { role: "view", user: "prometheus" }));
  const scrape = async (headers: AuthHeaders) => {
    const { text } = await get(node, headers, "/metrics");
    return [/^takhin_metrics_restricted (\d)/m.exec(text)?.[1], text.includes('topic="orders"')];
  };
  for (const headers of [{}, key, bearer(`takhin_revoked_${"0".repeat(48)}`)]) {
    assertEquals(await scrape(headers), ["1", false]);
  }
  const warnings = node.logger.lines.filter(({ message }) => message.startsWith("omitted the"));
  assertEquals(warnings.map(({ level }) => level), ["warn"]);
  const resource = { type: "CLUSTER", name: "kafka-cluster" } as const;
  await secured.allow({ ...resource, user: "prometheus", operation: "DESCRIBE" });
  assertEquals(await scrape(key), ["0", true]);
});

Deno.test("health: with an authorizer, the message of a disk error needs DESCRIBE on the cluster", async () => {
  const files = Object.create(systemFiles);
  await using node = await TestBroker.start(SECURED, { httpAddress: "127.0.0.1:0", files });
  files.space = () => {
    throw Object.assign(new Error("EIO: hidden-topic-0"), { code: "EIO" });
  };
  const causes = [];
  for (const headers of [{}, basic("alice", "alice-secret"), basic("admin", "admin-secret")]) {
    causes.push(JSON.parse((await get(node, headers, "/health")).text).directories[0].cause);
  }
  const redacted = "I/O error; see the node's log";
  assertEquals(causes, [redacted, redacted, "EIO: hidden-topic-0"]);
});
