/** Deletes offsets for OffsetDelete (47), group deletion and topic deletion. */
import { ErrorCode } from "../../../protocol/errors.ts";
import type { GroupRecord } from "../../../protocol/group_records/mod.ts";
import type {
  OffsetDeleteRequest,
  OffsetDeleteResponse,
} from "../../../protocol/messages/47_offset_delete.ts";
import { ZERO_UUID } from "../../../protocol/codec/uuid.ts";
import type { CoordinatorResult } from "../../runtime/shard.ts";
import type { GroupStore } from "../group_store.ts";
import { type CommittedOffset, offsetTombstone } from "./committed_offset.ts";
import type { OffsetStore } from "./offset_store.ts";

/** A deleted topic. A new topic with the same name may already exist. */
export interface DeletedTopic {
  readonly id: string;
  readonly name: string;
  /** All commits for the topic precede this log offset. */
  readonly endOffset: number;
}

/**
 * Deletes individual offsets. Partitions of subscribed topics keep theirs and fail with
 * GROUP_SUBSCRIBED_TO_TOPIC. Throws GROUP_ID_NOT_FOUND or NON_EMPTY_GROUP.
 */
export function deleteOffsets(
  groups: GroupStore,
  store: OffsetStore,
  { groupId, topics }: OffsetDeleteRequest,
): CoordinatorResult<GroupRecord, OffsetDeleteResponse> {
  const group = groups.require(groupId);
  group.checkOffsetDelete();
  const records: GroupRecord[] = [];
  const topicResponses = topics.map(({ name, partitions }) => {
    const isSubscribed = group.isSubscribedTo(name);
    const errorCode = isSubscribed ? ErrorCode.GROUP_SUBSCRIBED_TO_TOPIC : ErrorCode.NONE;
    return {
      name,
      partitions: partitions.map(({ partitionIndex }) => {
        const isKnown = store.has(groupId, name, partitionIndex) ||
          store.hasPending(groupId, name, partitionIndex);
        if (isKnown && !isSubscribed) records.push(offsetTombstone(groupId, name, partitionIndex));
        return { partitionIndex, errorCode };
      }),
    };
  });
  return { records, response: { topics: topicResponses } };
}

/** Returns tombstones for all of a group's offsets, including pending ones. */
export function deleteAllOffsets(store: OffsetStore, groupId: string): GroupRecord[] {
  const records = Array.from(
    store.groupOffsets(groupId),
    ({ topic, partition }) => offsetTombstone(groupId, topic, partition),
  );
  for (const [topic, partitions] of store.pendingOf(groupId) ?? []) {
    for (const partition of partitions.keys()) {
      const isDeleted = store.has(groupId, topic, partition);
      if (!isDeleted) records.push(offsetTombstone(groupId, topic, partition));
    }
  }
  return records;
}

/**
 * Whether an offset belongs to the deleted topic. It belongs to a re-created topic instead if it
 * has a different topic ID or was committed after the deletion.
 */
function belongsTo({ id, endOffset }: DeletedTopic, offset: CommittedOffset | undefined): boolean {
  return offset !== undefined && offset.recordOffset < endOffset &&
    (offset.topicId === ZERO_UUID || offset.topicId === id);
}

/** Yields, in chunks, tombstones for the offsets of deleted topics in all groups. */
export function* deleteOffsetsOfTopics(
  store: OffsetStore,
  topics: Iterable<DeletedTopic>,
): Generator<GroupRecord[], void> {
  const byName = Map.groupBy(topics, ({ name }) => name);
  const isOfDeletedTopic = (name: string, offset: CommittedOffset | undefined) =>
    byName.get(name)?.some((topic) => belongsTo(topic, offset)) === true;
  // Delete pending offsets first, because they may be committed during the scan.
  for (const [group, pending] of store.allPending) {
    const records: GroupRecord[] = [];
    for (const name of byName.keys()) {
      for (const [partition, producers] of pending.get(name) ?? []) {
        const isPending = [...producers].some((producerId) =>
          isOfDeletedTopic(name, store.findPending(producerId, group, name, partition))
        );
        if (isPending) records.push(offsetTombstone(group, name, partition));
      }
    }
    yield records;
  }
  for (const chunk of store.scanTopics(new Set(byName.keys()))) {
    yield chunk.filter(({ topic, offset }) => isOfDeletedTopic(topic, offset))
      .map(({ group, topic, partition }) => offsetTombstone(group, topic, partition));
  }
}
