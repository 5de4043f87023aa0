import { assert, assertEquals, assertMatch, assertThrows } from "../../lib/testing/assert.ts";
import { MemoryFiles } from "../../lib/testing/memory_files.ts";
import { KafkaError } from "../../protocol/errors.ts";
import { DEFAULT_LOG_CONFIG } from "../log/log_config.ts";
import type { PartitionDirectory } from "./partition_directories.ts";
import { textBatch } from "../testing/batches.ts";
import { TEST_TOPIC_ID } from "../testing/test_log.ts";
import { START_CHECKPOINT_MS, TestManager } from "../testing/test_manager.ts";

const OTHER_TOPIC_ID = "5L6g3nShT-eMCtK--X86sw";

const at = (topic: string, partition = 0) => ({ topic, partition });

/** Returns the node's only partition directory. */
function onlyPartitionDirectory(node: TestManager): PartitionDirectory {
  const [dir, ...rest] = node.manager.partitionDirectories.current();
  assertEquals(rest, []);
  return dir;
}

Deno.test("placement: a new log goes to the directory with the fewest logs", () => {
  const node = new TestManager(new MemoryFiles(), ["/one", "/two"]);
  for (let i = 0; i < 4; i++) node.open("demo", i);
  assertEquals([node.directoryNames("/one"), node.directoryNames("/two")], [
    ["demo-0", "demo-2"],
    ["demo-1", "demo-3"],
  ]);
  node.manager.delete(at("demo", 3));
  node.open("demo", 4);
  assertEquals(node.directoryNames("/two").includes("demo-4"), true);
});

Deno.test("placement: a new log never goes to an offline directory", () => {
  const node = new TestManager(new MemoryFiles(), ["/one", "/two"]);
  node.manager.directories[0].fail(new Error("disk failure"));
  for (let i = 0; i < 3; i++) node.open("demo", i);
  assertEquals(node.directoryNames("/one"), []);
  node.manager.directories[1].fail(new Error("disk failure"));
  const error = assertThrows(() => node.open("demo", 3), KafkaError);
  assertEquals(error.errorName, "KAFKA_STORAGE_ERROR");
});

Deno.test("placement: a new log avoids cordoned directories unless all are cordoned", () => {
  const node = new TestManager(new MemoryFiles(), ["/one", "/two", "/three"]);
  const [one, two, three] = node.manager.directories;
  two.isCordoned = true;
  for (let i = 0; i < 4; i++) node.open("demo", i);
  assertEquals(node.directoryNames("/two"), []);
  assertEquals([one.logs.size, three.logs.size], [2, 2]);
  one.isCordoned = three.isCordoned = true;
  one.fail(new Error("disk failure"));
  for (let i = 4; i < 6; i++) node.open("demo", i);
  assertEquals(node.directoryNames("/two"), ["demo-4", "demo-5"], "the first online directory");
});

Deno.test("placement: partition directories are found in their log directories after a restart", () => {
  const node = new TestManager(new MemoryFiles(), ["/one", "/two"]);
  for (let i = 0; i < 2; i++) node.open("demo", i);
  const restarted = new TestManager(node.files, ["/one", "/two"]);
  const found = restarted.manager.partitionDirectories.current().map((
    { name, directory },
  ) => [name, directory.path]);
  assertEquals(found, [["demo-0", "/one"], ["demo-1", "/two"]]);
});

Deno.test("deletion: the directory is renamed immediately, as in Kafka, and removed later", () => {
  const node = new TestManager();
  node.append(node.open("demo"), "a");
  node.manager.delete(at("demo"));
  node.manager.delete(at("demo"));
  assertEquals(node.manager.get(at("demo")), undefined);
  assertEquals(node.directoryNames().length, 1);
  assertMatch(node.directoryNames()[0], /^demo-0\.[0-9a-f]{32}-delete$/);
  node.clock.advance(DEFAULT_LOG_CONFIG.fileDeleteDelayMs - 1);
  assertEquals(node.directoryNames().length, 1);
  node.clock.advance(1);
  assertEquals(node.directoryNames(), []);
  assertEquals(node.files.openHandles, 0);
});

Deno.test("deletion: unflushed appends are discarded", () => {
  const node = new TestManager();
  const log = node.open("demo");
  log.appendAsLeader(textBatch(["a"]), 0, "client");
  node.manager.delete(at("demo"));
  node.endIteration();
  assertEquals(log.isOffline, false);
  assertEquals(node.files.paths.some((path) => path.startsWith("/data/demo-0/")), false);
});

Deno.test("deletion: a re-created topic starts empty despite stale checkpoints", async () => {
  const node = new TestManager();
  node.manager.start();
  const log = node.open("demo");
  node.append(log, "a", "b", "c");
  log.raiseHighWatermark(3);
  log.raiseLogStart(2);
  const restarted = await node.restarted();
  restarted.manager.start();
  restarted.open("demo");
  restarted.manager.delete(at("demo"));
  const recreated = restarted.manager.open(at("demo"), OTHER_TOPIC_ID, DEFAULT_LOG_CONFIG);
  assertEquals([recreated.logStartOffset, recreated.logEndOffset, recreated.highWatermark], [
    0,
    0,
    0,
  ]);
});

Deno.test("deletion: a re-created topic keeps its records after a crash", () => {
  const node = new TestManager();
  node.manager.start();
  const log = node.open("demo");
  node.append(log, "a", "b", "c");
  log.raiseHighWatermark(3);
  log.raiseLogStart(2);
  node.clock.advance(START_CHECKPOINT_MS);
  node.manager.delete(at("demo"));
  node.append(node.open("demo"), "new");
  const restarted = node.crashed().open("demo");
  assertEquals([restarted.logStartOffset, restarted.logEndOffset, restarted.recoveryPoint], [
    0,
    1,
    0,
  ]);
});

