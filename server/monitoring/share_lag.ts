/**
 * The start offsets and lag of the share groups that this node coordinates. Only the group
 * coordinator knows all partitions of a group, and so can tell whether a sum is complete.
 */
import type { Services } from "../../broker/dispatch/services.ts";
import {
  type OffsetLookup,
  readShareOffsets,
} from "../../broker/handlers/shared/share_group_offsets.ts";
import { isReplayGroupId } from "../../client/dead_letters.ts";
import type { MetadataImage } from "../../cluster/image/metadata_image.ts";
import type { GroupShard } from "../../coordinator/group/group_shard.ts";
import { awaitWithTimeout } from "../../lib/async/clock.ts";
import type { Steps } from "../../lib/async/steps.ts";
import { KafkaError } from "../../protocol/errors.ts";
import { type GroupLags, type LagOptions, UNKNOWN_LAG } from "./consumer_lag.ts";

/** The persister retries an unresponsive share coordinator for longer than a scrape can wait. */
const RESPONSE_MS_MAX = 2_000;

/** Adds a lookup for each selected share-partition of a shard, with those of a group adjacent. */
export function* findSharePartitions(
  { groups, share }: GroupShard,
  image: MetadataImage,
  selection: Pick<LagOptions, "group" | "topic">,
  found: OffsetLookup[],
): Steps<void> {
  for (const { groupId, memberCount } of groups.all) {
    yield;
    if ((selection.group ?? groupId) !== groupId) continue;
    // No consumer reads the group that stores a replay's position, so its lag must not raise alerts.
    if (memberCount === 0 && isReplayGroupId(groupId)) continue;
    for (const [topicId, { partitions }] of share.initializedPartitions(groupId)) {
      const topicName = image.topicsById.get(topicId)?.name;
      if (topicName === undefined || (selection.topic ?? topicName) !== topicName) continue;
      for (const partition of [...partitions]) {
        yield;
        const result = { partitionIndex: partition, startOffset: -1, lag: UNKNOWN_LAG };
        found.push({ key: { groupId, topicId, partition }, topicName, result });
      }
    }
  }
}

/** Fills in the results. After a timeout it starts no more reads, so that they do not pile up. */
export function readShareLags(lookups: readonly OffsetLookup[], services: Services): Promise<void> {
  const { clock, sharePersister } = services;
  let timeout: KafkaError | null = null;
  const limited = async <R>(read: () => Promise<R>): Promise<R> => {
    if (timeout !== null) throw timeout;
    const result = await awaitWithTimeout(clock, RESPONSE_MS_MAX, read());
    if (result === null) throw timeout ??= new KafkaError("REQUEST_TIMED_OUT");
    return result;
  };
  return readShareOffsets(lookups, true, { services, throttle: null }, {
    readSummary: (key) => limited(() => sharePersister.readSummary(key)),
    read: (key, leaderEpoch) => limited(() => sharePersister.read(key, leaderEpoch)),
  });
}

export function* addShareLags(
  lookups: readonly OffsetLookup[],
  withPartitions: boolean,
  found: GroupLags,
): Steps<void> {
  for (const { key: { groupId, partition }, topicName, result: { startOffset, lag } } of lookups) {
    yield;
    found.addLag(groupId, topicName, lag);
    if (withPartitions) found.addPartition(groupId, topicName, partition, startOffset, lag);
  }
}
