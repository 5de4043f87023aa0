/**
 * Reconciles the restored group offsets and schemas with the other topics. Each partition was
 * uploaded up to a different moment, so they can refer to records or lack records of one another.
 */
import { type FileSystem, joinPath } from "../../lib/fs/files.ts";
import { UnknownCoordinatorRecordError } from "../../protocol/coordinator_record.ts";
import { type GroupRecordOf, groupRecords } from "../../protocol/group_records/mod.ts";
import type { BatchView } from "../../protocol/records/batch.ts";
import { buildBatch } from "../../protocol/records/builder.ts";
import { endTxnMarkerOf } from "../../protocol/records/end_txn_marker.ts";
import { readRecords } from "../../protocol/records/read.ts";
import type { BatchCipher } from "../../storage/encryption/batch_cipher.ts";
import type { PartitionLog } from "../../storage/log/log.ts";
import { batchesInFile } from "../../storage/segment/batches_in_file.ts";
import { LOG_SUFFIX } from "../../storage/segment/file_names.ts";
import type { OffsetReset } from "../backup/share_groups.ts";

export interface LogReading {
  readonly files: FileSystem;
  readonly cipher: BatchCipher;
}

type OffsetRecord = GroupRecordOf<"OffsetCommit"> | GroupRecordOf<"LegacyOffsetCommit">;

interface Commit {
  readonly record: OffsetRecord;
  readonly position: number;
}

/** The log must be flushed. */
function* batchesOf({ files, cipher }: LogReading, log: PartitionLog): Generator<BatchView> {
  const names = files.list(log.directory).map(({ name }) => name);
  for (const name of names.filter((each) => each.endsWith(LOG_SUFFIX)).sort()) {
    for (const { batch } of batchesInFile(files, joinPath(log.directory, name))) {
      yield cipher.decrypted(batch);
    }
  }
}

function offsetRecordOf(key: Uint8Array | null, value: Uint8Array | null): OffsetRecord | null {
  try {
    const record = key && groupRecords.decode(key, value);
    return record?.type === "OffsetCommit" || record?.type === "LegacyOffsetCommit" ? record : null;
  } catch (error) {
    // The coordinator skips the records of a later Kafka version too.
    if (error instanceof UnknownCoordinatorRecordError) return null;
    throw error;
  }
}

/** Replays a partition of `__consumer_offsets`. Of two commits, the later record applies. */
function committedOffsets(reading: LogReading, log: PartitionLog): OffsetRecord[] {
  const latest = new Map<string, Commit>();
  const pending = new Map<number, Commit[]>();
  const apply = (commit: Commit) => {
    const { group, topic, partition } = commit.record.key;
    const key = `${topic}/${partition}/${group}`;
    if ((latest.get(key)?.position ?? -1) < commit.position) latest.set(key, commit);
  };
  for (const batch of batchesOf(reading, log)) {
    const { producerId } = batch;
    if (batch.isControl) {
      if (endTxnMarkerOf(batch)?.committed) pending.get(producerId)?.forEach(apply);
      pending.delete(producerId);
      continue;
    }
    if (batch.isTransactional && !pending.has(producerId)) pending.set(producerId, []);
    for (const { key, value, offset: position } of readRecords(batch)) {
      const record = offsetRecordOf(key, value);
      if (record === null) continue;
      if (batch.isTransactional) pending.get(producerId)!.push({ record, position });
      else apply({ record, position });
    }
  }
  return Array.from(latest.values(), ({ record }) => record);
}

/** The latest value version, which has no expiration time. */
const OFFSET_VALUE_VERSION = 4;

/**
 * Lowers the committed offsets that are beyond the end of their partition. The group would otherwise
 * skip the new records that get those offsets. A topic that is not restored counts as empty.
 */
export function resetOffsets(
  reading: LogReading,
  log: PartitionLog,
  endOffsetOf: (topic: string, partition: number) => number,
  { leaderEpoch, nowMs }: { readonly leaderEpoch: number; readonly nowMs: number },
): OffsetReset[] {
  return committedOffsets(reading, log).flatMap(({ key, value }) => {
    const to = endOffsetOf(key.topic, key.partition);
    if (value === null || value.offset <= to) return [];
    const { metadata, commitTimestamp } = value;
    const topicId = "topicId" in value ? { topicId: value.topicId } : {};
    const lowered = { offset: to, leaderEpoch: -1, metadata, commitTimestamp, ...topicId };
    const record = groupRecords.record("OffsetCommit", key, lowered, OFFSET_VALUE_VERSION);
    const batch = buildBatch([{ ...groupRecords.encode(record), timestamp: nowMs }]);
    log.appendAsLeader(batch, leaderEpoch, "coordinator");
    log.flush(false);
    return [{ ...key, from: value.offset, to }];
  });
}

/** Returns the highest schema ID in the log of `_schemas`, or 0. */
export function highestSchemaId(reading: LogReading, log: PartitionLog): number {
  const decoder = new TextDecoder();
  let highest = 0;
  for (const batch of batchesOf(reading, log)) {
    if (batch.isControl) continue;
    for (const { value } of readRecords(batch)) {
      if (value !== null) highest = Math.max(highest, schemaIdOf(decoder.decode(value)));
    }
  }
  return highest;
}

function schemaIdOf(json: string): number {
  try {
    const id: unknown = JSON.parse(json)?.id;
    return Number.isInteger(id) ? id as number : 0;
  } catch (error) {
    // Any client can write to the topic, and the registry skips invalid records too.
    if (error instanceof SyntaxError) return 0;
    throw error;
  }
}
