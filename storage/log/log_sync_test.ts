/** Tests when `flush.messages` and `flush.ms` cause an fsync. */
import { assertEquals, assertGreater } from "../../lib/testing/assert.ts";
import { seeds } from "../../lib/testing/runs.ts";
import { SeededRandom } from "../../lib/testing/seeded_random.ts";
import type { PartitionLog } from "./log.ts";
import type { LogConfig } from "./log_config.ts";
import { batchOfSize, textBatch } from "../testing/batches.ts";
import { settle } from "../testing/settle.ts";
import { FLUSH_CHECK_MS, TestManager } from "../testing/test_manager.ts";
import { stallDisk } from "../testing/disk_hooks.ts";

/** A log manager that records its notifications and counts the fsyncs of log files. */
class Node {
  readonly test = new TestManager();
  /** The end offsets reported by `onFlushed`, in order. */
  readonly flushed: number[] = [];
  readonly offline: string[] = [];
  syncs = 0;

  constructor() {
    const { manager, files } = this.test;
    manager.onFlushed((_, endOffset) => this.flushed.push(endOffset));
    manager.onOffline((log) => this.offline.push(log.name));
    files.failure = (operation, path) => {
      if (operation === "sync" && path.endsWith(".log")) this.syncs++;
      return null;
    };
  }

  open(config: Partial<LogConfig>): PartitionLog {
    const log = this.test.open("t", 0, config);
    this.test.manager.start();
    return log;
  }

  append(log: PartitionLog, count = 1): void {
    const values = Array.from({ length: count }, (_, i) => `${i}`);
    log.appendAsLeader(textBatch(values), 0, "client");
  }

  /** Waits for fsyncs in progress to complete. */
  settle = settle;
}

Deno.test("sync: without flush.messages, records are acknowledged without an fsync", () => {
  const node = new Node();
  const log = node.open({});
  node.append(log);
  node.test.endIteration();
  assertEquals([node.flushed, node.syncs], [[1], 0]);
});

Deno.test("sync: with flush.messages=1, records are acknowledged only after an fsync", async () => {
  const node = new Node();
  const log = node.open({ flushMessages: 1 });
  node.append(log);
  node.test.endIteration();
  assertEquals(node.flushed, []);
  await node.settle();
  assertEquals([node.flushed, node.syncs], [[1], 1]);
});

Deno.test("sync: records appended during an fsync share the next fsync", async () => {
  const node = new Node();
  const log = node.open({ flushMessages: 1 });
  const resumeDisk = stallDisk(node.test.files);
  node.append(log);
  node.test.endIteration();
  await node.settle();
  for (let i = 0; i < 10; i++) {
    node.append(log);
    node.test.endIteration();
  }
  resumeDisk();
  await node.settle();
  assertEquals([node.flushed, node.syncs], [[1, 11], 2]);
});

Deno.test("sync: with flush.messages=3, every third record waits for an fsync", async () => {
  const node = new Node();
  const log = node.open({ flushMessages: 3 });
  for (let i = 0; i < 4; i++) {
    node.append(log);
    node.test.endIteration();
    await node.settle();
  }
  assertEquals([node.flushed, node.syncs], [[1, 2, 3, 4], 1]);
});

Deno.test("sync: segments rolled while the disk is busy are fsynced once each", async () => {
  const node = new Node();
  const log = node.open({ segmentBytes: 100 });
  const resumeDisk = stallDisk(node.test.files);
  for (let i = 0; i < 100; i++) {
    log.appendAsLeader(batchOfSize(100), 0, "client");
    await settle();
  }
  resumeDisk();
  await settle(() => log.recoveryPoint === 99);
  assertEquals(node.syncs, 99);
});

Deno.test("sync: segments deleted while queued are not fsynced", async () => {
  const node = new Node();
  const log = node.open({ segmentBytes: 100 });
  const resumeDisk = stallDisk(node.test.files);
  for (let i = 0; i < 100; i++) log.appendAsLeader(batchOfSize(100), 0, "client");
  node.test.endIteration();
  await settle();
  log.raiseHighWatermark(100);
  log.raiseLogStart(98);
  node.test.clock.advance(0);
  resumeDisk();
  await settle(() => log.recoveryPoint === 99);
  assertEquals(node.syncs, 1, "only the remaining closed segment is fsynced");
});

