import { assertEquals, assertMatch, assertThrows } from "../../lib/testing/assert.ts";
import { type ErrorName, errorName, KafkaError } from "../../protocol/errors.ts";
import { metadataRecord } from "../../protocol/metadata_records/mod.ts";
import { ConfigResourceType, configsOf } from "../image/metadata_image.ts";
import { dataOf, TestController } from "../testing/test_controller.ts";
import {
  type ConfigOperation,
  type ConfigResource,
  incrementalAlterConfigs,
  legacyAlterConfigs,
  type ResourceResult,
} from "./configs.ts";

const { TOPIC, BROKER, BROKER_LOGGER, GROUP, CLIENT_METRICS } = ConfigResourceType;

const topic = (name: string): ConfigResource => ({ type: TOPIC, name });
const broker = (name: string): ConfigResource => ({ type: BROKER, name });

type Operations = Record<string, ConfigOperation>;

const errorOf = ({ errorCode, errorMessage }: ResourceResult): [ErrorName, string | null] => [
  errorName(errorCode),
  errorMessage,
];

/** Sends IncrementalAlterConfigs for one resource. */
function alter(cluster: TestController, resource: ConfigResource, operations: Operations) {
  const change = { resource, operations: new Map(Object.entries(operations)) };
  return errorOf(cluster.submit((context) => incrementalAlterConfigs([change], context))[0]);
}

/** Sends AlterConfigs for one resource. */
function replace(
  cluster: TestController,
  resource: ConfigResource,
  values: Record<string, string>,
) {
  const operations = new Map(Object.entries(values).map(([name, set]) => [name, { set }]));
  const change = { resource, operations };
  return errorOf(cluster.submit((context) => legacyAlterConfigs([change], context))[0]);
}

function assertRejected(
  cluster: TestController,
  resource: ConfigResource,
  operations: Operations,
  error: ErrorName,
  message?: RegExp,
): void {
  const written = cluster.records.length;
  const [name, text] = alter(cluster, resource, operations);
  assertEquals(name, error, text ?? "");
  if (message !== undefined) assertMatch(text ?? "", message);
  assertEquals(cluster.records.length, written);
}

const stored = (cluster: TestController, { type, name }: ConfigResource) =>
  Object.fromEntries(configsOf(cluster.image, type, name));

function clusterWithTopic(): TestController {
  const cluster = new TestController();
  cluster.createTopic("t");
  return cluster;
}

Deno.test("configs: setting or deleting a key leaves other keys unchanged", () => {
  const cluster = clusterWithTopic();
  const set = { "retention.ms": { set: "1" }, "segment.ms": { set: "2" } };
  assertEquals(alter(cluster, topic("t"), set), ["NONE", null]);
  assertEquals(stored(cluster, topic("t")), { "retention.ms": "1", "segment.ms": "2" });
  alter(cluster, topic("t"), { "segment.ms": { delete: true }, "flush.ms": { set: "3" } });
  assertEquals(stored(cluster, topic("t")), { "retention.ms": "1", "flush.ms": "3" });
  assertEquals(cluster.records.at(-2)!.type, "ConfigRecord");
  assertEquals(dataOf(cluster.records, "ConfigRecord").at(-2)!.value, null);
});

Deno.test("configs: an unchanged value is written only for a broker resource", () => {
  const cluster = clusterWithTopic();
  alter(cluster, topic("t"), { "retention.ms": { set: "1" } });
  const before = cluster.records.length;
  alter(cluster, topic("t"), { "retention.ms": { set: "1" }, "flush.ms": { delete: true } });
  assertEquals(cluster.records.length, before);
  // The record makes the broker reload the file.
  for (let i = 1; i <= 2; i++) {
    alter(cluster, broker("1"), { "ssl.keystore.location": { set: "/ks" } });
    assertEquals(cluster.records.length, before + i);
  }
});

