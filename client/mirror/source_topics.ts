/** Reads the topics of a mirror's source, and finds out whether one was deleted. No request creates a topic. */
import { type CopiedConfigs, copiedConfigs } from "../../config/mirror/copied_configs.ts";
import { chunks } from "../../lib/collections/chunks.ts";
import { ZERO_UUID } from "../../protocol/codec/uuid.ts";
import { ErrorCode, KafkaError } from "../../protocol/errors.ts";
import { brokerMetadata } from "../admin/brokers.ts";
import { describeConfigs, topicResource } from "../admin/configs.ts";
import type { ClusterClient, TopicMetadata } from "../cluster.ts";
import { grantRemedy } from "./source_access.ts";

/** A response has about 35 configs per topic, and is decoded on the event loop. */
const TOPICS_PER_REQUEST = 100;

export interface SourceTopicConfigs extends CopiedConfigs {
  /** `message.format.version`, which Kafka 4.0 removed. */
  readonly messageFormat: string | null;
}

export type Absence = "deleted" | "recreated" | "unauthorized";

export const sourceTopicIdOf = ({ topicId }: TopicMetadata): string | null =>
  topicId === ZERO_UUID ? null : topicId;

/** If either ID is unknown, only the leaders' comparison of records can detect a recreated topic. */
export function isSameTopic(topic: TopicMetadata | undefined, id: string | null): boolean {
  if (topic?.errorCode !== ErrorCode.NONE) return false;
  return id === null || (sourceTopicIdOf(topic) ?? id) === id;
}

export function topicsByName(topics: readonly TopicMetadata[]): Map<string, TopicMetadata> {
  return new Map(topics.map((topic) => [topic.name!, topic]));
}

/** Returns the configs to copy, or the error, for each of the topics. */
export async function readSourceConfigs(
  source: ClusterClient,
  names: readonly string[],
): Promise<Map<string, SourceTopicConfigs | KafkaError>> {
  const omitted = new KafkaError("UNKNOWN_SERVER_ERROR", "the source returned no configs");
  const results = new Map<string, SourceTopicConfigs | KafkaError>(
    names.map((name) => [name, omitted]),
  );
  for (const chunk of chunks(names, TOPICS_PER_REQUEST)) {
    const described = await describeConfigs(source, chunk.map(topicResource));
    for (const { name, error, configs } of described) {
      if (error === null && configs.length === 0) continue;
      const format = configs.find((each) => each.name === "message.format.version");
      const messageFormat = format?.value ?? null;
      results.set(name, error ?? { ...copiedConfigs(name, configs), messageFormat });
    }
  }
  return results;
}

export function configErrorText(error: KafkaError): string {
  return error.errorName === "TOPIC_AUTHORIZATION_FAILED"
    ? `the source denies access to the topic's configs; ${grantRemedy("DescribeConfigs", "it")}`
    : `cannot read the topic's configs from the source: ${error.message}`;
}

function absenceOf(topic: TopicMetadata | undefined, id: string | null): Absence | null {
  if (topic?.errorCode === ErrorCode.TOPIC_AUTHORIZATION_FAILED) return "unauthorized";
  if (topic?.errorCode === ErrorCode.UNKNOWN_TOPIC_OR_PARTITION) return "deleted";
  return topic?.errorCode === ErrorCode.NONE && !isSameTopic(topic, id) ? "recreated" : null;
}

/**
 * Returns why topics, given with their IDs, are missing from a listing. A listing omits unauthorized topics, and
 * one broker may be stale, so every broker is queried by name, and all must agree. Throws if one does not respond.
 */
export async function explainAbsences(
  source: ClusterClient,
  ids: ReadonlyMap<string, string | null>,
): Promise<Map<string, Absence>> {
  const absences = new Map<string, Absence>();
  if (ids.size === 0) return absences;
  const nodes = await source.nodes();
  const responses = await Promise.all(
    nodes.map((node) => brokerMetadata(source, node, [...ids.keys()])),
  );
  // A broker that has just started lists no brokers, and a stale list may omit some.
  if (responses.some(({ brokers }) => brokers.length !== nodes.length)) return absences;
  const views = responses.map(({ topics }) => topicsByName(topics));
  for (const [name, id] of ids) {
    const [first, ...others] = views.map((view) => absenceOf(view.get(name), id));
    if (first && others.every((each) => each === first)) absences.set(name, first);
  }
  return absences;
}
