/** Describes, expands, purges and deletes topics. */
import { Metadata } from "../../protocol/messages/03_metadata.ts";
import { DeleteTopics } from "../../protocol/messages/20_delete_topics.ts";
import { DeleteRecords } from "../../protocol/messages/21_delete_records.ts";
import { CreatePartitions } from "../../protocol/messages/37_create_partitions.ts";
import { AclOperation, type OperationName } from "../../security/acl.ts";
import { type ClusterClient, requireNoError, type TopicMetadata } from "../cluster.ts";
import {
  CHANGE_TIMEOUT_MS,
  type ChangeOptions,
  errorOf,
  type RequestSender,
  type ResourceResult,
} from "./requests.ts";

const OPERATIONS_UNKNOWN = -0x80000000;

/** Returns the named topics, or all for null. It bypasses the client's cache, and creates no topic. */
export async function topicMetadata(
  cluster: RequestSender,
  names: readonly string[] | null,
  { includeOperations = false } = {},
): Promise<TopicMetadata[]> {
  const { topics } = await cluster.request(Metadata, {
    topics: names?.map((name) => ({ name })) ?? null,
    allowAutoTopicCreation: false,
    includeTopicAuthorizedOperations: includeOperations,
  });
  return topics;
}

/** Returns null if the metadata does not include the principal's authorized operations (KIP-430). */
export function isAuthorized(topic: TopicMetadata, operation: OperationName): boolean | null {
  const bits = topic.topicAuthorizedOperations;
  return bits === OPERATIONS_UNKNOWN ? null : (bits & (1 << AclOperation[operation])) !== 0;
}

/** `count` is the new total. */
export async function createPartitions(
  cluster: ClusterClient,
  name: string,
  count: number,
  { validateOnly = false, timeoutMs = CHANGE_TIMEOUT_MS }: ChangeOptions = {},
): Promise<void> {
  const topics = [{ name, count, assignments: null }];
  const { results } = await cluster.request(CreatePartitions, { topics, timeoutMs, validateOnly });
  requireNoError(results[0].errorCode, results[0].errorMessage);
}

export async function deleteTopics(
  cluster: ClusterClient,
  topicNames: readonly string[],
  { timeoutMs = CHANGE_TIMEOUT_MS } = {},
): Promise<ResourceResult[]> {
  const topics = topicNames.map((name) => ({ name }));
  const { responses } = await cluster.request(DeleteTopics, { topics, topicNames, timeoutMs });
  return responses.map((each) => ({ name: each.name!, error: errorOf(each) }));
}

/** Deletes the records before each offset. If it throws, some of the partitions may have been purged. */
export async function deleteRecords(
  cluster: ClusterClient,
  name: string,
  offsets: readonly { readonly partition: number; readonly offset: number }[],
  { timeoutMs = CHANGE_TIMEOUT_MS } = {},
): Promise<void> {
  const offsetOf = new Map(offsets.map(({ partition, offset }) => [partition, offset]));
  const leaders = await cluster.leaders(name, [...offsetOf.keys()]);
  await Promise.all(Array.from(leaders.values(), async (led) => {
    const partitions = led.map((index) => ({
      partitionIndex: index,
      offset: offsetOf.get(index)!,
    }));
    const request = { topics: [{ name, partitions }], timeoutMs };
    const { topics } = await cluster.sendToLeader(name, led[0], DeleteRecords, request);
    for (const { errorCode } of topics[0].partitions) requireNoError(errorCode);
  }));
}