Deno.test("sync: with flush.ms, pending records are fsynced once", async () => {
  const node = new Node();
  const log = node.open({ flushMs: 5000 });
  node.append(log);
  node.test.endIteration();
  node.test.clock.advance(5000 - FLUSH_CHECK_MS);
  await node.settle();
  assertEquals(node.syncs, 0);
  node.test.clock.advance(FLUSH_CHECK_MS);
  await node.settle();
  assertEquals(node.syncs, 1);
  node.test.clock.advance(60_000);
  await node.settle();
  assertEquals(node.syncs, 1, "nothing was appended since");
});

Deno.test("sync: with flush.ms, records recovered after a crash are also fsynced", async () => {
  const node = new Node();
  node.append(node.open({}));
  node.test.endIteration();
  const crashed = node.test.crashed();
  const log = crashed.open("t", 0, { flushMs: 5000 });
  crashed.manager.start();
  crashed.clock.advance(5000);
  await node.settle();
  crashed.files.crash();
  assertEquals([log.isSyncDue, crashed.crashed().open("t").logEndOffset], [false, 1]);
});

Deno.test("sync: a failed fsync takes the log offline and notifies listeners", async () => {
  const node = new Node();
  const log = node.open({ flushMessages: 1 });
  node.append(log);
  node.test.endIteration();
  await node.settle();
  node.test.failOn("sync", "/t-0/");
  node.append(log);
  node.test.endIteration();
  await node.settle();
  node.test.endIteration();
  assertEquals([node.flushed, node.offline, log.isOffline], [[1], ["t-0"], true]);
});

Deno.test("sync: with flush.messages=1, directory entries are fsynced before the acknowledgment", async () => {
  const node = new Node();
  const log = node.open({ flushMessages: 1, segmentBytes: 200 });
  for (let count = 1; count <= 6; count++) {
    log.appendAsLeader(batchOfSize(100), 0, "client");
    node.test.endIteration();
    await node.settle();
    assertEquals(node.flushed.at(-1), count);
    const restarted = new TestManager(node.test.files.withSyncedNames());
    assertEquals(restarted.open("t").logEndOffset, count);
  }
});

Deno.test("close: directory entries are fsynced before the shutdown is marked clean", async () => {
  const { test } = new Node();
  for (const topic of ["a", "b"]) test.append(test.open(topic, 0, { segmentBytes: 100 }), "x");
  test.manager.start();
  await test.manager.close(7);
  const restarted = new TestManager(test.files.withSyncedNames());
  assertEquals(restarted.manager.directories[0].state.clean, true);
  assertEquals(["a", "b"].map((topic) => restarted.open(topic).logEndOffset), [1, 1]);
  assertEquals(restarted.lines, []);
});

Deno.test("delete: a re-created partition is empty, even if unsynced directory entries are lost", () => {
  const { test } = new Node();
  test.append(test.open("t"), "x");
  test.manager.start();
  test.manager.delete({ topic: "t", partition: 0 });
  test.endIteration();
  assertEquals(new TestManager(test.files.withSyncedNames()).open("t").logEndOffset, 0);
});

Deno.test("sync: with flush.messages=1, acknowledged records survive a power failure", async () => {
  const node = new Node();
  const log = node.open({ flushMessages: 1 });
  for (let i = 0; i < 3; i++) {
    node.append(log);
    node.test.endIteration();
    await node.settle();
  }
  node.append(log);
  node.test.endIteration();
  assertEquals(node.flushed.at(-1), 3);
  for (const seed of seeds(20, 0)) {
    const restarted = new TestManager(node.test.files.afterPowerLoss(new SeededRandom(seed)));
    assertGreater(restarted.open("t").logEndOffset, 2);
  }
});
