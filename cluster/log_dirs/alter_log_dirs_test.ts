import { assert, assertEquals, assertMatch } from "../../lib/testing/assert.ts";
import { LoopDeadline } from "../../lib/testing/wait.ts";
import { buildBatch } from "../../protocol/records/builder.ts";
import { COPY_BYTES_MAX } from "../../storage/manager/future_log.ts";
import { textRecord } from "../../storage/testing/batches.ts";
import { CLEANER_BACKOFF_MS } from "../../storage/testing/test_manager.ts";
import { idOf } from "../testing/test_controller.ts";
import {
  DELETED,
  errorOf,
  fill,
  FUTURE,
  isMoved,
  logOf,
  move,
  nodeWith,
  partitionDirsOf,
  partitionInDirectory,
} from "../testing/test_moves.ts";
import { partition, removal, topic } from "../testing/test_replicas.ts";
import { STEP_BYTES_MAX } from "./replica_moves.ts";

Deno.test("moves: copy a bounded number of bytes per event loop iteration", async () => {
  const node = nodeWith();
  const size = 500_000;
  const count = Math.ceil(3 * STEP_BYTES_MAX / size);
  fill(node, count, size);
  move(node, "/b");
  const future = node.logs.manager.futures.of({ topic: "t", partition: 0 })!.log;
  for (let copied = 0; future.logEndOffset < count;) {
    await node.runIteration();
    const { size: now } = future;
    assert(now > copied && now - copied <= STEP_BYTES_MAX + Math.max(size, COPY_BYTES_MAX));
    copied = now;
  }
});

Deno.test("moves: concurrency is limited, and waiting moves start in partition order", async () => {
  const node = nodeWith({}, { "num.replica.alter.log.dirs.threads": "1" });
  node.commit(partitionInDirectory("/a", 1), partitionInDirectory("/a", 2));
  const order: number[] = [];
  for (const index of [2, 0, 1]) move(node, "/b", index);
  await node.until(() => {
    for (const index of [0, 1, 2]) {
      const { directory } = node.replicas.require("t", index).log;
      if (directory.startsWith("/b") && !order.includes(index)) order.push(index);
    }
    return order.length === 3;
  });
  assertEquals(order, [2, 0, 1], "a move in progress finishes first");
});

Deno.test("moves: the throttle is enforced and can be changed during a move", async () => {
  const rate = "replica.alter.log.dirs.io.max.bytes.per.second";
  const node = nodeWith({}, {
    [rate]: "100000",
    "alter.log.dirs.replication.quota.window.num": "2",
  });
  fill(node, 10, 500_000);
  move(node, "/b");
  const future = node.logs.manager.futures.of({ topic: "t", partition: 0 })!.log;
  const copied: number[] = [];
  for (let second = 0; second < 12; second++) {
    await node.runIteration();
    copied.push(future.logEndOffset);
    node.logs.clock.advance(1000);
  }
  assertEquals(copied, [1, 1, 2, 2, 3, 3, 4, 4, 5, 5, 6, 6]);
  node.config.setDynamic(new Map(), new Map([[rate, "1000000000"]]));
  node.logs.clock.advance(1000);
  await node.until(isMoved(node, "/b"));
  assertEquals(logOf(node).logEndOffset, 10);
});

Deno.test("moves: a repeated request is a no-op, and a new target deletes the first future log", async () => {
  const node = nodeWith();
  fill(node, 20, 500_000);
  move(node, "/b");
  await node.runIteration();
  const [future] = node.partitionDirs("/b");
  move(node, "/b");
  assertEquals(node.partitionDirs("/b"), [future]);
  move(node, "/c");
  assertMatch(node.partitionDirs("/b")[0], DELETED);
  assertMatch(node.partitionDirs("/c")[0], FUTURE);
  await node.until(isMoved(node, "/c"));
  assertEquals(logOf(node).logEndOffset, 20);
  assertEquals(node.assigned.flat().map(({ directoryId }) => directoryId), ["id-of-/c"]);
});

Deno.test("moves: targeting the current directory cancels the move and reverts the assignment", async () => {
  const node = nodeWith();
  node.append("t", "a");
  const log = logOf(node);
  move(node, "/a");
  assertEquals(partitionDirsOf(node), [["t-0"], [], []]);
  let requests = 0;
  node.beforeAssignment = () => {
    if (requests++ === 0) move(node, "/a");
  };
  move(node, "/b");
  await node.until(() => requests === 2);
  for (let i = 0; i < 5; i++) await node.runIteration();
  assert(logOf(node) === log);
  assertEquals(node.assignedDirectory, "id-of-/a");
  assertEquals(node.assigned.flat().map(({ directoryId }) => directoryId), [
    "id-of-/b",
    "id-of-/a",
  ]);
  node.logs.clock.advance(60_000);
  assertEquals(partitionDirsOf(node), [["t-0"], [], []]);
});

