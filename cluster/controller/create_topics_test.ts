import { assert, assertEquals, assertMatch, assertThrows } from "../../lib/testing/assert.ts";
import { ConfigSource } from "../../config/broker_config.ts";
import { isUuid } from "../../protocol/codec/uuid.ts";
import { type ErrorName, errorName, KafkaError } from "../../protocol/errors.ts";
import { CreateTopicsRequest } from "../../protocol/messages/19_create_topics.ts";
import type { Draft } from "../../protocol/schema/schema.ts";
import { ConfigResourceType, configsOf } from "../image/metadata_image.ts";
import {
  dataOf,
  directoryOf,
  requestOf,
  TestController,
  type TestControllerOptions,
} from "../testing/test_controller.ts";
import { UNASSIGNED_DIRECTORY } from "../directory_ids.ts";
import { createTopics } from "./topics.ts";

type Topic = Draft<typeof CreateTopicsRequest>["topics"] extends readonly (infer T)[] | undefined
  ? T
  : never;

/** Returns a topic that uses the broker defaults, with the given overrides. */
const topicOf = (name: string, fields: Partial<Topic> = {}): Topic => ({
  name,
  numPartitions: -1,
  replicationFactor: -1,
  ...fields,
});

/** Converts replica lists to manual assignments. */
const assigned = (...replicas: number[][]) =>
  replicas.map((brokerIds, partitionIndex) => ({ partitionIndex, brokerIds }));

function create(cluster: TestController, topics: Topic[], validateOnly = false) {
  const request = requestOf(CreateTopicsRequest, { topics, validateOnly });
  return cluster.submit((context) => createTopics(request, context)).topics!;
}

/** Creates one topic and returns the error name and message. */
function errorFor(cluster: TestController, topic: Topic): [ErrorName, string | null] {
  const [{ errorCode, errorMessage }] = create(cluster, [topic]);
  return [errorName(errorCode!), errorMessage ?? null];
}

/** Asserts that the topic is rejected and no records are written. */
function assertRejected(
  topic: Topic,
  error: ErrorName,
  message: RegExp,
  cluster = new TestController(),
): void {
  const written = cluster.records.length;
  const [name, text] = errorFor(cluster, topic);
  assertEquals(name, error, text ?? "");
  assertMatch(text!, message);
  assertEquals(cluster.records.length, written);
}

Deno.test("CreateTopics: writes topic, config and partition records in that order", () => {
  const cluster = new TestController();
  const before = cluster.records.length;
  const configs = [{ name: "retention.ms", value: "1000" }];
  const [result] = create(cluster, [topicOf("t", { numPartitions: 2, configs })]);
  assertEquals([result.errorCode, result.numPartitions, result.replicationFactor], [0, 2, 1]);
  assert(isUuid(result.topicId!));
  const records = cluster.records.slice(before);
  assertEquals(records.map(({ type, version }) => [type, version]), [
    ["TopicRecord", 0],
    ["ConfigRecord", 0],
    ["PartitionRecord", 2],
    ["PartitionRecord", 2],
  ]);
  const { unknownTaggedFields: _, ...partition } = dataOf(records, "PartitionRecord")[1];
  assertEquals<unknown>(partition, {
    partitionId: 1,
    topicId: result.topicId!,
    replicas: [1],
    isr: [1],
    removingReplicas: [],
    addingReplicas: [],
    leader: 1,
    leaderRecoveryState: 0,
    leaderEpoch: 0,
    partitionEpoch: 0,
    directories: [directoryOf(1)],
    eligibleLeaderReplicas: null,
    lastKnownElr: null,
  });
});

Deno.test("CreateTopics: -1 selects the broker defaults", () => {
  const config = { "num.partitions": "3", "default.replication.factor": "2" };
  const cluster = new TestController({ brokers: [1, 2, 3], config });
  const [result] = create(cluster, [topicOf("t")]);
  assertEquals([result.numPartitions, result.replicationFactor], [3, 2]);
  const { partitions } = cluster.image.topicsByName.get("t")!;
  assertEquals(partitions.map(({ replicas }) => new Set(replicas).size), [2, 2, 2]);
});

