/** Where partitions end of which this node has no replica, as their leaders tell: groups may read them all the same. */
import { partitionOf } from "../../cluster/image/metadata_image.ts";
import { atMost } from "../../lib/async/clock.ts";
import type { PeerConnections } from "../../peers/peer_connections.ts";
import { ErrorCode } from "../../protocol/errors.ts";
import { ListOffsets } from "../../protocol/messages/02_list_offsets.ts";
import type { Services } from "../../broker/dispatch/services.ts";

const CONSUMER_REPLICA_ID = -1;
const LATEST = -1;

/** What a leader does not tell by then is left out, in milliseconds: whoever asks for metrics waits for it. */
const ANSWER_MS_MAX = 1_000;

/** Numbers of partitions by topic. */
export type PartitionsByTopic = ReadonlyMap<string, ReadonlySet<number>>;

/** Ends by partition, by topic. */
export type EndsByTopic = ReadonlyMap<string, ReadonlyMap<number, number>>;

/** The ends of those partitions whose leaders answer. */
export async function remoteEnds(
  wanted: PartitionsByTopic,
  { image, clock, logger }: Pick<Services, "image" | "clock" | "logger">,
  brokers: Pick<PeerConnections, "ask">,
): Promise<EndsByTopic> {
  const byLeader = new Map<number, Map<string, number[]>>();
  for (const [topic, partitions] of wanted) {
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
  const ask = async (leader: number, led: ReadonlyMap<string, readonly number[]>) => {
    const { topics } = await brokers.ask(leader, ListOffsets, {
      replicaId: CONSUMER_REPLICA_ID,
      topics: Array.from(led, ([name, partitions]) => ({
        name,
        partitions: partitions.map((partitionIndex) => ({ partitionIndex, timestamp: LATEST })),
      })),
    });
    for (const { name, partitions } of topics) {
      const known = ends.get(name) ?? new Map<number, number>();
      ends.set(name, known);
      for (const { partitionIndex, errorCode, offset } of partitions) {
        if (errorCode === ErrorCode.NONE) known.set(partitionIndex, offset);
      }
    }
  };
  const asked = Array.from(byLeader, ([leader, led]) =>
    ask(leader, led).catch((error) => {
      logger.debug("a leader does not tell where its partitions end", {
        leader,
        error: String(error),
      });
    }));
  await atMost(clock, ANSWER_MS_MAX, Promise.all(asked));
  return ends;
}
