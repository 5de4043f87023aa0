/** The highest offsets that one round may copy: the high watermarks of the mirror topics. */
import { type ClusterClient, isRetriableError } from "../../../client/cluster.ts";
import type { MetadataImage } from "../../../cluster/image/metadata_image.ts";
import { mirrorTopicOf } from "../../../cluster/image/mirror_topics.ts";
import { ErrorCode } from "../../../protocol/errors.ts";
import { ListOffsets } from "../../../protocol/messages/02_list_offsets.ts";
import { LATEST } from "../../../client/consumer/reader.ts";

const CONSUMER_REPLICA_ID = -1;

export class OffsetLimits {
  private readonly byTopic = new Map<string, number[]>();

  constructor(
    private readonly source: ClusterClient,
    private readonly local: ClusterClient,
    private readonly image: MetadataImage,
  ) {}

  /** Returns undefined if the partition's leader is unavailable, or the source no longer has the topic. */
  of(topic: string, partition: number): number | undefined {
    return this.byTopic.get(topic)?.[partition];
  }

  async load(topics: ReadonlySet<string>): Promise<void> {
    const names = [...topics].filter((name) => !this.byTopic.has(name));
    if (names.length === 0) return;
    // The offsets of a recreated topic refer to other records.
    const unchanged = (await this.source.metadata(names)).topics.filter((
      { name, topicId, errorCode },
    ) =>
      errorCode === ErrorCode.NONE &&
      (mirrorTopicOf(this.image, name!)?.sourceTopicId ?? topicId) === topicId
    );
    for (const name of names) this.byTopic.set(name, []);
    await this.readHighWatermarks(unchanged.map(({ name }) => name!));
  }

  /**
   * A promotion bumps the leader epoch. So a response for the image's epoch proves that the partition was not
   * promoted when the round started, however far this broker's metadata lags.
   */
  private async readHighWatermarks(names: readonly string[]): Promise<void> {
    const partitions = names.flatMap((name) =>
      this.image.topicsByName.get(name)!.partitions.map((
        { leader, leaderEpoch },
        partitionIndex,
      ) => (
        { name, leader, partitionIndex, currentLeaderEpoch: leaderEpoch, timestamp: LATEST }
      ))
    );
    const byLeader = Map.groupBy(partitions, ({ leader }) => leader);
    const nodes = (await this.local.nodes()).filter(({ id }) => byLeader.has(id));
    await Promise.all(nodes.map(async (node) => {
      const topics = Array.from(
        Map.groupBy(byLeader.get(node.id)!, ({ name }) => name),
        ([name, partitions]) => ({ name, partitions }),
      );
      const response = await this.local.sendToNode(node, ListOffsets, {
        replicaId: CONSUMER_REPLICA_ID,
        topics,
      })
        .catch((error) => isRetriableError(error) ? null : Promise.reject(error));
      for (const { name, partitions } of response?.topics ?? []) {
        for (const { partitionIndex, errorCode, offset } of partitions) {
          if (errorCode === ErrorCode.NONE) this.byTopic.get(name)![partitionIndex] = offset;
        }
      }
    }));
  }
}
