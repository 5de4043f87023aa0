import { assertEquals, assertMatch, assertThrows } from "../../lib/testing/assert.ts";
import { type ErrorName, errorName, KafkaError } from "../../protocol/errors.ts";
import { CreatePartitionsRequest } from "../../protocol/messages/37_create_partitions.ts";
import { metadataRecord } from "../../protocol/metadata_records/mod.ts";
import { directoryOf, requestOf, TestController } from "../testing/test_controller.ts";
import { checkManualAssignment, createPartitions } from "./topics.ts";

interface TopicRequest {
  readonly name: string;
  readonly count: number;
  readonly assignments?: number[][];
}

function add(cluster: TestController, topics: TopicRequest[], validateOnly = false) {
  const request = requestOf(CreatePartitionsRequest, {
    validateOnly,
    topics: topics.map(({ name, count, assignments }) => ({
      name,
      count,
      assignments: assignments?.map((brokerIds) => ({ brokerIds })) ?? null,
    })),
  });
  return cluster.submit((context) => createPartitions(request, context)).results!;
}

function errorFor(cluster: TestController, requested: TopicRequest): [ErrorName, string | null] {
  const [{ errorCode, errorMessage }] = add(cluster, [requested]);
  return [errorName(errorCode!), errorMessage ?? null];
}

function assertRejected(
  cluster: TestController,
  requested: TopicRequest,
  error: ErrorName,
  message: RegExp,
): void {
  const written = cluster.records.length;
  const [name, text] = errorFor(cluster, requested);
  assertEquals(name, error, text ?? "");
  assertMatch(text!, message);
  assertEquals(cluster.records.length, written);
}

const partitionsOf = (cluster: TestController, topic: string) =>
  cluster.image.topicsByName.get(topic)!.partitions;

Deno.test("CreatePartitions: appends partitions with the existing replication factor", () => {
  const cluster = new TestController({ brokers: [1, 2, 3] });
  cluster.createTopic("t", [[1, 2]]);
  const [old] = partitionsOf(cluster, "t");
  assertEquals(errorFor(cluster, { name: "t", count: 4 }), ["NONE", null]);
  const partitions = partitionsOf(cluster, "t");
  assertEquals(partitions.map(({ replicas }) => new Set(replicas).size), [2, 2, 2, 2]);
  assertEquals(partitions[0], old);
  const added = partitions[3];
  assertEquals([added.leader, added.leaderEpoch], [added.replicas[0], 0]);
  assertEquals(added.directories, added.replicas.map(directoryOf));
});

Deno.test("CreatePartitions: accepts a manual assignment for each new partition", () => {
  const cluster = new TestController({ brokers: [1, 2, 3] });
  cluster.createTopic("t", [[1, 2]]);
  const assignments = [[3, 1], [2, 3]];
  assertEquals(errorFor(cluster, { name: "t", count: 3, assignments }), ["NONE", null]);
  assertEquals(partitionsOf(cluster, "t").map(({ replicas }) => replicas), [
    [1, 2],
    ...assignments,
  ]);
});

Deno.test("CreatePartitions: the partition count must increase", () => {
  const cluster = new TestController();
  cluster.createTopic("t", [[1], [1]]);
  const of = (count: number) => ({ name: "t", count });
  assertRejected(cluster, of(2), "INVALID_PARTITIONS", /^Topic already has 2 partition\(s\)\.$/);
  assertRejected(cluster, of(1), "INVALID_PARTITIONS", /has 2 partition\(s\); 1 would not be/);
  assertRejected(cluster, of(-1), "INVALID_PARTITIONS", /-1 would not be an increase/);
});

Deno.test("CreatePartitions: rejects an unknown topic", () => {
  const [error] = errorFor(new TestController(), { name: "none", count: 2 });
  assertEquals(error, "UNKNOWN_TOPIC_OR_PARTITION");
});

