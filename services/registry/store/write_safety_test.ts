import { until } from "../../../lib/testing/wait.ts";
import type { Broker } from "../../../server/broker.ts";
import { internalsOf } from "../../../tests/sim/core/internals.ts";
import { SecuredBroker } from "../../../tests/support/secured_broker.ts";
import { TestBroker } from "../../../tests/support/test_broker.ts";
import { TestCluster } from "../../../tests/support/test_cluster.ts";
import { requireNoError } from "../../../client/cluster.ts";
import { fetchRecords } from "../../../tests/support/fetch_records.ts";
import { alterConfigs, topicResource, writeConfigs } from "../../../client/admin/configs.ts";
import { reservedSchemaIdOf } from "../../../cluster/image/used_schema_ids.ts";
import { DeleteTopics } from "../../../protocol/messages/20_delete_topics.ts";
import { assert, assertEquals, assertMatch, assertRejects } from "../../../lib/testing/assert.ts";
import { DescribeConfigs } from "../../../protocol/messages/32_describe_configs.ts";
import { IncrementalAlterConfigs } from "../../../protocol/messages/44_incremental_alter_configs.ts";
import { type MetadataRecord, metadataRecord } from "../../../protocol/metadata_records/mod.ts";
import { setMode } from "../core/configuring.ts";
import { RegistryError } from "../core/errors.ts";
import { Registration } from "../core/registering.ts";
import { Registry, sharedRegistry } from "../registry.ts";

const TOPIC = "_schemas";
const TOPIC_RESOURCE = 2;

const register = ({ serviceHost }: Broker, subject: string, name: string, id?: number) =>
  registerWith(sharedRegistry(serviceHost), subject, name, id);

async function registerWith(registry: Registry, subject: string, name: string, id?: number) {
  const text = JSON.stringify({ type: "enum", name, symbols: ["A"] });
  const schema = { type: "AVRO", text, references: [], metadata: null, ruleSet: null, id };
  const registered = await registry.change(({ state, parser }) =>
    new Registration(state, parser).register(subject, schema, { normalize: false, force: true })
  );
  return registered.id;
}

/** Writes metadata as earlier versions did, without the controller's checks. */
async function writeMetadata(broker: Broker, ...records: MetadataRecord[]): Promise<void> {
  await internalsOf(broker).metadata.controller.submit(() => ({ records, response: null }));
}

const policyRecord = (resourceName: string, value: string | null) =>
  metadataRecord("ConfigRecord", 0, {
    resourceType: TOPIC_RESOURCE,
    resourceName,
    name: "cleanup.policy",
    value,
  });

async function configOf(broker: Broker, resourceName: string, key: string) {
  using client = broker.serviceHost.internalClient("test");
  const resources = [{ resourceType: TOPIC_RESOURCE, resourceName, configurationKeys: [key] }];
  return (await client.request(DescribeConfigs, { resources })).results[0].configs[0]?.value;
}

async function setConfig(broker: Broker, resourceName: string, name: string, value: string) {
  using client = broker.serviceHost.internalClient("test");
  const configs = [{ name, value, configOperation: 0 }];
  const resources = [{ resourceType: TOPIC_RESOURCE, resourceName, configs }];
  const { responses } = await client.request(IncrementalAlterConfigs, { resources });
  requireNoError(responses[0].errorCode, responses[0].errorMessage);
}

async function autoCreate(broker: Broker, topic: string): Promise<void> {
  using client = broker.serviceHost.internalClient("test");
  await until(async () => (await client.metadata([topic], true)).topics[0].errorCode === 0);
}

const UNPROTECTED = { "takhin.internal.topics.protect": "false" };
const HTTP = { "takhin.http.address": "127.0.0.1:0" };

async function problemCodes({ httpUrl }: Broker): Promise<string[]> {
  const health: { problems: { code: string }[] } = await (await fetch(`${httpUrl}/health`)).json();
  return health.problems.map(({ code }) => code).filter((code) => code.startsWith("internalTopic"));
}

