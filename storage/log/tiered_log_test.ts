/** Tests the local part of a log whose first records are only in the object store (KIP-405). */
import { assert, assertEquals, assertRejects, assertThrows } from "../../lib/testing/assert.ts";
import { KafkaError } from "../../protocol/errors.ts";
import { producerBatch } from "../testing/batches.ts";
import { traceOf } from "../testing/disk_hooks.ts";
import { TIERED } from "../testing/monitored_log.ts";
import { segmented } from "../testing/segmented_log.ts";
import { bytesOf, TestLog } from "../testing/test_log.ts";
import type { LogConfig } from "./log_config.ts";
import { EVICTED_MARKER, UNVERIFIED_MARKER } from "./remote_markers.ts";
import type { PartitionLog } from "./log.ts";

const { remote } = TIERED;

/** Creates a log of the offsets 1 to 7, with local segments at offsets 3 and 6. */
function evicted(config: Partial<LogConfig> = {}): TestLog {
  const test = segmented(8, { remote, ...config });
  test.log.raiseHighWatermark(8);
  test.log.raiseLogStart(1);
  test.log.evictBefore(3);
  return test;
}

/** Returns the log start offset, the local start offset, and whether the eviction marker exists. */
const startOf = (
  { log, names }: TestLog,
) => [log.logStartOffset, log.localStartOffset, names.includes(EVICTED_MARKER)];

Deno.test("tiered log: eviction deletes whole closed segments, and keeps the log start offset", () => {
  for (const [offset, localStart] of [[2, 0], [3, 3], [5, 3], [8, 6]]) {
    const test = segmented(8, { remote });
    assertEquals(test.log.evictBefore(offset), false);
    assertEquals(startOf(test), [0, localStart, localStart > 0]);
    test.crash();
    assertEquals(startOf(test), [0, localStart, localStart > 0]);
  }
});

Deno.test("tiered log: a read below the first segment is directed to the store, unless its range is empty", () => {
  const test = evicted();
  const errorAt = (offset: number) => assertThrows(() => test.read(offset), KafkaError).errorName;
  assertEquals([0, 2].map(errorAt), ["OFFSET_OUT_OF_RANGE", "OFFSET_MOVED_TO_TIERED_STORAGE"]);
  assertEquals(test.log.read(2, Infinity, 2, true), null);
  assertEquals(test.records(3).length, 5);
});

Deno.test("tiered log: the marker is removed once the last evicted record is deleted", () => {
  for (const offset of [2, 3, 4]) {
    const test = evicted();
    test.log.raiseLogStart(offset);
    assertEquals(startOf(test), [offset, Math.max(offset, 3), offset < 3]);
  }
});

Deno.test("tiered log: the retention of local logs does not apply", () => {
  const test = evicted({ retentionBytes: 0 });
  assertEquals([test.log.enforceRetention(), startOf(test)], [[], [1, 3, true]]);
});

Deno.test("tiered log: only disabling tiered storage drops the evicted records", () => {
  const cases: [Partial<LogConfig>, ...start: [number, number, boolean]][] = [
    [{ retentionMs: 1 }, 1, 3, true],
    [{ compact: true }, 1, 3, true],
    [{ remote: null }, 3, 3, false],
    [{ remote: null, compact: true }, 3, 3, false],
  ];
  for (const [change, ...expected] of cases) {
    const test = evicted();
    test.log.config = { ...test.config, ...change };
    assertEquals(startOf(test), expected, JSON.stringify(change));
  }
});

Deno.test("tiered log: a config change drops nothing while the log is closing", () => {
  const test = evicted();
  test.log.beginClosing();
  test.log.config = { ...test.config, remote: null };
  assertEquals(startOf(test), [1, 3, true]);
});

Deno.test("tiered log: unlike that of a local log, its start does not follow from its files", () => {
  const implied = [remote, null].map((remote) =>
    new TestLog({ remote }, { logStartOffset: 5 }).log.impliedStartOffset
  );
  assertEquals(implied, [0, 5]);
});