Deno.test("CreatePartitions: rejects invalid manual assignments", () => {
  const cluster = new TestController({ brokers: [1, 2, 3] });
  cluster.createTopic("t", [[1, 2]]);
  cluster.fence(3);
  const cases: [count: number, assignments: number[][], message: RegExp][] = [
    [3, [[1, 2]], /add 2 additional partition\(s\), but only 1 assignment/],
    [2, [[1, 2], [1, 2]], /add 1 additional partition\(s\), but only 2 assignment/],
    [2, [], /add 1 additional partition\(s\), but only 0 assignment/],
    [2, [[]], /an empty replica list/],
    [2, [[1, 9]], /broker 9, but no such broker is registered/],
    [2, [[2, 2]], /the broker 2 more than once/],
    [2, [[1]], /1 replica\(s\), but .* previous partitions, which have 2/],
  ];
  for (const [count, assignments, message] of cases) {
    const requested = { name: "t", count, assignments };
    assertRejected(cluster, requested, "INVALID_REPLICA_ASSIGNMENT", message);
  }
  cluster.createTopic("single", [[1]]);
  assertRejected(
    cluster,
    { name: "single", count: 2, assignments: [[3]] },
    "INVALID_REPLICA_ASSIGNMENT",
    /partition 1 are fenced or in controlled shutdown/,
  );
});

Deno.test("CreatePartitions: fails if no broker is active", () => {
  const cluster = new TestController();
  cluster.createTopic("t");
  cluster.fence(1);
  assertRejected(cluster, { name: "t", count: 2 }, "INVALID_REPLICATION_FACTOR", /fenced/);
});

Deno.test("CreatePartitions: a request creates at most 10,000 partitions", () => {
  const cluster = new TestController();
  cluster.createTopic("a");
  cluster.createTopic("b");
  const tooMany = { name: "a", count: 10_002 };
  assertThrows(() => add(cluster, [tooMany]), KafkaError, "10001 requested, the maximum is 10000");
  const together = [{ name: "a", count: 6000 }, { name: "b", count: 6000 }];
  const error = assertThrows(() => add(cluster, together), KafkaError);
  assertEquals(error.errorName, "POLICY_VIOLATION");
});

Deno.test("CreatePartitions: a duplicate topic gets one error and other topics succeed", () => {
  const cluster = new TestController();
  cluster.createTopic("a");
  cluster.createTopic("b");
  const results = add(cluster, [
    { name: "a", count: 2 },
    { name: "b", count: 2 },
    { name: "a", count: 3 },
  ]);
  assertEquals(results.map(({ name, errorCode }) => [name, errorName(errorCode!)]), [
    ["a", "INVALID_REQUEST"],
    ["b", "NONE"],
  ]);
  assertEquals(results[0].errorMessage, "Duplicate topic name.");
  assertEquals(["a", "b"].map((name) => partitionsOf(cluster, name).length), [1, 2]);
});

Deno.test("CreatePartitions: validateOnly writes no records", () => {
  const cluster = new TestController();
  cluster.createTopic("t");
  const before = cluster.records.length;
  assertEquals(add(cluster, [{ name: "t", count: 2 }], true)[0].errorCode, 0);
  assertEquals(cluster.records.length, before);
});

Deno.test("manual assignment: a cordoned broker gets no new replica, but may keep one", () => {
  const cluster = new TestController({ brokers: [1, 2] });
  cluster.createTopic("a");
  cluster.apply([metadataRecord("BrokerRegistrationChangeRecord", 3, {
    brokerId: 2,
    brokerEpoch: cluster.image.brokers.get(2)!.epoch,
    cordonedLogDirs: [directoryOf(2)],
  })]);
  const onCordoned = { name: "a", count: 2, assignments: [[2]] };
  assertRejected(
    cluster,
    onCordoned,
    "INVALID_REPLICA_ASSIGNMENT",
    /broker 2, but all .* cordoned/,
  );
  checkManualAssignment([1, 2], undefined, cluster.image, [2]);
});
