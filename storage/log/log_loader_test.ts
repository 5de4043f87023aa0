import { assert, assertEquals, assertThrows } from "../../lib/testing/assert.ts";
import { MemoryFiles } from "../../lib/testing/memory_files.ts";
import { MalformedFileError } from "../text_formats.ts";
import { CorruptLogError } from "../recovery/corruption.ts";
import { batchOfSize, producerBatch, TEST_TIME_MS, textBatch } from "../testing/batches.ts";
import { TEST_DIRECTORY, TEST_TOPIC_ID, TestLog } from "../testing/test_log.ts";

const name = (offset: number, suffix: string) => `${String(offset).padStart(20, "0")}.${suffix}`;

/** Creates 100-byte batches, three per segment, all indexed except each segment's first. */
function segmented(records: number, options: { files?: MemoryFiles } = {}): TestLog {
  const test = new TestLog({ segmentBytes: 300, indexIntervalBytes: 50 }, {}, options.files);
  for (let i = 0; i < records; i++) test.appendBatch(batchOfSize(100, TEST_TIME_MS + i));
  return test;
}

/** Modifies one of the log's files directly on disk. */
function rewrite(test: TestLog, file: string, change: (bytes: Uint8Array) => Uint8Array): void {
  test.files.put(test.path(file), change(test.files.readFile(test.path(file))));
}

const offsets = (test: TestLog) => test.records().map(({ offset }) => offset);

const upTo = (end: number, from = 0) => Array.from({ length: end - from }, (_, i) => from + i);

Deno.test("load: a new log directory contains the same files as in Kafka", () => {
  const test = new TestLog();
  assertEquals(test.names, [
    name(0, "index"),
    name(0, "log"),
    name(0, "timeindex"),
    "leader-epoch-checkpoint",
    "partition.metadata",
  ]);
  assertEquals(test.files.readText(test.path("partition.metadata")).includes(TEST_TOPIC_ID), true);
  assertEquals(test.files.readText(test.path("leader-epoch-checkpoint")), "");
  assertEquals([test.log.logStartOffset, test.log.logEndOffset], [0, 0]);
});

Deno.test("load: a new log can start at any offset", () => {
  const test = new TestLog({}, { logStartOffset: 70 });
  assertEquals(test.names.includes(name(70, "log")), true);
  test.append("a");
  assertEquals([test.log.logStartOffset, ...offsets(test)], [70, 70]);
});

Deno.test("load: after a clean shutdown, the log is unchanged and needs no recovery", async () => {
  const test = segmented(8);
  const before = test.log.leaderEpochs.all;
  await test.reopen({ highWatermark: 7 });
  assertEquals(offsets(test), upTo(8));
  assertEquals([test.log.segments.count, test.log.logEndOffset], [3, 8]);
  assertEquals([test.log.recoveryPoint, test.log.highWatermark], [8, 7]);
  assertEquals(test.log.leaderEpochs.all, before);
  assertEquals(test.reports, []);
  test.append("next");
  assertEquals(offsets(test), upTo(9));
});

Deno.test("load: after a clean shutdown, only the tail of the log is read", async () => {
  const test = segmented(9);
  await test.log.close();
  rewrite(test, name(3, "log"), (bytes) => bytes.fill(0, 100));
  const reopened = new TestLog({}, {}, test.files);
  assertEquals(reopened.log.logEndOffset, 9);
});

Deno.test("load: corruption that hides the log end throws an error that names the file", async () => {
  const test = segmented(5);
  await test.log.close();
  rewrite(test, name(3, "log"), (bytes) => bytes.fill(0, 100));
  const load = () => new TestLog({ ...test.config }, {}, test.files);
  assertThrows(load, CorruptLogError, test.path(name(3, "log")));
});

Deno.test("load: the high watermark and log start offset are clamped to the log", async () => {
  const test = segmented(6);
  await test.reopen({ highWatermark: 99, logStartOffset: 4 });
  assertEquals([test.log.logStartOffset, test.log.highWatermark], [4, 6]);
  await test.reopen({ highWatermark: 1, logStartOffset: 4 });
  assertEquals(test.log.highWatermark, 4);
});

Deno.test("recovery: flushed records survive a crash", () => {
  const test = segmented(8);
  test.crash();
  assertEquals(offsets(test), upTo(8));
  assertEquals([test.log.segments.count, test.log.recoveryPoint], [3, 0]);
  assertEquals(test.reports, []);
});

Deno.test("recovery: unflushed records are lost in a crash", () => {
  const test = segmented(4);
  test.log.appendAsLeader(batchOfSize(100), 0, "client");
  test.crash();
  assertEquals(offsets(test), upTo(4));
});

