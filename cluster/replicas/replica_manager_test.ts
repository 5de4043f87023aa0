import { TRANSACTION_STATE_TOPIC } from "../../config/internal_topics.ts";
import { encodeMirrorTopic } from "../../config/mirror/stored_values.ts";
import { assert, assertEquals } from "../../lib/testing/assert.ts";
import { metadataRecord } from "../../protocol/metadata_records/mod.ts";
import { textBatch } from "../../storage/testing/batches.ts";
import { ConfigResourceType } from "../image/metadata_image.ts";
import { change, partition, removal, TestReplicas, topic } from "../testing/test_replicas.ts";
import { isMoved, logOf, move, nodeWith } from "../testing/test_moves.ts";
import { mirrorIn, notifies } from "../testing/test_partition.ts";
import { idOf } from "../testing/test_controller.ts";

const config = (key: string, value: string | null, resourceName = "t") =>
  metadataRecord("ConfigRecord", 0, {
    resourceType: ConfigResourceType.TOPIC,
    resourceName,
    name: key,
    value,
  });

Deno.test("ReplicaManager: opens only the replicas assigned to this broker", () => {
  const node = new TestReplicas().start(
    topic("t"),
    partition(0),
    partition(1, 1, { replicas: [2] }),
    partition(2, 1, { replicas: [2, 1] }),
  );
  assertEquals(node.partitionDirs(), ["t-0", "t-2"]);
  assert(node.replicas.require("t", 0).isLeader);
  const follower = node.replicas.require("t", 2);
  assertEquals([follower.isLeader, follower.leaderId], [false, 2]);
  assertEquals(node.replicas.find("t", 1), undefined);
  assertEquals(node.errorOf("t", 1), "NOT_LEADER_OR_FOLLOWER");
  assertEquals(node.errorOf("t", 3), "UNKNOWN_TOPIC_OR_PARTITION");
  assertEquals(node.replicas.countReplicas(), { all: 2, offline: 0 });
  assertEquals(node.errorOf("none"), "UNKNOWN_TOPIC_OR_PARTITION");
});

Deno.test("ReplicaManager: opens new topics and partitions when they are committed", () => {
  const node = new TestReplicas().start();
  node.commit(topic("t"), partition(0));
  const { log } = node.replicas.require("t", 0);
  node.commit(partition(1), topic("u", 2), partition(0, 2));
  assertEquals(node.partitionDirs(), ["t-0", "t-1", "u-0"]);
  assert(node.replicas.require("t", 0).log === log, "the replica is not reopened");
  const metadata = node.files.readText("/data/u-0/partition.metadata");
  assertEquals(metadata, `version: 0\ntopic_id: ${idOf(2)}`);
});

Deno.test("ReplicaManager: applies leader changes", () => {
  const node = new TestReplicas().start(topic("t"), partition(0, 1, { replicas: [1, 2] }));
  const replica = node.replicas.require("t", 0);
  let wakes = 0;
  replica.watch({ partitionChanged: () => wakes++ });
  node.commit(change({ leader: 2 }));
  assert(node.replicas.require("t", 0) === replica, "the replica is not reopened");
  assertEquals([replica.isLeader, replica.leaderEpoch, wakes], [false, 1, 1]);
  node.commit(change({ leader: 1 }));
  assertEquals([replica.isLeader, replica.leaderEpoch, wakes], [true, 2, 2]);
  node.commit(partition(1));
  assertEquals(wakes, 2);
});

Deno.test("ReplicaManager: deletes a removed topic's directories after the delay", () => {
  const node = new TestReplicas().start(topic("t"), partition(0), partition(1));
  node.append("t", "a");
  const replica = node.replicas.require("t", 0);
  let wakes = 0;
  replica.watch({ partitionChanged: () => wakes++ });
  node.commit(removal());
  assertEquals(wakes, 1);
  assertEquals(node.errorOf("t"), "UNKNOWN_TOPIC_OR_PARTITION");
  for (const name of node.partitionDirs()) assert(/^t-[01]\.[0-9a-f]{32}-delete$/.test(name), name);
  assertEquals(node.partitionDirs().length, 2);
  node.logs.clock.advance(60_000);
  assertEquals(node.partitionDirs(), []);
});