Deno.test("CreateTopics: validates the topic name", () => {
  for (const name of ["", ".", "..", "a b", "ä", "a/b", "x".repeat(250)]) {
    assertRejected(topicOf(name), "INVALID_TOPIC_EXCEPTION", /^Topic name is invalid: /);
  }
  const longest = "x".repeat(249);
  assertEquals(errorFor(new TestController(), topicOf(longest)), ["NONE", null]);
});

Deno.test("CreateTopics: names that differ only in dots and underscores collide", () => {
  const cluster = new TestController();
  cluster.createTopic("a.b_c");
  for (const name of ["a_b_c", "a.b.c", "a_b.c"]) {
    const message = new RegExp(`'${name}' collides with existing topic: a.b_c$`);
    assertRejected(topicOf(name), "INVALID_TOPIC_EXCEPTION", message, cluster);
  }
  for (const name of ["a-b_c", "a.b_d", "abc", "a.b"]) {
    assertEquals(errorFor(cluster, topicOf(name)), ["NONE", null], name);
  }
});

Deno.test("CreateTopics: rejects an existing topic", () => {
  const cluster = new TestController();
  cluster.createTopic("a.b");
  const message = /^Topic 'a.b' already exists/;
  assertRejected(topicOf("a.b"), "TOPIC_ALREADY_EXISTS", message, cluster);
});

Deno.test("CreateTopics: a duplicate topic gets one error and other topics are created", () => {
  const cluster = new TestController();
  const results = create(cluster, [topicOf("twice"), topicOf("once"), topicOf("twice")]);
  assertEquals(results.map(({ name, errorCode }) => [name, errorName(errorCode!)]), [
    ["once", "NONE"],
    ["twice", "INVALID_REQUEST"],
  ]);
  assertEquals(results[1].errorMessage, "Duplicate topic name.");
  assertEquals([...cluster.image.topicsByName.keys()], ["once"]);
});

Deno.test("CreateTopics: rejects __cluster_metadata", () => {
  assertRejected(topicOf("__cluster_metadata"), "INVALID_REQUEST", /__cluster_metadata/);
});

Deno.test("CreateTopics: the partition count and replication factor must be positive", () => {
  for (const numPartitions of [0, -2]) {
    assertRejected(
      topicOf("t", { numPartitions }),
      "INVALID_PARTITIONS",
      /invalid non-positive value/,
    );
  }
  for (const replicationFactor of [0, -2]) {
    assertRejected(
      topicOf("t", { replicationFactor }),
      "INVALID_REPLICATION_FACTOR",
      /larger than 0, or -1/,
    );
  }
});

Deno.test("CreateTopics: the replication factor cannot exceed the number of brokers", () => {
  const cluster = new TestController({ brokers: [1, 2] });
  const topic = topicOf("t", { replicationFactor: 3 });
  assertRejected(topic, "INVALID_REPLICATION_FACTOR", /3 time\(s\).*only 2 broker/, cluster);
});

Deno.test("CreateTopics: fails if no broker is active", () => {
  const cluster = new TestController();
  cluster.fence(1);
  assertRejected(topicOf("t"), "INVALID_REPLICATION_FACTOR", /fenced/, cluster);
  const shuttingDown = new TestController();
  shuttingDown.createTopic("led");
  shuttingDown.heartbeat(1, { wantShutDown: true });
  assertRejected(topicOf("t"), "INVALID_REPLICATION_FACTOR", /Unable to replicate/, shuttingDown);
});

Deno.test("CreateTopics: a request creates at most 10,000 partitions", () => {
  const cluster = new TestController({ config: { "num.partitions": "2" } });
  const rejection = (topics: Topic[]) =>
    assertThrows(() => create(cluster, topics), KafkaError, "10001").errorName;
  const half = topicOf("a", { numPartitions: 5000 });
  const more = topicOf("b", { numPartitions: 5001 });
  assertEquals(rejection([half, more]), "POLICY_VIOLATION");
  const rest = topicOf("b", { numPartitions: 4998 });
  assertEquals(
    rejection([half, rest, topicOf("c"), topicOf("d", { assignments: assigned([1]) })]),
    "POLICY_VIOLATION",
  );
  // With the topic records, 10,000 partitions exceed the record limit of one batch.
  const full = [half, topicOf("b", { numPartitions: 5000 })];
  assertEquals(
    assertThrows(() => create(cluster, full), KafkaError).errorName,
    "POLICY_VIOLATION",
  );
  assertEquals(create(cluster, [topicOf("e", { numPartitions: 9999 })])[0].errorCode, 0);
});

