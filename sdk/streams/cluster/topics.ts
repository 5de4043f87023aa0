/** Describes, creates and validates an application's topics. */
import { configValues, describeConfigs, topicResource } from "../../../client/admin/configs.ts";
import { failedTo } from "../../../client/admin/requests.ts";
import { createTopicIfMissing } from "../../../client/admin/create_topic.ts";
import { withSupportedConfigs } from "../../../client/admin/derived_topics.ts";
import { type ClusterClient, requireNoError } from "../../../client/cluster.ts";
import { sleep } from "../../../lib/async/clock.ts";
import { derivedConfigs, type DescribedTopic } from "../../../protocol/derived_topic.ts";
import { codeOf, ErrorCode, errorMessage, KafkaError } from "../../../protocol/errors.ts";
import type { Logger } from "../api.d.ts";
import { TopologyError } from "../model/errors.ts";
import type { TopicInfo } from "./layout.ts";
import { unsupportedFeature } from "../../../client/versions/releases.ts";
import { ZERO_UUID } from "../../../protocol/codec/uuid.ts";

/** How long a broker may take to learn of a topic that exists, and of one that it creates automatically. */
const METADATA_LAG_MS = 1_500;
export const CREATION_TIMEOUT_MS = 5_000;
const METADATA_POLL_MS = 50;

/** The active segment is neither compacted nor deleted, so it must stay small. */
const SEGMENT_BYTES = 32 * 1024 * 1024;
const SEGMENT_MS = 86_400_000;

/** Records carry event time, which can be any distance from the broker's clock. Kafka has these since 3.6. */
const NO_TIMESTAMP_LIMITS = {
  "message.timestamp.before.max.ms": "9223372036854775807",
  "message.timestamp.after.max.ms": "9223372036854775807",
};

type Configs = Readonly<Record<string, string>>;

export interface InternalTopic {
  readonly name: string;
  readonly partitions: number;
  /** A compacted topic holds state. The application deletes the records of any other once it has processed them. */
  readonly isCompacted: boolean;
  /** The topics whose configs it inherits. */
  readonly sources: readonly DescribedTopic[];
}

/** The configs without which results would be incorrect. */
function requiredConfigs({ isCompacted }: InternalTopic): Configs {
  return {
    "cleanup.policy": isCompacted ? "compact" : "delete",
    "message.timestamp.type": "CreateTime",
  };
}

function retentionConfigs({ isCompacted }: InternalTopic): Configs {
  return isCompacted ? {} : { "retention.ms": "-1", "retention.bytes": "-1" };
}

/** Returns those of the topics that exist. Throws `KafkaError`. */
export async function describeTopics(
  cluster: ClusterClient,
  names: readonly string[],
  allowAutoTopicCreation = false,
): Promise<Map<string, TopicInfo>> {
  const found = new Map<string, TopicInfo>();
  if (names.length === 0) return found;
  await cluster.withRetries(async () => {
    const { topics } = await cluster.metadata(names, allowAutoTopicCreation);
    for (const { name, errorCode, topicId, partitions } of topics) {
      if (errorCode === ErrorCode.UNKNOWN_TOPIC_OR_PARTITION) continue;
      requireNoError(errorCode, `Failed to describe topic ${name}: ${errorMessage(errorCode)}`);
      // Checkpoints and stream times identify a topic by its ID.
      if (topicId === ZERO_UUID) {
        throw unsupportedFeature(`topic IDs (topic ${name} has none)`, [
          "2.8",
          ", with an inter.broker.protocol.version of at least 2.8",
        ]);
      }
      found.set(name!, { topicId, partitions: partitions.length });
    }
  });
  return found;
}

/** Like `describeTopics` for topics that should exist: it waits for a broker whose metadata is behind. */
export async function awaitTopics(
  cluster: ClusterClient,
  names: readonly string[],
  { timeoutMs = METADATA_LAG_MS, allowAutoTopicCreation = false } = {},
): Promise<Map<string, TopicInfo>> {
  // Attempts are counted instead of time, so that one pause of this process cannot use up the timeout.
  for (let waitedMs = 0;; waitedMs += METADATA_POLL_MS) {
    const found = await describeTopics(cluster, names, allowAutoTopicCreation);
    if (names.every((name) => found.has(name)) || waitedMs >= timeoutMs) return found;
    await sleep(cluster.clock, METADATA_POLL_MS);
  }
}

/** Throws `TopologyError` unless all the topics were found. */
export function requireTopics(
  role: string,
  names: readonly string[],
  found: ReadonlyMap<string, TopicInfo>,
  fix: string,
): void {
  const missing = names.filter((name) => !found.has(name));
  if (missing.length === 0) return;
  const subject = missing.length === 1
    ? `topic ${missing[0]} does`
    : `topics ${missing.join(", ")} do`;
  throw new TopologyError(`${role} ${subject} not exist. ${fix}`);
}

export function readTopicConfigs(
  cluster: ClusterClient,
  names: readonly string[],
): Promise<Map<string, Configs>> {
  return cluster.withRetries(async () => {
    const described = await describeConfigs(cluster, names.map(topicResource));
    return new Map(described.map(({ name, error, configs }) => {
      if (error === null) return [name, configValues(configs)];
      throw failedTo(`describe the configs of topic ${name}`, new KafkaError(error.errorName));
    }));
  });
}

/** Succeeds too if another instance creates the topic at the same time. */
export async function createInternalTopic(
  cluster: ClusterClient,
  topic: InternalTopic,
  replicationFactor: number | undefined,
): Promise<void> {
  const create = (configs: Configs) =>
    createTopicIfMissing(cluster, topic.name, {
      partitions: topic.partitions,
      replicationFactor,
      configs: {
        ...requiredConfigs(topic),
        ...retentionConfigs(topic),
        ...configs,
        "segment.bytes": String(Math.max(SEGMENT_BYTES, Number(configs["max.message.bytes"] ?? 0))),
        "segment.ms": String(SEGMENT_MS),
      },
    });
  await withSupportedConfigs(
    derivedConfigs("state", topic.sources),
    (inherited) =>
      create({ ...inherited, ...NO_TIMESTAMP_LIMITS }).catch((error) => {
        const isUnknown = codeOf(error) === ErrorCode.INVALID_CONFIG &&
          error.message.includes("message.timestamp.");
        if (!isUnknown) throw error;
        return create(inherited);
      }),
  );
}

/** Throws `TopologyError` if an existing internal topic would make the results incorrect. */
export function validateInternalTopic(
  topic: InternalTopic,
  { partitions }: TopicInfo,
  configs: Configs,
  logger: Logger,
): void {
  if (partitions !== topic.partitions) {
    throw new TopologyError(
      `Internal topic ${topic.name} has ${partitions} partitions, but the source topics require ` +
        `${topic.partitions}. State cannot move between partitions: call reset() to reprocess the ` +
        "input, or use a new application ID.",
    );
  }
  const differences = (expected: Configs) =>
    Object.entries(expected).filter(([name, value]) => configs[name] !== value)
      .map(([name, value]) => `${name}=${configs[name]} instead of ${value}`).join(" and ");
  const invalid = differences(requiredConfigs(topic));
  if (invalid !== "") {
    throw new TopologyError(
      `Internal topic ${topic.name} has ${invalid}, so it would lose records or their timestamps. ` +
        "Change the topic's configuration.",
    );
  }
  const risky = differences(retentionConfigs(topic));
  if (risky === "") return;
  logger.warn(`Internal topic ${topic.name} has ${risky}, so it can delete unprocessed records`);
}
