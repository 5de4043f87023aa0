/**
 * The report of the first data record at or after an offset (ADR 72). Transaction markers and aborted
 * records are not data. In DescribeConfigs, each topic resource has `NEXT_RECORD_KEY` as its first key,
 * and then a key `PARTITION:OFFSET` for each position. The response has a `NextRecord` as JSON under each
 * position that the broker could look up, so Apache Kafka and older nodes return nothing.
 */

/** The maximum number of positions in a request. */
export const POSITIONS_MAX = 500;

export interface RecordPosition {
  readonly topic: string;
  readonly partition: number;
  readonly offset: number;
}

export interface NextRecord {
  /**
   * A record is `stable` below the last stable offset, and otherwise `unstable`. With `none`, the search reached
   * the high watermark; with `remote`, an offset that only the object store has; with `unfinished`, its limit.
   */
  readonly state: "stable" | "unstable" | "none" | "remote" | "unfinished";
  /** The offset of the record, or at which the search ended. */
  readonly offset: number;
  /** Unix time in milliseconds. Absent without a record, or if the record has no timestamp. */
  readonly timestamp?: number;
  readonly batchBytes?: number;
}

export const positionKey = ({ partition, offset }: RecordPosition): string =>
  `${partition}:${offset}`;

/** Returns null if the key is not a position. */
export function parsePosition(topic: string, key: string): RecordPosition | null {
  const match = /^(\d{1,9}):(\d{1,15})$/.exec(key);
  return match && { topic, partition: Number(match[1]), offset: Number(match[2]) };
}

/** Returns the record's age in seconds: 0 if there is no record, and null if it is unknown. */
export function ageSeconds(next: NextRecord | null, nowMs: number): number | null {
  if (next?.state === "none") return 0;
  if (next?.timestamp === undefined) return null;
  return Math.max(0, Math.round(nowMs - next.timestamp) / 1000);
}

/** A time lag below this is explained by the commit interval. */
export const CAUGHT_UP_SECONDS = 60;

/** An age that omits a partition without a committed offset is a lower bound, which must not look caught up. */
export function partialAge(seconds: number | null): number | null {
  return seconds !== null && seconds >= CAUGHT_UP_SECONDS ? seconds : null;
}
