/** Applies `derivedConfigs` through the admin APIs, on Takhin or Apache Kafka. */
import {
  type CopyKind,
  derivedConfigs,
  type DescribedTopic,
  ENCRYPTION,
  INHERITED_KEYS,
  MASK_SOURCES,
  SIZE_LIMIT,
  TIERING,
  type TopicConfigs,
  UPLOAD_LAG,
  withoutConfigs,
} from "../../protocol/derived_topic.ts";
import { codeOf, ErrorCode, KafkaError } from "../../protocol/errors.ts";
import type { ClusterClient } from "../cluster.ts";
import { configValues, describeConfigs, topicResource, writeConfigs } from "./configs.ts";
import type { RequestSender } from "./requests.ts";

/**
 * The configs that a broker may reject, in the order in which they are dropped. Apache Kafka does not tier compacted
 * topics, a read-only cluster tiers none of its own, and a policy may cap the size. Encryption is never dropped.
 */
const OPTIONAL: readonly (readonly string[])[] = [[TIERING, UPLOAD_LAG], [SIZE_LIMIT], [
  MASK_SOURCES,
]];

export interface VisibleTopic extends DescribedTopic {
  /** False if the topic is missing, or if the principal lacks DescribeConfigs on it. */
  readonly isKnown: boolean;
}

/** The broker recognizes a connector's request by exactly these keys. */
const INHERITED = { keys: INHERITED_KEYS, includeSynonyms: true };

/** Unless `mayBeMissing` is set, it retries for a missing topic, because the broker's metadata may lag. */
export function describeInherited(
  cluster: ClusterClient,
  name: string,
  { mayBeMissing = false } = {},
): Promise<VisibleTopic> {
  return cluster.withRetries(async () => {
    const [{ error, configs }] = await describeConfigs(cluster, [topicResource(name)], INHERITED);
    const isUnknown = error?.errorName === "TOPIC_AUTHORIZATION_FAILED" ||
      (mayBeMissing && error?.errorName === "UNKNOWN_TOPIC_OR_PARTITION");
    if (isUnknown) return { name, overrides: {}, isKnown: false };
    if (error !== null) throw error;
    const brokerLimit = configs.find((each) => each.name === SIZE_LIMIT)?.synonyms
      .find(({ source }) => source !== "topic")?.value;
    return {
      name,
      overrides: configValues(configs, "topic"),
      defaultSizeLimit: brokerLimit ? Number(brokerLimit) : undefined,
      lacksMasking: !configs.some((each) => each.name === MASK_SOURCES),
      isKnown: true,
    };
  });
}

/** Calls `apply`, and again with fewer configs while the broker rejects optional ones. */
export async function withSupportedConfigs<T>(
  configs: TopicConfigs,
  apply: (configs: TopicConfigs) => Promise<T>,
): Promise<T> {
  try {
    return await apply(configs);
  } catch (error) {
    const isRejected = codeOf(error) === ErrorCode.INVALID_CONFIG ||
      codeOf(error) === ErrorCode.POLICY_VIOLATION;
    const present = OPTIONAL.filter(([key]) => key in configs);
    if (!isRejected || present.length === 0) throw error;
    const dropped = present.find(([key]) => String(error).includes(key)) ?? present[0];
    return await withSupportedConfigs(withoutConfigs(configs, dropped), apply);
  }
}

/**
 * Throws a retriable error if a partition's leader has not applied the topic's encryption yet, and would store
 * plaintext. A principal without DescribeConfigs cannot check this.
 */
export async function requireEncryptingLeader(
  cluster: ClusterClient,
  topic: string,
  partition: number,
): Promise<void> {
  const leader: RequestSender = {
    request: (api, body) => cluster.sendToLeader(topic, partition, api, body),
  };
  const [{ error, configs }] = await describeConfigs(leader, [topicResource(topic)], INHERITED);
  if (error?.errorName === "TOPIC_AUTHORIZATION_FAILED") return;
  if (error !== null) throw error;
  if (configs.some(({ name, value }) => name === ENCRYPTION && value === "true")) return;
  throw new KafkaError(
    "REQUEST_TIMED_OUT",
    `The leader of ${topic}-${partition} has not applied ${ENCRYPTION} yet`,
  );
}

export function awaitEncryption(cluster: ClusterClient, topic: string): Promise<void> {
  return cluster.withRetries(async () => {
    const { partitions } = await cluster.topic(topic);
    for (let i = 0; i < partitions.length; i++) await requireEncryptingLeader(cluster, topic, i);
  });
}

/** Adds the configs that an existing topic lacks. Returns them if the principal lacks AlterConfigs, and otherwise none. */
export async function inheritConfigs(
  cluster: ClusterClient,
  kind: CopyKind,
  sources: readonly DescribedTopic[],
  name: string,
): Promise<TopicConfigs> {
  const existing = await describeInherited(cluster, name);
  const missing = derivedConfigs(kind, sources, existing);
  if (!existing.isKnown) return missing;
  try {
    await withSupportedConfigs(missing, async (configs) => {
      const edits = Object.entries(configs);
      if (edits.length === 0) return;
      await cluster.withRetries(() => writeConfigs(cluster, topicResource(name), edits));
    });
  } catch (error) {
    if (codeOf(error) !== ErrorCode.TOPIC_AUTHORIZATION_FAILED) throw error;
    return missing;
  }
  if (ENCRYPTION in missing) await awaitEncryption(cluster, name);
  return {};
}
