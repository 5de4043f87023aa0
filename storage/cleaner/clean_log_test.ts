import { assert, assertEquals, assertThrows } from "../../lib/testing/assert.ts";
import { JobAbortedError } from "../../lib/async/jobs.ts";
import { MemoryFiles } from "../../lib/testing/memory_files.ts";
import { CorruptBatchError } from "../../protocol/records/batch.ts";
import { batchesOf } from "../../protocol/records/read.ts";
import { crc32c } from "../../lib/crypto/crc32c.ts";
import { readTransactionIndex } from "../segment/transaction_index.ts";
import { TEST_TIME_MS } from "../testing/batches.ts";
import { CompactedLog, keyedBatch, markerBatch } from "../testing/cleaning.ts";
import { bytesOf } from "../testing/test_log.ts";
import { segmentFile } from "../testing/segmented_log.ts";
import { cleanLog } from "./clean_log.ts";
import { ENTRY_BYTES } from "./offset_map.ts";
import { DamagedSourceError } from "./damaged_source.ts";

Deno.test("cleanLog: keeps the latest record per key in closed segments, and skips the active one", () => {
  const log = new CompactedLog().segment("a=1 b=1", "a=2").segment("c=1 a=3").segment("c=2 c=3");
  const result = log.clean();
  assertEquals(log.texts, ["1 b=1", "3 c=1", "4 a=3", "5 c=2", "6 c=3"]);
  assertEquals(result.endOffset, 5);
  assertEquals([result.recordsRead, result.recordsWritten], [5, 3]);
  assertEquals(log.log.logEndOffset, 7);
});

Deno.test("cleanLog: newer records supersede records in the clean section", () => {
  const log = new CompactedLog().segment("a=1 b=1").segment("c=1").segment("x=1");
  log.clean();
  log.segment("b=2").segment("y=1");
  log.clean();
  assertEquals(log.texts, ["0 a=1", "2 c=1", "3 x=1", "4 b=2", "5 y=1"]);
});

Deno.test("cleanLog: merges small segments, and removes the old files after file.delete.delay.ms", () => {
  const log = new CompactedLog({ fileDeleteDelayMs: 500 });
  log.segment("a=1").segment("b=1").segment("c=1").segment("-=1");
  log.clean();
  const live = ["0.index", "0.log", "0.timeindex", "3.index", "3.log", "3.timeindex"];
  const deleted = [0, 1, 2].flatMap((base) =>
    ["index", "log", "timeindex"].map((end) => `${base}.${end}.deleted`)
  );
  assertEquals(log.segmentNames.toSorted(), [...live, ...deleted].toSorted());
  log.test.clock.advance(500);
  assertEquals(log.segmentNames, live);
  assertEquals(log.texts, ["0 a=1", "1 b=1", "2 c=1", "3 -=1"]);
});

Deno.test("cleanLog: does not merge segments beyond segment.bytes", () => {
  const log = new CompactedLog({ segmentBytes: 150 });
  log.segment("a=1").segment("b=1").segment("c=1").segment("-=1");
  log.clean();
  assertEquals(log.segmentNames.filter((name) => name.endsWith(".log")), [
    "0.log",
    "2.log",
    "3.log",
  ]);
});

Deno.test("cleanLog: leaves keys that do not fit in the offset map for the next run", () => {
  const log = new CompactedLog();
  log.settings = { ...log.settings, dedupeBufferSize: 3 * ENTRY_BYTES };
  log.segment("a=1 b=1 a=2", "c=1 d=1").segment("a=3 b=2 c=2 d=2").segment("-=1");
  assertEquals(log.clean().endOffset, 4);
  assertEquals(log.texts.slice(0, 4), ["1 b=1", "2 a=2", "3 c=1", "4 d=1"]);
  const ends: number[] = [];
  for (let end = 4; end < 9;) ends.push(end = log.clean().endOffset);
  assertEquals(ends, [7, 9]);
  assertEquals(log.texts, ["5 a=3", "6 b=2", "7 c=2", "8 d=2", "9 -=1"]);
});