Deno.test("recovery: a last batch that is torn at any position is truncated", () => {
  for (const remaining of [1, 8, 16, 17, 60, 61, 99]) {
    const test = segmented(5);
    rewrite(test, name(3, "log"), (bytes) => bytes.slice(0, 100 + remaining));
    test.crash();
    assertEquals(offsets(test), upTo(4));
    assertEquals(test.files.readFile(test.path(name(3, "log"))).length, 100);
    assertEquals(test.reports.length, 1);
    assert(test.reports[0].includes(`truncated ${remaining} invalid bytes`), test.reports[0]);
    test.append("next");
    assertEquals(offsets(test), upTo(5));
  }
});

Deno.test("recovery: garbage or zeros after the last batch are truncated", () => {
  for (const garbage of [new Uint8Array(500), new Uint8Array(77).fill(0xab), Uint8Array.of(1)]) {
    const test = segmented(5);
    rewrite(test, name(3, "log"), (bytes) => Uint8Array.of(...bytes, ...garbage));
    test.crash();
    assertEquals(offsets(test), upTo(5));
    assertEquals(test.files.readFile(test.path(name(3, "log"))).length, 200);
  }
});

Deno.test("recovery: segments before the recovery point are not read", () => {
  for (const recoveryPoint of [6, 8]) {
    const test = segmented(9);
    rewrite(test, name(3, "log"), (bytes) => {
      bytes[170] ^= 1;
      return bytes;
    });
    test.crash({ recoveryPoint });
    assertEquals([test.log.logEndOffset, test.log.recoveryPoint], [9, recoveryPoint]);
  }
});

Deno.test("recovery: the recovery point is clamped to the log end offset", () => {
  const test = segmented(3);
  test.crash({ recoveryPoint: 1000 });
  assertEquals(test.log.recoveryPoint, 3);
});

Deno.test("recovery: rebuilt indexes are identical to the originals", async () => {
  const test = segmented(8);
  const crashed = test.files.copy();
  await test.log.close();
  const indexes = test.names.filter((file) => file.endsWith("index"));
  for (const file of indexes) crashed.put(test.path(file), new Uint8Array(36).fill(7));
  const recovered = new TestLog({ ...test.config }, { clean: false }, crashed);
  for (const file of indexes) {
    assertEquals(
      recovered.files.readFile(test.path(file)),
      test.files.readFile(test.path(file)),
      file,
    );
  }
});

Deno.test("recovery: a segment keeps its max timestamp when its tail is truncated", () => {
  const test = new TestLog();
  test.appendAt(TEST_TIME_MS + 5, "a");
  test.appendAt(TEST_TIME_MS, "b");
  rewrite(test, name(0, "log"), (bytes) => Uint8Array.of(...bytes, 1, 2, 3));
  test.crash();
  assertEquals(test.log.findMaxTimestamp()?.offset, 0);
  assertEquals(test.log.findByTimestamp(TEST_TIME_MS + 1)?.offset, 0);
  assertEquals(test.files.readFile(test.path(name(0, "timeindex"))).length, 12);
});

Deno.test("recovery: leader epochs are rebuilt from the batches, without truncated epochs", () => {
  const test = new TestLog();
  for (const epoch of [1, 4, 6]) test.appendBatch(textBatch(["a", "b"]), epoch);
  test.files.put(test.path("leader-epoch-checkpoint"), new TextEncoder().encode("0\n1\n1 0\n"));
  rewrite(test, name(0, "log"), (bytes) => bytes.slice(0, -1));
  test.crash();
  assertEquals(test.files.readText(test.path("leader-epoch-checkpoint")), "0\n2\n1 0\n4 2\n");
  test.files.put(
    test.path("leader-epoch-checkpoint"),
    new TextEncoder().encode("0\n3\n1 0\n4 2\n9 77\n"),
  );
  test.crash();
  assertEquals(test.log.leaderEpochs.latestEpoch, 4);
});

