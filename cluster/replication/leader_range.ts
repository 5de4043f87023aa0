/** Fetches the leader's offsets after a follower has requested one that the leader cannot serve. */
import { ErrorCode } from "../../protocol/errors.ts";
import { ListOffsets } from "../../protocol/messages/02_list_offsets.ts";
import type { FollowedPartition } from "./followed_partition.ts";
import type { SendToLeader } from "./replica_fetcher.ts";

/** ListOffsets timestamps for the log end, log start and local start offsets. */
const LATEST = -1;
const EARLIEST = -2;
const EARLIEST_LOCAL = -4;

export interface LeaderRange {
  readonly startOffset: number;
  readonly endOffset: number;
}

/**
 * Returns the offset ranges of the partitions for which the leader returns no error. Rejects if a
 * request fails.
 * @param replicaId This broker's ID. Replicas get the log end offset instead of the high watermark.
 */
export async function findRanges(
  send: SendToLeader,
  replicaId: number,
  all: readonly FollowedPartition[],
): Promise<Map<FollowedPartition, LeaderRange>> {
  const [ends, starts] = await Promise.all([
    findOffsets(send, replicaId, all, () => LATEST),
    findOffsets(send, replicaId, all, () => EARLIEST),
  ]);
  const ranges = new Map<FollowedPartition, LeaderRange>();
  for (const followed of all) {
    const startOffset = starts.get(followed.key);
    const endOffset = ends.get(followed.key);
    if (startOffset === undefined || endOffset === undefined) continue;
    ranges.set(followed, { startOffset, endOffset });
  }
  return ranges;
}

/** Returns the leader's first local offsets, by partition key. Rejects if the request fails. */
export function findLocalStarts(
  send: SendToLeader,
  replicaId: number,
  all: readonly FollowedPartition[],
): Promise<Map<string, number>> {
  return findOffsets(send, replicaId, all, () => EARLIEST_LOCAL);
}

/** Returns the offsets by partition key, or -1 if no record is that recent. Omits errors. */
export async function findOffsets(
  send: SendToLeader,
  replicaId: number,
  all: readonly FollowedPartition[],
  timestampOf: (followed: FollowedPartition) => number,
): Promise<Map<string, number>> {
  const byName = Map.groupBy(all, ({ partition }) => partition.topic);
  const { topics } = await send(ListOffsets, {
    replicaId,
    topics: Array.from(byName, ([name, followed]) => ({
      name,
      partitions: followed.map((each) => ({
        partitionIndex: each.partition.index,
        currentLeaderEpoch: each.leaderEpoch,
        timestamp: timestampOf(each),
      })),
    })),
  });
  const offsets = new Map<string, number>();
  for (const { name, partitions } of topics) {
    const topicId = byName.get(name)?.[0].partition.topicId;
    for (const { partitionIndex, errorCode, offset } of partitions) {
      if (errorCode === ErrorCode.NONE) offsets.set(`${topicId}/${partitionIndex}`, offset);
    }
  }
  return offsets;
}
