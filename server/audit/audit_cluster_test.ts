import { assert, assertEquals, assertRejects } from "../../lib/testing/assert.ts";
import { systemRandom } from "../../lib/random.ts";
import { authenticateClient } from "../../security/sasl/client_authentication.ts";
import { SECURED } from "../../tests/support/secured_broker.ts";
import type { WireClient } from "../../tests/support/wire_client.ts";
import { fetchRecords } from "../../tests/support/fetch_records.ts";
import { Metadata } from "../../protocol/messages/03_metadata.ts";
import { DeleteTopics } from "../../protocol/messages/20_delete_topics.ts";
import { IncrementalAlterConfigs } from "../../protocol/messages/44_incremental_alter_configs.ts";
import { CreateTopics } from "../../protocol/messages/19_create_topics.ts";
import type { Configs } from "../../tests/support/test_broker.ts";
import { TestCluster, type TestNode } from "../../tests/support/test_cluster.ts";

const PATH = "/audit/audit.log";
const POLL_MS = 50;
const POLLS_MAX = 600;

const decoder = new TextDecoder();

/** Node 1 is a dedicated controller, and the others are brokers. */
function startCluster(size: number, configsOf: (id: number) => Configs): Promise<TestCluster> {
  return TestCluster.start(size, (id) => ({
    "process.roles": id === 1 ? "controller" : "broker",
    "controller.quorum.voters": `1@${TestCluster.controllerAddress(1)}`,
    ...configsOf(id),
  }));
}

const createRequest = (name: string) => ({
  topics: [{ name, numPartitions: 1, replicationFactor: 1 }],
  timeoutMs: 5_000,
});

/** Extracts the changes and failures from audit lines. */
function summarize(lines: readonly string[]): string[] {
  return lines.map((line) => JSON.parse(line)).flatMap(
    ({ message, request, principal, topics, resources, listener }) => {
      if (message.endsWith("refused")) return [`${message} on ${listener}`];
      // Which node creates the audit topic is a race.
      if (message !== "change" || topics?.[0].name === "audit") return [];
      return [`${request} ${topics?.[0].name ?? resources[0].resourceName} ${principal}`];
    },
  );
}

function eventsInFile({ files }: TestNode): string[] {
  if (!files.exists(PATH)) return [];
  return summarize(decoder.decode(files.readFile(PATH)).trimEnd().split("\n"));
}

/** Polls the audit topic until it has `count` changes and failures. */
async function eventsInTopic({ broker }: TestNode, count: number): Promise<string[]> {
  using client = broker!.serviceHost.internalClient("test");
  let events: string[] = [];
  for (let i = 0; i < POLLS_MAX && events.length < count; i++) {
    await new Promise((resolve) => setTimeout(resolve, POLL_MS));
    if (!broker!.serviceHost.topics.has("audit")) continue;
    const { records } = await client.withRetries(() => fetchRecords(client, "audit", 0, 0));
    events = summarize(records.map(({ value }) => decoder.decode(value!)));
  }
  return events;
}

