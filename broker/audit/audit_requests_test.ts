import { assert, assertEquals } from "../../lib/testing/assert.ts";
import { ErrorCode } from "../../protocol/errors.ts";
import type { Api } from "../../protocol/schema/schema.ts";
import { CreateTopics } from "../../protocol/messages/19_create_topics.ts";
import { DeleteTopics } from "../../protocol/messages/20_delete_topics.ts";
import { WriteTxnMarkers } from "../../protocol/messages/27_write_txn_markers.ts";
import { nodeClientId } from "../lifecycle/node_client_id.ts";
import { runToCompletion } from "../../lib/async/steps.ts";
import { FIELDS_BYTES_MAX, loggedBytes } from "../../lib/logging/log_limits.ts";
import { API_TABLE } from "../dispatch/preload_handlers.ts";
import { SECURED, SecuredBroker } from "../../tests/support/secured_broker.ts";
import { createTopic, TestBroker } from "../../tests/support/test_broker.ts";
import { CHANGE_APIS, UNAUDITED_APIS } from "./change_apis.ts";
import { describeChange } from "./change_event.ts";

Deno.test("changes: every API is classified as audited or not, exactly once", () => {
  const unaudited = Object.values(UNAUDITED_APIS).flatMap((names) => names.split(/\s+/));
  assertEquals(
    [...Object.keys(CHANGE_APIS), ...unaudited].sort(),
    API_TABLE.map(({ api }) => api.name).sort(),
  );
});

const SECRET = "top-secret";
const secretBytes = new TextEncoder().encode(SECRET);
const partitions = [{ partitionIndex: 0 }];
const resources = [{
  resourceType: 2,
  resourceName: "named",
  configs: [{ name: "retention.ms", value: SECRET }],
}];

/** A request for each audited API. It names the resource `named` or node 77, if it names any. */
const REQUESTS: Record<string, object> = {
  CreateTopics: { topics: [{ name: "named", configs: resources[0].configs }] },
  DeleteTopics: { topics: [{ name: "named" }] },
  CreatePartitions: { topics: [{ name: "named", count: 2 }] },
  DeleteGroups: { groupsNames: ["named"] },
  AlterUserScramCredentials: {
    upsertions: [{ name: "named", mechanism: 1, salt: secretBytes, saltedPassword: secretBytes }],
  },
  UpdateFeatures: { featureUpdates: [{ feature: "named" }] },
  DeleteRecords: { topics: [{ name: "named", partitions }] },
  OffsetDelete: { groupId: "named", topics: [{ name: "t", partitions }] },
  AlterShareGroupOffsets: { groupId: "g", topics: [{ topicName: "named", partitions }] },
  DeleteShareGroupOffsets: { groupId: "g", topics: [{ topicName: "named" }] },
  AlterPartitionReassignments: { topics: [{ name: "named", partitions }] },
  AlterReplicaLogDirs: { dirs: [{ path: "/d", topics: [{ name: "named", partitions: [0] }] }] },
  ElectLeaders: { topicPartitions: [{ topic: "named", partitions: [0] }] },
  WriteTxnMarkers: { markers: [{ topics: [{ name: "named", partitionIndexes: [0] }] }] },
  AlterConfigs: { resources },
  IncrementalAlterConfigs: { resources },
  CreateAcls: {
    creations: [{
      resourceType: 2,
      resourceName: "named",
      resourcePatternType: 3,
      operation: 3,
      permissionType: 3,
    }],
  },
  DeleteAcls: {
    filters: [{
      resourceTypeFilter: 1,
      resourceNameFilter: "named",
      patternTypeFilter: 1,
      operation: 1,
      permissionType: 1,
    }],
  },
  AlterClientQuotas: { entries: [{ entity: [{ entityType: "user", entityName: "named" }] }] },
  CreateDelegationToken: { ownerPrincipalType: "User", ownerPrincipalName: "named" },
  RenewDelegationToken: { hmac: secretBytes },
  ExpireDelegationToken: { hmac: secretBytes },
  UnregisterBroker: { brokerId: 77 },
  UnregisterController: { controllerId: 77 },
  AddRaftVoter: { voterId: 77 },
  RemoveRaftVoter: { voterId: 77 },
};

Deno.test("changes: each failed request is recorded once, with its target and error and no secret", async () => {
  await using secured = await SecuredBroker.start();
  const { logger } = secured.node;
  for (const client of [await secured.as("alice"), secured.admin]) {
    for (const { api, max } of API_TABLE.filter(({ api }) => api.name in CHANGE_APIS)) {
      // For an authorized client, this waits for a controller that does not exist.
      if (client === secured.admin && api.name === "AddRaftVoter") continue;
      logger.lines.length = 0;
      await client.request(api as Api, max, { timeoutMs: 5_000, ...REQUESTS[api.name] });
      const [{ fields }, ...others] = logger.of("change");
      const text = JSON.stringify(logger.lines);
      assertEquals([fields.request, others], [api.name, []]);
      assert(fields.errors !== undefined || client === secured.admin, text);
      assert("hmac" in REQUESTS[api.name] || /"named"|:77/.test(JSON.stringify(fields)), text);
      assert(!text.includes(SECRET) && !/hmac|salt/.test(text), text);
    }
  }
});

