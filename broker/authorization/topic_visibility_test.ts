/** Which topics the metadata APIs, CreateTopics and DeleteTopics reveal, create and delete. */
import { BrokerConfig } from "../../config/broker_config.ts";
import { CONNECT_TOPICS } from "../../config/internal_topics.ts";
import { assertEquals } from "../../lib/testing/assert.ts";
import { ErrorCode } from "../../protocol/errors.ts";
import { Metadata } from "../../protocol/messages/03_metadata.ts";
import { CreateTopics } from "../../protocol/messages/19_create_topics.ts";
import { DeleteTopics } from "../../protocol/messages/20_delete_topics.ts";
import { DescribeCluster } from "../../protocol/messages/60_describe_cluster.ts";
import { DescribeTopicPartitions } from "../../protocol/messages/75_describe_topic_partitions.ts";
import type { Api, Draft, Message } from "../../protocol/schema/schema.ts";
import type { OperationName } from "../../security/acl.ts";
import { AUTHORIZED_OPERATIONS_OMITTED } from "../handlers/shared/authorized_operations.ts";
import {
  assertRequires,
  operationBits,
  type Permission,
  TestGuards,
} from "../testing/test_guards.ts";

const named = (...names: string[]) => names.map((name) => ({ name }));
const byId = (name: string) => ({ name: null, topicId: `#${name}` });
const [RESERVED] = CONNECT_TOPICS;

Deno.test("Metadata guard: a denial reveals neither the name for an ID nor the ID for a name", async () => {
  const request = { topics: [byId("open"), byId("unknown"), byId("secret"), { name: "t" }] };
  const guards = new TestGuards(["DESCRIBE TOPIC open"]);
  await guards.expect(Metadata, { request }, "#open #unknown", "!TOPIC #secret !TOPIC t");
});

Deno.test("Metadata guard: only automatic creation requires CREATE, on the topic or the cluster", async () => {
  const describe = "DESCRIBE TOPIC new";
  const request = { topics: named("new"), allowAutoTopicCreation: true };
  await assertRequires(Metadata, request, [describe, "CREATE TOPIC new"]);
  await assertRequires(Metadata, { ...request, allowAutoTopicCreation: false }, [describe]);
  await assertRequires(Metadata, { ...request, topics: named("t") }, ["DESCRIBE TOPIC t"]);
  await new TestGuards([describe, "CREATE CLUSTER"]).expect(Metadata, { request }, "new", "");
  const guards = new TestGuards([describe]);
  guards.services.config = new BrokerConfig(new Map([["auto.create.topics.enable", "false"]]));
  await guards.expect(Metadata, { request }, "new", "");
});

Deno.test("metadata guards: requested authorized operations are limited to the client's", async () => {
  const all = operationBits("CREATE", "ALTER", "DESCRIBE");
  const cases: [OperationName, number | undefined, number | undefined][] = [
    ["ALL", all, all],
    ["DESCRIBE", all, operationBits("DESCRIBE")],
    ["ALL", AUTHORIZED_OPERATIONS_OMITTED, AUTHORIZED_OPERATIONS_OMITTED],
    ["ALL", undefined, undefined],
  ];
  for (const [operation, bits, expected] of cases) {
    const guards = new TestGuards([`${operation} CLUSTER`, `${operation} TOPIC t`]);
    const topics = [{ name: "t", topicAuthorizedOperations: bits }];
    const returned = { topics, clusterAuthorizedOperations: bits };
    const exchange = { request: { topics }, returned };
    const metadata = await guards.send(Metadata, exchange);
    const partitions = await guards.send(DescribeTopicPartitions, exchange);
    const cluster = await guards.send(DescribeCluster, { request: {}, returned });
    assertEquals([
      metadata.response!.clusterAuthorizedOperations,
      metadata.response!.topics![0].topicAuthorizedOperations,
      partitions.response!.topics![0].topicAuthorizedOperations,
      cluster.response!.clusterAuthorizedOperations,
    ], Array(4).fill(expected));
  }
});

Deno.test("DescribeCluster guard: operations require DESCRIBE, and a controller requires ALTER", async () => {
  const returned = { clusterAuthorizedOperations: operationBits("CREATE") };
  const guards = new TestGuards(["CREATE CLUSTER"]);
  const { response } = await guards.send(DescribeCluster, { request: {}, returned });
  assertEquals(response, { clusterAuthorizedOperations: 0 });
  await assertRequires(DescribeCluster, {}, ["ALTER CLUSTER"], { role: "controller" });
});

