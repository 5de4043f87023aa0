import { offsetsText } from "../testing/checkpoint_text.ts";
import { assert, assertEquals, assertRejects, assertThrows } from "../../lib/testing/assert.ts";
import { inNextIteration } from "../../lib/async/clock.ts";
import type { MemoryFiles } from "../../lib/testing/memory_files.ts";
import { STEP_MS_MAX } from "../../lib/async/scheduler.ts";
import { KafkaError } from "../../protocol/errors.ts";
import { CONCURRENT_SYNCS_MAX } from "./directory_io.ts";
import { MalformedFileError } from "../text_formats.ts";
import type { PartitionLog } from "../log/log.ts";
import { DEFAULT_LOG_CONFIG } from "../log/log_config.ts";
import { TEST_TOPIC_ID } from "../testing/test_log.ts";
import { START_CHECKPOINT_MS, TestManager } from "../testing/test_manager.ts";
import { LoopDeadline } from "../../lib/testing/wait.ts";

const OTHER_TOPIC_ID = "5L6g3nShT-eMCtK--X86sw";
const PARTITION = { topic: "t", partition: 0 };
const METADATA = "/data/t-0/partition.metadata";

const settle = () => new Promise<void>(inNextIteration);

/** Makes background fsyncs hang until the returned function is called. */
function stall(files: MemoryFiles): () => Promise<void> {
  const { promise, resolve } = Promise.withResolvers<void>();
  files.diskDelay = promise;
  return () => {
    files.diskDelay = null;
    resolve();
    return settle();
  };
}

/** Collects the paths that are written from now on. */
function recordWrites(files: MemoryFiles): string[] {
  const paths: string[] = [];
  files.failure = (operation, path) => {
    if (operation === "write") paths.push(path);
    return null;
  };
  return paths;
}

function recordAcks({ manager }: TestManager): number[] {
  const acked: number[] = [];
  manager.onFlushed((_, endOffset) => void acked.push(endOffset));
  return acked;
}

/** A node whose logs each have offsets 2 and 3, with all checkpoints written. */
async function nodeWithLogs(count: number): Promise<{ node: TestManager; logs: PartitionLog[] }> {
  const node = new TestManager();
  const logs = Array.from({ length: count }, (_, i) => node.open("t", i));
  for (const log of logs) {
    for (const value of "abcd") node.append(log, value);
    log.raiseHighWatermark(4);
    log.raiseLogStart(2);
  }
  await node.manager.start();
  await settle();
  return { node, logs };
}

function afterPowerLoss({ files }: TestManager): TestManager {
  const disk = files.copy();
  disk.crash();
  return new TestManager(disk);
}

function belongsTo({ manager: { partitionDirectories } }: TestManager, topicId: string): boolean {
  return partitionDirectories.belongsTo(partitionDirectories.current()[0], topicId);
}

Deno.test("checkpoints: an idle node writes none", async () => {
  const { node } = await nodeWithLogs(3);
  const written = recordWrites(node.files);
  node.clock.advance(START_CHECKPOINT_MS);
  await settle();
  assertEquals(written, []);
});

Deno.test("checkpoints: empty logs skip ahead to the leader's start without any fsync", async () => {
  const node = new TestManager();
  const logs = Array.from({ length: 20 }, (_, i) => node.open("t", i));
  await node.manager.start();
  node.failOn("sync", "");
  await Promise.all(logs.map((log) => node.manager.truncateFullyAndStartAt(log, 7)));
  await settle();
  node.files.failure = () => null;
  node.append(logs[0], "a");
  await logs[0].sync();
  const log = new TestManager(node.files.withSyncedNames()).open("t");
  assertEquals([log.logStartOffset, log.logEndOffset], [7, 8]);
});

Deno.test("checkpoints: a follower acknowledges nothing below a stale recovery point", async () => {
  const first = new TestManager();
  const before = first.open("t");
  for (const value of "abc") first.append(before, value);
  const node = await first.restarted();
  const log = node.open("t");
  await node.manager.start();
  const acked = recordAcks(node);
  const resume = stall(node.files);
  await node.manager.truncation.truncateReplica(log, 1);
  node.append(log, "x");
  await settle();
  assertEquals(acked, []);
  await resume();
  assertEquals(acked, [2]);
});

