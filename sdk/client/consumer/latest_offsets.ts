/**
 * `from: "latest"` means the end offsets at the consumer's start. Looking them up at each assignment would skip the
 * records that arrived during a rebalance, and the first records of an added partition.
 */
import type { CommittedOffset } from "../../../client/admin/group_offsets.ts";
import { type ClusterClient, requireNoError } from "../../../client/cluster.ts";
import type { Isolation } from "../../../client/consumer/fetch.ts";
import { LATEST, listOffsetsOn } from "../../../client/consumer/reader.ts";
import { ErrorCode, KafkaError } from "../../../protocol/errors.ts";

export interface LatestOffsets {
  readonly topicId: string;
  /** By partition. */
  readonly offsets: ReadonlyMap<number, number>;
}

/**
 * Returns the commit metadata that stores a topic's partition count at the group's start. A missing commit alone does
 * not prove that a partition was added later: its first owner may not have committed yet.
 */
export function initialCountMetadata(count: number): string {
  return `takhin.initial.partitions=${count}`;
}

/** Returns the lowest stored partition count of each topic. */
export function initialCounts(commits: Iterable<CommittedOffset>): Map<string, number> {
  const counts = new Map<string, number>();
  for (const { topic, metadata } of commits) {
    const match = /^takhin\.initial\.partitions=(\d+)$/.exec(metadata);
    if (match) counts.set(topic, Math.min(Number(match[1]), counts.get(topic) ?? Infinity));
  }
  return counts;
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