Deno.test("moves: a failed assignment request is retried", async () => {
  const node = nodeWith();
  node.append("t", "a");
  let attempts = 0;
  node.beforeAssignment = () => {
    if (attempts++ < 2) throw new Error("controller unavailable");
  };
  move(node, "/b");
  for (let i = 0; i < 5; i++) await node.runIteration();
  assertEquals(attempts, 1);
  node.logs.clock.advance(1000);
  await node.until(() => attempts === 2);
  await node.runIteration();
  node.logs.clock.advance(1000);
  await node.until(isMoved(node, "/b"));
  const problems = node.logged.filter((line) => line.includes("failed to report"));
  assertEquals(problems.length, 1, "a repeated error is logged once");
});

Deno.test("moves: deleting the topic deletes the future log", async () => {
  const node = nodeWith();
  fill(node, 20, 500_000);
  move(node, "/b");
  await node.runIteration();
  node.commit(removal());
  for (let i = 0; i < 5; i++) await node.runIteration();
  assertMatch(node.partitionDirs("/a")[0], DELETED);
  assertMatch(node.partitionDirs("/b")[0], DELETED);
  node.logs.clock.advance(60_000);
  assertEquals(partitionDirsOf(node), [[], [], []]);
  assertEquals(node.files.openHandles, 0);
});

Deno.test("moves: a failure of the target directory does not affect the current log", async () => {
  for (const operation of ["write", "rename", "sync"] as const) {
    const node = nodeWith({ "flush.messages": "1" });
    node.append("t", "a");
    await node.runIteration();
    move(node, "/b");
    node.logs.failOn(operation, "-future");
    await node.until(() => node.logs.manager.directories[1].isOffline);
    for (let i = 0; i < 5; i++) await node.runIteration();
    node.files.failure = () => null;
    assertEquals(node.logs.manager.futures.of({ topic: "t", partition: 0 }), undefined);
    node.append("t", "b");
    node.logs.clock.advance(10_000);
    for (let i = 0; i < 5; i++) await node.runIteration();
    assertEquals([node.values("t"), logOf(node).directory], [["a", "b"], "/a/t-0"], operation);
    assertEquals(node.assignedDirectory, "id-of-/a", "even if the target was already reported");
    const restarted = node.crashed().start(...node.committed);
    await restarted.until(isMoved(restarted, "/b"));
    assertEquals(restarted.values("t"), ["a", "b"], "the move resumes after a restart");
  }
});

Deno.test("moves: a failure of the source directory suspends the move until a restart", async () => {
  const node = nodeWith();
  node.append("t", "a");
  node.logs.failOn("rename", "/a/t-0");
  move(node, "/b");
  await node.until(() => node.logs.manager.directories[0].isOffline);
  for (let i = 0; i < 5; i++) await node.runIteration();
  node.files.failure = () => null;
  assertEquals(node.errorOf("t"), "KAFKA_STORAGE_ERROR");
  assertMatch(node.partitionDirs("/b")[0], FUTURE);
  assertEquals(errorOf(() => move(node, "/c")), "KAFKA_STORAGE_ERROR");
  const restarted = node.crashed().start(...node.committed);
  await restarted.until(isMoved(restarted, "/b"));
  assertEquals(restarted.values("t"), ["a"]);
});

Deno.test("moves: corrupt batches are not copied", async () => {
  const node = nodeWith();
  node.append("t", "a");
  const log = logOf(node);
  log.flush(false);
  const file = node.files.openWrite("/a/t-0/00000000000000000000.log");
  file.writeAt(new Uint8Array([1, 2, 3]), 65);
  file.close();
  move(node, "/b");
  for (let i = 0; i < 5; i++) await node.runIteration();
  assert(logOf(node) === log);
  assert(node.logged.some((line) => line.includes("failed to move replica")));
});