Deno.test("cleanLog: the new indexes resolve every offset and timestamp", () => {
  const log = new CompactedLog({ indexIntervalBytes: 1 });
  for (let i = 0; i < 40; i++) log.segment(`a=${i} k${i}=${i}`, `a=${i} b=${i}`);
  log.segment("-=1");
  log.clean();
  const records = log.test.records();
  assertEquals(records.length, 43);
  for (let offset = 0; offset <= records.at(-1)!.offset; offset++) {
    const [first] = log.test.records(offset);
    assertEquals(first.offset, records.find((record) => record.offset >= offset)!.offset);
    const found = log.log.findByTimestamp(first.timestamp)!;
    assertEquals(found.offset, records.find((r) => r.timestamp >= first.timestamp)!.offset);
  }
  const [segment] = log.log.segments.closed;
  assert(segment.indexes.offsets.count > 30 && segment.indexes.times.count > 30);
});

Deno.test("cleanLog: the new indexes match those that recovery builds", () => {
  const log = new CompactedLog({ indexIntervalBytes: 100 });
  for (let i = 0; i < 20; i++) log.segment(`k${i}=${i} a=1`, `a=${i}`);
  log.segment("-=1");
  log.clean();
  const indexes = () =>
    log.test.names.filter((name) => /^0{20}\..*index$/.test(name)).map((name) =>
      log.test.files.readFile(log.test.path(name)).toHex()
    );
  const before = indexes();
  assert(before[0].length > 100);
  log.test.crash({ highWatermark: log.log.highWatermark });
  assertEquals(indexes(), before);
});

Deno.test("cleanLog: the new segment keeps the modification time of its last source segment", () => {
  let now = 1000;
  const log = new CompactedLog({}, new MemoryFiles(() => now));
  for (const text of ["a=1", "b=1", "-=1"]) {
    log.segment(text);
    now += 1000;
  }
  log.clean();
  const name = log.test.path("00000000000000000000.log");
  assertEquals(log.test.files.status(name)!.modifiedMs, 2000);
});

Deno.test("cleanLog: retains the last batch of the range, even if empty, to preserve the end offset", () => {
  const log = new CompactedLog().segment("a=1").segment("b=1", "a=2").segment("a=3").segment("-=1");
  log.clean();
  assertEquals(log.texts, ["1 b=1", "3 a=3", "4 -=1"]);
  const empty = new CompactedLog().segment("a=1").segment("b=1", "a!").segment("-=1");
  empty.clean({ nowMs: 0, deleteRetentionMs: 0 });
  empty.clean({ firstDirtyOffset: 0 });
  assertEquals(empty.texts, ["1 b=1", "3 -=1"]);
  const batches = [...batchesOf(bytesOf(empty.test.read(0)))];
  assertEquals(batches.map(({ lastOffset, recordCount }) => [lastOffset, recordCount]), [
    [1, 1],
    [2, 0],
  ]);
});

Deno.test("cleanLog: an empty batch retained for its producer gets no time index entry", () => {
  const log = new CompactedLog({ indexIntervalBytes: 1 }).segment("b=1");
  const producer = { producerId: 7, producerEpoch: 0 };
  const timestamp = log.now.timestamp + 500;
  log.append(keyedBatch(["a=1"], { ...producer, baseSequence: 0, timestamp }));
  log.segment("c=1", "a=2").segment("-=1");
  log.clean({ producers: [{ ...producer, lastOffsets: [1] }] });
  const batches = [...batchesOf(bytesOf(log.test.read(0)))];
  assertEquals(batches.map(({ recordCount }) => recordCount), [1, 0, 1, 1]);
  assertEquals(batches[1].maxTimestamp, timestamp);
  // Kafka's DumpLogSegments expects a record with the timestamp of each entry.
  const [segment] = log.log.segments.closed;
  assertEquals(segment.indexes.lookupTime(timestamp).offset, 0);
});

Deno.test("cleanLog: handles batches larger than the I/O buffers", () => {
  const log = new CompactedLog();
  log.settings = { ...log.settings, ioBufferSize: 0 };
  log.segment(`a=${"x".repeat(5000)} b=1`, "a=2").segment(`c=${"y".repeat(9000)}`).segment("-=1");
  log.clean();
  assertEquals(log.texts.map((text) => text.slice(0, 6)), ["1 b=1", "2 a=2", "3 c=yy", "4 -=1"]);
});

