/** A committed offset, and the records that store and delete it. */
import { ZERO_UUID } from "../../../protocol/codec/uuid.ts";
import {
  type GroupRecord,
  type GroupRecordOf,
  groupRecords,
} from "../../../protocol/group_records/mod.ts";
import {
  decodeOrigin,
  encodeOrigin,
  type OffsetOrigin,
} from "../../../protocol/data/offset_origin.ts";

/** The offset records of `__consumer_offsets`. */
export type OffsetRecord = GroupRecordOf<"OffsetCommit"> | GroupRecordOf<"LegacyOffsetCommit">;

type OffsetValue = NonNullable<OffsetRecord["value"]>;

export const NO_OFFSET = -1;
export const NO_LEADER_EPOCH = -1;
/** The offset has no explicit expiration time, so the broker's retention applies. */
export const NO_EXPIRY = -1;

export interface CommittedOffset {
  readonly offset: number;
  /** -1 if the client did not provide it. */
  readonly leaderEpoch: number;
  readonly metadata: string;
  /** Unix time in milliseconds. */
  readonly commitTimeMs: number;
  /** Unix time in milliseconds, or -1 unless the client requested a retention (before KIP-211). */
  readonly expireTimeMs: number;
  /** The zero UUID if the record has none, as in pre-KIP-848 and some transactional commits. */
  readonly topicId: string;
  /** The record's offset in the log. Of two commits, the later record wins. */
  readonly recordOffset: number;
  /** Only offsets in mirror topics have one. */
  readonly origin?: OffsetOrigin;
}

/** Converts the value of the record at `recordOffset`. */
export function committedOffset(value: OffsetValue, recordOffset: number): CommittedOffset {
  const isLegacy = !("topicId" in value);
  const origin = decodeOrigin(value.unknownTaggedFields);
  const committed = {
    offset: value.offset,
    leaderEpoch: isLegacy ? NO_LEADER_EPOCH : value.leaderEpoch,
    metadata: value.metadata,
    commitTimeMs: value.commitTimestamp,
    expireTimeMs: isLegacy ? NO_EXPIRY : value.expireTimestamp,
    topicId: isLegacy ? ZERO_UUID : value.topicId,
    recordOffset,
  };
  return origin ? { ...committed, origin } : committed;
}

/** The only value version with an expiration time. It has no leader epoch or topic ID. */
const EXPIRING_VERSION = 1;
const LATEST_VERSION = 4;

/** Builds an offset record in the version that Kafka would write. */
export function offsetRecord(
  group: string,
  topic: string,
  partition: number,
  { offset, leaderEpoch, metadata, commitTimeMs, expireTimeMs, topicId, origin }: Omit<
    CommittedOffset,
    "recordOffset"
  >,
): GroupRecord {
  const expires = expireTimeMs !== NO_EXPIRY;
  // Built by hand because a commit may have thousands of offsets, and `groupRecords.record` looks
  // up field defaults.
  return {
    type: "OffsetCommit",
    key: { group, topic, partition },
    value: {
      offset,
      leaderEpoch: expires ? NO_LEADER_EPOCH : leaderEpoch,
      metadata,
      commitTimestamp: commitTimeMs,
      expireTimestamp: expireTimeMs,
      topicId: expires ? ZERO_UUID : topicId,
      ...origin && !expires && { unknownTaggedFields: encodeOrigin(origin) },
    },
    valueVersion: expires ? EXPIRING_VERSION : LATEST_VERSION,
  };
}

export function offsetTombstone(group: string, topic: string, partition: number): GroupRecord {
  return groupRecords.tombstone("OffsetCommit", { group, topic, partition });
}