Deno.test("moves: compaction is paused during a move and resumes afterward", async () => {
  const node = nodeWith({
    "cleanup.policy": "compact",
    "segment.bytes": "1048576",
    "min.cleanable.dirty.ratio": "0",
  }, { "replica.alter.log.dirs.io.max.bytes.per.second": "100000" });
  for (let i = 0; i < 9; i++) {
    const record = textRecord("x".repeat(300_000), undefined, "key");
    node.replicas.require("t", 0).append(buildBatch([record]), "client", 1);
    node.logs.endIteration();
  }
  const compacted = () =>
    node.logs.lines.filter(({ message }) => message === "log compacted").length;
  const runCleaner = async () => {
    node.logs.clock.advance(CLEANER_BACKOFF_MS);
    for (let i = 0; i < 5; i++) await node.runIteration();
  };
  node.logs.manager.start();
  move(node, "/b");
  await runCleaner();
  assertEquals([compacted(), isMoved(node, "/b")()], [0, false]);
  const deadline = new LoopDeadline("the replica to move");
  while (!isMoved(node, "/b")()) {
    deadline.check();
    await runCleaner();
    assertEquals(compacted(), 0);
  }
  await runCleaner();
  assertEquals(compacted(), 1);
  const [directory] = node.logs.manager.directories;
  assertEquals(directory.cleanedOffset(logOf(node)), undefined);
  node.logs.manager.abandon();
});

Deno.test("AlterReplicaLogDirs: validates requests in the same order as Kafka", () => {
  const node = nodeWith();
  const alter = (name: string, index: number, path: string) =>
    errorOf(() => node.replicas.alterLogDirectory(name, index, path));
  assertEquals(alter("x".repeat(214), 0, "/nowhere"), "INVALID_TOPIC_EXCEPTION");
  assertEquals(alter("x".repeat(213), 0, "/nowhere"), "LOG_DIR_NOT_FOUND");
  assertEquals(alter("t", 0, "/nowhere"), "LOG_DIR_NOT_FOUND");
  assertEquals(alter("t", 0, "b"), "LOG_DIR_NOT_FOUND");
  assertEquals(alter("t", 1, "/b"), "UNKNOWN_TOPIC_OR_PARTITION");
  assertEquals(alter("none", 0, "/b"), "UNKNOWN_TOPIC_OR_PARTITION");
  node.commit(partition(1, 1, { replicas: [2] }));
  assertEquals(alter("t", 1, "/b"), "REPLICA_NOT_AVAILABLE");
  node.logs.manager.directories[1].isCordoned = true;
  assertEquals(alter("t", 0, "/b"), "INVALID_REPLICA_ASSIGNMENT");
  assertEquals(alter("none", 0, "/b"), "INVALID_REPLICA_ASSIGNMENT");
  node.logs.manager.directories[1].isCordoned = false;
  node.logs.manager.directories[2].fail(new Error("gone"));
  assertEquals(alter("t", 0, "/c"), "KAFKA_STORAGE_ERROR");
  assertEquals(
    alter("t", 0, "/b"),
    "KAFKA_STORAGE_ERROR",
    "moves are rejected while any directory is offline",
  );
  assertEquals(alter("t", 0, "/a"), undefined);
});

Deno.test("AlterReplicaLogDirs: a replica assigned later is created in the requested directory", () => {
  const node = nodeWith();
  assertEquals(errorOf(() => move(node, "/c", 1)), "UNKNOWN_TOPIC_OR_PARTITION");
  node.commit(partitionInDirectory("/b", 1));
  assertEquals(node.partitionDirs("/c"), ["t-1"]);
  assertEquals(node.assigned, [[{ topicId: idOf(1), partition: 1, directoryId: "id-of-/c" }]]);
  node.commit(removal(), topic("t", 2), partition(1, 2, { directory: "id-of-/b" }));
  assertEquals(node.partitionDirs("/b"), ["t-1"], "a preferred directory applies only once");
});

Deno.test("moves: a free slot goes to the next waiting move in topic order", async () => {
  const node = nodeWith({}, { "num.replica.alter.log.dirs.threads": "2" });
  const names = ["a", "z", "c", "d", "b"];
  const controller = Promise.withResolvers<void>();
  node.beforeAssignment = () => controller.promise;
  for (const [i, name] of names.entries()) {
    node.commit(topic(name, 2 + i), partition(0, 2 + i, { directory: "id-of-/a" }));
    node.append(name, "a");
    node.replicas.alterLogDirectory(name, 0, "/b");
  }
  const copied = new Set<string>();
  const hasCopied = (count: number) => () => {
    for (const { log } of node.logs.manager.futures.all) if (log.size > 0) copied.add(log.name);
    return copied.size >= count;
  };
  await node.until(hasCopied(2));
  controller.resolve();
  await node.until(hasCopied(names.length));
  assertEquals([...copied], ["a-0", "z-0", "b-0", "c-0", "d-0"]);
});
