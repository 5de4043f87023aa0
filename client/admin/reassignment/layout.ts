/** Reads the brokers, the replica assignment and the ongoing reassignments of a cluster. */
import { awaitWithTimeout } from "../../../lib/async/clock.ts";
import { KafkaError } from "../../../protocol/errors.ts";
import { ListPartitionReassignments } from "../../../protocol/messages/46_list_partition_reassignments.ts";
import { type ClusterClient, requireNoError } from "../../cluster.ts";
import { describeClusterWithFenced } from "../brokers.ts";
import type { PlacedPartition, PlacementNode } from "./placement.ts";

/** How long to wait for the active controller. Without a quorum, no controller ever responds. */
const CONTROLLER_MS_MAX = 5_000;

export interface PartitionId {
  readonly topic: string;
  readonly partition: number;
}

export const partitionLabel = ({ topic, partition }: PartitionId): string =>
  `${topic}-${partition}`;

export interface ClusterNode extends PlacementNode {
  readonly host: string;
  readonly port: number;
  /** Whether the broker is unfenced, meaning that the controller receives its heartbeats. */
  readonly isUp: boolean;
}

export interface ClusterPartition extends PlacedPartition {
  /** Null if the partition has no leader. */
  readonly leader: number | null;
  readonly inSync: readonly number[];
}

/** Returns all registered brokers, including fenced ones. */
export async function readNodes(
  cluster: ClusterClient,
): Promise<{ clusterId: string; nodes: ClusterNode[] }> {
  const { clusterId, brokers } = await describeClusterWithFenced(cluster);
  const nodes = brokers.map(({ isFenced, ...broker }) => ({ ...broker, isUp: !isFenced }));
  return { clusterId, nodes };
}

/** Returns the partitions of the given topics, or of all topics, sorted by topic and index. */
export async function readPartitions(
  cluster: ClusterClient,
  names: readonly string[] | null = null,
): Promise<ClusterPartition[]> {
  const { topics } = await cluster.metadata(names);
  const byName = topics.toSorted((a, b) => a.name! < b.name! ? -1 : 1);
  return byName.flatMap(({ name, partitions }) =>
    partitions
      .toSorted((a, b) => a.partitionIndex - b.partitionIndex)
      .map(({ partitionIndex, leaderId, replicaNodes, isrNodes }) => ({
        topic: name!,
        partition: partitionIndex,
        leader: leaderId < 0 ? null : leaderId,
        replicas: replicaNodes,
        inSync: isrNodes,
      }))
  );
}

export interface OngoingReassignment extends PartitionId {
  /** Includes the adding and the removing replicas. */
  readonly replicas: number[];
  readonly adding: number[];
  readonly removing: number[];
}

/** Throws REQUEST_TIMED_OUT if there is no active controller. */
export async function listReassignments(
  cluster: ClusterClient,
  timeoutMs = CONTROLLER_MS_MAX,
): Promise<OngoingReassignment[]> {
  const request = cluster.request(ListPartitionReassignments, { topics: null });
  const response = await awaitWithTimeout(cluster.clock, timeoutMs, request);
  if (response === null) {
    throw new KafkaError("REQUEST_TIMED_OUT", "The controller did not respond");
  }
  requireNoError(response.errorCode, response.errorMessage);
  return response.topics.flatMap(({ name: topic, partitions }) =>
    partitions.map((each) => ({
      topic,
      partition: each.partitionIndex,
      replicas: [...each.replicas],
      adding: [...each.addingReplicas],
      removing: [...each.removingReplicas],
    }))
  );
}

export function byTopic<T extends PartitionId>(partitions: readonly T[]): [string, T[]][] {
  return [...Map.groupBy(partitions, ({ topic }) => topic)];
}
