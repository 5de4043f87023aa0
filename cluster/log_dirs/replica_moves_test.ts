import { assert, assertEquals, assertMatch } from "../../lib/testing/assert.ts";
import type { MemoryFiles } from "../../lib/testing/memory_files.ts";
import { metadataRecord } from "../../protocol/metadata_records/mod.ts";
import { producerBatch, textBatch } from "../../storage/testing/batches.ts";
import { valuesIn } from "../../storage/testing/test_log.ts";
import { idOf } from "../testing/test_controller.ts";
import {
  CURRENT,
  DELETED,
  DIRECTORIES,
  errorOf,
  fill,
  FUTURE,
  isMoved,
  logOf,
  move,
  nodeWith,
  partitionDirsOf,
} from "../testing/test_moves.ts";
import type { TestReplicas } from "../testing/test_replicas.ts";
import { LoopDeadline } from "../../lib/testing/wait.ts";

Deno.test("moves: a log moves to another directory with all of its records", async () => {
  const node = nodeWith();
  node.append("t", "a", "b");
  node.append("t", "c");
  const wakes = node.wakes("t");
  move(node, "/b");
  assertMatch(node.partitionDirs("/b")[0], FUTURE);
  await node.until(isMoved(node, "/b"));
  assertEquals(node.values("t"), ["a", "b", "c"]);
  assertEquals(logOf(node).highWatermark, 3);
  assert(wakes.count > 0);
  assertEquals(node.assigned, [[{ topicId: idOf(1), partition: 0, directoryId: "id-of-/b" }]]);
  const [[old], [now]] = partitionDirsOf(node);
  assertMatch(old, DELETED);
  assertMatch(now, CURRENT);
  node.logs.clock.advance(60_000);
  assertEquals(partitionDirsOf(node), [[], ["t-0"], []]);
  node.append("t", "d");
  assertEquals(node.values("t"), ["a", "b", "c", "d"]);
  const restarted = node.crashed().start(...node.committed);
  assertEquals(restarted.values("t"), ["a", "b", "c", "d"]);
  assertEquals(restarted.assigned, []);
});

Deno.test("moves: update the checkpoints of both directories", async () => {
  const node = nodeWith();
  node.append("t", "a", "b", "c");
  node.replicas.require("t", 0).deleteRecords(2);
  node.logs.manager.directories[0].setCleanedOffset(logOf(node), 1);
  move(node, "/b");
  await node.until(isMoved(node, "/b"));
  await node.runIteration();
  const read = (path: string, file: string) =>
    node.files.readText(`${path}/${file}`).split("\n").filter((line) => line.startsWith("t "));
  for (
    const [file, offset] of [
      ["recovery-point-offset-checkpoint", 0],
      ["log-start-offset-checkpoint", 2],
      ["replication-offset-checkpoint", 3],
      ["cleaner-offset-checkpoint", 1],
    ] as const
  ) {
    assertEquals(read("/a", file), [], file);
    assertEquals(read("/b", file), [`t 0 ${offset}`], file);
  }
});

Deno.test("moves: concurrent appends are copied and acknowledged", async () => {
  const node = nodeWith();
  node.append("t", "0");
  move(node, "/b");
  const values = ["0"];
  const waiting: number[] = [];
  const deadline = new LoopDeadline("the replica to move");
  while (!isMoved(node, "/b")()) {
    deadline.check();
    const partition = node.replicas.require("t", 0);
    partition.append(textBatch([String(values.length)]), "client", 1);
    values.push(String(values.length));
    waiting.push(values.length);
    await node.runIteration();
  }
  assert(values.length > 1);
  assertEquals(node.values("t"), values);
  for (const offset of waiting) {
    assertEquals(node.replicas.require("t", 0).localResult(offset), 0);
    assertEquals(node.replicas.require("t", 0).replicationResult(offset), 0);
  }
});

