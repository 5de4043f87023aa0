/** The invariants of a log: its records match the model, and its state is consistent. */
import { assert, assertEquals } from "../../../lib/testing/assert.ts";
import { batchesOf, readRecords, type Record } from "../../../protocol/records/read.ts";
import type { PartitionLog } from "../../log/log.ts";
import { TEST_CIPHER } from "../test_cipher.ts";
import { bytesOf } from "../test_log.ts";
import { checkSegmentFiles } from "./index_checks.ts";
import type { LogView } from "./log_view.ts";
import type { ModelLog, ModelRecord } from "./model_log.ts";
import { checkProducers } from "./producer_checks.ts";
import type { MemoryFiles } from "../../../lib/testing/memory_files.ts";

/** Each check looks up every Nth record, starting from a different one. */
const LOOKUP_STRIDE = 5;

export interface LogUnderTest {
  readonly log: PartitionLog;
  readonly model: ModelLog;
  readonly view: LogView;
  readonly files: MemoryFiles;
  readonly nowMs: number;
  /** The last leader epoch that was assigned before it had any records. */
  readonly announcedEpoch: number;
  /** The offset in the cleaner checkpoint. */
  readonly cleanedOffset: number;
  /** Selects the records to look up. */
  readonly round: number;
}

const decoder = new TextDecoder();

/** Checks all invariants of a log against its model. */
export function checkLog(checked: LogUnderTest): void {
  checkOffsets(checked);
  checkRecords(checked);
  checkLastValues(checked);
  checkCleaned(checked);
  checkEpochs(checked);
  checkProducers(checked);
  checkSegmentFiles(checked);
  checkLookups(checked);
}

function checkOffsets({ log, model, view }: LogUnderTest): void {
  assertEquals(log.logEndOffset, model.endOffset, "log end offset");
  assertEquals(log.logStartOffset, model.startOffset, "log start offset");
  assertEquals(log.highWatermark, model.highWatermark, "high watermark");
  assertEquals(log.lastStableOffset, log.highWatermark, "no transaction is open");
  const { logStartOffset, highWatermark, logEndOffset, recoveryPoint } = log;
  const firstSegmentOffset = log.segments.first.baseOffset;
  const inOrder = [firstSegmentOffset, logStartOffset, highWatermark, logEndOffset];
  assertEquals([...inOrder].sort((a, b) => a - b), inOrder, "offsets are in order");
  assert(recoveryPoint <= logEndOffset, `the recovery point ${recoveryPoint} is in the log`);
  for (const { baseOffset, endOffset } of view.segments) {
    assert(baseOffset <= endOffset, `segment ${baseOffset} ends at ${endOffset}`);
  }
  assert(!log.isOffline, "the log is online");
}

function textOf(bytes: Uint8Array | null): string | null {
  return bytes === null ? null : decoder.decode(bytes);
}

/** Every record in the log matches the model, and only compactable records are missing. */
function checkRecords({ model, view, nowMs }: LogUnderTest): void {
  const present = new Set<number>();
  for (const { offset, key, value, timestamp } of view.records) {
    const record = model.records[offset];
    assert(record != null, `unexpected record at offset ${offset}`);
    assertEquals(
      [textOf(key), textOf(value), timestamp],
      [record.key, record.value, record.timestamp],
      `the record at ${offset}`,
    );
    present.add(offset);
  }
  for (const { baseOffset, lastOffset, leaderEpoch } of view.batches) {
    const record = model.records[baseOffset] ?? model.records[lastOffset];
    if (record != null) assertEquals(leaderEpoch, record.batch.leaderEpoch, `at ${baseOffset}`);
  }
  const mayBeCompacted = model.compactionRule(nowMs);
  for (let offset = model.startOffset; offset < model.endOffset; offset++) {
    const record = model.records[offset];
    if (record === null || present.has(offset)) continue;
    assert(
      mayBeCompacted(record),
      `the record at offset ${offset} is present or was eligible for compaction`,
    );
  }
}

/** Reading from the start yields each key's last value. A key may be absent after a tombstone. */
function checkLastValues({ log, model, view }: LogUnderTest): void {
  if (log.logStartOffset < model.startMax) return; // A crash has restored deleted records.
  const last = new Map<string, ModelRecord>();
  for (const record of model.records.slice(model.startOffset)) {
    if (record?.key != null) last.set(record.key, record);
  }
  const seen = new Map<string, number>();
  for (const { offset } of view.records) {
    const { key } = model.records[offset]!;
    if (key !== null) seen.set(key, offset);
  }
  for (const [key, record] of last) {
    if (record.mayBeMissing) continue;
    const found = seen.get(key);
    if (found === undefined) {
      assertEquals(record.value, null, `the last value of ${key} is present`);
    } else assertEquals(found, record.offset, `the last record of ${key}`);
  }
}

/** Below the cleaner checkpoint, each key appears only once. */
function checkCleaned({ log, model, view, cleanedOffset }: LogUnderTest): void {
  if (log.logStartOffset < model.startMax || !log.config.compact) return;
  const keys = view.records.filter(({ offset }) => offset < cleanedOffset)
    .map(({ offset }) => model.records[offset]!.key);
  assertEquals(keys.length, new Set(keys).size, `keys are unique below offset ${cleanedOffset}`);
}

function checkEpochs({ log, model, view, announcedEpoch }: LogUnderTest): void {
  const entries = log.leaderEpochs.all;
  entries.forEach(({ epoch, startOffset }, i) => {
    const before = entries[i - 1];
    const follows = i === 0 || (before.epoch < epoch && before.startOffset < startOffset);
    assert(follows, `epoch ${epoch} at offset ${startOffset} is in order`);
    // An empty log retains the epoch of its last deleted record.
    const isEmptyEpoch = startOffset === log.logEndOffset &&
      (epoch === announcedEpoch || startOffset === log.logStartOffset);
    assert(startOffset < log.logEndOffset || isEmptyEpoch, `epoch ${epoch} starts within the log`);
  });
  for (const { baseOffset, leaderEpoch: epoch } of view.batches) {
    const offset = Math.max(baseOffset, log.logStartOffset);
    const entry = entries.findLast(({ startOffset }) => startOffset <= offset);
    if (entry === undefined && offset < model.startMax) continue;
    assertEquals(entry?.epoch, epoch, `the epoch of the batch at ${baseOffset}`);
  }
}

/** Sampled records can be found by offset and by timestamp. */
function checkLookups({ log, view, round }: LogUnderTest): void {
  const { records } = view;
  for (let i = round % LOOKUP_STRIDE; i < records.length; i += LOOKUP_STRIDE) {
    const { offset, timestamp } = records[i];
    const [batch] = batchesOf(bytesOf(log.read(offset, 1, Infinity, true)));
    assert(batch !== undefined, `reading from ${offset} returns a batch`);
    const found = readRecords(TEST_CIPHER.decrypted(batch)).find((record) =>
      record.offset >= offset
    );
    assertEquals(found?.offset, offset, `reading from ${offset}`);
    checkFindByTime(log, records, timestamp);
  }
}

/** Asserts that a timestamp lookup returns the first record at or after `timestamp`. */
export function checkFindByTime(
  log: PartitionLog,
  records: readonly Record[],
  timestamp: number,
): void {
  const expected = records.find((record) => record.timestamp >= timestamp);
  const found = log.findByTimestamp(timestamp);
  assertEquals(found?.offset, expected?.offset, `lookup of timestamp ${timestamp}`);
  assertEquals(found?.timestamp, expected?.timestamp);
}
