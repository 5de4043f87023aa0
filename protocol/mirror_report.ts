/** A broker's part of the mirror's status: the node report `takhin.report.mirror` (ADR 23). */

export interface MirrorPartitionReport {
  readonly partition: number;
  readonly leaderEpoch: number;
  readonly logEndOffset: number;
  readonly highWatermark: number;
  readonly lastStableOffset: number;
  /** The source's high watermark when it last responded, or null if this leader has never seen it. */
  readonly sourceEndOffset: number | null;
  /** The time since the request that returned `sourceEndOffset` was sent. */
  readonly sourceAgeMs: number | null;
  /** Whether the last local batch has been compared with the source since the last reconnection. */
  readonly isCompared: boolean;
  /** Why the copy is not advancing, with the remedy. */
  readonly problem: string | null;
  /** The number of open transactions that a forced seal aborted. */
  readonly abortedTransactions: number;
  /** For a compacted topic, the Unix time in milliseconds up to which this leader has copied it, or 0. */
  readonly caughtUpAtMs?: number;
}

export interface MirrorTopicReport {
  readonly name: string;
  /** The revision of the topic's state that these partitions have applied. */
  readonly revision: number;
  /** The partitions that this broker leads. */
  readonly partitions: readonly MirrorPartitionReport[];
}

export interface MirrorGroupsReport {
  /**
   * For each partition of `__consumer_offsets` that this broker coordinates: the metadata offset at the start of its
   * last complete copy of stable offsets.
   */
  readonly copiedAt: Readonly<Record<number, number>>;
  /** The groups whose offsets are not copied, because they have been used in this cluster. */
  readonly skipped: readonly string[];
  /** The skipped groups whose offsets differ from the source's, with the unpromoted topics in which they do. */
  readonly stale?: readonly { readonly group: string; readonly topics: readonly string[] }[];
  readonly unfollowed?: readonly UnfollowedGroup[];
  /** Some of the groups that are not copied, because the source denies access to them. */
  readonly denied?: readonly string[];
  /** The time since the start of the last copy that this report reflects, or null before the first. */
  readonly ageMs?: number | null;
  readonly problem: string | null;
}

/** The result of a broker's periodic check of the source. Ages count from the start of a check. */
export interface MirrorSourceReport {
  readonly checkAgeMs: number;
  /** Why the last check was incomplete. */
  readonly problem: string | null;
  /** The age of the last listing of the source's topics, or null if none has succeeded. */
  readonly listingAgeMs: number | null;
  /** The number of mirror partitions of the listed topics. */
  readonly localPartitions: number;
  /** The selected topics that have no mirror topic, or one with too few partitions. */
  readonly missing: readonly { readonly topic: string; readonly durationMs: number }[];
  /** The selected topics that are not copied, because of a promotion or the cutover. */
  readonly ignored?: readonly string[];
  readonly writtenAfterPromotion: readonly { readonly topic: string; readonly offsets: number }[];
}

/** A broker without a mirror returns an empty report. One that returns none cannot mirror. */
export interface MirrorReport {
  readonly metadataOffset: number;
  readonly topics: readonly MirrorTopicReport[];
  /** The total since this broker started to copy. */
  readonly copiedBytes?: number;
  readonly bytesPerSecond: number;
  readonly offsetsPerSecond: number;
  readonly groups: MirrorGroupsReport | null;
  /** Absent until the first check has ended. */
  readonly source?: MirrorSourceReport;
  /** Why the controller cannot copy some topics, configs or ACLs. */
  readonly controllerProblems?: readonly { readonly resource: string; readonly message: string }[];
}

/** A group with copied offsets in unpromoted topics, which the filter now excludes or the source no longer lists. */
export interface UnfollowedGroup {
  readonly group: string;
  readonly topics: readonly string[];
  readonly isExcluded: boolean;
}