Deno.test("CreateTopics: uses a manual assignment unchanged", () => {
  const cluster = new TestController({ brokers: [1, 2, 3] });
  cluster.fence(3);
  const assignments = assigned([2, 1], [3, 2], [1, 3]).reverse();
  const [result] = create(cluster, [topicOf("t", { assignments })]);
  assertEquals([result.numPartitions, result.replicationFactor], [3, 2]);
  const { partitions } = cluster.image.topicsByName.get("t")!;
  assertEquals(partitions.map(({ replicas }) => replicas), [[2, 1], [3, 2], [1, 3]]);
  // A fenced broker is neither in the ISR nor the leader.
  assertEquals(partitions.map(({ isr, leader }) => [isr, leader]), [[[2, 1], 2], [[2], 2], [
    [1],
    1,
  ]]);
});

Deno.test("CreateTopics: rejects invalid manual assignments", () => {
  const cluster = new TestController({ brokers: [1, 2, 3] });
  cluster.fence(3);
  const cases: [replicas: number[][], message: RegExp][] = [
    [[[]], /an empty replica list/],
    [[[1, 9]], /broker 9, but no such broker is registered/],
    [[[1, 1]], /the broker 1 more than once/],
    [[[1, 2], [1]], /1 replica\(s\), but .* previous partitions, which have 2/],
    [[[3]], /partition 0 are fenced or in controlled shutdown/],
  ];
  for (const [replicas, message] of cases) {
    const topic = topicOf("t", { assignments: assigned(...replicas) });
    assertRejected(topic, "INVALID_REPLICA_ASSIGNMENT", message, cluster);
  }
  const at = (...indexes: number[]) =>
    topicOf("t", {
      assignments: indexes.map((partitionIndex) => ({ partitionIndex, brokerIds: [1] })),
    });
  const consecutive = /consecutive 0-based/;
  assertRejected(at(1), "INVALID_REPLICA_ASSIGNMENT", consecutive, cluster);
  assertRejected(at(0, 2), "INVALID_REPLICA_ASSIGNMENT", consecutive, cluster);
  assertRejected(at(-1, 0), "INVALID_REPLICA_ASSIGNMENT", consecutive, cluster);
  assertRejected(at(0, 1, 0), "INVALID_REPLICA_ASSIGNMENT", /multiple .* partition 0/, cluster);
});

Deno.test("CreateTopics: a manual assignment requires numPartitions and replicationFactor to be -1", () => {
  const assignments = assigned([1]);
  const message = /was not set to -1/;
  assertRejected(topicOf("t", { assignments, numPartitions: 1 }), "INVALID_REQUEST", message);
  assertRejected(topicOf("t", { assignments, replicationFactor: 1 }), "INVALID_REQUEST", message);
});

Deno.test("CreateTopics: validates configs", () => {
  const cases: [name: string, value: string | null, message: RegExp][] = [
    ["no.such.key", "1", /Unknown topic config name: no\.such\.key/],
    ["constructor", "1", /Unknown topic config name: constructor/],
    ["retention.ms", "soon", /retention\.ms/],
    ["retention.ms", null, /Null value not supported for topic configs: retention\.ms/],
  ];
  for (const [name, value, message] of cases) {
    assertRejected(topicOf("t", { configs: [{ name, value }] }), "INVALID_CONFIG", message);
  }
});

Deno.test("CreateTopics: the last value of a duplicate config wins", () => {
  const cluster = new TestController();
  const configs = ["1", "2"].map((value) => ({ name: "retention.ms", value }));
  create(cluster, [topicOf("t", { configs })]);
  const stored = configsOf(cluster.image, ConfigResourceType.TOPIC, "t");
  assertEquals([...stored], [["retention.ms", "2"]]);
});

