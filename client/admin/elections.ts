/** Sends ElectLeaders requests for any number of partitions. */
import { chunks } from "../../lib/collections/chunks.ts";
import { ErrorCode, errorMessage } from "../../protocol/errors.ts";
import { ElectLeaders } from "../../protocol/messages/43_elect_leaders.ts";
import { type ClusterClient, requireNoError } from "../cluster.ts";
import { byTopic, type PartitionId } from "./reassignment/layout.ts";
import type { PartitionFailure } from "./reassignment/notices.ts";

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
