/**
 * The source of one broker's part of a cluster snapshot: its in-sync replicas, up to end offsets
 * that were read for the whole cluster. Those are read before any file is pinned, because a replica
 * may still truncate the records above its high watermark.
 */
import { brokerMetadata } from "../../client/admin/brokers.ts";
import { ConnectionError, type Node } from "../../client/cluster.ts";
import { sendFetch, type TopicPartition } from "../../client/consumer/fetch.ts";
import { EARLIEST, listOffsetsOn } from "../../client/consumer/reader.ts";
import { IMPORTED_EPOCH_MIN } from "../../cluster/image/read_only_mode.ts";
import { CONNECT_TOPICS } from "../../config/internal_topics.ts";
import { sleep } from "../../lib/async/clock.ts";
import { ErrorCode } from "../../protocol/errors.ts";
import {
  importedTopicError,
  type PartitionOffsets,
  SnapshotError,
  type SourceTopic,
} from "../../storage/backup/create.ts";
import { ConcurrentChangeError } from "../../storage/backup/pinned_partition.ts";
import { PauseExpiredError, readClusterCut, requireAvailable } from "./cluster_cut.ts";
import { BrokerSource } from "./snapshot_source.ts";

/** The attempts outlast the failover of a dead broker. */
const CUT_ATTEMPTS_MAX = 30;
const CUT_BACKOFF_MS = 1000;

/** Each expired pause has delayed the cluster's commits. */
const EXPIRED_PAUSES_MAX = 5;

/** A follower learns the high watermark from its next fetch. */
const CATCH_UP_CHECKS_MAX = 100;
const CATCH_UP_INTERVAL_MS = 50;

/** With this replica ID, a follower responds to ListOffsets too. */
const DEBUGGING_REPLICA_ID = -2;

function localPartitionsOf(topics: readonly SourceTopic[]): TopicPartition[] {
  return topics.flatMap(({ name: topic, localPartitions }) =>
    localPartitions!.map((partition) => ({ topic, partition }))
  );
}

export class PartSource extends BrokerSource {
  private cutTopics: SourceTopic[] | null = null;

  /** Returns the topics as they were at the cut. Throws `SnapshotError` if no cut can be read. */
  override async topics(): Promise<SourceTopic[]> {
    this.cutTopics = this.cutTopics === null
      ? await this.readCutWithRetries()
      : await this.withoutRemoved(this.cutTopics);
    return this.cutTopics;
  }

  /** Omits deleted topics and moved replicas, whose files are gone. Other parts have those replicas. */
  private async withoutRemoved(topics: readonly SourceTopic[]): Promise<SourceTopic[]> {
    const metadata = await brokerMetadata(
      this.cluster,
      await this.localNode(),
      this.selectedTopics,
    );
    const current = new Map(
      metadata.topics.map(({ topicId, partitions }) => [topicId, partitions]),
    );
    return topics.flatMap((topic) => {
      const partitions = current.get(topic.id);
      if (partitions === undefined) {
        if (this.selectedTopics === null) return [];
        throw new SnapshotError(`topic ${topic.name} was deleted during the snapshot`);
      }
      const hosted = new Set(
        partitions.filter(({ replicaNodes }) => replicaNodes.includes(this.nodeId))
          .map(({ partitionIndex }) => partitionIndex),
      );
      return { ...topic, localPartitions: topic.localPartitions!.filter((i) => hosted.has(i)) };
    });
  }

  private async readCutWithRetries(): Promise<SourceTopic[]> {
    let expiredPauses = 0;
    for (let attempt = 1;; attempt++) {
      try {
        return await this.readCut();
      } catch (error) {
        if (!(error instanceof ConcurrentChangeError || error instanceof ConnectionError)) {
          throw error;
        }
        if (error instanceof PauseExpiredError) expiredPauses++;
        if (attempt === CUT_ATTEMPTS_MAX || expiredPauses === EXPIRED_PAUSES_MAX) {
          throw new SnapshotError(
            `Cannot create a consistent snapshot: ${error.message} (gave up after ${attempt} attempts)`,
          );
        }
        await sleep(this.cluster.clock, CUT_BACKOFF_MS);
      }
    }
  }

