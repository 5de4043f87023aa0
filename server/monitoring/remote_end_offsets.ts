/**
 * Gets end offsets from the leaders of partitions that have no local replica, which local groups
 * may still consume.
 */
import { partitionOf } from "../../cluster/image/metadata_image.ts";
import { awaitWithTimeout } from "../../lib/async/clock.ts";
import type { PeerConnections } from "../../peers/peer_connections.ts";
import { ErrorCode } from "../../protocol/errors.ts";
import { ListOffsets } from "../../protocol/messages/02_list_offsets.ts";
import type { Services } from "../../broker/dispatch/services.ts";

const CONSUMER_REPLICA_ID = -1;
const LATEST = -1;

/** Leaders that do not respond within this time are omitted, because a scrape is waiting. */
const RESPONSE_MS_MAX = 1_000;

/** Partition indexes by topic. */
export type PartitionsByTopic = ReadonlyMap<string, ReadonlySet<number>>;

/** End offsets by topic and partition. */
export type EndOffsetsByTopic = ReadonlyMap<string, ReadonlyMap<number, number>>;

/** Returns the end offsets of the partitions whose leaders respond. */
export async function fetchRemoteEndOffsets(
  requested: PartitionsByTopic,
  { image, clock, logger }: Pick<Services, "image" | "clock" | "logger">,
  brokers: Pick<PeerConnections, "request">,
): Promise<EndOffsetsByTopic> {
  const byLeader = new Map<number, Map<string, number[]>>();
  for (const [topic, partitions] of requested) {
    for (const partition of partitions) {
      const leader = partitionOf(image, topic, partition)?.leader ?? -1;
      if (leader < 0) continue;
      if (!byLeader.has(leader)) byLeader.set(leader, new Map());
      const topics = byLeader.get(leader)!;
      if (!topics.has(topic)) topics.set(topic, []);
      topics.get(topic)!.push(partition);
    }
  }
  const ends = new Map<string, Map<number, number>>();
  const listOffsets = async (leader: number, led: ReadonlyMap<string, readonly number[]>) => {
    const { topics } = await brokers.request(leader, ListOffsets, {
      replicaId: CONSUMER_REPLICA_ID,
      topics: Array.from(led, ([name, partitions]) => ({
        name,
        partitions: partitions.map((partitionIndex) => ({ partitionIndex, timestamp: LATEST })),
      })),
    });
    for (const { name, partitions } of topics) {
      const topicEnds = ends.get(name) ?? new Map<number, number>();
      ends.set(name, topicEnds);
      for (const { partitionIndex, errorCode, offset } of partitions) {
        if (errorCode === ErrorCode.NONE) topicEnds.set(partitionIndex, offset);
      }
    }
  };
  const requests = Array.from(
    byLeader,
    ([leader, led]) =>
      listOffsets(leader, led).catch((error) => {
        logger.debug("failed to get end offsets from a leader", {
          leader,
          error: String(error),
        });
      }),
  );
  await awaitWithTimeout(clock, RESPONSE_MS_MAX, Promise.all(requests));
  return ends;
}
