/** Creates and fills topics with a `ClusterClient`. Each function throws `KafkaError` on failure. */
import type { TopicSettings } from "../../client/admin/create_topic.ts";
import { type ClusterClient, requireNoError } from "../../client/cluster.ts";
import { Producer } from "../../client/producer/producer.ts";
import { Produce } from "../../protocol/messages/00_produce.ts";
import { CreateTopics } from "../../protocol/messages/19_create_topics.ts";
import type { RecordInput } from "../../protocol/records/builder.ts";

const CREATE_TIMEOUT_MS = 60_000;
const PRODUCE_TIMEOUT_MS = 10_000;
const UNSPECIFIED = -1;

/** By default, a topic has one partition and the broker's default replication factor. */
export interface TopicOptions extends TopicSettings {
  /** The replicas of each partition, leader first. It overrides both counts. */
  readonly replicas?: readonly (readonly number[])[];
}

export interface NewTopic extends TopicOptions {
  readonly name: string;
}

/** Returns the body of a CreateTopics request. */
export function createTopicsRequest(topics: readonly NewTopic[], timeoutMs = CREATE_TIMEOUT_MS) {
  return {
    topics: topics.map(({ name, partitions = 1, replicationFactor, replicas, configs = {} }) => ({
      name,
      numPartitions: replicas === undefined ? partitions : UNSPECIFIED,
      replicationFactor: replicas === undefined ? replicationFactor ?? UNSPECIFIED : UNSPECIFIED,
      assignments: (replicas ?? []).map((brokerIds, i) => ({ partitionIndex: i, brokerIds })),
      configs: Object.entries(configs).map(([name, value]) => ({ name, value })),
    })),
    timeoutMs,
  };
}

export async function addTopics(client: ClusterClient, topics: readonly NewTopic[]): Promise<void> {
  const response = await client.request(CreateTopics, createTopicsRequest(topics));
  for (const { errorCode, errorMessage } of response.topics) {
    requireNoError(errorCode, errorMessage);
  }
}

export function addTopic(
  client: ClusterClient,
  name: string,
  options?: TopicOptions,
): Promise<void> {
  return addTopics(client, [{ ...options, name }]);
}

/** Produces each record to its own partition, or else to `partition`, or else by its key. */
export async function produceRecords(
  client: ClusterClient,
  topic: string,
  records: Iterable<RecordInput & { readonly partition?: number }>,
  partition?: number,
): Promise<void> {
  const producer = new Producer(client, { topic });
  await producer.start();
  for (const record of records) await producer.send(record, record.partition ?? partition);
  await producer.flush();
}

/** Sends an encoded batch to the leader of partition `index`, with retries. */
export function produceToLeader(
  client: ClusterClient,
  name: string,
  index: number,
  records: Uint8Array,
): Promise<void> {
  return client.withRetries(async () => {
    const { topicId } = await client.topic(name);
    const { responses } = await client.sendToLeader(name, index, Produce, {
      acks: -1,
      timeoutMs: PRODUCE_TIMEOUT_MS,
      topicData: [{ name, topicId, partitionData: [{ index, records }] }],
    });
    requireNoError(responses[0].partitionResponses[0].errorCode);
  });
}
