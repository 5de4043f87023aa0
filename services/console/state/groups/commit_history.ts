/**
 * Reads a group's recent offset commits, with their timestamps, from its `__consumer_offsets`
 * partition.
 */
import type { ServiceHost } from "../../../host.ts";
import { partitionName } from "../../../../client/admin/group_offsets.ts";
import { GROUP_METADATA_TOPIC } from "../../../../config/internal_topics.ts";
import { hashOf } from "../../../../lib/crypto/java_hash.ts";
import { groupRecords } from "../../../../protocol/group_records/mod.ts";
import type { StoredRecord } from "../../../../client/consumer/stored_records.ts";
import { scanRecentRecords } from "./recent_records.ts";

/** Offset commits use the record types up to this one, including the legacy type. */
const OFFSET_COMMIT_MAX = 1;

export interface Commit {
  /** Unix time in milliseconds. */
  readonly time: number;
  /** Null if the offset was deleted. */
  readonly offset: number | null;
}

export interface Commits {
  /** The time from which the history is complete. */
  readonly since: number;
  /** Keyed by `partitionName`, oldest first. */
  readonly byPartition: ReadonlyMap<string, readonly Commit[]>;
}

/**
 * Returns the partition name and the commit, or null if the record is not an offset commit of this
 * group.
 */
function parseCommit({ key, value, timestamp }: StoredRecord, groupId: string) {
  const type = key === null || key.length < 2 ? -1 : (key[0] << 8) | key[1];
  if (type < 0 || type > OFFSET_COMMIT_MAX) return null;
  const record = groupRecords.decode(key!, value);
  if (record.type !== "OffsetCommit" && record.type !== "LegacyOffsetCommit") return null;
  const { group, topic, partition } = record.key;
  if (group !== groupId) return null;
  const commit: Commit = { time: timestamp, offset: record.value?.offset ?? null };
  return { name: partitionName(topic, partition), commit };
}

/**
 * Returns the group's commits at or after `sinceMs`. The caller must already be authorized to
 * describe the group.
 */
export async function commitsSince(
  serviceHost: ServiceHost,
  groupId: string,
  sinceMs: number,
): Promise<Commits> {
  const byPartition = new Map<string, Commit[]>();
  const count = serviceHost.topics.get(GROUP_METADATA_TOPIC)?.partitions.length ?? 0;
  if (count === 0) return { since: sinceMs, byPartition };
  const partition = hashOf(groupId) % count;
  const scan = { topic: GROUP_METADATA_TOPIC, partition, groupId, sinceMs };
  const since = await scanRecentRecords(serviceHost, scan, (record) => {
    const found = parseCommit(record, groupId);
    if (found !== null) byPartition.getOrInsert(found.name, []).push(found.commit);
  });
  return { since, byPartition };
}