Deno.test("_schemas: Metadata creates it compacted and with one partition", async () => {
  await using node = await TestBroker.start({ "num.partitions": "3" });
  await autoCreate(node.broker, TOPIC);
  assertEquals(await configOf(node.broker, TOPIC, "cleanup.policy"), "compact");
  assertEquals(node.broker.serviceHost.topics.get(TOPIC)!.partitions.length, 1);
  assertEquals(await register(node.broker, "orders", "A"), 1);
});

Deno.test("internal topics: a node repairs an unsafe policy and reports it in /health", async () => {
  await using node = await TestBroker.start({ ...HTTP, "offsets.topic.num.partitions": "1" });
  const { broker } = node;
  for (const topic of [TOPIC, "__consumer_offsets"]) await autoCreate(broker, topic);
  assertEquals(await problemCodes(broker), []);
  await writeMetadata(broker, policyRecord(TOPIC, null));
  await setConfig(broker, "__consumer_offsets", "cleanup.policy", "compact,delete");
  await until(() => node.logger.of("internal topic was repaired").length === 2);
  assertEquals(await configOf(broker, TOPIC, "cleanup.policy"), "compact");
  assertEquals(await configOf(broker, "__consumer_offsets", "cleanup.policy"), "compact");
  assertEquals(await problemCodes(broker), ["internalTopicRepaired", "internalTopicRepaired"]);
});

Deno.test("internal topics: a node with an authorizer repairs a topic that it finds at startup", async () => {
  await using secured = await SecuredBroker.start({ "log.cleanup.policy": "compact" });
  const { node } = secured;
  await autoCreate(node.broker, "audit");
  await node.restart({ configs: { "takhin.audit.topic": "audit" } });
  await until(() => node.logger.of("internal topic was repaired").length === 1);
  assertEquals(await configOf(node.broker, "audit", "cleanup.policy"), "delete");
  assertEquals(await configOf(node.broker, "audit", "retention.ms"), "-1");
});

Deno.test("internal topics: a broker repairs an audit topic that the dedicated controller does not know", async () => {
  await using cluster = await TestCluster.start(2, (id) => ({
    "process.roles": id === 1 ? "controller" : "broker",
    "controller.quorum.voters": `1@${TestCluster.controllerAddress(1)}`,
    "takhin.audit.topic": id === 1 ? "" : "audit",
  }));
  const [, { broker, logger }] = cluster.nodes;
  await autoCreate(broker!, "audit");
  await setConfig(broker!, "audit", "cleanup.policy", "compact");
  await until(() => logger.of("internal topic was repaired").length === 1);
  assertEquals(await configOf(broker!, "audit", "cleanup.policy"), "delete");
});

Deno.test("_schemas: a dedicated controller and a broker both register, with a reported single replica", async () => {
  await using cluster = await TestCluster.start(3, (id) => ({
    "process.roles": id === 1 ? "controller" : "broker",
    "controller.quorum.voters": `1@${TestCluster.controllerAddress(1)}`,
    "offsets.topic.replication.factor": id === 2 ? "1" : "2",
    ...HTTP,
  }));
  const [controller, first, second] = cluster.nodes.map(({ broker }) => broker!);
  await until(() =>
    cluster.nodes.every(({ broker }) =>
      internalsOf(broker!).metadata.loader.image.brokers.size === 2
    )
  );
  assertEquals(await register(first, "A", "A"), 1);
  await until(() => second.serviceHost.topics.has(TOPIC));
  assertEquals(await register(controller, "B", "B"), 2);
  assertEquals(await problemCodes(first), []);
  assertEquals(await problemCodes(second), ["internalTopicNotReplicated"]);
});

