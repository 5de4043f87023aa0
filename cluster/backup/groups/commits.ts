/** Reads and writes the offset commits in a restored partition of `__consumer_offsets`. */
import {
  type EncodedRecord,
  UnknownCoordinatorRecordError,
} from "../../../protocol/coordinator_record.ts";
import type { TaggedFields } from "../../../protocol/data/offset_origin.ts";
import { groupRecords } from "../../../protocol/group_records/mod.ts";
import type { Record } from "../../../protocol/records/read.ts";
import type { RestoredLogs } from "./restored_log.ts";

/** The latest value version, which has no expiration time. */
const OFFSET_VALUE_VERSION = 4;

export interface CommitKey {
  readonly group: string;
  readonly topic: string;
  readonly partition: number;
}

export interface CommitValue {
  readonly offset: number;
  readonly metadata: string;
  readonly unknownTaggedFields?: TaggedFields;
}

export interface Commit {
  readonly key: CommitKey;
  /** Null if the offset was deleted. */
  readonly value: CommitValue | null;
}

/** A position of a group that the restore has changed. */
export interface OffsetReset extends CommitKey {
  readonly from: number;
  readonly to: number;
}

/** Returns null for a record of a later Kafka version, which the coordinators skip too. */
export function unlessUnknown<T>(decode: () => T): T | null {
  try {
    return decode();
  } catch (error) {
    if (error instanceof UnknownCoordinatorRecordError) return null;
    throw error;
  }
}

export function decodeCommit({ key, value }: Record): Commit | null {
  const record = key && unlessUnknown(() => groupRecords.decode(key, value));
  return record?.type === "OffsetCommit" || record?.type === "LegacyOffsetCommit" ? record : null;
}

export function encodeCommit(
  key: CommitKey,
  { offset, metadata, unknownTaggedFields }: CommitValue,
  logs: RestoredLogs,
  nowMs: number,
): EncodedRecord {
  const topicId = logs.get(key.topic)?.[0]?.topic.id;
  const value = {
    offset,
    metadata,
    unknownTaggedFields,
    leaderEpoch: -1,
    commitTimestamp: nowMs,
    ...topicId && { topicId },
  };
  return groupRecords.encode(groupRecords.record("OffsetCommit", key, value, OFFSET_VALUE_VERSION));
}
