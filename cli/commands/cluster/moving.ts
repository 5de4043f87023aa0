/** Having a cluster move replicas and change leaders, and waiting until it has. */
import { type ClusterClient, requireNoError } from "../../../client/cluster.ts";
import { ErrorCode } from "../../../protocol/errors.ts";
import { ElectLeaders } from "../../../protocol/messages/43_elect_leaders.ts";
import { AlterPartitionReassignments } from "../../../protocol/messages/45_alter_partition_reassignments.ts";
import { ListPartitionReassignments } from "../../../protocol/messages/46_list_partition_reassignments.ts";
import { complain, counted, Progress } from "../../format/output.ts";
import { pieces } from "../../chunks.ts";
import type { PlacedPartition } from "./placement.ts";
import { nameOf, readPartitions } from "./state.ts";

/** How long the controller may take for an answer, in milliseconds. */
const TIMEOUT_MS = 30_000;

/** So many partitions go into a request: a controller takes no decision of any length. */
const PARTITIONS_PER_REQUEST = 500;

/** How often the cluster is asked how far it is, in milliseconds. */
const POLL_MS = 500;

const PREFERRED = 0;

const byTopic = <T extends PlacedPartition>(
  partitions: readonly T[],
) => [...Map.groupBy(partitions, ({ topic }) => topic)];

/** Partitions whose replicas are being moved. */
export async function movingPartitions(cluster: ClusterClient): Promise<Set<string>> {
  const answer = await cluster.ask(ListPartitionReassignments, { timeoutMs: TIMEOUT_MS });
  requireNoError(answer.errorCode, answer.errorMessage);
  return new Set(
    answer.topics.flatMap(({ name: topic, partitions }) =>
      partitions.map(({ partitionIndex, replicas }) =>
        nameOf({ topic, partition: partitionIndex, replicas })
      )
    ),
  );
}

/** Has the replicas moved; fulfils once all are where they are to be. */
export async function move(
  cluster: ClusterClient,
  partitions: readonly PlacedPartition[],
): Promise<void> {
  for (const piece of pieces(partitions, PARTITIONS_PER_REQUEST)) {
    const answer = await cluster.ask(AlterPartitionReassignments, {
      timeoutMs: TIMEOUT_MS,
      topics: byTopic(piece).map(([name, own]) => ({
        name,
        partitions: own.map(({ partition, replicas }) => {
          return { partitionIndex: partition, replicas: [...replicas] };
        }),
      })),
    });
    requireNoError(answer.errorCode, answer.errorMessage);
    for (const { partitions } of answer.responses) {
      for (const { errorCode, errorMessage } of partitions) requireNoError(errorCode, errorMessage);
    }
  }
  const own = new Set(partitions.map(nameOf));
  let left = own.size;
  const progress = new Progress(() => `${counted(left, "partition")} left to move`);
  for (;;) {
    const moving = await cluster.retrying(() => movingPartitions(cluster));
    left = own.intersection(moving).size;
    if (left === 0) break;
    progress.tick();
    await new Promise((resolve) => setTimeout(resolve, POLL_MS));
  }
  progress.end();
}

/** Has the first replica of each partition lead it, where another one does. Returns how many changed. */
export async function electPreferred(cluster: ClusterClient): Promise<number> {
  const partitions = await readPartitions(cluster);
  const others = partitions.filter(({ leader, replicas, inSync }) =>
    leader !== replicas[0] && inSync.includes(replicas[0])
  );
  let elected = 0;
  for (const piece of pieces(others, PARTITIONS_PER_REQUEST)) {
    const answer = await cluster.ask(ElectLeaders, {
      electionType: PREFERRED,
      topicPartitions: byTopic(piece).map(([topic, own]) => {
        return { topic, partitions: own.map(({ partition }) => partition) };
      }),
      timeoutMs: TIMEOUT_MS,
    });
    requireNoError(answer.errorCode);
    for (const { topic, partitionResult } of answer.replicaElectionResults) {
      for (const { partitionId, errorCode, errorMessage } of partitionResult) {
        if (errorCode === 0) elected++;
        else if (errorCode !== ErrorCode.ELECTION_NOT_NEEDED) {
          complain(`${topic}-${partitionId} keeps its leader: ${errorMessage}`);
        }
      }
    }
  }
  return elected;
}