Deno.test("ReplicaManager: deletes a replica that is reassigned to other brokers", () => {
  const node = new TestReplicas().start(
    topic("t"),
    partition(0, 1, { replicas: [1, 2] }),
    partition(1),
  );
  node.commit(change({ replicas: [2, 3], leader: 2 }));
  assertEquals(node.errorOf("t", 0), "NOT_LEADER_OR_FOLLOWER");
  assertEquals(node.count("t", 1), 0);
  node.logs.clock.advance(60_000);
  assertEquals(node.partitionDirs(), ["t-1"]);
  node.commit(change({ replicas: [2, 1] }));
  assertEquals(node.count("t", 0), 0);
});

Deno.test("ReplicaManager: a recreated topic starts empty", () => {
  const node = new TestReplicas().start(topic("t"), partition(0));
  node.append("t", "a", "b");
  node.commit(removal(), topic("t", 2), partition(0, 2));
  assertEquals(node.count("t"), 0);
  assertEquals(node.replicas.require("t", 0).topicId, idOf(2));
  node.append("t", "c");
  node.logs.clock.advance(60_000);
  assertEquals(node.partitionDirs(), ["t-0"]);
  assertEquals(node.count("t"), 1);
});

Deno.test("ReplicaManager: logs survive a crash and a clean restart", async () => {
  const records = [topic("t"), partition(0), topic("u", 2), partition(0, 2)];
  const node = new TestReplicas().start(...records);
  node.append("t", "a", "b");
  node.append("u", "c");
  const killed = node.crashed().start(...records);
  assertEquals([killed.count("t"), killed.count("u")], [2, 1]);
  await node.logs.manager.close(1);
  const stopped = new TestReplicas(node.files).start(...records);
  assertEquals([stopped.count("t"), stopped.count("u")], [2, 1]);
  assertEquals(stopped.logged, []);
});

Deno.test("ReplicaManager: directories of a deleted topic become strays at startup", () => {
  const node = new TestReplicas().start(topic("t"), partition(0), partition(1));
  node.append("t", "a");
  const later = node.crashed().start(topic("t", 2), partition(0, 2));
  assertEquals(later.count("t"), 0);
  const [current, ...strays] = later.partitionDirs();
  assertEquals(current, "t-0");
  assertEquals(strays.length, 2);
  for (const name of strays) assert(/^t-[01]\.[0-9a-f]{32}-stray$/.test(name), name);
  assertEquals(later.logged.length, 2);
  // Stray directories are ignored at later startups.
  const again = later.crashed().start(topic("t", 2), partition(0, 2));
  assertEquals(again.partitionDirs().length, 3);
  assertEquals(again.logged, []);
});

Deno.test("ReplicaManager: directories of reassigned replicas become strays at startup", () => {
  const node = new TestReplicas().start(topic("t"), partition(0));
  const later = node.crashed().start(topic("t"), partition(0, 1, { replicas: [2] }));
  assertEquals(later.errorOf("t"), "NOT_LEADER_OR_FOLLOWER");
  assertEquals(later.partitionDirs().map((name) => name.endsWith("-stray")), [true]);
});

Deno.test("ReplicaManager: finishes interrupted deletions after a restart", () => {
  const node = new TestReplicas().start(topic("t"), partition(0));
  node.commit(removal());
  assertEquals(node.partitionDirs().length, 1);
  const later = node.crashed().start();
  assertEquals(later.partitionDirs().length, 1);
  later.logs.clock.advance(60_000);
  assertEquals(later.partitionDirs(), []);
});

Deno.test("ReplicaManager: a directory without partition.metadata becomes a stray", () => {
  const node = new TestReplicas().start(topic("t"), partition(0));
  node.append("t", "a");
  const later = node.crashed();
  later.files.remove("/data/t-0/partition.metadata");
  later.start(topic("t"), partition(0));
  assertEquals(later.count("t"), 0);
  assertEquals(later.partitionDirs().length, 2);
  assertEquals(later.logged, [
    "directory has no topic ID, as after a power failure before its first fsync; renamed it as a stray log",
  ]);
});

Deno.test("ReplicaManager: a log that fails to open is offline and does not affect others", () => {
  const node = new TestReplicas().start(topic("t"), partition(0), partition(1));
  const later = node.crashed();
  later.files.putText("/data/t-0/partition.metadata", "damaged");
  later.start(topic("t"), partition(0), partition(1));
  assertEquals(later.errorOf("t", 0), "KAFKA_STORAGE_ERROR");
  assertEquals(later.replicas.find("t", 0), undefined);
  assertEquals(later.count("t", 1), 0);
  assertEquals(later.logged, ["failed to open log; the partition is offline"]);
  // State changes, config changes and deletion are safe for an offline replica.
  later.commit(change({ leader: 1 }));
  assertEquals(later.errorOf("t", 0), "KAFKA_STORAGE_ERROR");
  later.commit(config("retention.ms", "1"));
  later.commit(removal());
  assertEquals(later.errorOf("t", 0), "UNKNOWN_TOPIC_OR_PARTITION");
});

