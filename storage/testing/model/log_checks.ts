/** What always holds of a log: its records beside those of the model, and its state beside itself. */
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

/** Of so many records one is looked up, each time another one. */
const LOOKED_UP = 5;

export interface CheckedLog {
  readonly log: PartitionLog;
  readonly model: ModelLog;
  readonly view: LogView;
  readonly files: MemoryFiles;
  readonly nowMs: number;
  /** The last leader epoch that the log was told of before it had records of it. */
  readonly announcedEpoch: number;
  /** Up to where the checkpoint says that the log is compacted. */
  readonly cleanedOffset: number;
  /** Which of the records are looked up. */
  readonly turn: number;
}

const decoder = new TextDecoder();

/** Holds all that there is of a log against the model. */
export function checkLog(checked: CheckedLog): void {
  checkOffsets(checked);
  checkRecords(checked);
  checkLastValues(checked);
  checkCleaned(checked);
  checkEpochs(checked);
  checkProducers(checked);
  checkSegmentFiles(checked);
  checkLookups(checked);
}

function checkOffsets({ log, model, view }: CheckedLog): void {
  assertEquals(log.logEndOffset, model.endOffset, "the log's end");
  assertEquals(log.logStartOffset, model.startOffset, "the log's start");
  assertEquals(log.highWatermark, model.highWatermark, "the high watermark");
  assertEquals(log.lastStableOffset, log.highWatermark, "no transaction is open");
  const { logStartOffset, highWatermark, logEndOffset, recoveryPoint } = log;
  const firstSegmentOffset = log.segments.first.baseOffset;
  const inOrder = [firstSegmentOffset, logStartOffset, highWatermark, logEndOffset];
  assertEquals([...inOrder].sort((a, b) => a - b), inOrder, "offsets stand in order");
  assert(recoveryPoint <= logEndOffset, `the recovery point ${recoveryPoint} is in the log`);
  for (const { baseOffset, endOffset } of view.segments) {
    assert(baseOffset <= endOffset, `segment ${baseOffset} ends at ${endOffset}`);
  }
  assert(!log.isOffline, "the log is online");
}

function textOf(bytes: Uint8Array | null): string | null {
  return bytes === null ? null : decoder.decode(bytes);
}

/** What is there is right, and what no compaction may have taken is there. */
function checkRecords({ model, view, nowMs }: CheckedLog): void {
  const present = new Set<number>();
  for (const { offset, key, value, timestamp } of view.records) {
    const record = model.records[offset];
    assert(record != null, `there is no record at ${offset}`);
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
  const mayBeGone = model.compactionRule(nowMs);
  for (let offset = model.startOffset; offset < model.endOffset; offset++) {
    const record = model.records[offset];
    if (record === null || present.has(offset)) continue;
    assert(mayBeGone(record), `the record at ${offset} is there, or was compacted rightly`);
  }
}

/** Whoever reads from the start has the last value of each key: none, where a tombstone was it. */
function checkLastValues({ log, model, view }: CheckedLog): void {
  if (log.logStartOffset < model.startMax) return; // A crash has brought deleted records back.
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
    if (record.isForgiven) continue;
    const found = seen.get(key);
    if (found === undefined) assertEquals(record.value, null, `the last value of ${key} is there`);
    else assertEquals(found, record.offset, `the last record of ${key}`);
  }
}

/** Up to where the checkpoint says that the log is compacted, each key is there once. */
function checkCleaned({ log, model, view, cleanedOffset }: CheckedLog): void {
  if (log.logStartOffset < model.startMax || !log.config.compact) return;
  const keys = view.records.filter(({ offset }) => offset < cleanedOffset)
    .map(({ offset }) => model.records[offset]!.key);
  assertEquals(keys.length, new Set(keys).size, `each key is there once before ${cleanedOffset}`);
}

function checkEpochs({ log, model, view, announcedEpoch }: CheckedLog): void {
  const entries = log.leaderEpochs.all;
  entries.forEach(({ epoch, startOffset }, i) => {
    const before = entries[i - 1];
    const follows = i === 0 || (before.epoch < epoch && before.startOffset < startOffset);
    assert(follows, `epoch ${epoch} from ${startOffset} follows the one before`);
    // A log without records knows the epoch of the last one that it had.
    const isBegun = startOffset === log.logEndOffset &&
      (epoch === announcedEpoch || startOffset === log.logStartOffset);
    assert(startOffset < log.logEndOffset || isBegun, `epoch ${epoch} begins within the log`);
  });
  for (const { baseOffset, leaderEpoch: epoch } of view.batches) {
    const offset = Math.max(baseOffset, log.logStartOffset);
    const known = entries.findLast(({ startOffset }) => startOffset <= offset);
    if (known === undefined && offset < model.startMax) continue;
    assertEquals(known?.epoch, epoch, `the epoch of the batch at ${baseOffset}`);
  }
}

/** Each record is found by its offset, and the first one at or after each time. */
function checkLookups({ log, view, turn }: CheckedLog): void {
  const { records } = view;
  for (let i = turn % LOOKED_UP; i < records.length; i += LOOKED_UP) {
    const { offset, timestamp } = records[i];
    const [batch] = batchesOf(bytesOf(log.read(offset, 1, Infinity, true)));
    const found = readRecords(TEST_CIPHER.opened(batch)).find((record) => record.offset >= offset);
    assertEquals(found?.offset, offset, `reading from ${offset}`);
    checkFindByTime(log, records, timestamp);
  }
}

/** Looks for a time, and finds the first record at or after it. */
export function checkFindByTime(
  log: PartitionLog,
  records: readonly Record[],
  timestamp: number,
): void {
  const expected = records.find((record) => record.timestamp >= timestamp);
  const found = log.findByTimestamp(timestamp);
  assertEquals(found?.offset, expected?.offset, `looking for the time ${timestamp}`);
  assertEquals(found?.timestamp, expected?.timestamp);
}
