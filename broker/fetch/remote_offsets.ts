/** Gets log start and end offsets from the leaders of partitions, to compute the lag of local groups. */
import { type MetadataImage, partitionOf } from "../../cluster/image/metadata_image.ts";
import { awaitWithTimeout, type Clock } from "../../lib/async/clock.ts";
import type { LogOutput } from "../../lib/logging/log_output.ts";
import type { PeerConnections } from "../../peers/peer_connections.ts";
import { ErrorCode } from "../../protocol/errors.ts";
import { ListOffsets } from "../../protocol/messages/02_list_offsets.ts";

const CONSUMER_REPLICA_ID = -1;
const READ_COMMITTED = 1;
const TIMESTAMPS = { latest: -1, stable: -1, earliest: -2 } as const;

/** Leaders that do not respond within this time are omitted, because a client is waiting. */
const RESPONSE_MS_MAX = 1_000;

/** Partition indexes by topic. */
export type PartitionsByTopic = ReadonlyMap<string, ReadonlySet<number>>;

/** Offsets by topic and partition. */
export type OffsetsByTopic = ReadonlyMap<string, ReadonlyMap<number, number>>;

export type LogPosition = keyof typeof TIMESTAMPS;

/** Returns the offsets of the partitions whose leaders respond. */
export async function fetchRemoteOffsets(
  requested: PartitionsByTopic,
  position: LogPosition,
  { image, clock, logger }: { image: MetadataImage; clock: Clock; logger: LogOutput },
  brokers: Pick<PeerConnections, "request">,
): Promise<OffsetsByTopic> {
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
  const timestamp = TIMESTAMPS[position];
  const offsets = new Map<string, Map<number, number>>();
  const listOffsets = async (leader: number, led: ReadonlyMap<string, readonly number[]>) => {
    const { topics } = await brokers.request(leader, ListOffsets, {
      replicaId: CONSUMER_REPLICA_ID,
      isolationLevel: position === "stable" ? READ_COMMITTED : 0,
      topics: Array.from(led, ([name, partitions]) => ({
        name,
        partitions: partitions.map((partitionIndex) => ({ partitionIndex, timestamp })),
      })),
    });
    for (const { name, partitions } of topics) {
      const topicOffsets = offsets.get(name) ?? new Map<number, number>();
      offsets.set(name, topicOffsets);
      for (const { partitionIndex, errorCode, offset } of partitions) {
        if (errorCode === ErrorCode.NONE) topicOffsets.set(partitionIndex, offset);
      }
    }
  };
  const requests = Array.from(
    byLeader,
    ([leader, led]) =>
      listOffsets(leader, led).catch((error) => {
        logger.debug("failed to get offsets from a leader", {
          leader,
          error: String(error),
        });
      }),
  );
  await awaitWithTimeout(clock, RESPONSE_MS_MAX, Promise.all(requests));
  return offsets;
}
