/** Plans and runs unclean elections for the partitions that have no leader. */
import type { ClusterClient } from "../cluster.ts";
import { requestElections } from "./elections.ts";
import {
  type ClusterPartition,
  type PartitionId,
  partitionLabel,
  readNodes,
} from "./reassignment/layout.ts";

const UNCLEAN_ELECTION = 1;
const TIMEOUT_MS = 20_000;
const PARTITIONS_PER_REQUEST = 1000;

export interface UncleanElection extends PartitionId {
  /** The replicas on unfenced brokers. */
  readonly running: readonly number[];
  /** The other replicas. Records that only they have can be lost. */
  readonly down: readonly number[];
  /** Why the election failed, if it has. */
  error?: string;
}

export async function planUncleanElections(
  cluster: ClusterClient,
  partitions: readonly ClusterPartition[],
): Promise<UncleanElection[]> {
  const { nodes } = await readNodes(cluster);
  const up = new Set(nodes.filter(({ isUp }) => isUp).map(({ id }) => id));
  return partitions.filter(({ leader }) => leader === null).map((
    { topic, partition, replicas },
  ) => ({
    topic,
    partition,
    running: replicas.filter((id) => up.has(id)),
    down: replicas.filter((id) => !up.has(id)),
  }));
}

/** Runs the elections, and sets `error` in those that fail. */
export async function runUncleanElections(
  cluster: ClusterClient,
  elections: readonly UncleanElection[],
): Promise<void> {
  const byLabel = new Map(elections.map((each) => [partitionLabel(each), each]));
  const { failures } = await requestElections(cluster, elections, {
    electionType: UNCLEAN_ELECTION,
    timeoutMs: TIMEOUT_MS,
    partitionsPerRequest: PARTITIONS_PER_REQUEST,
  });
  for (const failure of failures) byLabel.get(partitionLabel(failure))!.error = failure.error;
}