Deno.test("checkpoints: writing them and closing logs yield the event loop", async () => {
  const { node, logs } = await nodeWithLogs(40);
  for (const log of logs) log.raiseLogStart(3);
  const { clock } = node;
  let nowMs = 0;
  clock.monotonic = () => nowMs += STEP_MS_MAX;
  const yields = async (work: Promise<unknown>) => {
    let isDone = false;
    work.then(() => isDone = true);
    await settle();
    const hasYielded = !isDone;
    const deadline = new LoopDeadline("the checkpoint");
    while (!isDone) {
      deadline.check();
      clock.advance(0);
      await settle();
    }
    return hasYielded;
  };
  assert(await yields(node.manager.start()));
  await yields(node.manager.close(1));
  const untouched = new TestManager(node.files, undefined, undefined, { clock });
  const open = logs.map((_, i) => untouched.open("t", i));
  const closed = untouched.manager.close(2);
  await settle();
  assert(open.some(({ isInUse }) => isInUse));
  await yields(closed);
});

Deno.test("checkpoints: concurrent truncations share their writes", async () => {
  const { node, logs } = await nodeWithLogs(20);
  const written = recordWrites(node.files);
  await Promise.all(logs.map((log) => node.manager.truncateTo(log, 3)));
  assertEquals(written.filter((path) => path.includes("replication-offset")).length <= 2, true);
  const { highWatermarks } = afterPowerLoss(node).manager.directories[0].state;
  assertEquals([...highWatermarks.values()].map(({ offset }) => offset), logs.map(() => 3));
});

Deno.test("checkpoints: a truncation outlasts a write in flight with the old offset", async () => {
  const { node, logs: [log] } = await nodeWithLogs(1);
  node.append(log, "e", "f");
  log.raiseHighWatermark(6);
  const resume = stall(node.files);
  node.manager.io.checkpoint("highWatermarks");
  node.files.diskDelay = null;
  let isDone = false;
  node.manager.truncateTo(log, 4).then(() => isDone = true);
  await settle();
  assertEquals(isDone, false);
  await resume();
  assertEquals(isDone, true);
  assertEquals(offsetsText(node.files, "/data/replication-offset-checkpoint"), "0\n1\nt 0 4\n");
});

Deno.test("checkpoints: a failed write fails the truncation and the directory", async () => {
  const { node, logs: [log] } = await nodeWithLogs(1);
  node.failOn("sync", "replication-offset-checkpoint");
  await assertRejects(() => node.manager.truncateTo(log, 3), KafkaError);
  assertEquals(node.manager.directories[0].isOffline, true);
});

Deno.test("checkpoints: a directory that vanishes during a write goes offline", async () => {
  const { node, logs: [log] } = await nodeWithLogs(1);
  log.raiseLogStart(3);
  const resume = stall(node.files);
  node.manager.io.checkpoint("logStartOffsets");
  node.files.rename("/data", "/elsewhere");
  await resume();
  assertEquals(node.manager.directories[0].isOffline, true);
});

Deno.test("checkpoints: a failed write on shutdown leaves no clean-shutdown marker", async () => {
  const { node, logs: [log] } = await nodeWithLogs(1);
  log.raiseLogStart(3);
  node.failOn("sync", "log-start-offset-checkpoint");
  await node.manager.close(1);
  assertEquals(node.crashed().manager.directories[0].state.clean, false);
});