for (const kind of ["index", "timeindex"]) {
  Deno.test(`recovery: a missing or malformed ${kind} is rebuilt, even after a clean shutdown`, async () => {
    const test = segmented(8);
    await test.log.close();
    const before = test.files.readFile(test.path(name(3, kind)));
    const corruptions: ((files: MemoryFiles, path: string) => void)[] = [
      (files, path) => files.remove(path),
      (files, path) => files.put(path, before.subarray(0, before.length - 1)),
      (files, path) => files.put(path, new Uint8Array(13)),
    ];
    for (const corrupt of corruptions) {
      const files = test.files.copy();
      corrupt(files, test.path(name(3, kind)));
      const reopened = new TestLog({ ...test.config }, {}, files);
      assertEquals(files.readFile(test.path(name(3, kind))), before);
      assertEquals(offsets(reopened), upTo(8));
      assertEquals(reopened.log.findByTimestamp(TEST_TIME_MS + 4)?.offset, 4);
      assertEquals(reopened.reports.length, 1);
      assert(reopened.reports[0].includes("rebuilding the indexes of segment 3"));
    }
  });
}

/** Returns the state of producer 9, ignoring whether it came from a snapshot. */
function producerEntry({ log }: TestLog) {
  const { isFromSnapshot: _, ...entry } = structuredClone(log.producerState.entries.get(9)!);
  return entry;
}

Deno.test("recovery: producer state is restored regardless of which snapshots remain", () => {
  const test = new TestLog({ segmentBytes: 200 });
  let sequence = 0;
  const append = (count: number) => {
    test.appendBatch(producerBatch(9, 2, sequence, { count }).bytes);
    sequence += count;
  };
  for (const count of [1, 3, 2, 1, 2, 4]) append(count);
  assert(test.log.segments.count > 2);
  const before = producerEntry(test);
  assertEquals(before.batches.length, 5);
  const snapshots = test.names.filter((file) => file.endsWith(".snapshot"));
  for (let remaining = 0; remaining <= snapshots.length; remaining++) {
    for (const file of snapshots.slice(remaining)) test.files.remove(test.path(file));
    test.crash();
    assert(test.appendBatch(producerBatch(9, 2, 1, { count: 3 }).bytes).duplicate);
    assertEquals(producerEntry(test), before);
  }
});

Deno.test("recovery: batches from an older producer epoch than the snapshot's are not restored", () => {
  const test = new TestLog({ segmentBytes: 200 });
  for (let i = 0; i < 4; i++) test.appendBatch(producerBatch(9, 2, i).bytes);
  for (let i = 0; i < 3; i++) test.appendBatch(producerBatch(9, 3, i).bytes);
  const before = producerEntry(test);
  test.crash();
  assert(test.appendBatch(producerBatch(9, 3, 0).bytes).duplicate);
  assertEquals(producerEntry(test), before);
  assertEquals(before.batches.length, 3);
});

Deno.test("recovery: a corrupt producer snapshot is ignored", () => {
  const test = new TestLog({ segmentBytes: 300 });
  for (let i = 0; i < 10; i++) test.appendBatch(producerBatch(9, 2, i).bytes);
  const snapshots = test.names.filter((file) => file.endsWith(".snapshot"));
  assert(snapshots.length > 1);
  for (const file of snapshots) rewrite(test, file, (bytes) => bytes.fill(1, 8));
  test.crash();
  assertEquals(test.appendBatch(producerBatch(9, 2, 9).bytes).duplicate, true);
  assertEquals(test.appendBatch(producerBatch(9, 2, 10).bytes).duplicate, false);
});

Deno.test("recovery: snapshots without a matching segment are deleted, except the latest", async () => {
  const test = segmented(8);
  for (const offset of [2, 5, 7]) {
    test.files.put(
      test.path(name(offset, "snapshot")),
      test.files.readFile(test.path(name(3, "snapshot"))),
    );
  }
  await test.reopen();
  const snapshots = test.names.filter((file) => file.endsWith(".snapshot"));
  assertEquals(snapshots.map((file) => Number(file.slice(0, 20))), [3, 6, 8]);
});

Deno.test("recovery: snapshots beyond the recovered log end offset are ignored", async () => {
  const test = new TestLog();
  test.appendBatch(producerBatch(9, 2, 0).bytes);
  test.appendBatch(producerBatch(9, 2, 1).bytes);
  await test.reopen(); // Leaves a snapshot at 2.
  rewrite(test, name(0, "log"), (bytes) => bytes.slice(0, -1));
  test.crash();
  assertEquals(test.appendBatch(producerBatch(9, 2, 1).bytes).firstOffset, 1);
});

Deno.test("recovery: producer state includes the batch that contains the log start offset", () => {
  const test = new TestLog();
  test.appendBatch(producerBatch(9, 2, 0, { count: 3 }).bytes);
  test.log.raiseHighWatermark(3);
  test.log.raiseLogStart(1);
  test.crash({ logStartOffset: 1 });
  assertEquals(test.appendBatch(producerBatch(9, 2, 0, { count: 3 }).bytes).duplicate, true);
});

