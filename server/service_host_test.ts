import { listGroups } from "../client/admin/all_groups.ts";
import { requireNoError } from "../client/cluster.ts";
import { describeGroup } from "../client/admin/groups.ts";
import { Producer } from "../client/producer/producer.ts";
import { resolvePosition } from "../client/consumer/reader.ts";
import { fetchRecords } from "../tests/support/fetch_records.ts";
import { assertEquals, assertMatch, assertRejects } from "../lib/testing/assert.ts";
import { KafkaError } from "../protocol/errors.ts";
import { Produce } from "../protocol/messages/00_produce.ts";
import { FindCoordinator } from "../protocol/messages/10_find_coordinator.ts";
import { InitProducerId } from "../protocol/messages/22_init_producer_id.ts";
import { ListTransactions } from "../protocol/messages/66_list_transactions.ts";
import { CreateTopics } from "../protocol/messages/19_create_topics.ts";
import { AlterClientQuotas } from "../protocol/messages/49_alter_client_quotas.ts";
import { ANONYMOUS, userNamed } from "../security/principal.ts";
import type { Caller } from "../services/host.ts";
import { addTopic, produceRecords } from "../tests/support/topics.ts";
import { batchOfSize } from "../tests/support/wire_records.ts";
import { SecuredBroker } from "../tests/support/secured_broker.ts";
import { TestBroker } from "../tests/support/test_broker.ts";
import { CreateAcls } from "../protocol/messages/30_create_acls.ts";
import type { OperationName } from "../security/acl.ts";
import { createAcl } from "../security/testing/acls.ts";
import { TestCluster } from "../tests/support/test_cluster.ts";

const CALLER: Caller = {
  principal: ANONYMOUS,
  role: "admin",
  host: "127.0.0.1",
  port: 1,
  clientId: "console",
};

const encode = (text: string) => new TextEncoder().encode(text);

Deno.test("ServiceHost: an in-process client creates a topic, produces and consumes", async () => {
  await using node = await TestBroker.start();
  using client = node.broker.serviceHost.clientOf(CALLER);
  await addTopic(client, "orders", { partitions: 2, replicationFactor: 1 });
  const producer = new Producer(client, { topic: "orders" });
  await producer.start();
  for (let i = 0; i < 3; i++) await producer.send({ value: encode(`${i}`), timestamp: i }, 1);
  await producer.flush();
  assertEquals(await resolvePosition(client, "orders", 1, "end"), 3);
  const { records } = await fetchRecords(client, "orders", 1, 1);
  assertEquals(records.map(({ value }) => new TextDecoder().decode(value!)), ["1", "2"]);
  assertEquals(await listGroups(client, { states: [], types: [] }), []);
  const { errorName } = await assertRejects(() => describeGroup(client, "none"), KafkaError);
  assertEquals(errorName, "GROUP_ID_NOT_FOUND");
});

Deno.test("ServiceHost: the caller's role limits its requests", async () => {
  await using node = await TestBroker.start();
  using client = node.broker.serviceHost.clientOf({ ...CALLER, role: "view" });
  assertEquals((await client.metadata(null)).topics, []);
  const error = await assertRejects(
    () => client.request(CreateTopics, { topics: [{ name: "orders" }], timeoutMs: 10_000 }),
    KafkaError,
  );
  assertEquals(error.errorName, "CLUSTER_AUTHORIZATION_FAILED");
  await assertRejects(
    () => client.metadata(["new"], true),
    KafkaError,
    'requires the role "write"',
  );
});

Deno.test("ServiceHost: the default user quota throttles callers, but not the node's internal client", async () => {
  await using node = await TestBroker.start({ "quota.window.num": "2" });
  const { serviceHost } = node.broker;
  using internal = serviceHost.internalClient("test");
  using caller = serviceHost.clientOf(CALLER);
  await internal.request(CreateTopics, {
    topics: [{ name: "orders", numPartitions: 1, replicationFactor: 1 }],
    timeoutMs: 10_000,
  });
  const { entries } = await internal.request(AlterClientQuotas, {
    entries: [{
      entity: [{ entityType: "user", entityName: null }],
      ops: [{ key: "producer_byte_rate", value: 1_000 }],
    }],
  });
  requireNoError(entries[0].errorCode);
  const { topicId } = await internal.topic("orders");
  const partitionData = [{ index: 0, records: batchOfSize(1_050) }];
  const topicData = [{ name: "orders", topicId, partitionData }];
  for (const [client, isThrottled] of [[internal, false], [caller, true]] as const) {
    const response = await client.request(Produce, { acks: -1, timeoutMs: 10_000, topicData });
    requireNoError(response.responses[0].partitionResponses[0].errorCode);
    assertEquals(response.throttleTimeMs > 0, isThrottled);
  }
});

Deno.test("ServiceHost: node reports require DESCRIBE on the cluster", async () => {
  await using secured = await SecuredBroker.start({ "takhin.http.address": "127.0.0.1:0" });
  const { reports } = secured.node.broker.serviceHost;
  const admin = { ...CALLER, principal: userNamed("admin") };
  assertEquals((await reports.localClients(admin)).map(({ user }) => user), ["admin"]);
  assertEquals((await reports.trafficHistory(admin)).samples, []);
  const alice = { ...CALLER, principal: userNamed("alice") };
  const { message } = await assertRejects(() => reports.clients(alice), KafkaError);
  assertMatch(message, /requires DESCRIBE on Cluster/);
  await assertRejects(() => reports.problems(alice), KafkaError, "requires DESCRIBE");
  await secured.allow({ type: "CLUSTER", operation: "DESCRIBE", name: "kafka-cluster" });
  assertEquals((await reports.clients(alice)).clients.length, 1);
});

