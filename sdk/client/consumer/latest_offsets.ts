/**
 * `from: "latest"` means the end offsets at the consumer's start. Looking them up at each assignment would skip the
 * records that arrived during a rebalance, and the first records of an added partition.
 */
import { type ClusterClient, requireNoError } from "../../../client/cluster.ts";
import type { Isolation } from "../../../client/consumer/fetch.ts";
import { LATEST, listOffsetsOn } from "../../../client/consumer/reader.ts";
import { ErrorCode, KafkaError } from "../../../protocol/errors.ts";

export interface LatestOffsets {
  readonly topicId: string;
  /** By partition. */
  readonly offsets: ReadonlyMap<number, number>;
}

/** Returns null if the topic does not exist. */
export function latestOffsets(
  cluster: ClusterClient,
  topic: string,
  isolation: Isolation,
): Promise<LatestOffsets | null> {
  return cluster.withRetries(async () => {
    const metadata = await cluster.topic(topic).catch((error) => {
      if (error instanceof KafkaError && error.code === ErrorCode.UNKNOWN_TOPIC_OR_PARTITION) {
        return null;
      }
      throw error;
    });
    if (metadata === null) return null;
    const leaders = await cluster.leaders(
      topic,
      metadata.partitions.map((each) => each.partitionIndex),
    );
    const results = (await Promise.all(Array.from(leaders.values(), (led) => {
      const selected = led.map((partition) => ({ topic, partition }));
      return listOffsetsOn(cluster, "leader", selected, LATEST, isolation);
    }))).flat();
    for (const { errorCode } of results) requireNoError(errorCode);
    const offsets = new Map(results.map(({ partition, offset }) => [partition, offset]));
    return { topicId: metadata.topicId, offsets };
  });
}