/** Returns a node with one fsynced record. Further fsyncs of files in /a block until `resolve` is called. */
async function nodeWithSlowFsync() {
  const node = nodeWith({ "flush.messages": "1" });
  node.append("t", "a");
  await node.runIteration();
  const { promise, resolve } = Promise.withResolvers<void>();
  node.files.syncDelay = (path) => path.startsWith("/a/") ? promise : null;
  return { node, promise, resolve };
}

Deno.test("moves: a write that awaits the old log's fsync is acknowledged by the new log", async () => {
  const { node, resolve } = await nodeWithSlowFsync();
  const replica = node.replicas.require("t", 0);
  replica.append(textBatch(["b"]), "client", 1);
  await node.runIteration();
  assertEquals(replica.localResult(2), null);
  move(node, "/b");
  await node.until(isMoved(node, "/b"));
  await node.runIteration();
  assertEquals(replica.localResult(2), 0);
  resolve();
  await node.runIteration();
  assertEquals([replica.log.isOffline, node.values("t")], [false, ["a", "b"]]);
});

Deno.test("moves: a write that awaits the old log's fsync also awaits the fsync of the renames", async () => {
  const { node, promise, resolve } = await nodeWithSlowFsync();
  const { files } = node;
  const syncDirectory = files.syncDirectoryInBackground.bind(files);
  files.syncDirectoryInBackground = async (path) => {
    if (path === "/a") await promise;
    await syncDirectory(path);
  };
  node.append("t", "b");
  move(node, "/b");
  await node.until(isMoved(node, "/b"));
  for (let i = 0; i < 3; i++) await node.runIteration();
  const replica = node.replicas.require("t", 0);
  assertEquals(replica.localResult(2), null);
  resolve();
  await node.until(() => replica.localResult(2) === 0);
});

/** Captures the file system at the moment the future log replaces the current log. */
function whenMoved(node: TestReplicas, capture: () => MemoryFiles): () => MemoryFiles {
  let captured: MemoryFiles | null = null;
  const replica = node.replicas.require("t", 0);
  replica.watch({
    partitionChanged() {
      if (isMoved(node, "/b")()) captured ??= capture();
    },
  });
  return () => captured!;
}

Deno.test("moves: with flush.messages=1, acknowledged records are fsynced in the new directory", async () => {
  const node = nodeWith({ "flush.messages": "1" });
  node.append("t", "a");
  const captured = whenMoved(node, () => filesAfterPowerLoss(node));
  const replica = node.replicas.require("t", 0);
  let acknowledged: number | null = null;
  node.beforeAssignment = async () => {
    replica.append(textBatch(["b"]), "client", 1);
    node.logs.endIteration();
    await replica.log.sync();
  };
  move(node, "/b");
  await node.until(() => {
    if (!isMoved(node, "/b")()) acknowledged = replica.localResult(2);
    return isMoved(node, "/b")();
  });
  assertEquals(acknowledged, 0);
  const restarted = node.crashed(DIRECTORIES, captured()).start(...node.committed);
  assertEquals(restarted.values("t"), ["a", "b"]);
});

Deno.test("moves: deleted records stay deleted after a kill right after the move", async () => {
  const node = nodeWith();
  node.append("t", "a", "b", "c");
  node.replicas.require("t", 0).deleteRecords(2);
  const captured = whenMoved(node, () => node.files.copy());
  move(node, "/b");
  await node.until(isMoved(node, "/b"));
  const restarted = node.crashed(DIRECTORIES, captured()).start(...node.committed);
  assertEquals(logOf(restarted).logStartOffset, 2);
});

function filesAfterPowerLoss(node: TestReplicas): MemoryFiles {
  const files = node.files.copy();
  files.crash();
  return files;
}