Deno.test("ReplicaManager: topic configs apply at startup and change dynamically", () => {
  const node = new TestReplicas().start(
    topic("t"),
    partition(0),
    config("cleanup.policy", "compact"),
  );
  const { log } = node.replicas.require("t", 0);
  assertEquals([log.config.compact, log.config.delete], [true, false]);
  node.commit(config("cleanup.policy", "delete"), config("max.message.bytes", "500"));
  assertEquals([log.config.compact, log.config.maxMessageBytes], [false, 500]);
  node.commit(config("max.message.bytes", null));
  assertEquals(log.config.maxMessageBytes, 1_048_588);
});

Deno.test("ReplicaManager: dynamic broker defaults apply unless the topic overrides them", () => {
  const node = new TestReplicas().start(
    topic("t"),
    partition(0),
    config("segment.bytes", "2000000"),
  );
  const { log } = node.replicas.require("t", 0);
  const set = { "message.max.bytes": "700", "log.segment.bytes": "3000000" };
  node.config.setDynamic(new Map(Object.entries(set)), new Map());
  assertEquals([log.config.maxMessageBytes, log.config.segmentBytes], [700, 2_000_000]);
});

Deno.test("ReplicaManager: creates a replica in its assigned directory", async () => {
  const node = new TestReplicas(undefined, ["/a", "/b"]).start();
  const at = (path: string) => ({ directory: `id-of-${path}` });
  node.commit(
    topic("t"),
    partition(0, 1, at("/b")),
    partition(1, 1, at("/b")),
    partition(2, 1, at("/a")),
  );
  await node.until(() => node.partitionDirs("/a").length > 0);
  assertEquals([node.partitionDirs("/a"), node.partitionDirs("/b")], [["t-2"], ["t-0", "t-1"]]);
  assertEquals(node.assigned, []);
});

Deno.test("ReplicaManager: places an unassigned replica in the least used directory and reports it", async () => {
  const node = new TestReplicas(undefined, ["/a", "/b"]).start();
  node.commit(topic("t"), ...[0, 1, 2, 3].map((i) => partition(i, 1, { directory: "unassigned" })));
  await node.until(() => node.assigned.length > 0);
  assertEquals([node.partitionDirs("/a").length, node.partitionDirs("/b").length], [2, 2]);
  assertEquals(node.assigned.length, 1);
  for (const { topicId, partition: index, directoryId } of node.assigned[0]) {
    assertEquals(topicId, idOf(1));
    const path = directoryId.slice("id-of-".length);
    assert(node.partitionDirs(path).includes(`t-${index}`));
  }
  node.commit(partition(4, 1, { directory: "id-of-/a" }));
  assertEquals(node.assigned.length, 1);
});

Deno.test("ReplicaManager: finds a manually moved log and reports its directory", () => {
  const records = [topic("t"), partition(0, 1, { directory: "id-of-/a" })];
  const node = new TestReplicas(undefined, ["/a", "/b"]).start(...records);
  node.append("t", "a");
  const later = node.crashed(["/a", "/b"]);
  later.files.rename("/a/t-0", "/b/t-0");
  later.start(...records);
  assertEquals(later.count("t"), 1);
  assertEquals(later.assigned, [[{ topicId: idOf(1), partition: 0, directoryId: "id-of-/b" }]]);
});

Deno.test("ReplicaManager: a duplicate directory with another topic ID becomes a stray", () => {
  const records = [topic("t"), partition(0, 1, { directory: "id-of-/a" })];
  const node = new TestReplicas(undefined, ["/a", "/b"]).start(...records);
  node.append("t", "a");
  const later = node.crashed(["/a", "/b"]);
  later.files.putText("/b/t-0/partition.metadata", `version: 0\ntopic_id: ${idOf(2)}`);
  later.start(...records);
  assertEquals([later.count("t"), later.partitionDirs("/a")], [1, ["t-0"]]);
  assertEquals(later.partitionDirs("/b").map((name) => name.endsWith("-stray")), [true]);
  assertEquals(later.assigned, []);
});