Deno.test("_schemas: a principal without DescribeConfigs can register", async () => {
  await using secured = await SecuredBroker.start(UNPROTECTED);
  const { serviceHost } = secured.node.broker;
  await register(secured.node.broker, "A", "A");
  await secured.allow(
    ...(["READ", "WRITE"] as const).map((operation) => ({
      operation,
      name: TOPIC,
    })),
  );
  const principal = { type: "User", name: "alice" };
  const caller = { principal, role: "admin", host: "127.0.0.1", port: 1, clientId: "cli" } as const;
  const { clock, scheduler, logger } = serviceHost;
  const connect = () => serviceHost.clientOf(caller);
  const registry = new Registry({ connect, clock, scheduler, logger, replicationFactor: () => -1 });
  serviceHost.share(registry);
  assertEquals(await registerWith(registry, "B", "B"), 2);
  await deleteSchemas(secured.node.broker);
  await autoCreate(secured.node.broker, TOPIC);
  assertEquals(await registerWith(registry, "C", "C"), 10_003);
  using client = connect();
  for (const key of ["takhin.schemas.used.ids", "takhin.schemas.first.id"]) {
    const [{ error }] = await alterConfigs(client, [[topicResource(TOPIC), [[key, null]]]]);
    assertEquals(error?.errorName, "TOPIC_AUTHORIZATION_FAILED");
  }
});

Deno.test("_schemas: after records were deleted, no ID is assigned until the first ID is set", async () => {
  await using node = await TestBroker.start(HTTP);
  for (const name of ["A", "B", "C"]) await register(node.broker, name, name);
  internalsOf(node.broker).replicas.find(TOPIC, 0)!.log.raiseLogStart(2);
  await node.restart();
  const { broker } = node;
  assertEquals(await problemCodes(broker), ["internalTopicIncomplete"]);
  assertEquals(node.logger.of("internal topic cannot be repaired").length > 0, true);
  const { message } = await assertRejects(() => register(broker, "D", "D"), RegistryError);
  assertMatch(message, /lost its records before offset 2.*takhin\.schemas\.first\.id=N/);

  // Stored schemas stay usable, and lost ones can be imported.
  const registry = sharedRegistry(broker.serviceHost);
  assertEquals(await registry.readLatest(({ state }) => state.subjects()), ["C"]);
  assertEquals(await register(broker, "other", "C"), 3);
  await registry.change(({ state }) => setMode(state, "A", "IMPORT", false));
  assertEquals(await register(broker, "A", "A", 1), 1);

  await setConfig(broker, TOPIC, "takhin.schemas.first.id", "1000");
  assertEquals([await register(broker, "D", "D"), await register(broker, "E", "E")], [1000, 1001]);
  assertEquals(await problemCodes(broker), []);
});

Deno.test("_schemas: the registry can write again after all records were deleted", async () => {
  await using node = await TestBroker.start();
  for (const name of ["A", "B"]) await register(node.broker, name, name);
  internalsOf(node.broker).replicas.find(TOPIC, 0)!.log.raiseLogStart(2);
  await node.restart();
  await assertRejects(() => register(node.broker, "C", "C"), RegistryError);
  await setConfig(node.broker, TOPIC, "takhin.schemas.first.id", "10");
  assertEquals(await register(node.broker, "C", "C"), 10);
});

Deno.test("_schemas: with several partitions, no ID is assigned until the first ID is set", async () => {
  await using node = await TestBroker.start(HTTP);
  const { broker } = node;
  await register(broker, "A", "A");
  const { id: topicId, partitions: [{ directories }] } = broker.serviceHost.topics.get(TOPIC)!;
  const state = { replicas: [1], isr: [1], leader: 1, directories: [...directories] };
  const partition = { topicId, partitionId: 1, leaderEpoch: 0, partitionEpoch: 0, ...state };
  await writeMetadata(broker, metadataRecord("PartitionRecord", 2, partition));
  await until(() => broker.serviceHost.topics.get(TOPIC)!.partitions.length === 2);
  const { message } = await assertRejects(() => register(broker, "B", "B"), RegistryError);
  assertMatch(message, /has 2 partitions/);
  assertEquals(await problemCodes(broker), ["internalTopicIncomplete"]);
  assertEquals(await register(broker, "A", "A"), 1);
  await setConfig(broker, TOPIC, "takhin.schemas.first.id", "2");
  assertEquals(await register(broker, "B", "B"), 2);
});