Deno.test("configs: APPEND and SUBTRACT modify a list", () => {
  const cluster = clusterWithTopic();
  const policy = (operation: ConfigOperation) => {
    assertEquals(alter(cluster, topic("t"), { "cleanup.policy": operation })[0], "NONE");
    return stored(cluster, topic("t"))["cleanup.policy"];
  };
  // The list starts from the default value.
  assertEquals(policy({ append: "compact" }), "delete,compact");
  assertEquals(policy({ append: "compact,delete" }), "delete,compact");
  assertEquals(policy({ subtract: "delete" }), "compact");
  assertEquals(policy({ subtract: "delete" }), "compact");
  assertEquals(policy({ subtract: "compact" }), "");
  assertEquals(policy({ append: "delete" }), "delete");
});

Deno.test("configs: APPEND and SUBTRACT are rejected for non-list keys", () => {
  const cluster = clusterWithTopic();
  const message = /Can't (APPEND|SUBTRACT) to key retention\.ms because its type is not LIST/;
  for (const operation of [{ append: "1" }, { subtract: "1" }]) {
    const operations = { "retention.ms": operation };
    assertRejected(cluster, topic("t"), operations, "INVALID_CONFIG", message);
  }
  const group = { type: GROUP, name: "g" };
  assertRejected(
    cluster,
    group,
    { "no.such.list": { append: "1" } },
    "INVALID_CONFIG",
    /is not LIST/,
  );
});

Deno.test("configs: rejects a value larger than 32767 bytes", () => {
  const cluster = clusterWithTopic();
  const name = "leader.replication.throttled.replicas";
  const half = Array(4000).fill("1:1").join(",");
  assertEquals(alter(cluster, topic("t"), { [name]: { set: half } })[0], "NONE");
  const more = { [name]: { append: Array.from({ length: 5000 }, (_, i) => `2:${i}`).join(",") } };
  assertRejected(cluster, topic("t"), more, "INVALID_CONFIG", /maximum value size of 32767 bytes/);
});

Deno.test("configs: validates the resulting topic configuration as a whole", () => {
  const cluster = clusterWithTopic();
  const set = (name: string, value: string): Operations => ({ [name]: { set: value } });
  const expectRejection = (operations: Operations, message: RegExp) =>
    assertRejected(cluster, topic("t"), operations, "INVALID_CONFIG", message);
  expectRejection(set("no.such.key", "1"), /Unknown topic config name: no\.such\.key/);
  expectRejection(set("retention.ms", "-2"), /at least -1/);
  alter(cluster, topic("t"), set("max.compaction.lag.ms", "10"));
  expectRejection(
    set("min.compaction.lag.ms", "11"),
    /min\.compaction\.lag\.ms must not be larger/,
  );
});

Deno.test("configs: one invalid key fails the whole resource", () => {
  const cluster = clusterWithTopic();
  const operations = { "retention.ms": { set: "1" }, "segment.ms": { set: "soon" } };
  assertRejected(cluster, topic("t"), operations, "INVALID_CONFIG", /segment\.ms/);
  assertEquals(stored(cluster, topic("t")), {});
});

Deno.test("configs: resources succeed or fail independently", () => {
  const cluster = clusterWithTopic();
  const operations = new Map([["retention.ms", { set: "1" }]]);
  const changes = ["none", "t", "bad name"].map((name) => ({ resource: topic(name), operations }));
  const results = cluster.submit((context) => incrementalAlterConfigs(changes, context));
  assertEquals(results.map(({ resource, errorCode }) => [resource.name, errorName(errorCode)]), [
    ["none", "UNKNOWN_TOPIC_OR_PARTITION"],
    ["t", "NONE"],
    ["bad name", "INVALID_TOPIC_EXCEPTION"],
  ]);
  assertEquals(stored(cluster, topic("t")), { "retention.ms": "1" });
});

