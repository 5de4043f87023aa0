import { assertEquals } from "../../lib/testing/assert.ts";
import { systemRandom } from "../../lib/random.ts";
import { ErrorCode } from "../../protocol/errors.ts";
import { Metadata } from "../../protocol/messages/03_metadata.ts";
import { OffsetFetch } from "../../protocol/messages/09_offset_fetch.ts";
import { FindCoordinator } from "../../protocol/messages/10_find_coordinator.ts";
import { ListGroups } from "../../protocol/messages/16_list_groups.ts";
import { CreateTopics } from "../../protocol/messages/19_create_topics.ts";
import { DeleteTopics } from "../../protocol/messages/20_delete_topics.ts";
import { InitProducerId } from "../../protocol/messages/22_init_producer_id.ts";
import { DescribeAcls } from "../../protocol/messages/29_describe_acls.ts";
import { CreateAcls } from "../../protocol/messages/30_create_acls.ts";
import { DeleteAcls } from "../../protocol/messages/31_delete_acls.ts";
import { DescribeConfigs } from "../../protocol/messages/32_describe_configs.ts";
import { IncrementalAlterConfigs } from "../../protocol/messages/44_incremental_alter_configs.ts";
import { DescribeTopicPartitions } from "../../protocol/messages/75_describe_topic_partitions.ts";
import { createApiKey } from "../../security/api_keys.ts";
import {
  batchOf,
  fetchPartitions,
  produceBatch,
  readValues,
} from "../../tests/support/wire_records.ts";
import { SecuredBroker } from "../../tests/support/secured_broker.ts";
import { createTopic } from "../../tests/support/test_broker.ts";
import { waitUntil } from "../../lib/testing/wait.ts";

const {
  NONE,
  TOPIC_AUTHORIZATION_FAILED: TOPIC_DENIED,
  GROUP_AUTHORIZATION_FAILED: GROUP_DENIED,
  CLUSTER_AUTHORIZATION_FAILED: CLUSTER_DENIED,
  UNKNOWN_TOPIC_OR_PARTITION: UNKNOWN,
} = ErrorCode;

Deno.test("authorization: WRITE does not imply READ, and ACL changes take effect immediately", async () => {
  await using secured = await SecuredBroker.start();
  await createTopic(secured.admin, "t");
  const alice = await secured.as("alice");
  assertEquals((await produceBatch(alice, "t", batchOf(["a"]))).errorCode, TOPIC_DENIED);
  await secured.allow({ operation: "WRITE", name: "t" });
  assertEquals((await produceBatch(alice, "t", batchOf(["a"]))).errorCode, NONE);
  const [denied] = await fetchPartitions(alice, [{ topic: "t" }]);
  assertEquals([denied.errorCode, denied.records?.length], [TOPIC_DENIED, 0]);
  await secured.allow({ operation: "READ", name: "t", user: "*" });
  assertEquals(await readValues(alice, "t"), ["a"]);
  const any = { resourceTypeFilter: 2, patternTypeFilter: 1, operation: 1, permissionType: 1 };
  const { filterResults: [{ matchingAcls }] } = await secured.admin.request(DeleteAcls, 3, {
    filters: [{ ...any, resourceNameFilter: null, principalFilter: "User:*", hostFilter: null }],
  });
  assertEquals(matchingAcls.map(({ principal, operation }) => [principal, operation]), [[
    "User:*",
    3,
  ]]);
  assertEquals((await fetchPartitions(alice, [{ topic: "t" }]))[0].errorCode, TOPIC_DENIED);
});

Deno.test("authorization: an unauthorized topic is indistinguishable from a missing one", async () => {
  await using secured = await SecuredBroker.start();
  for (const name of ["hidden", "seen"]) await createTopic(secured.admin, name);
  await secured.allow({ operation: "DESCRIBE", name: "s", pattern: "PREFIXED" });
  const alice = await secured.as("alice");
  const describe = async (names: string[] | null) => {
    const topics = names?.map((name) => ({ name })) ?? null;
    const response = await alice.request(Metadata, 12, { topics, allowAutoTopicCreation: true });
    return Object.fromEntries(response.topics.map(({ name, errorCode }) => [name, errorCode]));
  };
  assertEquals(await describe(null), { seen: NONE });
  assertEquals(await describe(["hidden", "absent", "seen"]), {
    hidden: TOPIC_DENIED,
    absent: TOPIC_DENIED,
    seen: NONE,
  });
  // The client may describe this topic, but may not create it.
  assertEquals(await describe(["soon"]), { soon: TOPIC_DENIED });
  const { topics, nextCursor } = await alice.request(DescribeTopicPartitions, 0, { topics: [] });
  assertEquals([topics.map(({ name }) => name), nextCursor], [["seen"], null]);
  const { responses } = await alice.request(DeleteTopics, 6, {
    topics: ["hidden", "absent", "seen", "sunk"].map((name) => ({ name })),
    timeoutMs: 1000,
  });
  assertEquals(Object.fromEntries(responses.map(({ name, errorCode }) => [name, errorCode])), {
    hidden: TOPIC_DENIED,
    absent: TOPIC_DENIED,
    seen: TOPIC_DENIED,
    sunk: UNKNOWN,
  });
});

