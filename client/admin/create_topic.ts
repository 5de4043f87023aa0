/** Creates a topic that a client needs, unless it exists. */
import { ErrorCode, errorMessage } from "../../protocol/errors.ts";
import { CreateTopics } from "../../protocol/messages/19_create_topics.ts";
import { type ClusterClient, requireNoError } from "../cluster.ts";

/** Shorter than the request timeout, so that the broker responds first. */
const CREATE_TIMEOUT_MS = 20_000;
const BROKER_DEFAULT = -1;

/** An omitted setting has the broker's default. */
export interface TopicSettings {
  readonly partitions?: number;
  readonly replicationFactor?: number;
  readonly configs?: Readonly<Record<string, string>>;
}

/**
 * Returns whether the topic was created, once its metadata is available. An existing topic needs no permission
 * to create it. Throws `KafkaError`.
 */
export async function createTopicIfMissing(
  cluster: ClusterClient,
  name: string,
  { partitions = BROKER_DEFAULT, replicationFactor = BROKER_DEFAULT, configs = {} }: TopicSettings,
): Promise<boolean> {
  const isCreated = await cluster.withRetries(async () => {
    if ((await cluster.metadata([name])).topics[0].errorCode === ErrorCode.NONE) return false;
    const { topics: [result] } = await cluster.request(CreateTopics, {
      topics: [{
        name,
        numPartitions: partitions,
        replicationFactor,
        configs: Object.entries(configs).map(([name, value]) => ({ name, value })),
      }],
      timeoutMs: CREATE_TIMEOUT_MS,
    });
    if (result.errorCode === ErrorCode.TOPIC_ALREADY_EXISTS) return false;
    const reason = result.errorMessage || errorMessage(result.errorCode);
    requireNoError(result.errorCode, `Failed to create topic ${name}: ${reason}`);
    return true;
  });
  await cluster.withRetries(() => cluster.topic(name));
  return isCreated;
}
