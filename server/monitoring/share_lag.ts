/**
 * The start offsets and lag of the share-partitions whose state this node coordinates. The state is
 * in memory here, so a scrape sends no requests to other share coordinators.
 */
import { isReplayGroupId } from "../../client/dead_letters.ts";
import type { MetadataImage } from "../../cluster/image/metadata_image.ts";
import type { ShareShard } from "../../coordinator/share/state/share_shard.ts";
import type { Steps } from "../../lib/async/pacer.ts";
import { type GroupLags, type LagOptions, UNKNOWN_LAG } from "./consumer_lag.ts";

interface SharePosition {
  readonly topic: string;
  readonly partition: number;
  /** Both are -1 until the group's first fetch. */
  readonly startOffset: number;
  readonly deliveryCompleteCount: number;
}

/** By group. */
export type SharePositions = Map<string, SharePosition[]>;

/** Adds the selected share-partitions of a shard to `found`, and returns their number. */
export function* readSharePositions(
  { states }: ShareShard,
  image: MetadataImage,
  selection: Pick<LagOptions, "group" | "topic">,
  found: SharePositions,
): Steps<number> {
  let count = 0;
  for (const { key: { groupId, topicId, partition }, value } of states.values()) {
    yield;
    const topic = image.topicsById.get(topicId)?.name;
    // No consumer reads the group that stores a replay's position, so its lag must not raise alerts.
    if (topic === undefined || isReplayGroupId(groupId)) continue;
    if ((selection.group ?? groupId) !== groupId || (selection.topic ?? topic) !== topic) continue;
    const { startOffset, deliveryCompleteCount } = value;
    const position = { topic, partition, startOffset, deliveryCompleteCount };
    if (found.get(groupId)?.push(position) === undefined) found.set(groupId, [position]);
    count++;
  }
  return count;
}

/** Adds the partitions that have no local log to `found`. */
export function* findRemoteShared(
  positions: SharePositions,
  logs: LagOptions["logs"],
  found: Map<string, Set<number>>,
): Steps<void> {
  for (const ofGroup of positions.values()) {
    for (const { topic, partition } of ofGroup) {
      yield;
      if (logs.get(topic)?.[partition] !== undefined) continue;
      found.set(topic, (found.get(topic) ?? new Set<number>()).add(partition));
    }
  }
}

/** The lag omits the finished records that follow the start offset (KIP-1226). */
export function* addShareLags(
  positions: SharePositions,
  { logs, remoteEnds, withPartitions }: LagOptions,
  found: GroupLags,
): Steps<void> {
  for (const [group, ofGroup] of positions) {
    for (const { topic, partition, startOffset, deliveryCompleteCount } of ofGroup) {
      yield;
      const end = logs.get(topic)?.[partition]?.highWatermark ??
        remoteEnds.get(topic)?.get(partition);
      const lag = end === undefined || startOffset < 0 || deliveryCompleteCount < 0
        ? UNKNOWN_LAG
        : Math.max(0, end - startOffset - deliveryCompleteCount);
      found.addLag(group, topic, lag);
      if (withPartitions) found.addPartition(group, topic, partition, startOffset, lag);
    }
  }
}