Deno.test("ServiceHost: a caller with only WRITE permission cannot read the topic on any node", async () => {
  await using cluster = await TestCluster.start(3, () => ({
    "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
    "super.users": "User:ANONYMOUS",
  }));
  const { serviceHost } = cluster.nodes[0].broker!;
  using admin = serviceHost.internalClient("test");
  const assignments = cluster.nodes.map(({ id }, partitionIndex) => ({
    partitionIndex,
    brokerIds: [id],
  }));
  await admin.withRetries(async () => {
    const topic = { name: "orders", numPartitions: -1, replicationFactor: -1, assignments };
    const { topics } = await admin.request(CreateTopics, { topics: [topic], timeoutMs: 10_000 });
    requireNoError(topics[0].errorCode, topics[0].errorMessage);
  });
  const producer = new Producer(admin, { topic: "orders" });
  await producer.start();
  const all = assignments.map(({ partitionIndex }) => partitionIndex);
  for (const partition of all) await producer.send({ value: encode("x"), timestamp: 0 }, partition);
  await producer.flush();
  const allow = async (operation: OperationName) => {
    const { id: _, patternType: resourcePatternType, ...acl } = createAcl("", {
      name: "orders",
      user: "bob",
      operation,
    });
    const { results } = await admin.request(CreateAcls, {
      creations: [{ ...acl, resourcePatternType }],
    });
    requireNoError(results[0].errorCode);
  };
  using bob = serviceHost.clientOf({ ...CALLER, principal: userNamed("bob") });
  await allow("WRITE");
  await bob.withRetries(() => bob.topic("orders"));
  for (const partition of all) {
    const { errorName } = await assertRejects(
      () => fetchRecords(bob, "orders", partition, 0),
      KafkaError,
    );
    assertEquals(errorName, "TOPIC_AUTHORIZATION_FAILED");
  }
  await allow("READ");
  using consumer = serviceHost.clientOf({ ...CALLER, principal: userNamed("bob") });
  for (const partition of all) {
    const { records } = await consumer.withRetries(() =>
      fetchRecords(consumer, "orders", partition, 0)
    );
    assertEquals(records.length, 1);
  }
});

Deno.test("ListTransactions: IDs that the caller may not describe are hidden on every node", async () => {
  await using cluster = await TestCluster.start(2, () => ({
    "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
    "super.users": "User:ANONYMOUS",
    "transaction.state.log.num.partitions": "1",
    "transaction.state.log.replication.factor": "1",
    "transaction.state.log.min.isr": "1",
  }));
  using admin = cluster.nodes[0].broker!.serviceHost.internalClient("test");
  const { id: _, patternType: resourcePatternType, ...acl } = createAcl("", {
    type: "TRANSACTIONAL_ID",
    name: "visible",
    user: "bob",
    operation: "DESCRIBE",
  });
  await admin.request(CreateAcls, { creations: [{ ...acl, resourcePatternType }] });
  // A node that has the coordinator's topic also has the ACL, which precedes it in the metadata log.
  for (const { broker } of cluster.nodes) {
    using client = broker!.serviceHost.internalClient("test");
    await client.withRetries(async () => {
      const request = { keyType: 1, coordinatorKeys: ["visible"] };
      requireNoError((await client.request(FindCoordinator, request)).coordinators[0].errorCode);
      if (!broker!.serviceHost.topics.has("__transaction_state")) {
        throw new KafkaError("COORDINATOR_NOT_AVAILABLE");
      }
    });
  }
  const { leader } = cluster.nodes[0].broker!.serviceHost.topics.get("__transaction_state")!
    .partitions[0];
  const coordinator = (await admin.nodes()).find(({ id }) => id === leader)!;
  for (const transactionalId of ["visible", "hidden"]) {
    await admin.withRetries(async () => {
      const request = { transactionalId, transactionTimeoutMs: 60_000 };
      requireNoError((await admin.sendToNode(coordinator, InitProducerId, request)).errorCode);
    });
  }
  for (const { broker } of cluster.nodes) {
    using bob = broker!.serviceHost.clientOf({ ...CALLER, principal: userNamed("bob") });
    const { transactionStates } = await bob.sendToNode(coordinator, ListTransactions, {});
    assertEquals(transactionStates.map(({ transactionalId }) => transactionalId), ["visible"]);
  }
});

Deno.test("ServiceHost: in-process clients find a single node that has no inter-broker listener", async () => {
  await using node = await TestBroker.start({
    "listeners": "CLIENT://127.0.0.1:0",
    "listener.security.protocol.map": "CLIENT:PLAINTEXT,PLAINTEXT:PLAINTEXT",
  });
  using client = node.broker.serviceHost.clientOf(CALLER);
  assertEquals((await client.metadata([])).brokers.length, 1);
  await produceRecords(client, "orders", [{ value: encode("x"), timestamp: 0 }], 0);
  assertEquals(await resolvePosition(client, "orders", 0, "end"), 1);
});
