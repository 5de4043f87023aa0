/**
 * Tracks which records of a file are in the topic, across the attempts of an import. Records are identified by their
 * ordinals, which stay the same if the user fixes a record in place or saves the file in another encoding.
 */
import { crc32c } from "../../../lib/crypto/crc32c.ts";
import {
  type Anchor,
  formatToken,
  parseToken,
  type Range,
  ResumeError,
  type WatermarkRun,
} from "./resume_token.ts";
import { type Partitioning, partitioningName, PARTITIONINGS } from "./placement.ts";
import type { FileContent, FileRecord, Position } from "../types.ts";

/** The maximum number of separate runs of rejected records in a token. Each takes about 10 characters. */
export const MISSING_RANGES_MAX = 1_000;

/** Fits in three bytes of the token. */
const FINGERPRINT_MASK = 0xfffff;

const encoder = new TextEncoder();

export interface LedgerTarget {
  readonly topicId: string;
  readonly partitionCount: number;
}

/** A record that was handed to the writer. */
export interface LedgerEntry extends Position {
  readonly fingerprint: number;
  readonly partition: number;
  readonly state: "queued" | "sent" | "written" | "rejected";
}

const checksum = (text: string) => crc32c(encoder.encode(text)) >>> 0;

function contentChecksum(content: FileContent): number {
  if (content === null) return 0;
  return content instanceof Uint8Array ? crc32c(content) : checksum(content.json);
}

/** The shift keeps an equal key and value from canceling each other out. */
export function fingerprint({ key, value }: FileRecord): number {
  return ((contentChecksum(key) >>> 8) ^ contentChecksum(value)) & FINGERPRINT_MASK;
}

/** The index of the first range that ends at or after `ordinal`. */
function rangeIndex(ranges: readonly Range[], ordinal: number): number {
  let low = 0;
  let high = ranges.length;
  while (low < high) {
    const middle = (low + high) >> 1;
    if (ranges[middle][1] < ordinal) low = middle + 1;
    else high = middle;
  }
  return low;
}

function fileChanged(where: string): ResumeError {
  return new ResumeError(
    `The file does not match the resume token ${where}. Use the same file and options, and fix ` +
      "rejected records in place: do not add or remove records before the last written one",
  );
}

export class ImportLedger {
  private readonly topicChecksum: number;
  private partitioningChecksum = 0;
  private done = 0;
  private written = 0;
  private readonly writtenEarlier: number = 0;
  private readonly watermarks: Float64Array;
  private readonly hasWatermarks: boolean = false;
  private readonly missing: Range[] = [];
  private untracked = 0;
  private anchors = new Map<number, number>();
  /** The last record that an earlier attempt wrote, or 0. Once it is verified, no ordinal can have shifted. */
  readonly resumedThrough: number = 0;

  /** Throws `ResumeError`. */
  constructor({ topicId, partitionCount }: LedgerTarget, token?: string) {
    this.topicChecksum = checksum(topicId);
    this.watermarks = new Float64Array(partitionCount);
    if (token === undefined) return;
    const checkpoint = parseToken(token);
    if (checkpoint.topic !== this.topicChecksum) {
      throw new ResumeError("The resume token belongs to another topic, or to a deleted one");
    }
    this.partitioningChecksum = checkpoint.partitioning;
    this.hasWatermarks = checkpoint.watermarks.length > 0;
    let start = 0;
    for (const [end, ordinal] of checkpoint.watermarks) {
      this.watermarks.fill(ordinal, start, end);
      start = end;
    }
    this.done = checkpoint.done;
    this.written = this.writtenEarlier = checkpoint.written;
    this.missing = [...checkpoint.missing];
    this.untracked = checkpoint.untrackedFrom;
    this.anchors = new Map(checkpoint.anchors);
    this.resumedThrough = checkpoint.anchors.at(-1)?.[0] ?? 0;
  }

  private checksumOf(partitioning: Partitioning | number): number {
    const name = typeof partitioning === "number" ? partitioning : partitioningName(partitioning);
    return checksum(`${this.watermarks.length} ${name}`);
  }

  /** Undefined unless an earlier attempt wrote records, and the topic has the same partition count. */
  get earlierPartitioning(): Partitioning | undefined {
    if (this.writtenEarlier === 0) return undefined;
    return PARTITIONINGS.find((each) => this.checksumOf(each) === this.partitioningChecksum);
  }

  /** Call it before the first record. A number is the partition of all records. Throws `ResumeError`. */
  setPartitioning(partitioning: Partitioning | number): void {
    const sum = this.checksumOf(partitioning);
    // Other options would send the rest of a key's records to another partition. Without watermarks,
    // the count may change, so that the user can add the partitions that the file needs.
    const isFixed = this.hasWatermarks || this.earlierPartitioning !== undefined;
    if (isFixed && sum !== this.partitioningChecksum) {
      throw new ResumeError(
        "The resume token requires the same partition count and partition options as the " +
          "interrupted import. To change them, import the whole file into an empty topic",
      );
    }
    this.partitioningChecksum = sum;
  }

  /** The first rejected record that resuming will not retry, or null. */
  get untrackedFrom(): number | null {
    return this.untracked > 0 && this.untracked < this.lastWritten ? this.untracked : null;
  }

  private get lastWritten(): number {
    return Math.max(0, ...this.anchors.keys());
  }

  isMissing(ordinal: number): boolean {
    return this.missing[rangeIndex(this.missing, ordinal)]?.[0] <= ordinal;
  }