Deno.test("_schemas: compaction is not mistaken for lost records", async () => {
  await using node = await TestBroker.start({
    "log.cleaner.backoff.ms": "10",
    "log.cleaner.min.cleanable.ratio": "0",
    "log.roll.ms": "1",
  });
  const registry = sharedRegistry(node.broker.serviceHost);
  await until(async () => {
    await registry.change(({ state }) => setMode(state, null, "READWRITE", false));
    return internalsOf(node.broker).replicas.find(TOPIC, 0)!.log.activeSegmentOffset >= 2;
  });
  using client = node.broker.serviceHost.internalClient("test");
  await until(async () => (await fetchRecords(client, TOPIC, 0, 0)).records[0]?.offset !== 0);
  await node.restart();
  assertEquals(await register(node.broker, "A", "A"), 1);
});

async function deleteSchemas(broker: Broker): Promise<void> {
  using client = broker.serviceHost.internalClient("test");
  const request = { topics: [{ name: TOPIC }], timeoutMs: 30_000 };
  requireNoError((await client.request(DeleteTopics, request)).responses[0].errorCode);
  await until(() => !broker.serviceHost.topics.has(TOPIC));
}

async function resetUsedIds(broker: Broker): Promise<void> {
  using client = broker.serviceHost.internalClient("test");
  await writeConfigs(client, topicResource(TOPIC), [["takhin.schemas.used.ids", null]]);
  await until(() => reservedSchemaIdOf(internalsOf(broker).metadata.loader.image) === 0);
}

const LOSSES: Record<string, (node: TestBroker) => Promise<void>> = {
  deleted: ({ broker }) => deleteSchemas(broker),
  async "deleted twice"(node) {
    await deleteSchemas(node.broker);
    await autoCreate(node.broker, TOPIC);
    await deleteSchemas(node.broker);
    await node.restart();
  },
  // To the registry, this looks like an unclean election of an empty replica.
  async "lost without a request"({ broker }) {
    const topicId = broker.serviceHost.topics.get(TOPIC)!.id;
    await writeMetadata(broker, metadataRecord("RemoveTopicRecord", 0, { topicId }));
    await until(() => !broker.serviceHost.topics.has(TOPIC));
  },
};

Deno.test("_schemas: IDs increase in every context, after any two losses of the topic", async () => {
  await using node = await TestBroker.start(UNPROTECTED);
  await sharedRegistry(node.broker.serviceHost)
    .change(({ state }) => setMode(state, ":.imported:old", "IMPORT", false));
  await register(node.broker, ":.imported:old", "Old", 500_000);
  const highest = new Map([["", 0], [":.eu:", 0], [":.imported:", 500_000]]);
  const names = Object.keys(LOSSES).reverse();
  const losses = names.flatMap((first) => names.flatMap((second) => [first, second]));
  for (const [i, loss] of [null, ...losses].entries()) {
    if (loss !== null) await LOSSES[loss](node);
    for (const [context, before] of highest) {
      const id = await register(node.broker, `${context}orders`, `A${i}`);
      assert(loss === null ? id === before + 1 : id > before, `${loss}: ID ${id} after ${before}`);
      highest.set(context, id);
    }
  }
});

Deno.test("_schemas: if it is deleted before an ID was recorded, the operator must set the first ID", async () => {
  await using node = await TestBroker.start({ ...HTTP, ...UNPROTECTED });
  const { broker } = node;
  await register(broker, "A", "A");
  await resetUsedIds(broker);
  await deleteSchemas(broker);
  const { message } = await assertRejects(() => register(broker, "B", "B"), RegistryError);
  assertMatch(message, /was deleted before .*takhin\.schemas\.first\.id=N/);
  assertEquals(await problemCodes(broker), ["internalTopicIncomplete"]);
  await setConfig(broker, TOPIC, "takhin.schemas.first.id", "50000");
  assertEquals(await register(broker, "B", "B"), 50_000);
  await deleteSchemas(broker);
  assertEquals(await register(broker, "C", "C"), 60_001);
});

Deno.test("_schemas: registering an existing schema records the IDs of earlier versions", async () => {
  await using node = await TestBroker.start(UNPROTECTED);
  for (const name of ["A", "B"]) await register(node.broker, name, name);
  await resetUsedIds(node.broker);
  await register(node.broker, "A", "A");
  await deleteSchemas(node.broker);
  assertEquals(await register(node.broker, "C", "C"), 10_003);
});