Deno.test("CreateTopics: the response lists every effective config, sorted by name", () => {
  const cluster = new TestController({
    config: { "log.retention.hours": "2", "min.insync.replicas": null },
  });
  const configs = [{ name: "segment.bytes", value: "1048576" }];
  const shown = create(cluster, [topicOf("t", { configs })])[0].configs!;
  const names = shown.map(({ name }) => name!);
  assertEquals(names, [...names].sort());
  assertEquals(names.includes("internal.segment.bytes"), false);
  const byName = new Map(shown.map((each) => [each.name, [each.value, each.configSource]]));
  assertEquals(byName.get("segment.bytes"), ["1048576", ConfigSource.TOPIC_CONFIG]);
  assertEquals(byName.get("retention.ms"), ["7200000", ConfigSource.STATIC_BROKER_CONFIG]);
  assertEquals(byName.get("cleanup.policy"), ["delete", ConfigSource.DEFAULT_CONFIG]);
  const minIsr = ["1", ConfigSource.DEFAULT_CONFIG];
  assertEquals(byName.get("min.insync.replicas"), minIsr);
});

Deno.test("CreateTopics: validateOnly returns the same response and writes no records", () => {
  const cluster = new TestController();
  const before = cluster.records.length;
  const results = create(cluster, [topicOf("good"), topicOf("bad name")], true);
  assertEquals(results.map(({ errorCode }) => errorName(errorCode!)), [
    "NONE",
    "INVALID_TOPIC_EXCEPTION",
  ]);
  assertEquals(results[0].numPartitions, 1);
  assertEquals(cluster.records.length, before);
});

Deno.test("CreateTopics: topics succeed or fail independently, in request order", () => {
  const cluster = new TestController();
  const topics = [topicOf("a"), topicOf("b", { numPartitions: 0 }), topicOf("c")];
  const results = create(cluster, topics);
  assertEquals(results.map(({ name, errorCode }) => [name, errorName(errorCode!)]), [
    ["a", "NONE"],
    ["b", "INVALID_PARTITIONS"],
    ["c", "NONE"],
  ]);
  assertEquals([...cluster.image.topicsByName.keys()].sort(), ["a", "c"]);
});

Deno.test("CreateTopics: the record version follows metadata.version", () => {
  const versions = (options: TestControllerOptions) => {
    const cluster = new TestController(options);
    cluster.createTopic("t");
    const record = cluster.records.findLast(({ type }) => type === "PartitionRecord")!;
    return [record.version, dataOf([record], "PartitionRecord")[0].directories];
  };
  assertEquals(versions({ metadataVersion: 30 }), [2, [directoryOf(1)]]);
  assertEquals(versions({ metadataVersion: 22, elr: false }), [1, [directoryOf(1)]]);
  assertEquals(versions({ metadataVersion: 16, elr: false }), [0, []]);
});

Deno.test("CreateTopics: the directory is unassigned if the broker has more than one", () => {
  const cluster = new TestController({ brokers: [] });
  cluster.addBroker(1, { logDirs: [directoryOf(1), directoryOf(2)] });
  cluster.createTopic("t");
  assertEquals(cluster.partition("t").directories, [UNASSIGNED_DIRECTORY]);
});

Deno.test("CreateTopics: names that differ only in case collide on a case-insensitive file system", () => {
  const cluster = new TestController();
  cluster.createTopic("orders");
  const errorsOf = (names: string[], ignoresCase: boolean) => {
    const topics = names.map((name) => ({ name, numPartitions: 1, replicationFactor: 1 }));
    const request = requestOf(CreateTopicsRequest, { topics, validateOnly: true });
    const response = cluster.submit((context) =>
      createTopics(request, { ...context, ignoresCase })
    );
    return response.topics!.map(({ errorCode }) => errorName(errorCode!));
  };
  assertEquals(errorsOf(["Orders"], false), ["NONE"]);
  assertEquals(errorsOf(["Orders"], true), ["INVALID_TOPIC_EXCEPTION"]);
  assertEquals(errorsOf(["__Cluster_Metadata"], true), ["INVALID_TOPIC_EXCEPTION"]);
  assertEquals(errorsOf(["new", "NEW"], true), ["NONE", "INVALID_TOPIC_EXCEPTION"]);
});