  private async readCut(): Promise<SourceTopic[]> {
    const node = await this.localNode();
    const cut = await readClusterCut(this.cluster, node, this.selectedTopics);
    const { topics, startOffsets, stableOffsets, endOffsets } = cut;
    const configs = await this.configs(topics.map(({ name }) => name!));
    const cutTopics = topics.map(({ name, topicId, partitions: unsorted }): SourceTopic => {
      const partitions = unsorted.toSorted((a, b) => a.partitionIndex - b.partitionIndex);
      if (partitions.some(({ leaderEpoch }) => leaderEpoch >= IMPORTED_EPOCH_MIN)) {
        throw importedTopicError(name!);
      }
      return {
        name: name!,
        id: topicId,
        ...configs.get(name!) ?? { configs: {} },
        leaderEpochs: partitions.map(({ leaderEpoch }) => leaderEpoch),
        clusterOffsets: partitions.map(({ leaderEpoch }, i) => ({
          leaderEpoch,
          startOffset: startOffsets.get(`${name}-${i}`)!,
          stableOffset: stableOffsets.get(`${name}-${i}`)!,
          endOffset: endOffsets.get(`${name}-${i}`)!,
        })),
        localPartitions: partitions.flatMap(({ isrNodes }, i) =>
          isrNodes.includes(this.nodeId) ? [i] : []
        ),
      };
    }).sort((a, b) => a.name < b.name ? -1 : 1);
    await this.waitUntilCommitted(cutTopics, endOffsets);
    return cutTopics;
  }

  /** Below its own high watermark, a follower's log is the same as the leader's. */
  private async waitUntilCommitted(
    topics: readonly SourceTopic[],
    endOffsets: PartitionOffsets,
  ): Promise<void> {
    const topicIds = new Map(topics.map(({ name, id }) => [name, { topicId: id }]));
    const names = new Map(topics.map(({ name, id }) => [id, name]));
    const options = { leader: await this.localNode(), maxWaitMs: 0, bytesMax: 1 };
    const starts = await this.startOffsets(topics);
    const pending = new Map(
      localPartitionsOf(topics).map((each) => {
        const name = `${each.topic}-${each.partition}`;
        return [name, { ...each, offset: Math.max(starts.get(name)!, endOffsets.get(name)!) }];
      }),
    );
    for (let checks = 0; pending.size > 0; checks++) {
      if (checks === CATCH_UP_CHECKS_MAX) {
        const [name] = pending.keys();
        throw new ConcurrentChangeError(`broker ${this.nodeId} is behind the leader of ${name}`);
      }
      if (checks > 0) await sleep(this.cluster.clock, CATCH_UP_INTERVAL_MS);
      const responses = await sendFetch(this.cluster, [...pending.values()], topicIds, options);
      for (const { topic, topicId, partitions } of responses) {
        for (const { partitionIndex, errorCode, highWatermark } of partitions) {
          const topicName = names.get(topicId) ?? topic;
          const name = `${topicName}-${partitionIndex}`;
          // Without an authorizer, only brokers may fetch these, so being in the ISR has to suffice.
          const isDenied = errorCode === ErrorCode.TOPIC_AUTHORIZATION_FAILED;
          if (isDenied && CONNECT_TOPICS.includes(topicName)) {
            pending.delete(name);
            continue;
          }
          if (errorCode === ErrorCode.OFFSET_NOT_AVAILABLE) continue;
          if (errorCode === ErrorCode.OFFSET_OUT_OF_RANGE) continue;
          requireAvailable(errorCode, name);
          if (highWatermark >= endOffsets.get(name)!) pending.delete(name);
        }
      }
    }
  }

  private async localNode(): Promise<Node> {
    const node = (await this.cluster.nodes()).find(({ id }) => id === this.nodeId);
    if (node !== undefined) return node;
    throw new ConcurrentChangeError(`broker ${this.nodeId} is not available`);
  }

  /** Each replica enforces retention separately, so the leader's offsets would not do. */
  override async startOffsets(topics: readonly SourceTopic[]): Promise<PartitionOffsets> {
    const results = await listOffsetsOn(
      this.cluster,
      await this.localNode(),
      localPartitionsOf(topics),
      EARLIEST,
      "uncommitted",
      DEBUGGING_REPLICA_ID,
    );
    return new Map(results.map(({ topic, partition, errorCode, offset }) => {
      requireAvailable(errorCode, `${topic}-${partition}`);
      return [`${topic}-${partition}`, offset];
    }));
  }

  /** A part must reach the cut even behind an open transaction, which the restore aborts. */
  override endOffsets(topics: readonly SourceTopic[]): Promise<PartitionOffsets> {
    return this.highWatermarks(topics);
  }

  override highWatermarks(topics: readonly SourceTopic[]): Promise<PartitionOffsets> {
    const offsets = topics.flatMap(({ name, clusterOffsets }) =>
      clusterOffsets!.map(({ endOffset }, i): [string, number] => [`${name}-${i}`, endOffset])
    );
    return Promise.resolve(new Map(offsets));
  }
}
