/** No API answers somebody without rights as it answers a super user. */
import { assert, assertEquals } from "../../lib/testing/assert.ts";
import { systemRandom } from "../../lib/random.ts";
import { ErrorCode } from "../../protocol/errors.ts";
import type { Api, Draft, Message } from "../../protocol/schema/schema.ts";
import { logInAt } from "../../security/sasl/client_login.ts";
import { API_TABLE } from "../dispatch/api_table.ts";
import { SECURED, SecuredBroker } from "../../tests/support/secured_broker.ts";
import { createTopic } from "../../tests/support/test_broker.ts";
import { WireClient } from "../../tests/support/wire_client.ts";

const REFUSALS: readonly number[] = [
  ErrorCode.TOPIC_AUTHORIZATION_FAILED,
  ErrorCode.GROUP_AUTHORIZATION_FAILED,
  ErrorCode.CLUSTER_AUTHORIZATION_FAILED,
  ErrorCode.TRANSACTIONAL_ID_AUTHORIZATION_FAILED,
];

/** What everybody may ask, and why that is harmless. */
const OPEN = {
  SaslHandshake: "logging in",
  SaslAuthenticate: "logging in",
  ApiVersions: "what is known before a login",
  GetTelemetrySubscriptions: "what a client is to tell about itself",
  PushTelemetry: "what a client tells about itself",
  ListGroups: "has no elements that the client may not see",
  ListTransactions: "has no elements that the client may not see",
  CreateDelegationToken: "for oneself",
  RenewDelegationToken: "whoever has the token",
  ExpireDelegationToken: "whoever has the token",
  DescribeDelegationToken: "has no elements that the client may not see",
  DescribeCluster: "the brokers' addresses, which every client needs",
};

/** Filled in once there is a topic. */
const TOPIC = { name: "t", topic: "t", topicId: "" };
const partitions = [{ partitionIndex: 0, partition: 0, index: 0, records: new Uint8Array(1) }];
const TOPICS = [
  Object.assign(TOPIC, { partitions, partitionIndexes: [0], partitionData: partitions }),
];

/** Requests that name something, where an empty one would ask for nothing. */
const BODIES: Readonly<Record<string, Record<string, unknown>>> = {
  Produce: { acks: 1, topicData: TOPICS },
  Fetch: { sessionEpoch: -1, maxBytes: 1000, topics: TOPICS },
  ListOffsets: { topics: TOPICS },
  OffsetCommit: { groupId: "g", topics: TOPICS },
  OffsetFetch: { groups: [{ groupId: "g", topics: null }] },
  FindCoordinator: { coordinatorKeys: ["g"] },
  DescribeGroups: { groups: ["g"] },
  DeleteGroups: { groupsNames: ["g"] },
  ConsumerGroupDescribe: { groupIds: ["g"] },
  Metadata: { topics: [{ name: "t" }] },
  DescribeTopicPartitions: { topics: [{ name: "t" }] },
  CreateTopics: { topics: [{ name: "u", numPartitions: 1, replicationFactor: 1 }] },
  DeleteTopics: { topics: [{ name: "t" }] },
  DeleteRecords: { topics: TOPICS },
  OffsetForLeaderEpoch: { topics: TOPICS },
  CreatePartitions: { topics: [{ name: "t", count: 2, assignments: null }] },
  DescribeProducers: { topics: TOPICS },
  DescribeConfigs: { resources: [{ resourceType: 2, resourceName: "t", configurationKeys: null }] },
  AlterConfigs: { resources: [{ resourceType: 2, resourceName: "t" }] },
  IncrementalAlterConfigs: { resources: [{ resourceType: 2, resourceName: "t" }] },
  DescribeTransactions: { transactionalIds: ["x"] },
  InitProducerId: { transactionalId: "x" },
  TxnOffsetCommit: { transactionalId: "x", groupId: "g", topics: TOPICS },
  CreateAcls: {
    creations: [{
      resourceType: 2,
      resourcePatternType: 3,
      operation: 3,
      permissionType: 3,
    }],
  },
  DescribeAcls: { resourceTypeFilter: 1, patternTypeFilter: 1, operation: 1, permissionType: 1 },
  DeleteAcls: {
    filters: [{ resourceTypeFilter: 1, patternTypeFilter: 1, operation: 1, permissionType: 1 }],
  },
  AlterReplicaLogDirs: { dirs: [{ path: "/d", topics: [{ name: "t", partitions: [0] }] }] },
  AlterClientQuotas: { entries: [{ entity: [{ entityType: "user", entityName: "a" }] }] },
  AlterUserScramCredentials: { deletions: [{ name: "a", mechanism: 1 }] },
  WriteTxnMarkers: { markers: [{ topics: TOPICS }] },
};

/** All error codes in an answer. */
function codesIn(answer: unknown): number[] {
  if (typeof answer !== "object" || answer === null) return [];
  return Object.entries(answer).flatMap(([key, value]) =>
    /errorCode$/i.test(key) ? [value as number] : codesIn(value)
  );
}

const CONTROLLER = {
  "listeners": "SASL_PLAINTEXT://127.0.0.1:0,CONTROLLER://127.0.0.1:0",
  "controller.listener.names": "CONTROLLER",
  "listener.security.protocol.map": "SASL_PLAINTEXT:SASL_PLAINTEXT,CONTROLLER:SASL_PLAINTEXT",
  "listener.name.controller.plain.sasl.jaas.config":
    SECURED["listener.name.sasl_plaintext.plain.sasl.jaas.config"],
};

Deno.test("rights: every API refuses somebody who has none", async () => {
  await using secured = await SecuredBroker.start(CONTROLLER);
  TOPIC.topicId = await createTopic(secured.admin, "t");
  const { boundAddresses } = secured.node.broker;
  const port = Number(boundAddresses.find((each) => each.startsWith("CONTROLLER"))!.split(":")[2]);
  const asked = new Set<string>();
  for (const { api, max } of API_TABLE) {
    if (api.name in OPEN) continue;
    const onBroker = api.listeners.includes("broker");
    const client = onBroker ? await secured.as("alice") : await WireClient.connect(port);
    const login = { mechanism: "PLAIN", user: "alice", password: "alice-secret" };
    if (!onBroker) await logInAt(client, login, systemRandom);
    const body = (BODIES[api.name] ?? {}) as Draft<Message>;
    const answer = await client.request(api as Api, max, body);
    const codes = codesIn(answer);
    assert(codes.some((code) => REFUSALS.includes(code)), `${api.name}: ${JSON.stringify(answer)}`);
    asked.add(api.name);
    client[Symbol.dispose]();
  }
  assertEquals(Object.keys(BODIES).filter((name) => !asked.has(name)), []);
});
