/** Helpers for testing compaction directly: keyed batches and an in-memory compacted log. */
import { assert } from "../../lib/testing/assert.ts";
import { MemoryFiles } from "../../lib/testing/memory_files.ts";
import { SeededRandom } from "../../lib/testing/seeded_random.ts";
import { controlRecordKey, ControlType } from "../../protocol/control_records/mod.ts";
import { batchesOf, readRecords, type Record } from "../../protocol/records/read.ts";
import { type BatchOptions, buildBatch } from "../../protocol/records/builder.ts";
import { BatchView } from "../../protocol/records/batch.ts";
import { type CleaningEnvironment, cleanLog } from "../cleaner/clean_log.ts";
import type { CleanerSettings } from "../cleaner/cleaner_settings.ts";
import type { CleaningJob, CleaningResult } from "../cleaner/cleaning.ts";
import { KeyHash } from "../cleaner/key_hash.ts";
import { OffsetMap } from "../cleaner/offset_map.ts";
import type { BatchCipher } from "../encryption/batch_cipher.ts";
import type { LogConfig } from "../log/log_config.ts";
import { TEST_TIME_MS } from "./batches.ts";
import { TestLog } from "./test_log.ts";

const encoder = new TextEncoder();
const decoder = new TextDecoder();

/** A record written as `key=value`. `key!` is a tombstone, and `=value` has no key. */
export type RecordText = string;

/** Builds a batch from these records, all with the same timestamp. */
export function keyedBatch(
  texts: readonly RecordText[],
  options: BatchOptions & { readonly timestamp?: number } = {},
): BatchView {
  const timestamp = options.timestamp ?? TEST_TIME_MS;
  const records = texts.map((text) => {
    const [, key, kind, value] = /^(.*?)([=!])(.*)$/.exec(text)!;
    return {
      timestamp,
      key: key === "" ? null : encoder.encode(key),
      value: kind === "!" ? null : encoder.encode(value),
    };
  });
  return new BatchView(buildBatch(records, options));
}

/** Builds a transaction marker. */
export function markerBatch(
  type: "commit" | "abort",
  producerId: number,
  baseOffset: number,
  producerEpoch = 0,
): BatchView {
  const key = controlRecordKey(type === "commit" ? ControlType.COMMIT : ControlType.ABORT);
  const value = new Uint8Array(6); // Version and coordinator epoch.
  return new BatchView(buildBatch([{ timestamp: TEST_TIME_MS, key, value }], {
    producerId,
    producerEpoch,
    baseOffset,
    transactional: true,
    control: true,
  }));
}

export function textOf({ key, value }: Record): RecordText {
  const text = key === null ? "" : decoder.decode(key);
  return value === null ? `${text}!` : `${text}=${decoder.decode(value)}`;
}

/** Formats the records in these batches as `offset key=value`. */
export function textsIn(bytes: Uint8Array): string[] {
  return [...batchesOf(bytes)].flatMap((batch) => readRecords(batch))
    .map((record) => `${record.offset} ${textOf(record)}`);
}

/** Builds an `OffsetMap` from keys and their offsets. */
export function offsetMapOf(offsets: globalThis.Record<string, number>, latestOffset: number) {
  const map = new OffsetMap(100_000, 0.9, KeyHash.withRandomSecret(new SeededRandom(1)));
  for (const [key, offset] of Object.entries(offsets)) {
    const bytes = encoder.encode(key);
    map.put(bytes, 0, bytes.length, offset);
  }
  map.latestOffset = latestOffset;
  return map;
}

const SEGMENT_MS = 1000;

/** A compacted log with explicit segment boundaries. */
export class CompactedLog {
  readonly test: TestLog;
  settings: CleanerSettings = {
    backoffMs: 0,
    dedupeBufferSize: 100_000,
    ioBufferSize: 100_000,
    ioBufferLoadFactor: 1,
    ioMaxBytesPerSecond: Infinity,
  };
  /** The timestamp of the next records. */
  private timestamp = TEST_TIME_MS;
  /** The offset up to which the log is compacted. */
  cleanedOffset = 0;

  constructor(
    config: Partial<LogConfig> = {},
    files = new MemoryFiles(() => TEST_TIME_MS),
    cipher?: BatchCipher,
  ) {
    const compacted = { compact: true, delete: false, segmentMs: SEGMENT_MS, ...config };
    this.test = new TestLog(compacted, {}, files, undefined, cipher);
  }

  get log() {
    return this.test.log;
  }

  /** Appends a segment with these batches, each written as `a=1 b!`. */
  segment(...batches: readonly string[]): this {
    this.timestamp += 2 * SEGMENT_MS;
    for (const texts of batches) this.append(keyedBatch(texts.split(" "), this.now));
    return this;
  }

  get now(): { readonly timestamp: number } {
    return { timestamp: this.timestamp };
  }

  append(batch: BatchView, leaderEpoch = 0): void {
    const guard = batch.isTransactional && !batch.isControl
      ? this.log.beginVerification(batch, true)
      : null;
    const transaction = { guard, markerVersion: 0 };
    this.log.appendAsLeader(batch.bytes.slice(), leaderEpoch, "coordinator", transaction);
    this.log.flush();
    this.log.raiseHighWatermark(Infinity);
  }

  job(overrides: Partial<CleaningJob> = {}): CleaningJob {
    const { config, segments, activeSegmentOffset } = this.log;
    return {
      directory: this.log.directory,
      segments: segments.closed.map(({ baseOffset, size }) => ({ baseOffset, size })),
      remainingBaseOffsets: [activeSegmentOffset],
      logStartOffset: this.log.logStartOffset,
      firstDirtyOffset: this.cleanedOffset,
      firstDirtyPosition: 0,
      firstUncleanableOffset: activeSegmentOffset,
      producers: [],
      nowMs: this.test.clock.now(),
      settings: this.settings,
      keys: this.test.cipher?.keysInUse ?? null,
      ...config,
      ...overrides,
    };
  }

  /** Returns a cleaner environment that uses the log's disk and clock. */
  environment(overrides: Partial<CleaningEnvironment> = {}): CleaningEnvironment {
    return {
      files: this.test.files,
      clock: this.test.clock,
      random: new SeededRandom(1),
      sleep: (ms) => this.test.clock.advance(ms),
      isAborted: () => false,
      ...overrides,
    };
  }

  /** Compacts the log and swaps in the resulting segments. */
  clean(overrides: Partial<CleaningJob> = {}): CleaningResult {
    const { log } = this;
    const segments = new Map(log.segments.closed.map((segment) => [segment.baseOffset, segment]));
    const result = cleanLog(
      this.environment(),
      this.job(overrides),
      ({ replaced, purgedOffset }) => {
        if (purgedOffset > 0) log.purges.record(purgedOffset);
        assert(log.replaceSegments(replaced.map((baseOffset) => segments.get(baseOffset)!)));
      },
    );
    this.cleanedOffset = result.endOffset;
    return result;
  }

  /** All records as `offset key=value`. */
  get texts(): string[] {
    return this.test.records().map((record) => `${record.offset} ${textOf(record)}`);
  }

  /** The segment file names, without leading zeros. */
  get segmentNames(): string[] {
    return this.test.names.filter((name) => /^\d{20}\./.test(name) && !name.includes("snapshot"))
      .map((name) => Number(name.slice(0, 20)) + name.slice(20));
  }
}
