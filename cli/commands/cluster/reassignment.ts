/** Runs partition reassignments and preferred leader elections. */
import { type ClusterClient, requireNoError } from "../../../client/cluster.ts";
import { ErrorCode } from "../../../protocol/errors.ts";
import { ElectLeaders } from "../../../protocol/messages/43_elect_leaders.ts";
import { AlterPartitionReassignments } from "../../../protocol/messages/45_alter_partition_reassignments.ts";
import { ListPartitionReassignments } from "../../../protocol/messages/46_list_partition_reassignments.ts";
import { pluralize } from "../../../lib/text/pluralize.ts";
import { printError, Progress } from "../../format/output.ts";
import { chunks } from "../../chunks.ts";
import type { PlacedPartition } from "./placement.ts";
import { partitionLabel, readPartitions } from "./state.ts";

const TIMEOUT_MS = 30_000;

/** Limits the request size, because the controller bounds the number of records per operation. */
const PARTITIONS_PER_REQUEST = 500;

/** The interval between checks of reassignment progress. */
const POLL_MS = 500;

const PREFERRED = 0;

const byTopic = <T extends PlacedPartition>(
  partitions: readonly T[],
) => [...Map.groupBy(partitions, ({ topic }) => topic)];

/** Returns the partitions that have a reassignment in progress. */
export async function reassigningPartitions(cluster: ClusterClient): Promise<Set<string>> {
  const response = await cluster.request(ListPartitionReassignments, { timeoutMs: TIMEOUT_MS });
  requireNoError(response.errorCode, response.errorMessage);
  return new Set(
    response.topics.flatMap(({ name: topic, partitions }) =>
      partitions.map(({ partitionIndex, replicas }) =>
        partitionLabel({ topic, partition: partitionIndex, replicas })
      )
    ),
  );
}

/** Reassigns the partitions and resolves when all reassignments have completed. */
export async function reassign(
  cluster: ClusterClient,
  partitions: readonly PlacedPartition[],
): Promise<void> {
  for (const chunk of chunks(partitions, PARTITIONS_PER_REQUEST)) {
    const response = await cluster.request(AlterPartitionReassignments, {
      timeoutMs: TIMEOUT_MS,
      topics: byTopic(chunk).map(([name, selected]) => ({
        name,
        partitions: selected.map(({ partition, replicas }) => {
          return { partitionIndex: partition, replicas: [...replicas] };
        }),
      })),
    });
    requireNoError(response.errorCode, response.errorMessage);
    for (const { partitions } of response.responses) {
      for (const { errorCode, errorMessage } of partitions) requireNoError(errorCode, errorMessage);
    }
  }
  const selected = new Set(partitions.map(partitionLabel));
  let remaining = selected.size;
  const progress = new Progress(() => `${pluralize(remaining, "partition")} left to reassign`);
  for (;;) {
    const moving = await cluster.withRetries(() => reassigningPartitions(cluster));
    remaining = selected.intersection(moving).size;
    if (remaining === 0) break;
    progress.tick();
    await new Promise((resolve) => setTimeout(resolve, POLL_MS));
  }
  progress.end();
}

/**
 * Elects the preferred replica of each partition if it is in the ISR but not the leader. Returns
 * the number of leader changes.
 */
export async function electPreferred(cluster: ClusterClient): Promise<number> {
  const partitions = await readPartitions(cluster);
  const candidates = partitions.filter(({ leader, replicas, inSync }) =>
    leader !== replicas[0] && inSync.includes(replicas[0])
  );
  let elected = 0;
  for (const chunk of chunks(candidates, PARTITIONS_PER_REQUEST)) {
    const response = await cluster.request(ElectLeaders, {
      electionType: PREFERRED,
      topicPartitions: byTopic(chunk).map(([topic, selected]) => {
        return { topic, partitions: selected.map(({ partition }) => partition) };
      }),
      timeoutMs: TIMEOUT_MS,
    });
    requireNoError(response.errorCode);
    for (const { topic, partitionResult } of response.replicaElectionResults) {
      for (const { partitionId, errorCode, errorMessage } of partitionResult) {
        if (errorCode === 0) elected++;
        else if (errorCode !== ErrorCode.ELECTION_NOT_NEEDED) {
          printError(
            `failed to elect the preferred leader of ${topic}-${partitionId}: ${errorMessage}`,
          );
        }
      }
    }
  }
  return elected;
}