Deno.test("checkpoints: a re-created partition acknowledges nothing while they are stale", async () => {
  const { node } = await nodeWithLogs(1);
  const acked = recordAcks(node);
  const resume = stall(node.files);
  node.manager.delete(PARTITION);
  node.append(node.manager.open(PARTITION, OTHER_TOPIC_ID, DEFAULT_LOG_CONFIG), "new");
  await settle();
  assertEquals(acked, []);
  assertEquals(belongsTo(node.crashed(), OTHER_TOPIC_ID), false, "a restart would start over");
  await resume();
  assertEquals(acked, [1]);
  const log = node.crashed().manager.open(PARTITION, OTHER_TOPIC_ID, DEFAULT_LOG_CONFIG);
  assertEquals([log.logStartOffset, log.highWatermark, log.logEndOffset], [0, 0, 1]);
});

Deno.test("checkpoints: a log that lost records acknowledges nothing while they are stale", async () => {
  const { node: before, logs: [log] } = await nodeWithLogs(1);
  await log.sync();
  const node = before.crashed();
  node.files.put("/data/t-0/00000000000000000000.log", new Uint8Array(0));
  const acked = recordAcks(node);
  const resume = stall(node.files);
  node.append(node.open("t"), "x", "y", "z");
  await settle();
  assertEquals(acked, []);
  await resume();
  assertEquals(acked, [5]);
  assertEquals(node.crashed().open("t").highWatermark, 2);
});

Deno.test("partition.metadata: is fsynced with the first record, even after a kill", async () => {
  const first = new TestManager();
  first.append(first.open("t"), "a");
  const node = first.crashed();
  await node.open("t").sync();
  assert(belongsTo(afterPowerLoss(node), TEST_TOPIC_ID));
});

Deno.test("partition.metadata: a clean shutdown fsyncs it for an empty log", async () => {
  const node = new TestManager();
  node.open("t");
  await node.manager.close(1);
  assertEquals(afterPowerLoss(node).open("t").topicId, TEST_TOPIC_ID);
});

Deno.test("partition.metadata: if a power failure tore it, no topic adopts the directory", () => {
  const first = new TestManager();
  first.append(first.open("t"), "a");
  const content = first.files.readFile(METADATA);
  for (let length = 0; length < content.length; length++) {
    for (const torn of [content.slice(0, length), content.slice().fill(0, length)]) {
      const node = first.crashed();
      node.files.put(METADATA, torn);
      assertEquals([TEST_TOPIC_ID, OTHER_TOPIC_ID].map((id) => belongsTo(node, id)), [
        false,
        false,
      ]);
    }
  }
});

Deno.test("partition.metadata: if it is empty in an fsynced log, the operator must repair it", async () => {
  const { node: first } = await nodeWithLogs(1);
  const stopped = await first.restarted();
  stopped.files.put(METADATA, new Uint8Array(0));
  const clean = stopped.crashed();
  await stopped.manager.start();
  for (const node of [clean, stopped.crashed()]) {
    assert(belongsTo(node, TEST_TOPIC_ID));
    assertThrows(() => node.open("t"), MalformedFileError);
  }
});

Deno.test("fsyncs: only a bounded number of logs are fsynced concurrently", async () => {
  const { node, logs } = await nodeWithLogs(CONCURRENT_SYNCS_MAX * 2);
  let started = 0;
  node.files.failure = (operation) => {
    if (operation === "sync") started++;
    return null;
  };
  const resume = stall(node.files);
  const synced = Promise.all(logs.map((log) => log.sync()));
  await settle();
  assertEquals(started, CONCURRENT_SYNCS_MAX);
  await resume();
  assertEquals(await synced, logs.map(() => 4));
});

Deno.test("leader epochs: a higher log start offset rewrites no file until shutdown", async () => {
  const { node, logs: [log] } = await nodeWithLogs(1);
  log.raiseLogStart(3);
  const written = recordWrites(node.files);
  node.clock.advance(START_CHECKPOINT_MS);
  await settle();
  assertEquals(written, [
    "/data/log-start-offset-checkpoint",
    "/data/log-start-offset-checkpoint.copy",
  ]);
  assertEquals(node.crashed().open("t").leaderEpochs.all, [{ epoch: 0, startOffset: 3 }]);
  await node.manager.close(1);
  assertEquals(node.files.readText("/data/t-0/leader-epoch-checkpoint"), "0\n1\n0 3\n");
});