Deno.test("changes: a partial failure marks the failed items, and validateOnly is stated", async () => {
  await using secured = await SecuredBroker.start();
  const { admin, node: { logger } } = secured;
  await createTopic(admin, "old");
  const topics = ["old", "new"].map((name) => ({ name, numPartitions: 1, replicationFactor: 1 }));
  await admin.request(CreateTopics, 7, { topics, timeoutMs: 5_000, validateOnly: true });
  const created = await admin.request(CreateTopics, 7, { topics, timeoutMs: 5_000 });
  const { topicId } = created.topics.find(({ name }) => name === "new")!;
  await admin.request(DeleteTopics, 6, { topics: [{ name: null, topicId }], timeoutMs: 5_000 });
  const [, validated, applied, deleted] = logger.of("change").map(({ fields }) => fields);
  assertEquals([validated.validateOnly, applied.validateOnly], [true, undefined]);
  assertEquals(applied.topics, [
    { name: "old", numPartitions: 1, errorCode: ErrorCode.TOPIC_ALREADY_EXISTS },
    { name: "new", numPartitions: 1 },
  ]);
  assertEquals(deleted.topics, [{ name: "new", topicId }]);
});

Deno.test("changes: applied items are recorded in full, however many failed ones precede them", () => {
  const configs = Array.from({ length: 500 }, (_, i) => ({ name: `${"\x01".repeat(999)}${i}` }));
  const resources = Array.from({ length: 2_000 }, (_, i) => ({
    resourceType: 2,
    resourceName: `t${i}`,
    configs: i === 1_999 ? configs : [],
  }));
  const responses = resources.map((each, i) => ({ ...each, errorCode: i < 1_000 ? 29 : 0 }));
  const { hasEffect, common, parts } = runToCompletion(
    describeChange(CHANGE_APIS.AlterConfigs, { resources }, { responses }, true),
  );
  assertEquals([hasEffect, common], [true, { errors: [29], unchangedOmitted: 980 }]);
  for (const part of parts) assert(loggedBytes(part) < FIELDS_BYTES_MAX - 2_000);
  const items = parts.flatMap((part) => part.resources as typeof responses);
  const applied = items.filter(({ errorCode }) => errorCode === undefined);
  assertEquals(new Set(applied.map(({ resourceName }) => resourceName)).size, 1_000);
  assertEquals(applied.flatMap(({ configs }) => configs ?? []).length, 500);
});

Deno.test("changes: a timeout counts as a possible change only if the principal may change something", () => {
  const response = { errorCode: ErrorCode.REQUEST_TIMED_OUT };
  const hasEffect = (isPrivileged: boolean) =>
    runToCompletion(
      describeChange(CHANGE_APIS.DeleteTopics, { topicNames: ["t"] }, response, isPrivileged),
    )
      .hasEffect;
  assertEquals([hasEffect(true), hasEffect(false)], [true, false]);
});

Deno.test("denials: a request with many denied names is one line with a count", async () => {
  await using secured = await SecuredBroker.start();
  const topics = Array.from({ length: 2_000 }, (_, i) => ({ name: `t${i}` }));
  await (await secured.as("alice")).request(DeleteTopics, 6, { topics, timeoutMs: 5_000 });
  const { logger } = secured.node;
  const [{ fields }, ...others] = logger.of("access refused");
  assertEquals([fields.count, fields.resource, others.length], [2_000, "Topic:t0", 0]);
  assertEquals(fields.otherResources, ["Topic:t1", "Topic:t2", "Topic:t3", "Topic:t4"]);
  assertEquals(logger.of("change").map(({ fields }) => fields.unchangedOmitted), [1_980]);
});

Deno.test("changes: transaction markers are recorded if a tool sends them, but not if a broker does", async () => {
  await using node = await TestBroker.start({
    "authorizer.class.name": SECURED["authorizer.class.name"],
    "super.users": "User:ANONYMOUS",
  });
  await createTopic(await node.connect(), "t");
  const markers = [{
    producerId: 7,
    producerEpoch: 0,
    transactionResult: false,
    topics: [{ name: "t", partitionIndexes: [0, 9] }],
  }];
  node.logger.lines.length = 0;
  const { serviceHost } = node.broker;
  for (const clientId of [nodeClientId(serviceHost.nodeId), "adminclient-1"]) {
    const client = await node.connect(clientId);
    await client.request(WriteTxnMarkers, 1, { markers });
  }
  const aborted = { name: "t", producerId: 7, transactionResult: false };
  assertEquals(node.logger.of("relayed change"), []);
  assertEquals(node.logger.of("change").map(({ fields }) => fields.topics), [[
    { ...aborted, partitionIndex: 0 },
    { ...aborted, partitionIndex: 9, errorCode: ErrorCode.UNKNOWN_TOPIC_OR_PARTITION },
  ]]);
});