Deno.test("DescribeTopicPartitions guard: a cursor at a hidden topic continues with the next visible one", async () => {
  const all = ["open", "secret", "t"];
  // The handler's request ends with its cursor.
  const cases: [names: string[], cursor: string | null, handled: string | null, string][] = [
    [[], null, "open t", ""],
    [[], "t", "open t t", ""],
    [[], "secret", "t", ""],
    [[], "removed", "t", ""],
    [all, null, "open t", "!TOPIC secret"],
    [all, "secret", "t", "!TOPIC secret"],
    [all, "t", "open t t", ""],
    [all, "unlisted", "open t unlisted", ""],
    [["secret"], null, null, "!TOPIC secret"],
  ];
  for (const [names, topicName, ...expected] of cases) {
    const guards = new TestGuards(["DESCRIBE TOPIC open", "DESCRIBE TOPIC t"]);
    const request = { topics: named(...names), cursor: topicName === null ? null : { topicName } };
    await guards.expect(DescribeTopicPartitions, { request }, ...expected);
    assertEquals(guards.denials, names.length === 0 ? [] : ["DESCRIBE Topic:secret"]);
  }
});

Deno.test("CreateTopics guard: requires CREATE, but leaves invalid names for the controller to reject", async () => {
  await assertRequires(CreateTopics, { topics: named("new") }, ["CREATE TOPIC new"]);
  await assertRequires(CreateTopics, { topics: named("a", "a", "__cluster_metadata") }, []);
});

Deno.test("CreateTopics guard: the new topic's settings require DESCRIBE_CONFIGS", async () => {
  const settings = { numPartitions: 1, replicationFactor: 1, configs: named("retention.ms") };
  const topics = [
    { name: "a", ...settings },
    { name: "b", errorCode: ErrorCode.TOPIC_ALREADY_EXISTS },
  ];
  const returned = { topics: [...topics, { name: "c", ...settings }] };
  const guards = new TestGuards(["DESCRIBE_CONFIGS TOPIC a", "DESCRIBE TOPIC c"]);
  const { response } = await guards.send(CreateTopics, { request: {}, returned });
  const topicConfigErrorCode = ErrorCode.TOPIC_AUTHORIZATION_FAILED;
  assertEquals(response?.topics, [...topics, { name: "c", configs: [], topicConfigErrorCode }]);
});

Deno.test("CREATE and DELETE on the cluster cover Connect's topics only with CLUSTER_ACTION", async () => {
  const request = { topics: named("t", RESERVED) } as Draft<Message>;
  const cases = [[CreateTopics, "CREATE CLUSTER"], [DeleteTopics, "DELETE CLUSTER"]];
  for (const [api, permission] of cases as [Api, Permission][]) {
    await new TestGuards([permission]).expect(api, { request }, "t", `${RESERVED} !TOPIC`);
    const node = new TestGuards([permission, "CLUSTER_ACTION CLUSTER"]);
    await node.expect(api, { request }, `t ${RESERVED}`, "");
  }
});

Deno.test("DeleteTopics guard: requires DELETE, and reveals a name or its existence only with DESCRIBE", async () => {
  await assertRequires(DeleteTopics, { topicNames: ["t"] }, ["DELETE TOPIC t"]);
  const request = { topics: [...named("t", "missing"), byId("t")] };
  const cases: [denied: Permission[], handled: string, response: string][] = [
    [[], "t missing #t", ""],
    [["DELETE TOPIC *"], "missing", "t !TOPIC t #t !TOPIC"],
    [["DESCRIBE TOPIC *"], "#t", "t !TOPIC missing !TOPIC"],
    [["ALL TOPIC *"], "", "t !TOPIC missing !TOPIC #t !TOPIC"],
  ];
  for (const [denied, ...expected] of cases) {
    await new TestGuards(["ALL TOPIC *"], denied).expect(DeleteTopics, { request }, ...expected);
  }
  const invalid = [{ name: null }, { name: "t", topicId: "#t" }, byId("unknown")];
  const { handled, response } = await new TestGuards([]).send(DeleteTopics, {
    request: { topics: invalid },
  });
  assertEquals([handled?.topics.length, response?.responses ?? []], [3, []]);
});

Deno.test("Metadata guard: retains the handler's error for an unknown ID", async () => {
  const topics = [{ ...byId("unknown"), errorCode: ErrorCode.UNKNOWN_TOPIC_ID }];
  const exchange = { request: { topics }, returned: { topics } };
  await new TestGuards([]).expect(Metadata, exchange, "#unknown", "#unknown !UNKNOWN_TOPIC_ID");
});