Deno.test("cleanLog: throttles reads and writes to log.cleaner.io.max.bytes.per.second", () => {
  const log = new CompactedLog().segment("a=1", "b=1").segment("-=1");
  log.settings = { ...log.settings, ioMaxBytesPerSecond: 100 };
  const { clock } = log.test;
  let reads = 0;
  const isAborted = () => {
    clock.advance(400);
    reads++;
    return false;
  };
  const sleeps: number[] = [];
  cleanLog(
    log.environment({ isAborted, sleep: (ms) => void sleeps.push(ms) }),
    log.job(),
    () => {},
  );
  const bytes = log.log.segments.closed[0].size;
  assertEquals(reads, 4); // Two batches, each read once for the map and once for the rewrite.
  assertEquals(Math.round(sleeps.reduce((sum, ms) => sum + ms, 0) + reads * 400), bytes / 2 * 50);
});

Deno.test("cleanLog: fails on a corrupt batch and leaves no files behind", () => {
  const log = new CompactedLog().segment("a=1").segment("b=1", "c=1").segment("-=1");
  const path = log.test.path("00000000000000000001.log");
  const bytes = log.test.files.readFile(path);
  const clean = () => cleanLog(log.environment(), log.job(), () => {});
  const corrupt = (at: number, value: number) => {
    const corrupted = bytes.slice();
    corrupted[at] = value;
    log.test.files.put(path, corrupted);
  };
  corrupt(65, 0xff);
  assertThrows(clean, CorruptBatchError, `The batch at position 0 of ${path} has a CRC mismatch`);
  corrupt(16, 1);
  assertThrows(clean, CorruptBatchError, "has unsupported magic 1");
  corrupt(9, 0x7f);
  assertThrows(clean, CorruptBatchError, "Incomplete batch at position");
  log.test.files.put(path, bytes.subarray(0, bytes.length - 1));
  assertThrows(clean, CorruptBatchError, "Incomplete batch at position 70");
  assertEquals(log.segmentNames.filter((name) => name.includes("cleaned")), []);
  log.test.files.put(path, bytes);
  clean();
});

Deno.test("cleanLog: stops when aborted and leaves no files behind", () => {
  const log = new CompactedLog().segment("a=1", "b=1").segment("c=1").segment("-=1");
  const { openHandles } = log.test.files;
  for (let after = 0; after < 6; after++) {
    let remaining = after;
    const environment = log.environment({ isAborted: () => remaining-- === 0 });
    assertThrows(() => cleanLog(environment, log.job(), () => {}), JobAbortedError);
    assertEquals(log.segmentNames.filter((name) => name.includes("cleaned")), []);
    assertEquals(log.test.files.openHandles, openHandles);
  }
});

Deno.test("cleanLog: propagates I/O errors and closes all files", () => {
  for (const operation of ["open", "read", "write", "sync"] as const) {
    const log = new CompactedLog().segment("a=1", "b=1").segment("c=1").segment("-=1");
    const { openHandles } = log.test.files;
    log.test.files.failure = (each, path) =>
      each === operation && (each === "read" || path.endsWith(".log.cleaned"))
        ? new Error("broken")
        : null;
    assertThrows(() => cleanLog(log.environment(), log.job(), () => {}), Error, "broken");
    log.test.files.failure = () => null;
    assertEquals(log.test.files.openHandles, openHandles, operation);
    assertEquals(log.segmentNames.filter((name) => name.includes("cleaned")), []);
  }
});

Deno.test("cleanLog: fsyncs the new segment before calling onCleaned", () => {
  const log = new CompactedLog().segment("a=1 b=1").segment("a=2").segment("-=1");
  const cleaned: number[] = [];
  cleanLog(log.environment(), log.job(), ({ replaced }) => {
    cleaned.push(...replaced);
    const files = log.test.files.copy();
    files.crash();
    const sizes = ["log", "index", "timeindex"].map((end) =>
      files.status(log.test.path(`00000000000000000000.${end}.cleaned`))!.size > 0
    );
    assertEquals(sizes, [true, false, true]);
  });
  assertEquals(cleaned, [0, 2]);
});

