/** The controller's rules for requests that create or change an internal topic (ADR 22). */
import {
  CLEANUP_POLICY,
  findInternalTopic,
  type InternalTopic,
  isSafePolicy,
  LIFT_PROTECTION,
  PROTECT_INTERNAL_TOPICS,
  protectionReason,
  SHARE_GROUP_STATE_TOPIC,
} from "../../config/internal_topics.ts";
import {
  NO_USED_IDS,
  parseUsedIds,
  raiseUsedIds,
  USED_SCHEMA_IDS,
  usedIdsAfterDeletion,
} from "../../config/used_schema_ids.ts";
import { pluralize } from "../../lib/text/pluralize.ts";
import { KafkaError } from "../../protocol/errors.ts";
import type { CreateTopicsRequest } from "../../protocol/messages/19_create_topics.ts";
import type { MetadataRecord } from "../../protocol/metadata_records/mod.ts";
import type { MetadataImage } from "../image/metadata_image.ts";
import { firstSchemaIdOf, usedSchemaIdsOf, usedSchemaIdsRecord } from "../image/used_schema_ids.ts";
import type { ControllerContext } from "./operation.ts";

type CreatableTopic = CreateTopicsRequest["topics"][number];

const UNSPECIFIED = -1;
const UNLIMITED = "-1";
const RETENTION_KEYS: readonly string[] = ["retention.ms", "retention.bytes"];

/** Throws POLICY_VIOLATION if the topic's records must not be deleted. */
export function requireUnprotected(name: string, { config }: ControllerContext): void {
  const reason = protectionReason(name, config);
  if (reason !== null) throw new KafkaError("POLICY_VIOLATION", reason);
}

/** Completes a request for an internal topic from the table instead of the broker's topic defaults. */
export function withInternalDefaults(
  topic: CreatableTopic,
  { config, image }: ControllerContext,
): CreatableTopic {
  const internal = findInternalTopic(topic.name, config);
  if (internal === undefined) return topic;
  const configs = topic.configs.some(({ name }) => name === CLEANUP_POLICY)
    ? topic.configs
    : [...topic.configs, { name: CLEANUP_POLICY, value: internal.cleanupPolicy }];
  if (topic.assignments.length > 0) return { ...topic, configs };
  const defaults = internal.defaults(config);
  // A dedicated controller's default may exceed the number of brokers.
  const replicas = Math.max(
    Math.min(defaults.replicationFactor, image.brokers.size),
    config.number("default.replication.factor"),
  );
  return {
    ...topic,
    configs,
    numPartitions: topic.numPartitions === UNSPECIFIED ? defaults.partitions : topic.numPartitions,
    replicationFactor: topic.replicationFactor === UNSPECIFIED ? replicas : topic.replicationFactor,
  };
}

/** Throws INVALID_PARTITIONS if the topic must not have this many partitions. */
export function checkInternalPartitions(
  name: string,
  count: number,
  { config }: ControllerContext,
): void {
  const internal = findInternalTopic(name, config);
  if (!internal?.hasFixedPartitions) return;
  const { partitions } = internal.defaults(config);
  if (count < 1 || count === partitions) return;
  throw new KafkaError(
    "INVALID_PARTITIONS",
    `The internal topic ${name} must have exactly ${
      pluralize(partitions, "partition")
    }, not ${count}.`,
  );
}

/** Throws POLICY_VIOLATION if the topic's state would no longer be found with more partitions. */
export function requireGrowable(name: string, { config }: ControllerContext): void {
  const internal = findInternalTopic(name, config);
  if (!internal?.isCoordinatorTopic || !config.boolean(PROTECT_INTERNAL_TOPICS)) return;
  throw new KafkaError(
    "POLICY_VIOLATION",
    `${name} is an internal topic, whose records are found by its partition count. If that ` +
      `changes, ${internal.ifDeleted}. ${LIFT_PROTECTION}`,
  );
}

/**
 * The value to store if a request sets a topic config, or removes it (null). Removing an internal
 * topic's policy restores the required one. Throws INVALID_CONFIG for an unsafe policy, except for
 * the coordinators' topics: Kafka accepts that request, so the nodes repair the topic afterward.
 */
export function internalConfigValue(
  topic: string,
  key: string,
  value: string | null,
  context: ControllerContext,
): string | null {
  const { config } = context;
  // This is the only topic with state that retention can delete; the others are compacted.
  if (topic === SHARE_GROUP_STATE_TOPIC && RETENTION_KEYS.includes(key)) {
    if (value === null) return protectionReason(topic, config) === null ? null : UNLIMITED;
    if (value.trim() !== UNLIMITED) requireUnprotected(topic, context);
  }
  const internal = key === CLEANUP_POLICY ? findInternalTopic(topic, config) : undefined;
  if (internal === undefined) return value;
  if (value === null) return internal.cleanupPolicy;
  if (internal.isCoordinatorTopic || isSafePolicy(internal, value)) return value;
  throw new KafkaError("INVALID_CONFIG", unsafePolicyMessage(topic, internal, value));
}

function unsafePolicyMessage(topic: string, { cleanupPolicy }: InternalTopic, value: string) {
  return `The internal topic ${topic} requires ${CLEANUP_POLICY}=${cleanupPolicy}, ` +
    `not "${value}". Omit the config or use that value.`;
}

/** A value only raises the IDs, because registries write concurrently. Null resets them. */
export function usedIdsChangeRecord(value: string | null, image: MetadataImage): MetadataRecord {
  if (value === null) return usedSchemaIdsRecord(NO_USED_IDS);
  const ids = parseUsedIds(value);
  if (ids !== null) return usedSchemaIdsRecord(raiseUsedIds(usedSchemaIdsOf(image), ids));
  throw new KafkaError("INVALID_CONFIG", `Only the schema registry sets ${USED_SCHEMA_IDS}.`);
}

/** Must be in the batch that deletes `_schemas`. */
export function schemasDeletionRecord(image: MetadataImage): MetadataRecord {
  return usedSchemaIdsRecord(usedIdsAfterDeletion(usedSchemaIdsOf(image), firstSchemaIdOf(image)));
}
