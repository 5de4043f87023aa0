/** Creates topics. It is separate from `topics.ts`, whose other messages `takhin/queue` must not bundle. */
import { ErrorCode } from "../../protocol/errors.ts";
import { CreateTopics } from "../../protocol/messages/19_create_topics.ts";
import type { ClusterClient } from "../cluster.ts";
import {
  CHANGE_TIMEOUT_MS,
  type ChangeOptions,
  errorOf,
  failedTo,
  type ResourceResult,
} from "./requests.ts";

/** Shorter than the request timeout, so that the broker responds first. */
const CREATE_TIMEOUT_MS = 20_000;
const BROKER_DEFAULT = -1;

/** An omitted setting has the broker's default. */
export interface TopicSettings {
  readonly partitions?: number;
  readonly replicationFactor?: number;
  readonly configs?: Readonly<Record<string, string>>;
}

export interface TopicDefinition extends Omit<TopicSettings, "configs"> {
  readonly name: string;
  readonly configs?: readonly (readonly [name: string, value: string | null])[];
  /** An alternative to `partitions` and `replicationFactor`. */
  readonly assignments?: readonly { partitionIndex: number; brokerIds: readonly number[] }[];
}

/** The numbers are -1 if the principal lacks DescribeConfigs on the topic. */
export interface CreatedTopic extends ResourceResult {
  readonly id: string;
  readonly partitions: number;
  readonly replicationFactor: number;
}

export async function createTopics(
  cluster: ClusterClient,
  definitions: readonly TopicDefinition[],
  { validateOnly = false, timeoutMs = CHANGE_TIMEOUT_MS }: ChangeOptions = {},
): Promise<CreatedTopic[]> {
  const topics = definitions.map((topic) => ({
    name: topic.name,
    numPartitions: topic.partitions ?? BROKER_DEFAULT,
    replicationFactor: topic.replicationFactor ?? BROKER_DEFAULT,
    assignments: topic.assignments ?? [],
    configs: (topic.configs ?? []).map(([name, value]) => ({ name, value })),
  }));
  const response = await cluster.request(CreateTopics, { topics, timeoutMs, validateOnly });
  return response.topics.map((result) => {
    const { name, topicId: id, numPartitions: partitions, replicationFactor } = result;
    return { name, error: errorOf(result), id, partitions, replicationFactor };
  });
}

/**
 * Returns whether the topic was created, once its metadata is available. An existing topic needs no permission
 * to create it. Throws `KafkaError`.
 */
export async function createTopicIfMissing(
  cluster: ClusterClient,
  name: string,
  { partitions, replicationFactor, configs = {} }: TopicSettings,
): Promise<boolean> {
  const topic = { name, partitions, replicationFactor, configs: Object.entries(configs) };
  const isCreated = await cluster.withRetries(async () => {
    if ((await cluster.metadata([name])).topics[0].errorCode === ErrorCode.NONE) return false;
    const [{ error }] = await createTopics(cluster, [topic], { timeoutMs: CREATE_TIMEOUT_MS });
    if (error === null || error.errorName === "TOPIC_ALREADY_EXISTS") return error === null;
    throw failedTo(`create topic ${name}`, error);
  });
  await cluster.withRetries(() => cluster.topic(name));
  return isCreated;
}