Deno.test("audit: with a dedicated controller, each change is in one file and in the topic once", async () => {
  await using cluster = await startCluster(3, () => ({
    "takhin.audit.log": PATH,
    "takhin.audit.topic": "audit",
  }));
  const [controller, broker, other] = cluster.nodes;
  const client = cluster.connect(broker);
  await client.request(CreateTopics, 7, createRequest("forwarded"));
  const configs = [{ name: "retention.ms", configOperation: 0, value: "7777" }];
  const resources = [{ resourceType: 2, resourceName: "forwarded", configs }];
  await client.request(IncrementalAlterConfigs, 1, { resources });
  await client.request(Metadata, 12, { topics: [{ name: "auto" }], allowAutoTopicCreation: true });
  await cluster.connectController(controller).request(CreateTopics, 7, createRequest("direct"));

  // An HTTP client of one broker sends a request that the other broker handles.
  const principal = { type: "User", name: "web" };
  const caller = { principal, role: "admin", host: "10.0.0.9", port: 1, clientId: "http" } as const;
  using web = broker.broker!.serviceHost.clientOf(caller);
  const remote = (await web.nodes()).find(({ id }) => id === other.id);
  assert(remote !== undefined);
  await web.sendToNode(remote, DeleteTopics, { topics: [{ name: "forwarded" }], timeoutMs: 5_000 });

  const brokerEvents = [
    "CreateTopics auto User:ANONYMOUS",
    "CreateTopics forwarded User:ANONYMOUS",
    "DeleteTopics forwarded User:web",
    "IncrementalAlterConfigs forwarded User:ANONYMOUS",
  ];
  const controllerEvents = ["CreateTopics direct User:ANONYMOUS"];
  assertEquals(
    (await eventsInTopic(broker, 5)).sort(),
    [...brokerEvents, ...controllerEvents].sort(),
  );
  assertEquals(cluster.nodes.map((node) => eventsInFile(node).sort()), [
    controllerEvents,
    brokerEvents,
    [],
  ]);
});

Deno.test("audit: the controller records a forwarded change if the broker has no audit log", async () => {
  await using cluster = await startCluster(
    2,
    (id) => ({ "takhin.audit.log": id === 1 ? PATH : "" }),
  );
  const [controller, broker] = cluster.nodes;
  await cluster.connect(broker).request(CreateTopics, 7, createRequest("t"));
  assertEquals(eventsInFile(controller), ["CreateTopics t User:ANONYMOUS"]);
});

/** A dedicated controller and a broker, with SASL and an authorizer. */
function startSecured(configsOf: (id: number) => Configs): Promise<TestCluster> {
  const jaas = "org.apache.kafka.common.security.plain.PlainLoginModule required " +
    'username="admin" password="secret" user_admin="secret" user_alice="secret";';
  return startCluster(2, (id) => ({
    ...SECURED,
    "listeners": id === 1
      ? `CONTROLLER://${TestCluster.controllerAddress(1)}`
      : "SASL_PLAINTEXT://10.0.0.1:9002",
    "listener.security.protocol.map": "CONTROLLER:SASL_PLAINTEXT,SASL_PLAINTEXT:SASL_PLAINTEXT",
    "sasl.mechanism.inter.broker.protocol": "PLAIN",
    "sasl.mechanism.controller.protocol": "PLAIN",
    "listener.name.sasl_plaintext.plain.sasl.jaas.config": jaas,
    "listener.name.controller.plain.sasl.jaas.config": jaas,
    ...configsOf(id),
  }));
}

Deno.test("audit: with an authorizer, a broker that is not the controller creates the topic", async () => {
  await using cluster = await startSecured((id) => ({
    "takhin.audit.topic": id === 1 ? "" : "audit",
  }));
  const [, broker] = cluster.nodes;
  const credentials = { mechanism: "PLAIN", user: "alice", password: "wrong" } as const;
  await assertRejects(() => authenticateClient(cluster.connect(broker), credentials, systemRandom));
  assertEquals(await eventsInTopic(broker, 1), ["login refused on SASL_PLAINTEXT"]);
});

Deno.test("audit: a dedicated controller authenticates to write its failures to the topic", async () => {
  await using cluster = await startSecured(() => ({ "takhin.audit.topic": "audit" }));
  const [controller, broker] = cluster.nodes;
  const authenticateAlice = (client: WireClient, password: string) =>
    authenticateClient(client, { mechanism: "PLAIN", user: "alice", password }, systemRandom);
  await assertRejects(() => authenticateAlice(cluster.connectController(controller), "wrong"));
  const alice = cluster.connect(broker);
  await authenticateAlice(alice, "secret");
  await alice.request(CreateTopics, 7, createRequest("t"));
  assertEquals((await eventsInTopic(broker, 3)).sort(), [
    "CreateTopics t User:alice",
    "access refused on CONTROLLER",
    "login refused on CONTROLLER",
  ]);
});
