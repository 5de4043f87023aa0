/** Checks that every API denies a principal that has no ACLs. */
import { assert, assertEquals } from "../../lib/testing/assert.ts";
import { systemRandom } from "../../lib/random.ts";
import { ErrorCode } from "../../protocol/errors.ts";
import type { Api, Draft, Message } from "../../protocol/schema/schema.ts";
import { authenticateClient } from "../../security/sasl/client_authentication.ts";
import { API_TABLE } from "../dispatch/preload_handlers.ts";
import { SECURED, SecuredBroker } from "../../tests/support/secured_broker.ts";
import { createTopic } from "../../tests/support/test_broker.ts";
import { WireClient } from "../../tests/support/wire_client.ts";

const AUTHORIZATION_ERRORS: readonly number[] = [
  ErrorCode.TOPIC_AUTHORIZATION_FAILED,
  ErrorCode.GROUP_AUTHORIZATION_FAILED,
  ErrorCode.CLUSTER_AUTHORIZATION_FAILED,
  ErrorCode.TRANSACTIONAL_ID_AUTHORIZATION_FAILED,
];

/** The APIs that need no permission, and why that is safe. */
const OPEN = {
  SaslHandshake: "part of authentication",
  SaslAuthenticate: "part of authentication",
  ApiVersions: "available before authentication",
  GetTelemetrySubscriptions: "returns only the client's own subscription",
  PushTelemetry: "accepts only the client's own metrics",
  ListGroups: "omits unauthorized elements",
  ListTransactions: "omits unauthorized elements",
  CreateDelegationToken: "any user may create a token for themselves",
  RenewDelegationToken: "requires the token's HMAC",
  ExpireDelegationToken: "requires the token's HMAC",
  DescribeDelegationToken: "omits unauthorized elements",
  DescribeCluster: "returns broker addresses, which every client needs",
};

/** `topicId` is set once the topic is created. */
const TOPIC = { name: "t", topic: "t", topicId: "" };
const partitions = [{ partitionIndex: 0, partition: 0, index: 0, records: new Uint8Array(1) }];
const TOPICS = [
  Object.assign(TOPIC, { partitions, partitionIndexes: [0], partitionData: partitions }),
];

/** Bodies for the APIs whose empty request would name no resource to authorize. */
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
  ShareGroupDescribe: { groupIds: ["g"] },
  DescribeShareGroupOffsets: { groups: [{ groupId: "g", topics: null }] },
  StreamsGroupDescribe: { groupIds: ["g"] },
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
  ShareFetch: { groupId: "g", memberId: "m" },
  ShareAcknowledge: { groupId: "g", memberId: "m" },
  InitializeShareGroupState: { groupId: "g", topics: TOPICS },
  ReadShareGroupState: { groupId: "g", topics: TOPICS },
  WriteShareGroupState: { groupId: "g", topics: TOPICS },
  DeleteShareGroupState: { groupId: "g", topics: TOPICS },
  ReadShareGroupStateSummary: { groupId: "g", topics: TOPICS },
};

/** Returns all error codes in a response. */
function codesIn(response: unknown): number[] {
  if (typeof response !== "object" || response === null) return [];
  return Object.entries(response).flatMap(([key, value]) =>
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

Deno.test("authorization: every API denies a principal without ACLs", async () => {
  await using secured = await SecuredBroker.start(CONTROLLER);
  TOPIC.topicId = await createTopic(secured.admin, "t");
  const { boundAddresses } = secured.node.broker;
  const port = Number(boundAddresses.find((each) => each.startsWith("CONTROLLER"))!.split(":")[2]);
  const tested = new Set<string>();
  for (const { api, max } of API_TABLE) {
    if (api.name in OPEN) continue;
    const onBroker = api.listeners.includes("broker");
    const client = onBroker ? await secured.as("alice") : await WireClient.connect(port);
    const login = { mechanism: "PLAIN", user: "alice", password: "alice-secret" };
    if (!onBroker) await authenticateClient(client, login, systemRandom);
    const body = (BODIES[api.name] ?? {}) as Draft<Message>;
    const response = await client.request(api as Api, max, body);
    const codes = codesIn(response);
    assert(
      codes.some((code) => AUTHORIZATION_ERRORS.includes(code)),
      `${api.name}: ${JSON.stringify(response)}`,
    );
    tested.add(api.name);
    client[Symbol.dispose]();
  }
  assertEquals(Object.keys(BODIES).filter((name) => !tested.has(name)), []);
});