  /** Without a partition, returns true only if the partition does not matter. */
  isWritten(ordinal: number, partition?: number): boolean {
    if (ordinal > this.resumedThrough) return false;
    const watermark = partition === undefined ? 0 : this.watermarks[partition];
    return ordinal <= Math.max(this.done, watermark) && !this.isMissing(ordinal);
  }

  /** Throws `ResumeError` if an earlier attempt wrote another record with this ordinal. Null is a skipped record. */
  verify({ ordinal, line }: Position, record: FileRecord | null): void {
    const expected = ordinal <= this.resumedThrough ? this.anchors.get(ordinal) : undefined;
    if (expected === undefined || (record !== null && fingerprint(record) === expected)) return;
    throw fileChanged(`at line ${line}`);
  }

  /**
   * Call it with the number of records found written, once `resumedThrough` is reached. Throws `ResumeError` if an
   * edited key has moved a record between a partition that was written and one that was not.
   */
  verifyCount(found: number): void {
    if (this.untracked > 0 || found === this.writtenEarlier) return;
    throw fileChanged("because a key or partition has changed");
  }

  /** Throws `ResumeError` if the file is shorter than the part that was written. */
  verifyEnd(lastOrdinal: number): void {
    if (lastOrdinal < this.resumedThrough) throw fileChanged("because it has too few records");
  }

  /** Notes a record that is invalid in the file. Throws `ResumeError` if an earlier attempt found it valid. */
  rejectInvalid({ ordinal, line }: Position): void {
    if (ordinal > this.resumedThrough) return this.addMissing(ordinal);
    const mayBeUntracked = this.untracked > 0 && ordinal >= this.untracked;
    if (!this.isMissing(ordinal) && !mayBeUntracked) throw fileChanged(`at line ${line}`);
  }

  private addMissing(ordinal: number): void {
    if (this.isMissing(ordinal)) return;
    const { missing } = this;
    const at = rangeIndex(missing, ordinal);
    if (missing[at - 1]?.[1] === ordinal - 1) missing[at - 1][1] = ordinal;
    else if (missing[at]?.[0] === ordinal + 1) missing[at][0] = ordinal;
    else if (missing.length < MISSING_RANGES_MAX) missing.splice(at, 0, [ordinal, ordinal]);
    else this.untracked = Math.min(this.untracked || Infinity, ordinal);
  }

  private removeMissing(ordinal: number): void {
    if (!this.isMissing(ordinal)) return;
    const at = rangeIndex(this.missing, ordinal);
    const [first, last] = this.missing[at];
    const rest: Range[] = [[first, ordinal - 1], [ordinal + 1, last]];
    this.missing.splice(at, 1, ...rest.filter(([from, to]) => from <= to));
  }

  /** Records the result of a window, which is in file order. Every earlier window must be complete. */
  completeWindow(window: readonly LedgerEntry[]): void {
    for (const { ordinal, state } of window) {
      if (state === "written") this.removeMissing(ordinal);
      else if (state === "rejected") this.addMissing(ordinal);
    }
    const written = window.filter(({ state }) => state === "written");
    if (written.length === 0) return;
    this.written += written.length;
    this.anchor(written);
    // No watermark may pass the last anchor, because a shift after it would go unnoticed.
    const end = written.at(-1)!.ordinal;
    const open = window.filter(({ state }) => state === "queued" || state === "sent");
    this.done = Math.max(this.done, Math.min(end, (open[0]?.ordinal ?? Infinity) - 1));
    if (open.length > 0) this.raiseWatermarks(window, end);
  }

  private raiseWatermarks(window: readonly LedgerEntry[], end: number): void {
    const byPartition = Map.groupBy(window, ({ partition }) => partition);
    // A partition without records in the window takes its neighbor's watermark, which keeps the runs few.
    let reached = 0;
    for (let partition = 0; partition < this.watermarks.length; partition++) {
      const entries = byPartition.get(partition);
      if (entries !== undefined) {
        const isComplete = entries.every(({ state }) =>
          state === "written" || state === "rejected"
        );
        const last = entries.findLast(({ state }) => state === "written");
        reached = isComplete ? end : last?.ordinal ?? 0;
      }
      this.watermarks[partition] = Math.max(this.watermarks[partition], reached);
    }
  }

  /** Keeps anchors at the first and last written record, and after each run of missing records. */
  private anchor(written: readonly LedgerEntry[]): void {
    const candidates = [
      ...this.anchors,
      ...written.map(({ ordinal, fingerprint }) => [ordinal, fingerprint] as const),
    ].sort(([a], [b]) => a - b);
    this.anchors = new Map();
    let previous = 0;
    for (const [i, [ordinal, recordFingerprint]] of candidates.entries()) {
      const followsMissing = this.missing[rangeIndex(this.missing, previous)]?.[1] < ordinal;
      if (i === 0 || i === candidates.length - 1 || followsMissing) {
        this.anchors.set(ordinal, recordFingerprint);
      }
      previous = ordinal;
    }
  }

  token(): string {
    const { done, lastWritten } = this;
    const watermarks: WatermarkRun[] = [];
    for (const [partition, watermark] of this.watermarks.entries()) {
      const ordinal = watermark > done ? watermark : 0;
      if (watermarks.at(-1)?.[1] === ordinal) watermarks.pop();
      watermarks.push([partition + 1, ordinal]);
    }
    const anchors: Anchor[] = [...this.anchors];
    return formatToken({
      topic: this.topicChecksum,
      partitioning: this.partitioningChecksum,
      done,
      written: this.written,
      watermarks: watermarks.some(([, ordinal]) => ordinal > 0) ? watermarks : [],
      missing: this.missing.filter(([first]) => first < lastWritten),
      untrackedFrom: this.untrackedFrom ?? 0,
      anchors,
    });
  }
}