Deno.test("cleanLog: reads aborted transactions from all indexes and writes them to the new one", () => {
  const log = new CompactedLog().segment("a=0").segment("b=0");
  const data = (text: string) =>
    keyedBatch([text], {
      producerId: 7,
      producerEpoch: 0,
      baseSequence: 0,
      transactional: true,
      ...log.now,
    });
  log.append(data("a=1"));
  log.append(markerBatch("abort", 7, 0));
  log.segment("c=0");
  log.append(data("b=1"));
  log.segment("-=0"); // The second transaction's marker is in the active segment.
  log.append(markerBatch("abort", 7, 0));
  const transactions = [
    { producerId: 7, firstOffset: 2, lastOffset: 3, lastStableOffset: 4 },
    { producerId: 7, firstOffset: 5, lastOffset: 7, lastStableOffset: 8 },
  ];
  const indexPath = (base: number) => log.test.path(`${String(base).padStart(20, "0")}.txnindex`);
  log.clean();
  assertEquals(readTransactionIndex(log.test.files, indexPath(0)), transactions.slice(0, 1));
  assertEquals(readTransactionIndex(log.test.files, indexPath(6)), transactions.slice(1));
  const texts = log.texts.filter((text) => !text.includes("\0")); // Ignore markers.
  assertEquals(texts, ["0 a=0", "1 b=0", "4 c=0", "6 -=0"]);
});

Deno.test("cleanLog: if the map fills up within a batch, the rest is left for the next run", () => {
  const log = new CompactedLog();
  log.settings = { ...log.settings, dedupeBufferSize: 2 * ENTRY_BYTES };
  log.segment("a=1 b=1 c=1 a=2").segment("-=1");
  assertEquals(log.clean().endOffset, 2);
  assertEquals(log.texts, ["0 a=1", "1 b=1", "2 c=1", "3 a=2", "4 -=1"]);
  assertEquals(log.clean().endOffset, 4);
  assertEquals(log.texts, ["1 b=1", "2 c=1", "3 a=2", "4 -=1"]);
});

Deno.test("cleanLog: removes tombstones based on wall-clock time", () => {
  const log = new CompactedLog({ deleteRetentionMs: 1000 }).segment("a=1 b=1", "a!").segment("-=1");
  log.clean({ nowMs: TEST_TIME_MS });
  assertEquals(log.texts, ["1 b=1", "2 a!", "3 -=1"]);
  log.segment("-=2").segment("-=3");
  log.clean({ nowMs: TEST_TIME_MS + 999 });
  assertEquals(log.texts.slice(0, 2), ["1 b=1", "2 a!"]);
  log.segment("-=4").segment("-=5");
  log.clean({ nowMs: TEST_TIME_MS + 1000 });
  assertEquals(log.texts[0], "1 b=1");
  assertEquals(log.texts.some((text) => text.includes("a!")), false);
});

Deno.test("cleanLog: purges expired tombstones only below the limit, and reports how far", () => {
  const log = new CompactedLog({ deleteRetentionMs: 0 }).segment("a!", "b!").segment("-=1");
  log.clean();
  assertEquals(log.log.purges.endOffset, 0);
  log.segment("-=2").clean({ purgeLimit: 1 });
  assertEquals([log.texts[0], log.log.purges.endOffset], ["1 b!", 1]);
  log.segment("-=3").clean();
  assertEquals(log.log.purges.endOffset, 2);
});

/** Appends a transaction of producer 7 with one record. */
function transact(log: CompactedLog, text: string, end: "commit" | "abort", producerEpoch = 0) {
  const producer = { producerId: 7, producerEpoch, baseSequence: 0, transactional: true };
  log.append(keyedBatch([text], { ...producer, ...log.now }));
  log.append(markerBatch(end, 7, 0, producerEpoch));
}

/** Creates a log with an aborted record at offset 2 and a committed one at 4, in the next segment. */
function abortedThenCommitted(): CompactedLog {
  const log = new CompactedLog().segment("a=old b=old");
  transact(log, "a=aborted", "abort");
  log.log.roll();
  transact(log, "b=committed", "commit");
  return log.segment("-=1");
}

Deno.test("cleanLog: only committed records supersede others, wherever the dirty section starts", () => {
  for (const firstDirtyOffset of [0, 2, 3, 4]) {
    const log = abortedThenCommitted();
    log.clean({ firstDirtyOffset });
    const texts = log.texts.filter((text) => !text.includes("\0"));
    assertEquals(texts, ["0 a=old", "4 b=committed", "6 -=1"], `from ${firstDirtyOffset}`);
  }
});

Deno.test("cleanLog: an aborted transaction stays indexed until the log start passes its marker", () => {
  for (const [logStartOffset, count] of [[3, 1], [4, 0]]) {
    const log = abortedThenCommitted();
    log.clean({ logStartOffset, firstDirtyOffset: logStartOffset });
    assertEquals(log.log.segments.abortedBetween(0, 7).length, count);
  }
});