Deno.test("ReplicaManager: logs non-partition directories and leaves them untouched", () => {
  const node = new TestReplicas();
  node.files.putText("/data/lost+found/file", "x");
  node.start(topic("t"), partition(0));
  assertEquals(node.partitionDirs(), ["lost+found", "t-0"]);
  assertEquals(node.logged, [
    "ignoring directory that is not in the form topic-partition; Apache Kafka would fail to " +
    "start with it",
  ]);
});

Deno.test("ReplicaManager: records become readable once they are flushed", () => {
  const node = new TestReplicas().start(topic("t"), partition(0));
  const replica = node.replicas.require("t", 0);
  let wakes = 0;
  replica.watch({ partitionChanged: () => wakes++ });
  replica.append(textBatch(["a"]), "client", 1);
  assertEquals([replica.log.highWatermark, wakes], [0, 0]);
  node.logs.endIteration();
  assertEquals([replica.log.highWatermark, wakes], [1, 1]);
});

const A = { directory: "id-of-/a" };
const future = "t-0.00112233445566778899aabbccddeeff-future";

/** Returns a crashed node with two log directories and a log in the first. */
function killedWithLog(): TestReplicas {
  const node = new TestReplicas(undefined, ["/a", "/b"]).start(topic("t"), partition(0, 1, A));
  node.append("t", "a");
  return node.crashed();
}

Deno.test("ReplicaManager: of two directories for one partition, the assigned one wins", () => {
  for (const path of ["/a", "/b"]) {
    const later = killedWithLog();
    later.files.putText("/b/t-0/partition.metadata", `version: 0\ntopic_id: ${idOf(1)}`);
    later.start(topic("t"), partition(0, 1, { directory: `id-of-${path}` }));
    assertEquals(later.count("t"), path === "/a" ? 1 : 0);
    const other = later.partitionDirs(path === "/a" ? "/b" : "/a");
    assertEquals(other.map((name) => name.endsWith("-stray")), [true]);
    assertEquals(later.assigned, []);
  }
});

Deno.test("ReplicaManager: if neither directory is the assigned one, the first wins", () => {
  const later = killedWithLog();
  later.files.putText("/b/t-0/partition.metadata", `version: 0\ntopic_id: ${idOf(1)}`);
  later.start(topic("t"), partition(0, 1, { directory: "id-of-/c" }));
  assertEquals([later.count("t"), later.partitionDirs("/a")], [1, ["t-0"]]);
  assertEquals(later.partitionDirs("/b").map((name) => name.endsWith("-stray")), [true]);
});

Deno.test("ReplicaManager: a lone future log in the assigned directory is promoted", () => {
  const later = killedWithLog();
  later.files.rename("/a/t-0", `/b/${future}`);
  later.start(topic("t"), partition(0, 1, { directory: "id-of-/b" }));
  assertEquals([later.partitionDirs("/b"), later.count("t")], [["t-0"], 1]);
  assertEquals(later.assigned, []);
});

Deno.test("ReplicaManager: a lone future log outside the assigned directory becomes a stray", () => {
  const later = killedWithLog();
  later.files.rename("/a/t-0", `/b/${future}`);
  later.start(topic("t"), partition(0, 1, A));
  assertEquals(later.count("t"), 0);
  assertEquals(later.partitionDirs("/b").map((name) => /^t-0\.[0-9a-f]{32}-stray$/.test(name)), [
    true,
  ]);
});

Deno.test("ReplicaManager: a future log of a deleted topic becomes a stray", () => {
  const later = killedWithLog();
  later.files.rename("/a/t-0", `/b/${future}`);
  later.start(topic("t", 2), partition(0, 2, A));
  assertEquals(later.partitionDirs("/b").map((name) => name.endsWith("-stray")), [true]);
});

Deno.test("ReplicaManager: a move starts over if the future log is corrupt or ahead of the current log", async () => {
  const later = killedWithLog();
  later.files.putText(`/b/${future}/partition.metadata`, "?");
  later.start(topic("t"), partition(0, 1, A));
  await later.until(() => later.replicas.require("t", 0).log.directory === "/b/t-0");
  assertEquals(later.values("t"), ["a"]);

  const node = killedWithLog();
  for (const path of node.files.paths.filter((path) => path.startsWith("/a/t-0/"))) {
    node.files.put(path.replace("/a/t-0", `/b/${future}`), node.files.readFile(path));
  }
  const log = "/00000000000000000000.log";
  node.files.put(`/a/t-0${log}`, new Uint8Array(0));
  node.start(topic("t"), partition(0, 1, A));
  assertEquals(node.count("t"), 0);
  node.append("t", "b");
  await node.until(() => node.replicas.require("t", 0).log.directory === "/b/t-0");
  assertEquals(node.values("t"), ["b"]);
});

