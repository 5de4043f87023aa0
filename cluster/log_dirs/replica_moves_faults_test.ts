/** Moves between log directories that coincide with compaction, truncation or a failure. */
import { assert, assertEquals, assertMatch } from "../../lib/testing/assert.ts";
import { KafkaError } from "../../protocol/errors.ts";
import { buildBatch } from "../../protocol/records/builder.ts";
import { batchesOf, readRecords } from "../../protocol/records/read.ts";
import { producerBatch, textBatch, textRecord } from "../../storage/testing/batches.ts";
import { settle } from "../../storage/testing/settle.ts";
import { CLEANER_BACKOFF_MS } from "../../storage/testing/test_manager.ts";
import { DELETED, isMoved, logOf, move, nodeWith } from "../testing/test_moves.ts";
import { removal, type TestReplicas } from "../testing/test_replicas.ts";

const COMPACTED = {
  "cleanup.policy": "compact",
  "min.cleanable.dirty.ratio": "0",
  "delete.retention.ms": "0",
};

/** Appends a record and rolls the segment. A null value is a tombstone. */
function put(node: TestReplicas, key: string, value: string | null): void {
  const record = { ...textRecord("", undefined, key), value: value === null ? null : bytes(value) };
  node.replicas.require("t", 0).append(buildBatch([record]), "client", 1);
  node.logs.endIteration();
  logOf(node).skipTo(logOf(node).logEndOffset);
}

const bytes = (text: string) => new TextEncoder().encode(text);

/** The keys that a consumer has values for after reading the whole log. */
function liveKeys(node: TestReplicas): string[] {
  const log = logOf(node);
  const keys = new Set<string>();
  for (let offset = log.logStartOffset; offset < log.logEndOffset;) {
    const slice = log.read(offset, 1, log.logEndOffset, true);
    if (slice === null) break;
    const stored = new Uint8Array(slice.byteLength);
    slice.copyTo(stored, 0);
    const [batch] = batchesOf(stored);
    for (const { key, value } of readRecords(batch)) {
      const name = new TextDecoder().decode(key!);
      if (value === null) keys.delete(name);
      else keys.add(name);
    }
    offset = batch.nextOffset;
  }
  return [...keys];
}

async function runIterations(node: TestReplicas, count = 20): Promise<void> {
  for (let i = 0; i < count; i++) await node.runIteration();
}

async function compact(node: TestReplicas): Promise<void> {
  node.logs.clock.advance(CLEANER_BACKOFF_MS);
  await runIterations(node);
}

/** Blocks all assignment requests until the returned function is called. */
function holdAssignments(node: TestReplicas): () => void {
  const { promise, resolve } = Promise.withResolvers<void>();
  node.beforeAssignment = () => promise;
  return resolve;
}

Deno.test("a move stops a compaction that is in progress, so a deleted key stays deleted", async () => {
  const node = nodeWith(COMPACTED);
  node.logs.manager.start();
  put(node, "kept", "value");
  put(node, "deleted", "value");
  put(node, "deleted", null);
  put(node, "last", "value");
  const slowDisk = Promise.withResolvers<void>();
  node.files.diskDelay = slowDisk.promise;
  await compact(node);
  const { size } = logOf(node);
  move(node, "/b");
  const release = holdAssignments(node);
  node.files.diskDelay = null;
  slowDisk.resolve();
  await runIterations(node);
  assertEquals(logOf(node).size, size);
  release();
  await node.until(isMoved(node, "/b"));
  assertEquals(liveKeys(node), ["kept", "last"]);
});

Deno.test("a copy that missed a compaction is not resumed, so a deleted key stays deleted", async () => {
  const node = nodeWith(COMPACTED);
  put(node, "deleted", "value");
  holdAssignments(node);
  move(node, "/b");
  await runIterations(node);
  // The node runs without the target directory, while the tombstone is written and removed.
  const without = node.crashed(["/a"]).start(...node.committed);
  without.logs.manager.start();
  put(without, "deleted", null);
  for (const key of ["a", "b", "c"]) {
    put(without, key, "value");
    await compact(without);
  }
  const restored = without.crashed(["/a", "/b"]).start(...without.committed);
  await restored.until(isMoved(restored, "/b"));
  assertEquals(liveKeys(restored), ["a", "b", "c"]);
});

Deno.test("if the source directory fails during a move, the assignment reverts to it", async () => {
  const node = nodeWith();
  node.append("t", "a");
  const release = holdAssignments(node);
  move(node, "/b");
  await node.until(() => node.assigned.length > 0);
  node.logs.failOn("write", "/a/");
  node.append("t", "b");
  await node.runIteration();
  assertEquals(node.errorOf("t"), "KAFKA_STORAGE_ERROR");
  release();
  await runIterations(node);
  assertEquals(node.assignedDirectory, "id-of-/a");
});

Deno.test("a move that is canceled after its assignment timed out reverts the assignment", async () => {
  const node = nodeWith();
  node.append("t", "a");
  node.beforeAssignment = () => {
    node.beforeAssignment = () => {};
    throw new KafkaError("REQUEST_TIMED_OUT");
  };
  move(node, "/b");
  await runIterations(node);
  move(node, "/a");
  node.logs.clock.advance(60_000);
  await runIterations(node);
  // The request that timed out may have been committed.
  assertEquals(node.assigned.at(-1)![0].directoryId, "id-of-/a");
});

Deno.test("a copy does not replace a log whose truncation is still rebuilding the producer state", async () => {
  const node = nodeWith();
  const replica = node.replicas.require("t", 0);
  for (let i = 0; i < 200; i++) replica.append(textBatch(["filler"]), "client", 1);
  replica.append(producerBatch(7, 0, 0).bytes, "client", 1);
  node.logs.endIteration();
  const { log, log: { logEndOffset } } = replica;
  const release = holdAssignments(node);
  move(node, "/b");
  await node.until(() => node.assigned.length > 0);
  release();
  // The assignment is committed, and the swap is due in the next event loop iteration.
  await settle();
  node.append("t", "truncated");
  // The truncation yields after its first steps, as it does for a large log.
  const { clock } = node.logs;
  const monotonic = clock.monotonic.bind(clock);
  let elapsedMs = 0;
  clock.monotonic = () => monotonic() + (elapsedMs += 10);
  let isTruncated = false;
  const truncation = replica.runTruncation(() => node.logs.manager.truncateTo(log, logEndOffset));
  truncation.then(() => isTruncated = true);
  clock.monotonic = () => monotonic() + elapsedMs;
  assert(!isTruncated);
  await runIterations(node);
  await node.until(() => (clock.advance(100), isTruncated && isMoved(node, "/b")()));
  assertEquals(replica.append(producerBatch(7, 0, 0).bytes, "client", 1).duplicate, true);
});

Deno.test("the copy of a log whose directory has failed is deleted with its topic", async () => {
  const node = nodeWith();
  holdAssignments(node);
  move(node, "/b");
  node.logs.failOn("write", "/a/");
  node.append("t", "a");
  await node.runIteration();
  node.commit(removal());
  await node.runIteration();
  assertMatch(node.partitionDirs("/b")[0], DELETED);
});
