/** When what was appended has to be on the device: `flush.messages` and `flush.ms`. */
import { assertEquals, assertGreater } from "../../lib/testing/assert.ts";
import { SeededRandom } from "../../lib/testing/seeded_random.ts";
import type { PartitionLog } from "./log.ts";
import type { LogConfig } from "./log_config.ts";
import { batchOfSize, textBatch } from "../testing/batches.ts";
import { settle } from "../testing/settle.ts";
import { FLUSH_CHECK_MS, TestManager } from "../testing/test_manager.ts";

/** A manager that notes what it says of its logs, and counts how often a log file is synced. */
class Node {
  readonly test = new TestManager();
  /** Up to where each log was said to be safe, in order. */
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

  /** Lets the device take its time until what is returned is called. */
  slowDown(): () => void {
    const { promise, resolve } = Promise.withResolvers<void>();
    this.test.files.slowness = promise;
    return () => {
      this.test.files.slowness = null;
      resolve();
    };
  }

  /** Lets syncs that are under way come to their end. */
  settle = settle;
}

Deno.test("sync: without flush.messages what is on file is safe", () => {
  const node = new Node();
  const log = node.open({});
  node.append(log);
  node.test.endTurn();
  assertEquals([node.flushed, node.syncs], [[1], 0]);
});

Deno.test("sync: with flush.messages=1 only what is on the device is safe", async () => {
  const node = new Node();
  const log = node.open({ flushMessages: 1 });
  node.append(log);
  node.test.endTurn();
  assertEquals(node.flushed, []);
  await node.settle();
  assertEquals([node.flushed, node.syncs], [[1], 1]);
});

Deno.test("sync: what is appended while the device works shares the next sync", async () => {
  const node = new Node();
  const log = node.open({ flushMessages: 1 });
  const endSlowness = node.slowDown();
  node.append(log);
  node.test.endTurn();
  await node.settle();
  for (let i = 0; i < 10; i++) {
    node.append(log);
    node.test.endTurn();
  }
  endSlowness();
  await node.settle();
  assertEquals([node.flushed, node.syncs], [[1, 11], 2]);
});

Deno.test("sync: with flush.messages=3 every third message waits for the device", async () => {
  const node = new Node();
  const log = node.open({ flushMessages: 3 });
  for (let i = 0; i < 4; i++) {
    node.append(log);
    node.test.endTurn();
    await node.settle();
  }
  assertEquals([node.flushed, node.syncs], [[1, 2, 3, 4], 1]);
});

Deno.test("sync: segments that are rolled while the device works go there once each", async () => {
  const node = new Node();
  const log = node.open({ segmentBytes: 100 });
  const endSlowness = node.slowDown();
  for (let i = 0; i < 100; i++) {
    log.appendAsLeader(batchOfSize(100), 0, "client");
    await settle();
  }
  endSlowness();
  await settle(() => log.recoveryPoint === 99);
  assertEquals(node.syncs, 99);
});

Deno.test("sync: segments that are deleted before their turn do not go there", async () => {
  const node = new Node();
  const log = node.open({ segmentBytes: 100 });
  const endSlowness = node.slowDown();
  for (let i = 0; i < 100; i++) log.appendAsLeader(batchOfSize(100), 0, "client");
  node.test.endTurn();
  await settle();
  log.raiseHighWatermark(100);
  log.raiseLogStart(98);
  node.test.clock.advance(0);
  endSlowness();
  await settle(() => log.recoveryPoint === 99);
  assertEquals(node.syncs, 1, "only the one that is left");
});

Deno.test("sync: with flush.ms what waits is forced to the device, once", async () => {
  const node = new Node();
  const log = node.open({ flushMs: 5000 });
  node.append(log);
  node.test.endTurn();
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

Deno.test("sync: with flush.ms what a crash has left is forced to the device as well", async () => {
  const node = new Node();
  node.append(node.open({}));
  node.test.endTurn();
  const crashed = node.test.crashed();
  const log = crashed.open("t", 0, { flushMs: 5000 });
  crashed.manager.start();
  crashed.clock.advance(5000);
  await node.settle();
  crashed.files.crash();
  assertEquals([log.isSyncDue, crashed.crashed().open("t").logEndOffset], [false, 1]);
});

Deno.test("sync: a device that fails takes the log offline, and whoever waits is told", async () => {
  const node = new Node();
  const log = node.open({ flushMessages: 1 });
  node.append(log);
  node.test.endTurn();
  await node.settle();
  node.test.failOn("sync", "/t-0/");
  node.append(log);
  node.test.endTurn();
  await node.settle();
  node.test.endTurn();
  assertEquals([node.flushed, node.offline, log.isOffline], [[1], ["t-0"], true]);
});

Deno.test("sync: what was acknowledged with flush.messages=1 is in files whose names survive as well", async () => {
  const node = new Node();
  const log = node.open({ flushMessages: 1, segmentBytes: 200 });
  for (let count = 1; count <= 6; count++) {
    log.appendAsLeader(batchOfSize(100), 0, "client");
    node.test.endTurn();
    await node.settle();
    assertEquals(node.flushed.at(-1), count);
    const again = new TestManager(node.test.files.withSyncedNames());
    assertEquals(again.open("t").logEndOffset, count);
  }
});

Deno.test("closing: the names of all files are on the device when the folder is said to be clean", async () => {
  const { test } = new Node();
  for (const topic of ["a", "b"]) test.append(test.open(topic, 0, { segmentBytes: 100 }), "x");
  test.manager.start();
  await test.manager.close(7);
  const again = new TestManager(test.files.withSyncedNames());
  assertEquals(again.manager.directories[0].state.clean, true);
  assertEquals(["a", "b"].map((topic) => again.open(topic).logEndOffset), [1, 1]);
  assertEquals(again.lines, []);
});

Deno.test("deleting: a partition of the same name finds nothing of the last one, whatever names survive", () => {
  const { test } = new Node();
  test.append(test.open("t"), "x");
  test.manager.start();
  test.manager.delete({ topic: "t", partition: 0 });
  test.endTurn();
  assertEquals(new TestManager(test.files.withSyncedNames()).open("t").logEndOffset, 0);
});

Deno.test("sync: what was acknowledged with flush.messages=1 survives a machine that loses its memory", async () => {
  const node = new Node();
  const log = node.open({ flushMessages: 1 });
  for (let i = 0; i < 3; i++) {
    node.append(log);
    node.test.endTurn();
    await node.settle();
  }
  node.append(log);
  node.test.endTurn();
  assertEquals(node.flushed.at(-1), 3);
  for (let seed = 0; seed < 20; seed++) {
    const again = new TestManager(node.test.files.afterPowerLoss(new SeededRandom(seed)));
    assertGreater(again.open("t").logEndOffset, 2);
  }
});