Deno.test("ReplicaManager: deletes a topic without a local replica, and keeps the others", () => {
  const node = new TestReplicas().start(
    topic("t"),
    partition(0, 1, { replicas: [2] }),
    topic("u", 2),
    partition(0, 2),
  );
  node.commit(removal());
  assertEquals(node.partitionDirs(), ["u-0"]);
});

Deno.test("ReplicaManager: a failed write takes the replica offline and wakes its waiting requests", () => {
  const node = new TestReplicas().start(topic("t"), partition(0));
  const wakes = node.wakes("t");
  node.logs.failOn("write", "t-0");
  node.append("t", "a");
  node.logs.endIteration();
  assertEquals([wakes.count, node.count("t"), node.errorOf("t")], [
    1,
    undefined,
    "KAFKA_STORAGE_ERROR",
  ]);
});

Deno.test("ReplicaManager: a smaller ISR does not commit under the min.insync.replicas that it replaces", () => {
  const node = new TestReplicas().start(topic("t"), partition(0, 1, { replicas: [1, 2] }));
  node.append("t", "a");
  node.commit(change({ isr: [1] }), config("min.insync.replicas", "2"));
  assertEquals(logOf(node).highWatermark, 0);
});

Deno.test("ReplicaManager: all logs fsync commit markers once the transaction state is fsynced", () => {
  const node = new TestReplicas().start(
    topic("t"),
    partition(0),
    topic(TRANSACTION_STATE_TOPIC, 2),
  );
  assert(!logOf(node).config.syncsCommitMarkers);
  node.commit(config("flush.messages", "1", TRANSACTION_STATE_TOPIC));
  assert(logOf(node).config.syncsCommitMarkers);
});

Deno.test("ReplicaManager: a config change during a move applies to the moved log", async () => {
  const node = nodeWith();
  move(node, "/b");
  node.commit(config("retention.ms", "42"));
  assertEquals(node.logs.manager.futures.of(logOf(node).partition)!.log.config.retentionMs, 42);
  await node.until(isMoved(node, "/b"));
  node.append("t", "a");
  assertEquals([logOf(node).config.retentionMs, logOf(node).highWatermark], [42, 1]);
});

Deno.test("ReplicaManager: a mirror's state applies at startup, and its changes wake waiting fetches", () => {
  const stateOf = (state: "mirroring" | "promoted") =>
    encodeMirrorTopic(mirrorIn(state)).map(([key, value]) => config(key, value));
  const node = new TestReplicas().start(topic("t"), partition(0), ...stateOf("mirroring"));
  const replica = node.replicas.require("t", 0);
  assertEquals([replica.mirror?.state, replica.log.config.retentionMs], ["mirroring", -1]);
  const defaults = new Map([["log.retention.ms", "42"]]);
  assertEquals(notifies(replica, () => node.config.setDynamic(defaults, new Map())), false);
  assertEquals(notifies(replica, () => node.commit(...stateOf("promoted"))), true);
  assertEquals([replica.mirror?.state, replica.log.config.retentionMs], ["promoted", 42]);
});

Deno.test("ReplicaManager: reports each change of a partition to tiered storage", () => {
  const node = killedWithLog();
  const events: string[] = [];
  const record = (event: string) => ({ index }: { index: number }) =>
    events.push(`${event} ${index}`);
  node.replicas.tiering = {
    onCreated: record("created"),
    prepare: record("prepare"),
    update: record("update"),
    remove: record("remove"),
  };
  node.start(topic("t"), partition(0, 1, A), partition(1, 1, A));
  assertEquals(events.splice(0), ["created 1", "prepare 0", "update 0", "prepare 1", "update 1"]);
  node.commit(change({ replicas: [2] }));
  node.commit(config("retention.ms", "42"));
  assertEquals(events, ["remove 0", "update 1"]);
  assertEquals(Array.from(node.replicas.openPartitions, ({ index }) => index), [1]);
});

Deno.test("ReplicaManager: a move does not decide the directory of a later topic with the same name", () => {
  const node = nodeWith();
  move(node, "/b");
  node.commit(removal(), topic("t", 2), partition(0, 2, A));
  assertEquals(logOf(node).directory, "/a/t-0");
});
