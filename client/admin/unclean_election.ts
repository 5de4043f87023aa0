/** Plans and runs unclean elections for the partitions that have no leader. */
import { ErrorCode, errorMessage } from "../../protocol/errors.ts";
import { ElectLeaders } from "../../protocol/messages/43_elect_leaders.ts";
import { type ClusterClient, requireNoError } from "../cluster.ts";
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
  for (let from = 0; from < elections.length; from += PARTITIONS_PER_REQUEST) {
    const byTopic = Map.groupBy(
      elections.slice(from, from + PARTITIONS_PER_REQUEST),
      ({ topic }) => topic,
    );
    const response = await cluster.request(ElectLeaders, {
      electionType: UNCLEAN_ELECTION,
      topicPartitions: Array.from(byTopic, ([topic, ofTopic]) => ({
        topic,
        partitions: ofTopic.map(({ partition }) => partition),
      })),
      timeoutMs: TIMEOUT_MS,
    });
    requireNoError(response.errorCode);
    for (const { topic, partitionResult } of response.replicaElectionResults) {
      for (const { partitionId: partition, errorCode, errorMessage: text } of partitionResult) {
        if (errorCode === ErrorCode.NONE || errorCode === ErrorCode.ELECTION_NOT_NEEDED) continue;
        byLabel.get(partitionLabel({ topic, partition }))!.error = text || errorMessage(errorCode);
      }
    }
  }
}
