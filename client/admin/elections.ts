/** Elects partition leaders, and plans unclean elections for the partitions that have no leader. */
import { chunks } from "../../lib/collections/chunks.ts";
import { ErrorCode, errorMessage } from "../../protocol/errors.ts";
import { ElectLeaders } from "../../protocol/messages/43_elect_leaders.ts";
import { type ClusterClient, requireNoError } from "../cluster.ts";
import {
  byTopic,
  type ClusterPartition,
  type PartitionId,
  partitionLabel,
  readNodes,
} from "./reassignment/layout.ts";
import type { PartitionFailure } from "./reassignment/notices.ts";

const UNCLEAN_ELECTION = 1;
const TIMEOUT_MS = 20_000;
const PARTITIONS_PER_REQUEST = 1000;

interface ElectionOptions {
  readonly electionType: number;
  readonly timeoutMs: number;
  readonly partitionsPerRequest: number;
}

/** A partition that needs no election counts as neither elected nor failed. */
export async function requestElections(
  cluster: ClusterClient,
  partitions: readonly PartitionId[],
  { electionType, timeoutMs, partitionsPerRequest }: ElectionOptions,
): Promise<{ elected: number; failures: PartitionFailure[] }> {
  let elected = 0;
  const failures: PartitionFailure[] = [];
  for (const chunk of chunks(partitions, partitionsPerRequest)) {
    const response = await cluster.request(ElectLeaders, {
      electionType,
      topicPartitions: byTopic(chunk).map(([topic, ofTopic]) => ({
        topic,
        partitions: ofTopic.map(({ partition }) => partition),
      })),
      timeoutMs,
    });
    requireNoError(response.errorCode);
    for (const { topic, partitionResult } of response.replicaElectionResults) {
      for (const { partitionId: partition, errorCode, errorMessage: text } of partitionResult) {
        if (errorCode === ErrorCode.NONE) elected++;
        else if (errorCode !== ErrorCode.ELECTION_NOT_NEEDED) {
          failures.push({ topic, partition, error: text || errorMessage(errorCode) });
        }
      }
    }
  }
  return { elected, failures };
}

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