Deno.test("tiered log: truncation never raises the log start offset", async () => {
  for (const [offset, start, end] of [[3, 1, 3], [2, 1, 1], [0, 0, 0]]) {
    const { log } = evicted();
    await log.truncateTo(offset);
    assertEquals([log.logStartOffset, log.logEndOffset, log.activeSegmentOffset], [
      start,
      end,
      end,
    ]);
  }
});

Deno.test("tiered log: a full truncation removes the marker", async () => {
  const test = evicted();
  await test.log.truncateFullyAndStartAt(20);
  assertEquals(startOf(test), [20, 20, false]);
});

Deno.test("tiered log: a copy takes over the original's markers, and an earlier start only if it is tiered", () => {
  const cases = [[evicted(), 1, 3, true], [segmented(8), 3, 3, false]] as const;
  for (const [original, ...expected] of cases) {
    const copy = new TestLog(original.config, { logStartOffset: 3 });
    for (const offset of [3, 6]) copy.log.appendAssigned(bytesOf(original.read(offset)));
    copy.log.setMarker(UNVERIFIED_MARKER, true);
    copy.log.copyStateFrom(original.log);
    assertEquals(startOf(copy), expected);
    assertEquals(copy.log.hasMarker(UNVERIFIED_MARKER), false);
    assertEquals(copy.log.leaderEpochs.all, original.log.leaderEpochs.all);
  }
});

Deno.test("tiered log: further evictions write nothing, so that they work on a full disk", () => {
  const test = evicted();
  const written = traceOf(test.files, "write");
  test.log.evictBefore(6);
  assertEquals([written, startOf(test)], [[], [1, 6, true]]);
});

Deno.test("tiered log: the producers and epochs from the store survive a power failure", async () => {
  const leader = new TestLog();
  leader.appendBatch(producerBatch(7, 0, 0, { count: 3 }).bytes, 4);
  const { producerState, leaderEpochs } = leader.log;
  const test = new TestLog({ remote });
  const snapshot = { offset: 3, entries: producerState.snapshotEntries };
  await test.log.restartAfterRemote(snapshot, [...leaderEpochs.all, { epoch: 5, startOffset: 3 }]);
  assertEquals([startOf(test), test.log.leaderEpochs.all], [[0, 3, true], leaderEpochs.all]);
  test.files.crash();
  test.crash();
  assertEquals([startOf(test), test.log.leaderEpochs.all], [[0, 3, true], leaderEpochs.all]);
  assert(test.appendBatch(producerBatch(7, 0, 0, { count: 3 }).bytes).duplicate);
});

Deno.test("tiered log: it does not move to the store's end if it is deleted or untiered meanwhile", async () => {
  const changes: ((log: PartitionLog) => unknown)[] = [
    (log) => log.retire(),
    (log) => log.config = { ...log.config, remote: null },
  ];
  for (const change of changes) {
    const { log } = new TestLog({ remote });
    const moved = log.restartAfterRemote({ offset: 3, entries: [] }, [{
      epoch: 1,
      startOffset: 0,
    }]);
    change(log);
    await assertRejects(() => moved, KafkaError, "closed or no longer tiered");
    assertEquals([log.logEndOffset, log.leaderEpochs.all], [0, []]);
    if (log.isInUse) assertEquals(log.producerState.snapshotCount, 0);
  }
});

Deno.test("tiered log: a compacted log is tiered only after an eviction, and then remains so", () => {
  const { config, log } = new TestLog({ remote, compact: true });
  assertEquals(log.isTiered, false);
  const test = evicted();
  test.crash({ config, highWatermark: 8 }).raiseLogStart(4);
  test.log.setMarker(UNVERIFIED_MARKER, true);
  assertEquals(test.log.isTiered, true);
});

Deno.test("tiered log: the producer snapshot that outlasts an eviction is fsynced", async () => {
  const { log, files } = evicted();
  await log.sync();
  const synced = traceOf(files, "sync");
  log.scheduleProducersSync();
  await log.syncProducersAt(7);
  assertEquals(synced, ["3.snapshot", "6.snapshot"]);
});