Deno.test("configs: topics and nodes must exist, groups and subscriptions need not", () => {
  const cluster = new TestController({ brokers: [1, 2] });
  const retention = { "retention.ms": { set: "1" } };
  assertRejected(cluster, topic("none"), retention, "UNKNOWN_TOPIC_OR_PARTITION");
  assertRejected(cluster, topic(""), retention, "INVALID_REQUEST", /Default topic resources/);
  const threads = { "num.io.threads": { set: "9" } };
  for (const name of ["", "1", "2"]) {
    assertEquals(alter(cluster, broker(name), threads)[0], "NONE", name);
  }
  assertRejected(cluster, broker("3"), threads, "BROKER_ID_NOT_REGISTERED", /No node with id 3/);
  cluster.apply([metadataRecord("RegisterControllerRecord", 0, { controllerId: 3 })]);
  assertEquals(alter(cluster, broker("3"), threads)[0], "NONE");
  for (const name of ["one", "1.5", "2147483648", "-1"]) {
    assertRejected(cluster, broker(name), threads, "INVALID_REQUEST");
  }
  const group = { type: GROUP, name: "g" };
  assertEquals(
    alter(cluster, group, { "consumer.session.timeout.ms": { set: "50000" } })[0],
    "NONE",
  );
  const metrics = { type: CLIENT_METRICS, name: "m" };
  assertEquals(alter(cluster, metrics, { "interval.ms": { set: "1000" } })[0], "NONE");
});

Deno.test("configs: group configs must be within the broker's bounds", () => {
  const cluster = new TestController();
  const group = { type: GROUP, name: "g" };
  const name = "consumer.session.timeout.ms";
  const low = { [name]: { set: "1" } };
  assertRejected(
    cluster,
    group,
    low,
    "INVALID_CONFIG",
    /group\.consumer\.min\.session\.timeout\.ms/,
  );
  assertRejected(
    cluster,
    group,
    { "no.such.key": { set: "1" } },
    "INVALID_CONFIG",
    /Unknown group/,
  );
  const unnamed = { type: GROUP, name: "" };
  assertRejected(cluster, unnamed, low, "INVALID_REQUEST", /Default group resources/);
});

Deno.test("configs: validates client metrics subscription configs", () => {
  const cluster = new TestController();
  const metrics = { type: CLIENT_METRICS, name: "m" };
  const expectRejection = (name: string, value: string, error: ErrorName) =>
    assertRejected(cluster, metrics, { [name]: { set: value } }, error);
  expectRejection("no.such.key", "1", "INVALID_REQUEST");
  expectRejection("interval.ms", "99", "INVALID_REQUEST");
  expectRejection("interval.ms", "often", "INVALID_CONFIG");
  expectRejection("match", "client=a", "INVALID_CONFIG");
  const unnamed = { type: CLIENT_METRICS, name: "" };
  assertRejected(cluster, unnamed, { "interval.ms": { set: "100" } }, "INVALID_REQUEST", /empty/);
});

Deno.test("configs: rejects other resource types", () => {
  for (const type of [ConfigResourceType.UNKNOWN, BROKER_LOGGER, 3]) {
    assertRejected(
      new TestController(),
      { type, name: "1" },
      { a: { set: "b" } },
      "INVALID_REQUEST",
    );
  }
});

Deno.test("configs: with ELR, min.insync.replicas must be set for the cluster and not per broker", () => {
  const cluster = clusterWithTopic();
  const name = "min.insync.replicas";
  const set = { [name]: { set: "2" } };
  assertEquals(alter(cluster, broker(""), set)[0], "NONE");
  const removal = { [name]: { delete: true } } as const;
  assertRejected(cluster, broker(""), removal, "INVALID_CONFIG", /Cluster-level .* removed/);
  assertRejected(cluster, broker("1"), set, "INVALID_CONFIG", /Broker-level .* altered/);
  const [error, message] = replace(cluster, broker(""), {});
  assertEquals(error, "INVALID_CONFIG");
  assertMatch(message!, /Cluster-level/);
  const without = new TestController({ elr: false });
  for (const operations of [set, removal]) {
    assertEquals(alter(without, broker(""), operations)[0], "NONE");
    assertEquals(alter(without, broker("1"), operations)[0], "NONE");
  }
});