Deno.test("recovery: an open transaction stays open after a crash or restart", async () => {
  const test = new TestLog();
  test.append("a");
  test.appendBatch(producerBatch(9, 2, 0, { transactional: true }).bytes);
  test.append("b");
  for (const restart of [() => test.crash(), () => test.reopen()]) {
    await restart();
    test.log.raiseHighWatermark(3);
    assertEquals(test.log.lastStableOffset, 1);
  }
});

Deno.test("load: a log that ends before its start offset is reset to that offset", () => {
  const test = segmented(5);
  test.crash({ logStartOffset: 50 });
  assertEquals([test.log.logStartOffset, test.log.logEndOffset], [50, 50]);
  assertEquals(offsets(test), []);
  assert(test.reports[0].includes("log end offset 5 is less than log start offset 50"));
  test.append("a");
  assertEquals(offsets(test), [50]);
  assertEquals(test.log.leaderEpochs.earliest?.startOffset, 50);
});

Deno.test("load: without a checkpoint, the log start offset is the first segment's base offset", () => {
  const test = segmented(8);
  test.log.raiseHighWatermark(8);
  test.log.raiseLogStart(4);
  test.crash();
  assertEquals([test.log.logStartOffset, ...offsets(test)], upTo(8, 3).toSpliced(0, 0, 3));
});

Deno.test("load: temporary and orphaned files are deleted, and unrelated files are not", () => {
  const test = segmented(2);
  const leftovers = [
    `${name(0, "log")}.deleted`,
    `${name(9, "index")}.cleaned`,
    "leader-epoch-checkpoint.tmp",
    name(7, "index"), // Its log file has already been renamed.
    name(7, "timeindex"),
  ];
  for (const file of [...leftovers, "notes.txt"]) test.files.putText(test.path(file), "x");
  test.crash();
  assertEquals(test.names.filter((file) => leftovers.includes(file)), []);
  assertEquals(test.names.includes("notes.txt"), true);
});

Deno.test("load: an interrupted compaction swap is completed", () => {
  const test = segmented(5);
  for (const end of ["log", "index", "timeindex"]) {
    const path = test.path(name(0, end));
    test.files.rename(path, `${path}.swap`);
  }
  test.crash();
  assertEquals(offsets(test), upTo(5));
  assertEquals(test.names.filter((file) => file.endsWith(".swap")), []);
  assertEquals(test.reports, ["completed the interrupted swap of 1 compacted segment(s)"]);
});

Deno.test("load: a directory that belongs to another topic is rejected", () => {
  const test = segmented(2);
  const other = () => test.crash({ topicId: "AAAAAAAAAAAAAAAAAAAAAA" });
  assertThrows(other, MalformedFileError, `${TEST_DIRECTORY} belongs to topic ID ${TEST_TOPIC_ID}`);
});

Deno.test("load: a directory that predates topic IDs is assigned the topic's ID", () => {
  const test = segmented(2);
  test.files.remove(test.path("partition.metadata"));
  test.crash();
  assertEquals(test.names.includes("partition.metadata"), true);
  assertEquals(offsets(test), upTo(2));
});

Deno.test("load: a log without a leader epoch checkpoint is readable and records the next epoch", async () => {
  for (const change of ["remove", "empty"]) {
    const test = segmented(5);
    await test.log.close();
    const path = test.path("leader-epoch-checkpoint");
    if (change === "remove") test.files.remove(path);
    else test.files.put(path, new Uint8Array());
    test.crash({ clean: true });
    assertEquals([...offsets(test), test.log.leaderEpochs.latestEpoch], [...upTo(5), -1]);
    test.appendBatch(textBatch(["a"]), 3);
    await test.log.close();
    assertEquals(test.files.readText(path), "0\n1\n3 5\n");
    assertEquals(test.reports, []);
  }
});

Deno.test("close: fsyncs the log and writes a producer snapshot at the log end offset", async () => {
  const test = segmented(5);
  test.log.appendAsLeader(producerBatch(9, 0, 0).bytes, 0, "client");
  await test.log.close();
  assertEquals(test.log.recoveryPoint, 6);
  test.files.crash();
  assertEquals(test.files.readFile(test.path(name(3, "log"))).length > 200, true);
  assertEquals(test.names.includes(name(6, "snapshot")), true);
  // It is not fsynced, so it may be empty.
  test.files.put(test.path(name(6, "snapshot")), new Uint8Array(0));
  const reopened = new TestLog({ ...test.config }, {}, test.files);
  assertEquals(offsets(reopened), upTo(6));
  assertEquals(reopened.log.producerState.entries.size, 1);
});