Deno.test("moves: reads of the old log can finish even if its files are closed", async () => {
  const node = nodeWith();
  node.append("t", "a", "b");
  const old = logOf(node);
  const slice = old.read(0, 1000, 2, true);
  move(node, "/b");
  await node.until(isMoved(node, "/b"));
  old.flush(false);
  assertEquals(valuesIn(slice), ["a", "b"]);
  node.logs.clock.advance(60_000);
  assertEquals(valuesIn(slice), []);
  assertEquals(node.files.paths.filter((path) => path.startsWith("/a/t-0")), []);
});

Deno.test("moves: the new log detects duplicates, even of deleted records", async () => {
  const node = nodeWith({ "segment.bytes": "1048576" });
  const replica = node.replicas.require("t", 0);
  for (let i = 0; i < 4; i++) replica.append(producerBatch(7, 0, i).bytes, "client", 1);
  replica.append(producerBatch(8, 0, 0).bytes, "client", 1);
  node.logs.endIteration();
  fill(node, 2, 700_000);
  replica.deleteRecords(6);
  assertEquals(logOf(node).segments.first.baseOffset, 6);
  move(node, "/b");
  await node.until(isMoved(node, "/b"));
  const retry = replica.append(producerBatch(7, 0, 2).bytes, "client", 1);
  assertEquals([retry.duplicate, retry.firstOffset], [true, 2]);
  const next = replica.append(producerBatch(7, 0, 4).bytes, "client", 1);
  assertEquals([next.duplicate, next.firstOffset], [false, 7]);
  node.logs.endIteration();
  const killed = node.crashed().start(...node.committed);
  const last = killed.replicas.require("t", 0).append(producerBatch(8, 0, 0).bytes, "client", 1);
  assertEquals([last.duplicate, last.firstOffset], [true, 4]);
});

Deno.test("moves: preserve the log start offset and leader epochs without records", async () => {
  const node = nodeWith();
  node.append("t", "a", "b", "c");
  node.replicas.require("t", 0).deleteRecords(1);
  node.commit(metadataRecord("PartitionChangeRecord", 2, {
    topicId: idOf(1),
    partitionId: 0,
    leader: 1,
  }));
  const { all } = logOf(node).leaderEpochs;
  move(node, "/b");
  await node.until(isMoved(node, "/b"));
  const log = logOf(node);
  assertEquals([log.logStartOffset, log.logEndOffset], [1, 3]);
  assertEquals(log.leaderEpochs.all, all);
  assertEquals(errorOf(() => void log.read(0, 10, 3, true)), "OFFSET_OUT_OF_RANGE");
  const restarted = node.crashed().start(...node.committed);
  assertEquals([logOf(restarted).logStartOffset, logOf(restarted).logEndOffset], [1, 3]);
});

Deno.test("moves: an empty log keeps its nonzero start offset", async () => {
  const node = nodeWith();
  node.append("t", "a", "b");
  node.replicas.require("t", 0).deleteRecords(2);
  move(node, "/b");
  await node.until(isMoved(node, "/b"));
  assertEquals([logOf(node).logStartOffset, logOf(node).logEndOffset], [2, 2]);
  node.append("t", "c");
  const restarted = node.crashed().start(...node.committed);
  assertEquals([logOf(restarted).logStartOffset, logOf(restarted).logEndOffset], [2, 3]);
});

Deno.test("moves: records deleted during the move are not in the new log", async () => {
  const node = nodeWith({ "segment.bytes": "1048576" });
  fill(node, 12, 1_000_000);
  move(node, "/b");
  await node.runIteration();
  const future = () => node.logs.manager.futures.of({ topic: "t", partition: 0 })!.log;
  assert(future().logEndOffset > 0 && future().logEndOffset < 9);
  node.replicas.require("t", 0).deleteRecords(10);
  await node.until(isMoved(node, "/b"));
  node.logs.clock.advance(0); // Segments are deleted incrementally.
  assertEquals([logOf(node).logStartOffset, logOf(node).segments.first.baseOffset], [10, 10]);
});