Deno.test("configs: a lower min.insync.replicas clears the ELR of the topics that it applies to", () => {
  const cluster = new TestController({ brokers: [1, 2] });
  cluster.createTopic("a", [[1, 2]], { "min.insync.replicas": "2" });
  cluster.createTopic("b", [[1, 2]]);
  const set = (value: string) => ({ "min.insync.replicas": { set: value } });
  alter(cluster, broker(""), set("2"));
  cluster.fence(2);
  assertEquals(["a", "b"].map((name) => cluster.partition(name).elr), [[2], [2]]);
  alter(cluster, topic("a"), set("1"));
  assertEquals(dataOf(cluster.records, "ClearElrRecord").at(-1)!.topicName, "a");
  assertEquals(["a", "b"].map((name) => cluster.partition(name).elr), [[], [2]]);
  alter(cluster, broker(""), set("1"));
  assertEquals(dataOf(cluster.records, "ClearElrRecord").at(-1)!.topicName, "");
  assertEquals(cluster.partition("b").elr, []);
  const without = new TestController({ elr: false });
  without.createTopic("a");
  alter(without, topic("a"), set("1"));
  assertEquals(dataOf(without.records, "ClearElrRecord"), []);
});

Deno.test("configs: cordoned.log.dirs requires metadata.version 4.3", () => {
  const operations = { "cordoned.log.dirs": { set: "/a" } };
  assertEquals(alter(new TestController(), broker("1"), operations)[0], "NONE");
  const older = new TestController({ metadataVersion: 29 });
  assertRejected(older, broker("1"), operations, "INVALID_CONFIG", /metadata\.version >= 4\.3/);
});

Deno.test("configs: AlterConfigs deletes omitted keys", () => {
  const cluster = clusterWithTopic();
  alter(cluster, topic("t"), { "retention.ms": { set: "1" }, "segment.ms": { set: "2" } });
  const before = cluster.records.length;
  assertEquals(replace(cluster, topic("t"), { "retention.ms": "1", "flush.ms": "3" })[0], "NONE");
  assertEquals(stored(cluster, topic("t")), { "retention.ms": "1", "flush.ms": "3" });
  const written = dataOf(cluster.records.slice(before), "ConfigRecord");
  assertEquals(written.map(({ name, value }) => [name, value]), [
    ["flush.ms", "3"],
    ["segment.ms", null],
  ]);
  assertEquals(replace(cluster, topic("none"), {})[0], "UNKNOWN_TOPIC_OR_PARTITION");
  assertEquals(replace(cluster, topic("t"), { "no.such.key": "1" })[0], "INVALID_CONFIG");
});

// A removed config that an older Kafka version wrote must not block other changes.
Deno.test("configs: a stored config that is no longer supported is ignored", () => {
  const cluster = clusterWithTopic();
  cluster.apply([metadataRecord("ConfigRecord", 0, {
    resourceType: TOPIC,
    resourceName: "t",
    name: "message.format.version",
    value: "2.8",
  })]);
  assertEquals(stored(cluster, topic("t")), {});
  assertEquals(alter(cluster, topic("t"), { "retention.ms": { set: "1" } }), ["NONE", null]);
  assertEquals(replace(cluster, topic("t"), { "retention.ms": "2" }), ["NONE", null]);
});

Deno.test("configs: rejects a request that produces more than 10,000 records", () => {
  const cluster = new TestController();
  const operations = new Map(
    Array.from({ length: 5001 }, (_, i) => [`listener.name.l${i}.max.connections`, { set: "1" }]),
  );
  const changes = ["", "1"].map((name) => ({ resource: broker(name), operations }));
  const alterAll = () => cluster.submit((context) => incrementalAlterConfigs(changes, context));
  assertEquals(assertThrows(alterAll, KafkaError).errorName, "POLICY_VIOLATION");
});
