/**
 * What a change of a broker's state means for the partitions: leaving in-sync sets, new leaders
 * (`generateLeaderAndIsrUpdates` in Kafka).
 */
import type { Steps } from "../../lib/async/pacer.ts";
import type { MetadataRecord } from "../../protocol/metadata_records/mod.ts";
import {
  areDirectoriesAssigned,
  isElrEnabled,
  isEpochBumpedOnShrink,
  partitionRecordVersion,
} from "../features.ts";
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

/** Facts about a partition's topic and cluster that deciding a change needs. */
export function changeContext(
  topic: TopicImage,
  partitionId: number,
  context: ControllerContext,
): PartitionChangeContext {
  const { image } = context;
  return factsOf(topic, context, (replica) => isActive(image, replica))(partitionId);
}

/** The same for several partitions of a topic. */
function factsOf(
  topic: TopicImage,
  context: ControllerContext,
  isAlive: (replica: number) => boolean,
): (partitionId: number) => PartitionChangeContext {
  const { image } = context;
  const facts = {
    topicId: topic.id,
    minIsr: minIsrOf(topic.name, context),
    elrEnabled: isElrEnabled(image),
    recordVersion: partitionRecordVersion(image),
    directoriesAssigned: areDirectoriesAssigned(image),
    epochBumpedOnShrink: isEpochBumpedOnShrink(image),
    defaultDirectory: (replica: number) => defaultDirectory(image, replica),
  };
  return (partitionId) => {
    const partition = topic.partitions[partitionId];
    return {
      ...facts,
      partitionId,
      isAcceptableLeader: (replica) =>
        isAlive(replica) && isInOnlineDirectory(image, partition, replica),
    };
  };
}

/** A broker's change of state, as the partitions see it. -1 stands for none. */
export interface BrokerTransition {
  /** Leaves the in-sync sets and may not lead. */
  readonly removed?: number;
  /** May lead from now on, though the image still has it fenced. */
  readonly added?: number;
  /** Was killed: what it had may be incomplete, so it is no longer eligible either. */
  readonly unclean?: number;
  /** Whether that one's replica of a partition is gone with its disk. */
  readonly hasLost?: (partition: PartitionImage) => boolean;
}

/** The records for all partitions that `concerns` picks, in steps: there may be a hundred thousand. */
export function* partitionUpdates(
  transition: BrokerTransition,
  concerns: (partition: PartitionImage) => boolean,
  context: ControllerContext,
): Steps<MetadataRecord[]> {
  const { image } = context;
  const { removed = NO_LEADER, added = NO_LEADER, unclean = NO_LEADER } = transition;
  const isAlive = (replica: number) =>
    replica !== removed && replica !== unclean &&
    (replica === added || isActive(image, replica));
  const records: MetadataRecord[] = [];
  for (const topic of image.topicsById.values()) {
    let facts: ReturnType<typeof factsOf> | null = null;
    let election: Election = "online";
    for (let i = 0; i < topic.partitions.length; i++) {
      yield;
      const partition = topic.partitions[i];
      if (!concerns(partition)) continue;
      if (facts === null) {
        facts = factsOf(topic, context, isAlive);
        if (isUncleanElectionEnabled(topic.name, context)) election = "unclean";
      }
      const target: PartitionTarget = {
        isr: partition.isr.filter((replica) => replica !== removed && replica !== unclean),
        election,
        uncleanShutdownReplicas: unclean === NO_LEADER ? [] : [unclean],
        emptiedReplica: transition.hasLost?.(partition) ? unclean : undefined,
      };
      const record = changePartition(partition, target, facts(i));
      if (record !== null) records.push(record);
    }
  }
  return records;
}

/** All partitions of the cluster. */
export function* partitionsOf(
  image: MetadataImage,
): Generator<[topic: TopicImage, partitionId: number, partition: PartitionImage]> {
  for (const topic of image.topicsById.values()) {
    for (let i = 0; i < topic.partitions.length; i++) yield [topic, i, topic.partitions[i]];
  }
}
