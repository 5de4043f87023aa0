/**
 * The report of a share group's in-flight records on one broker (ADR 23). It is requested as a
 * hidden config key of the group. The first entry of the response has that key as its name, which
 * distinguishes an empty report from a broker without reports. Each further entry is named after a
 * topic, and its value is a `SharePartitionReport` as JSON. A partition may have several entries.
 */

export const SHARE_REPORT_KEY = "takhin.report.share.in.flight";

/**
 * With retry backoff, no new offsets are acquired once a share-partition tracks this many unfinished
 * records and finished ranges. Each can become a range of a snapshot, which must fit in 1 MiB.
 */
export const TRACKED_MAX = 24_000;

/** Unfinished offsets that have been delivered at least once. Both ends are included. */
export interface ReportedRange {
  readonly firstOffset: number;
  readonly lastOffset: number;
  readonly state: "acquired" | "available" | "archiving";
  readonly deliveryCount: number;
  /** Null unless the range is acquired. */
  readonly memberId: string | null;
  /** The end of the lock or of the retry backoff, as Unix time in milliseconds; null if there is none. */
  readonly deadline: number | null;
}

/** The number of in-flight records in each state. */
export type InFlightCounts = Record<ReportedRange["state"], number>;

export interface SharePartitionReport {
  readonly partition: number;
  /** Null while the share-partition is loading. */
  readonly startOffset: number | null;
  readonly ranges: readonly ReportedRange[];
  /** It includes the omitted ranges. Absent while the share-partition is loading, and from older brokers. */
  readonly counts?: InFlightCounts;
  /** False if the share-partition is loading, or if later ranges were omitted because of a limit. */
  readonly isComplete: boolean;
}
