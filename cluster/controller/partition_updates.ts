/**
 * Generates the ISR and leader changes that follow from a broker state change
 * (`generateLeaderAndIsrUpdates` in Kafka).
 */
import type { Steps } from "../../lib/async/steps.ts";
import type { MetadataRecord } from "../../protocol/metadata_records/mod.ts";
import {
  areDirectoriesAssigned,
  isElrEnabled,
  isEpochBumpedOnShrink,
  partitionRecordVersion,
} from "../features.ts";
import { spansMachines } from "../image/machines.ts";
import {
  isActive,
  type MetadataImage,
  NO_LEADER,
  type PartitionImage,
  type TopicImage,
} from "../image/metadata_image.ts";
import {
  changePartition,
  type Election,
  type PartitionChangeContext,
  type PartitionTarget,
} from "../partition_change.ts";
import type { ControllerContext } from "./operation.ts";
import { defaultDirectory, isInOnlineDirectory } from "../directory_ids.ts";
import { isUncleanElectionEnabled, minIsrOf } from "./topic_config_values.ts";

/** Returns the topic and cluster state that `changePartition` needs. */
export function changeContext(
  topic: TopicImage,
  partitionId: number,
  context: ControllerContext,
): PartitionChangeContext {
  const { image } = context;
  return changeContextFactory(topic, context, (replica) => isActive(image, replica))(partitionId);
}

/** Like `changeContext`, but computes the topic-level state only once. */
function changeContextFactory(
  topic: TopicImage,
  context: ControllerContext,
  isAlive: (replica: number) => boolean,
): (partitionId: number) => PartitionChangeContext {
  const { image } = context;
  const topicContext = {
    topicId: topic.id,
    minIsr: minIsrOf(topic.name, context),
    elrEnabled: isElrEnabled(image),
    usesKafkaRules: context.migration?.state === "open",
    recordVersion: partitionRecordVersion(image),
    directoriesAssigned: areDirectoriesAssigned(image),
    epochBumpedOnShrink: isEpochBumpedOnShrink(image),
    spansMachines: (replicas: readonly number[]) => spansMachines(image.brokers, replicas),
    defaultDirectory: (replica: number) => defaultDirectory(image, replica),
  };
  return (partitionId) => {
    const partition = topic.partitions[partitionId];
    return {
      ...topicContext,
      partitionId,
      isAcceptableLeader: (replica) =>
        isAlive(replica) && isInOnlineDirectory(image, partition, replica),
      mayLead: context.mayLead,
    };
  };
}

/** A broker state change. Each broker ID defaults to -1 (none). */
export interface BrokerTransition {
  /** The broker to remove from every ISR. It cannot be elected. */
  readonly removed?: number;
  /** The broker being unfenced. It can be elected although the image still shows it as fenced. */
  readonly added?: number;
  /** The broker that shut down uncleanly. Its logs may be incomplete, so it also leaves the ELR. */
  readonly unclean?: number;
  /**
   * Returns true if the `unclean` broker lost its replica of the partition in a disk replacement.
   */
  readonly hasLost?: (partition: PartitionImage) => boolean;
}

/**
 * Returns the change records for all affected partitions. Runs incrementally because there may be
 * 100,000 of them.
 */
export function* partitionUpdates(
  transition: BrokerTransition,
  isAffected: (partition: PartitionImage) => boolean,
  context: ControllerContext,
): Steps<MetadataRecord[]> {
  const { image } = context;
  const { removed = NO_LEADER, added = NO_LEADER, unclean = NO_LEADER } = transition;
  const isAlive = (replica: number) =>
    replica !== removed && replica !== unclean &&
    (replica === added || isActive(image, replica));
  const records: MetadataRecord[] = [];
  for (const topic of image.topicsById.values()) {
    let topicContext: ReturnType<typeof changeContextFactory> | null = null;
    let election: Election = "online";
    for (let i = 0; i < topic.partitions.length; i++) {
      yield;
      const partition = topic.partitions[i];
      if (!isAffected(partition)) continue;
      if (topicContext === null) {
        topicContext = changeContextFactory(topic, context, isAlive);
        if (isUncleanElectionEnabled(topic.name, context)) election = "unclean";
      }
      const target: PartitionTarget = {
        isr: partition.isr.filter((replica) => replica !== removed && replica !== unclean),
        election,
        awaitsFenced: true,
        uncleanShutdownReplicas: unclean === NO_LEADER ? [] : [unclean],
        emptiedReplica: transition.hasLost?.(partition) ? unclean : undefined,
      };
      const record = changePartition(partition, target, topicContext(i));
      if (record !== null) records.push(record);
    }
  }
  return records;
}

/** Iterates over all partitions in the cluster. */
export function* partitionsOf(
  image: MetadataImage,
): Generator<[topic: TopicImage, partitionId: number, partition: PartitionImage]> {
  for (const topic of image.topicsById.values()) {
    for (let i = 0; i < topic.partitions.length; i++) yield [topic, i, topic.partitions[i]];
  }
}