Deno.test("deletion: no checkpoint is written, because that would block other partitions", () => {
  const node = new TestManager();
  node.manager.start();
  for (let i = 0; i < 10; i++) node.append(node.open("demo", i), "a");
  const written: string[] = [];
  node.files.failure = (operation, path) => {
    if (operation === "write") written.push(path);
    return null;
  };
  for (let i = 0; i < 10; i++) node.manager.delete(at("demo", i));
  node.endIteration();
  assertEquals(written, []);
});

Deno.test("deletion: the directory name stays valid for Kafka with the longest topic name", () => {
  const node = new TestManager();
  const topic = "t".repeat(249);
  node.open(topic, 12);
  node.manager.delete(at(topic, 12));
  const [name] = node.directoryNames();
  assertMatch(name, /^t+-12\.[0-9a-f]{32}-delete$/);
  assert(name.length <= 255, `${name.length} characters`);
});

Deno.test("deletion: a disk failure takes the log directory offline", () => {
  const node = new TestManager();
  node.open("demo");
  node.failOn("rename", "/data/demo-0");
  node.manager.delete(at("demo"));
  assertEquals(node.manager.directories[0].isOffline, true);
  node.clock.advance(DEFAULT_LOG_CONFIG.fileDeleteDelayMs);
  assertEquals(node.files.openHandles, 0);
});

const DELETED = "a-0.0123456789abcdef0123456789abcdef-delete";

Deno.test("deletion: directories renamed by an earlier run are removed after the delay", () => {
  const node = new TestManager();
  const kept = ["a-delete", "a-0.do-not-delete", "a-0.0123-stray", "b-0.0123-future", "c-0"];
  for (const name of [...kept, DELETED]) node.files.putText(`/data/${name}/file`, "x");
  node.files.putText(`/data/file-${DELETED}`, "not a directory");
  node.manager.removeDeletedDirectories(1000);
  node.clock.advance(999);
  assertEquals(node.directoryNames().length, kept.length + 1);
  node.clock.advance(1);
  assertEquals(node.directoryNames().sort(), kept.sort());
  assertEquals(node.files.exists(`/data/file-${DELETED}`), true);
});

Deno.test("deletion: directories renamed by an earlier run remain if the node shuts down first", async () => {
  const node = new TestManager();
  node.files.putText(`/data/${DELETED}/file`, "x");
  node.manager.removeDeletedDirectories(1000);
  await node.manager.close(1);
  node.clock.advance(1000);
  assertEquals(node.directoryNames(), [DELETED]);
});

Deno.test("PartitionDirectories: classifies subdirectories by name", () => {
  const node = new TestManager();
  const kinds = {
    partition: ["a-0", "a-b.c-12"],
    delete: [DELETED],
    stray: ["b-0.0123-stray"],
    foreign: ["__cluster_metadata-0", "remote-log-index-cache"],
    unknown: ["lost+found", "a-delete", "a-b.0123-delete"],
  } as const;
  for (const names of [...Object.values(kinds), ["b-1.0123-future"]]) {
    for (const name of names) node.files.putText(`/data/${name}/file`, "x");
  }
  for (const [kind, names] of Object.entries(kinds)) {
    const found = node.manager.partitionDirectories.ofKind(kind as keyof typeof kinds).map((
      { name },
    ) => name);
    assertEquals(found.sort(), [...names].sort(), kind);
  }
});

Deno.test("strays: an unassigned partition directory is renamed and keeps its data", () => {
  const node = new TestManager();
  node.append(node.open("demo"), "a");
  const fresh = node.crashed();
  const kept = fresh.manager.partitionDirectories.markStray(onlyPartitionDirectory(fresh));
  assertMatch(kept, /^demo-0\.[0-9a-f]{32}-stray$/);
  assertEquals(fresh.directoryNames(), [kept]);
  assert(fresh.files.exists(`/data/${kept}/00000000000000000000.log`));
  assertEquals(fresh.manager.partitionDirectories.current(), []);
});

Deno.test("strays: the partition starts empty alongside its stray directory", async () => {
  const node = new TestManager();
  node.manager.start();
  const log = node.open("demo");
  node.append(log, "a", "b");
  log.raiseHighWatermark(2);
  log.raiseLogStart(1);
  const restarted = await node.restarted();
  restarted.manager.partitionDirectories.markStray(onlyPartitionDirectory(restarted));
  assertEquals(restarted.open("demo").logStartOffset, 0);
});

Deno.test("strays: belongsTo checks the topic ID in partition.metadata", () => {
  const node = new TestManager();
  node.open("demo");
  const dir = onlyPartitionDirectory(node);
  const belongs = (topicId: string) => node.manager.partitionDirectories.belongsTo(dir, topicId);
  assertEquals([belongs(TEST_TOPIC_ID), belongs(OTHER_TOPIC_ID)], [true, false]);
  node.files.putText("/data/demo-0/partition.metadata", "?");
  assertEquals(belongs(OTHER_TOPIC_ID), true, "opening the log reports the malformed file");
  node.files.remove("/data/demo-0/partition.metadata");
  assertEquals(
    belongs(TEST_TOPIC_ID),
    false,
    "a directory without a topic ID holds no durable records",
  );
  node.failOn("read", "/demo-0");
  node.files.put("/data/demo-0/partition.metadata", new Uint8Array(0));
  assertEquals(belongs(OTHER_TOPIC_ID), true);
  assertEquals(node.manager.directories[0].isOffline, true);
});