Deno.test("cleanLog: rejects a transaction index that has changed, but not one that has grown", () => {
  const log = abortedThenCommitted();
  const { files } = log.test;
  const path = segmentFile(0, "txnindex");
  const index = files.readFile(path);
  const transactionIndexes = new Map([[0, [index.length, crc32c(index) | 0] as const]]);
  for (const changed of [new Uint8Array(0), index.with(9, 8)]) {
    files.put(path, changed);
    assertThrows(() => log.clean({ transactionIndexes }), DamagedSourceError, "checksum mismatch");
  }
  files.put(path, Uint8Array.of(...index, ...index));
  assertEquals(log.clean({ transactionIndexes }).endOffset, 6);
});

Deno.test("cleanLog: retains the last five data batches of the epoch of a producer from a snapshot", () => {
  const cases = [
    { epochs: [0, 0, 0, 0, 0, 0], retained: [3, 5, 7, 9, 11] },
    { epochs: [0, 0, 0, 0, 1, 1], retained: [9, 11] },
  ];
  for (const { epochs, retained } of cases) {
    const log = new CompactedLog().segment("a=0");
    for (const epoch of epochs) transact(log, "a=1", "commit", epoch);
    const producer = { producerId: 7, producerEpoch: epochs[5], lastOffsets: [11] };
    log.segment("a=2").segment("-=1").clean({ producers: [{ ...producer, isIncomplete: true }] });
    const empty = [...batchesOf(bytesOf(log.test.read(0)))].filter((it) => it.recordCount === 0);
    assertEquals(empty.map(({ lastOffset }) => lastOffset), retained);
  }
});

Deno.test("cleanLog: maps the dirty section from its first position, and later segments entirely", () => {
  const { size } = keyedBatch(["a=1"]);
  for (const [firstDirtyOffset, firstDirtyPosition] of [[1, size], [2, 0]]) {
    const log = new CompactedLog().segment("a=1", "b=1").segment("a=2", "c=1").segment("-=1");
    const { bytesMapped } = log.clean({ firstDirtyOffset, firstDirtyPosition });
    assertEquals(bytesMapped, (4 - firstDirtyOffset) * size);
    assertEquals(log.texts, ["1 b=1", "2 a=2", "3 c=1", "4 -=1"]);
  }
});

Deno.test("cleanLog: does not rewrite the segments after the point where the map fills up", () => {
  const log = new CompactedLog().segment("a=1 b=1").segment("c=1").segment("-=1");
  log.settings = { ...log.settings, dedupeBufferSize: 2 * ENTRY_BYTES };
  const { endOffset, recordsRead } = log.clean();
  assertEquals([endOffset, recordsRead, log.log.segments.count], [2, 2, 3]);
});

Deno.test("cleanLog: aborted records and markers count as cleaned, although the map is full", () => {
  const log = new CompactedLog().segment("a=1 b=1");
  log.settings = { ...log.settings, dedupeBufferSize: 2 * ENTRY_BYTES };
  transact(log, "c=1", "abort");
  log.append(keyedBatch(["d=1"], log.now));
  assertEquals(log.segment("-=1").clean().endOffset, 4);
});

Deno.test("cleanLog: records without a key take no space in the map", () => {
  const log = new CompactedLog({ compact: false }).segment("=1 a=1 b=1").segment("-=1");
  log.log.config = { ...log.log.config, compact: true };
  log.settings = { ...log.settings, dedupeBufferSize: 2 * ENTRY_BYTES };
  const { endOffset, recordsWithoutKey } = log.clean();
  assertEquals([endOffset, recordsWithoutKey], [3, 1]);
});

Deno.test("cleanLog: each new segment indexes only its own aborts, and the totals cover them all", () => {
  const log = abortedThenCommitted();
  const { recordsRead, bytesWritten } = log.clean({ segmentBytes: 1 });
  const { closed } = log.log.segments;
  assertEquals(closed.map(({ transactionIndex }) => transactionIndex.count), [1, 0]);
  assertEquals([recordsRead, bytesWritten], [6, closed[0].size + closed[1].size]);
});

Deno.test("cleanLog: a gap at the end of the dirty section counts as cleaned", () => {
  const log = new CompactedLog().segment("a=1");
  log.log.skipTo(10);
  assertEquals(log.clean().endOffset, 10);
});
