/**
 * Refuses the records that a topic's retention would delete soon after they are written. Brokers
 * delete whole segments, so a record can outlive these limits, but no import can rely on that.
 */
import { buildBatch, type RecordInput } from "../../../protocol/records/builder.ts";
import type { CompressionId } from "../../../protocol/records/compression/compression.ts";
import { batchBytesMax, type TopicRules } from "./target.ts";
import { ImportRefusedError, type OptionSpellings, RecordsExpiredError } from "./types.ts";

const MINUTE_MS = 60_000;

/** An imported record must stay at least this long, or for half of a shorter retention. */
const LIFETIME_MS_MIN = 60 * MINUTE_MS;

/** If the retention is unknown, only live records are accepted. */
const UNCHECKED_AGE_MS_MAX = MINUTE_MS;

/** Records are compressed in groups of this size to measure them. */
const MEASURED_BYTES_MAX = 1024 * 1024;

/** The greatest age at which a record is written with its timestamp. Null rules are unknown. */
export function ageMsMax(rules: TopicRules | null): number {
  if (rules === null) return UNCHECKED_AGE_MS_MAX;
  return rules.retentionMs - Math.min(LIFETIME_MS_MIN, rules.retentionMs / 2);
}

export interface RetentionOptions {
  readonly topic: string;
  /** Null if the principal may not describe the topic's configs. */
  readonly rules: TopicRules | null;
  readonly compression?: CompressionId;
  readonly optionNames: OptionSpellings;
}

/** Checks timestamps against `retention.ms`. */
export class AgeLimit {
  private readonly ageMsMax: number;
  private oldest = { line: 0, timestamp: Infinity };

  constructor(private readonly options: RetentionOptions) {
    this.ageMsMax = ageMsMax(options.rules);
  }

  /** Throws `ImportRefusedError`. */
  check(line: number, timestamp: number, nowMs: number): void {
    // Retention uses the time of the append for a segment without timestamps.
    if (timestamp < 0) return;
    if (timestamp < this.oldest.timestamp) this.oldest = { line, timestamp };
    if (nowMs - timestamp <= this.ageMsMax) return;
    const { topic, rules, optionNames } = this.options;
    const problem = rules === null
      ? `and the retention of ${topic} is unknown. Grant the DescribeConfigs permission on the topic`
      : `so ${topic} would delete the record right away or soon (retention.ms is ` +
        `${rules.retentionMs}). Increase retention.ms (-1 is unlimited), remove the old records ` +
        "from the file";
    throw new ImportRefusedError(
      line,
      `The timestamp is ${new Date(timestamp).toISOString()}, ${problem}, or write the current ` +
        `time by using ${optionNames.discardTimestamps}.`,
      ["discardTimestamps"],
    );
  }

  /** Throws `RecordsExpiredError` if the import took so long that its oldest record is expiring. */
  checkAtEnd(nowMs: number): void {
    const { topic, rules } = this.options;
    const { line, timestamp } = this.oldest;
    if (rules === null || rules.retentionMs === Infinity) return;
    const marginMs = Math.min(MINUTE_MS, rules.retentionMs / 4);
    if (timestamp + rules.retentionMs >= nowMs + marginMs) return;
    throw new RecordsExpiredError(
      line,
      `The record reached the retention.ms of ${topic} (${rules.retentionMs}) during the import, ` +
        "so the broker may have deleted records. Import the whole file into a topic with a " +
        "longer retention.",
    );
  }
}

/**
 * Checks the stored size of each partition's records against `retention.bytes`. A broker keeps at least
 * that many of the newest bytes, so the records that the topic already has do not matter.
 */
export class SizeLimit {
  private readonly measuredBytes = new Map<number, number>();
  private readonly pending = new Map<number, { records: RecordInput[]; bytesMax: number }>();
  private pendingBytesMax = 0;

  constructor(private readonly options: RetentionOptions & { readonly rules: TopicRules }) {}

  /** Throws `ImportRefusedError` for the first record that does not fit. */
  add(line: number, partition: number, record: RecordInput): void {
    const { topic, rules: { retentionBytes } } = this.options;
    const pending = this.pending.getOrInsertComputed(
      partition,
      () => ({ records: [], bytesMax: 0 }),
    );
    const bytesMax = batchBytesMax(record);
    pending.records.push(record);
    pending.bytesMax += bytesMax;
    this.pendingBytesMax += bytesMax;
    const mayExceed = (this.measuredBytes.get(partition) ?? 0) + pending.bytesMax > retentionBytes;
    if (this.pendingBytesMax > MEASURED_BYTES_MAX) {
      for (const each of this.pending.keys()) this.measure(each);
    } else if (mayExceed) this.measure(partition);
    if (!mayExceed || this.measuredBytes.get(partition)! <= retentionBytes) return;
    throw new ImportRefusedError(
      line,
      `The records for partition ${partition} exceed the retention.bytes of ${topic} ` +
        `(${retentionBytes}), so the broker would delete the first ones. Increase ` +
        "retention.bytes (-1 is unlimited), or import fewer records.",
    );
  }

  private measure(partition: number): void {
    const { rules, compression } = this.options;
    const { records, bytesMax } = this.pending.get(partition)!;
    const { length } = buildBatch(records, { compression: rules.compression ?? compression });
    this.measuredBytes.set(partition, (this.measuredBytes.get(partition) ?? 0) + length);
    this.pending.delete(partition);
    this.pendingBytesMax -= bytesMax;
  }
}