Deno.test("authorization: the authorized parts of a request succeed", async () => {
  await using secured = await SecuredBroker.start();
  await secured.allow({ operation: "CREATE", name: "mine", pattern: "PREFIXED" });
  const alice = await secured.as("alice");
  const { topics } = await alice.request(CreateTopics, 7, {
    topics: ["mine", "other"].map((name) => ({ name, numPartitions: 1, replicationFactor: 1 })),
    timeoutMs: 10_000,
  });
  assertEquals(topics.map((each) => [each.name, each.errorCode, each.topicConfigErrorCode]), [
    ["mine", NONE, TOPIC_DENIED],
    ["other", TOPIC_DENIED, NONE],
  ]);
  const { results } = await alice.request(DescribeConfigs, 4, {
    resources: [[2, "mine"], [4, "1"], [32, "g"]].map(([resourceType, resourceName]) => ({
      resourceType: Number(resourceType),
      resourceName: String(resourceName),
      configurationKeys: null,
    })),
  });
  assertEquals(results.map(({ errorCode }) => errorCode), [
    TOPIC_DENIED,
    CLUSTER_DENIED,
    GROUP_DENIED,
  ]);
});

Deno.test("authorization: finding a group's coordinator and fetching its offsets require DESCRIBE", async () => {
  await using secured = await SecuredBroker.start();
  await secured.allow({ type: "GROUP", operation: "READ", name: "g" });
  const alice = await secured.as("alice");
  const { coordinators } = await alice.request(FindCoordinator, 4, {
    keyType: 0,
    coordinatorKeys: ["h", "g"],
  });
  assertEquals(coordinators.map(({ key, errorCode }) => [key, errorCode === GROUP_DENIED]), [
    ["h", true],
    ["g", false],
  ]);
  const groups = ["g", "h"].map((groupId) => ({ groupId, topics: null }));
  const fetched = await alice.request(OffsetFetch, 8, { groups });
  assertEquals(fetched.groups.find(({ groupId }) => groupId === "h")!.errorCode, GROUP_DENIED);
  // Coordinators load after the offsets topic has been created.
  await waitUntil(async () => (await alice.request(ListGroups, 4, {})).errorCode === NONE);
});

Deno.test("authorization: InitProducerId requires WRITE on a topic or IDEMPOTENT_WRITE", async () => {
  await using secured = await SecuredBroker.start();
  const alice = await secured.as("alice");
  const init = async () => {
    const request = { transactionalId: null, transactionTimeoutMs: 1000 };
    return (await alice.request(InitProducerId, 4, request)).errorCode;
  };
  assertEquals(await init(), CLUSTER_DENIED);
  await secured.allow({ operation: "WRITE", name: "t" });
  assertEquals(await init(), NONE);
});

Deno.test("authorization: ACLs are deduplicated, matched by filters, and rejected if invalid", async () => {
  await using secured = await SecuredBroker.start();
  const { admin } = secured;
  const acl = { resourceType: 2, resourceName: "ab", principal: "User:alice", host: "*" };
  const good = { ...acl, resourcePatternType: 4, operation: 3, permissionType: 3 };
  const { results } = await admin.request(CreateAcls, 3, {
    creations: [good, good, { ...good, resourceName: "" }, { ...good, resourceType: 4 }],
  });
  const { INVALID_REQUEST } = ErrorCode;
  assertEquals(results.map(({ errorCode }) => errorCode), [
    NONE,
    NONE,
    INVALID_REQUEST,
    INVALID_REQUEST,
  ]);
  const count = async (patternTypeFilter: number, resourceNameFilter: string | null) => {
    const { resources } = await admin.request(DescribeAcls, 3, {
      resourceTypeFilter: 2,
      resourceNameFilter,
      patternTypeFilter,
      principalFilter: null,
      hostFilter: null,
      operation: 1,
      permissionType: 1,
    });
    return resources.flatMap(({ acls }) => acls).length;
  };
  const counts = [];
  for (const [pattern, name] of [[1, null], [3, null], [2, "abc"], [4, "a"]] as const) {
    counts.push(await count(pattern, name));
  }
  assertEquals(counts, [1, 0, 1, 0]);
  const alice = await secured.as("alice");
  const denied = await alice.request(CreateAcls, 3, { creations: [good] });
  assertEquals(denied.results.map(({ errorCode }) => errorCode), [CLUSTER_DENIED]);
});

Deno.test("authorization: a repeated denial is logged once a minute", async () => {
  await using secured = await SecuredBroker.start();
  await createTopic(secured.admin, "t");
  const alice = await secured.as("alice");
  for (let i = 0; i < 3; i++) await produceBatch(alice, "t", batchOf(["a"]));
  const [{ fields }, ...others] = secured.node.logger.of("access refused");
  assertEquals(others, []);
  assertEquals(fields, {
    principal: "User:alice",
    operation: "WRITE",
    resource: "Topic:t",
    host: "127.0.0.1",
    listener: "SASL_PLAINTEXT",
    request: "Produce",
    rule: "DefaultDeny",
  });
});

Deno.test("authorization: creating an API key requires ALTER in addition to ALTER_CONFIGS", async () => {
  await using secured = await SecuredBroker.start();
  const grant = {
    role: "admin",
    principal: { type: "User", name: "admin" },
    expiresMs: null,
  } as const;
  const { value } = createApiKey("own", grant, 1_700_000_000_000, systemRandom);
  const alice = await secured.as("alice");
  const alter = async (name: string, value: string) => {
    const configs = [{ name, configOperation: 0, value }];
    const resources = [{ resourceType: 4, resourceName: "", configs }];
    const { responses } = await alice.request(IncrementalAlterConfigs, 1, { resources });
    return responses.map(({ errorCode }) => errorCode);
  };
  await secured.allow({ type: "CLUSTER", name: "kafka-cluster", operation: "ALTER_CONFIGS" });
  assertEquals(await alter("log.retention.ms", "7777777"), [NONE]);
  assertEquals(await alter("takhin.api.key.own", JSON.stringify(value)), [CLUSTER_DENIED]);
  await secured.allow({ type: "CLUSTER", name: "kafka-cluster", operation: "ALTER" });
  assertEquals(await alter("takhin.api.key.own", JSON.stringify(value)), [NONE]);
});
