/**
 * Controller operations for IncrementalAlterConfigs (44) and AlterConfigs (33). The target broker
 * has already validated its own dynamic configs.
 */
import { checkClientMetricsConfigs } from "../../config/client_metrics_config.ts";
import { checkGroupConfigs } from "../../config/group_config.ts";
import { brokerConfigKey } from "../../config/broker_config.ts";
import { isMirrorKey, MIRROR_SETTING_KEYS, withoutMirrorKeys } from "../../config/mirror/keys.ts";
import { checkTopicConfigs, topicConfigKey } from "../../config/topic/topic_config.ts";
import { listOf } from "../../config/parse.ts";
import { USED_SCHEMA_IDS } from "../../config/used_schema_ids.ts";
import { mapInSteps, type Steps } from "../../lib/async/steps.ts";
import { KafkaError } from "../../protocol/errors.ts";
import { type MetadataRecord, metadataRecord } from "../../protocol/metadata_records/mod.ts";
import { FINISH_MIGRATION } from "../../protocol/node_report.ts";
import { topicNameProblem } from "../../storage/topic_partition.ts";
import { mirrorConfigsOf } from "../image/mirror_topics.ts";
import { ENCRYPTION, encryptionProblem, isEncryptedByDefault } from "./topic_encryption.ts";
import { isCordoningSupported, isElrEnabled } from "../features.ts";
import { ConfigResourceType, configsOf } from "../image/metadata_image.ts";
import { isSchemasTopic } from "../image/used_schema_ids.ts";
import { finishMigrationRecords } from "../mixed/migration.ts";
import { requireKafkaCanHonor } from "../mixed/rules.ts";
import {
  type ApiError,
  apiErrorOf,
  checkRecordLimit,
  type ControllerContext,
  type ControllerResult,
  NO_ERROR,
} from "./operation.ts";
import { checkMirrorConfig, checkReadOnlyTopic } from "./imported_topics.ts";
import { internalConfigValue, usedIdsChangeRecord } from "./internal_topics.ts";
import { minIsrChangeRecords } from "./min_isr/change.ts";
import { checkDefaultPolicy, checkInternalTiering, isRetainedIfOmitted } from "./topic_tiering.ts";

/** An operation on one config key. */
export type ConfigOperation =
  | { readonly set: string }
  | { readonly delete: true }
  | { readonly append: string }
  | { readonly subtract: string };

export interface ConfigResource {
  readonly type: number;
  readonly name: string;
}

/** The operations requested for one resource, by key. */
export interface ResourceChange {
  readonly resource: ConfigResource;
  readonly operations: ReadonlyMap<string, ConfigOperation>;
}

export interface ResourceResult extends ApiError {
  readonly resource: ConfigResource;
}

/** ConfigRecord values are limited to an int16 length. */
const VALUE_BYTES_MAX = 32767;
const MIN_ISR = "min.insync.replicas";
export const CORDONED_LOG_DIRS = "cordoned.log.dirs";

/** Whether `cluster/mirror/alter_mirror.ts` handles the change. No other change can write a mirror key. */
export function isMirrorChange({ resource, operations }: ResourceChange): boolean {
  return (resource.type === ConfigResourceType.TOPIC || isClusterWide(resource)) &&
    operations.size > 0 && [...operations.keys()].every(isMirrorKey);
}

function isClusterWide({ type, name }: ConfigResource): boolean {
  return type === ConfigResourceType.BROKER && name === "";
}

/** A tool may write back the settings that it has described. Credentials are never compared. */
function requireUnchangedMirrorKey(
  resource: ConfigResource,
  name: string,
  value: string | null,
  { image }: ControllerContext,
): void {
  const isSetting = isClusterWide(resource) && MIRROR_SETTING_KEYS.includes(name);
  if (isSetting && mirrorConfigsOf(image).get(name) === value) return;
  throw new KafkaError(
    "INVALID_CONFIG",
    `Cannot change ${name} with this request. Use the \`takhin mirror\` commands.`,
  );
}

/** Handles IncrementalAlterConfigs. Each resource succeeds or fails independently. */
export function incrementalAlterConfigs(
  changes: readonly ResourceChange[],
  context: ControllerContext,
): Steps<ControllerResult<ResourceResult[]>> {
  return alterResources(
    changes,
    context,
    ({ resource, operations }) => configChangeRecords(resource, operations, [], context, false),
  );
}

/** Handles AlterConfigs, which replaces all configs of a resource: omitted keys are deleted. */
export function legacyAlterConfigs(
  changes: readonly ResourceChange[],
  context: ControllerContext,
): Steps<ControllerResult<ResourceResult[]>> {
  return alterResources(changes, context, ({ resource, operations }) => {
    const existing = configsOf(context.image, resource.type, resource.name);
    const removed = [...existing.keys()].filter((name) =>
      !operations.has(name) && !isMirrorKey(name) &&
      !isRetainedIfOmitted(name, operations, context.config)
    );
    return configChangeRecords(resource, operations, removed, context, false);
  });
}

function* alterResources(
  changes: readonly ResourceChange[],
  context: ControllerContext,
  alterResource: (change: ResourceChange) => MetadataRecord[],
): Steps<ControllerResult<ResourceResult[]>> {
  const records: MetadataRecord[] = [];
  const response = yield* mapInSteps(changes, (change): ResourceResult => {
    try {
      records.push(...alterResource(change));
      return { resource: change.resource, ...NO_ERROR };
    } catch (error) {
      return { resource: change.resource, ...apiErrorOf(error) };
    }
  });
  checkRecordLimit(records);
  // Like the records of a fenced broker, these are bounded by the number of partitions.
  return { records: records.concat(yield* minIsrChangeRecords(records, context)), response };
}

/**
 * Returns the records for one resource. Throws `KafkaError` or `ConfigError` if the change or the
 * resulting configuration is invalid. `isNew` is true for a topic that is being created.
 */
export function configChangeRecords(
  resource: ConfigResource,
  operations: ReadonlyMap<string, ConfigOperation>,
  removed: readonly string[],
  context: ControllerContext,
  isNew: boolean,
): MetadataRecord[] {
  const existing = configsOf(context.image, resource.type, resource.name);
  const all = withoutMirrorKeys(existing);
  const records: MetadataRecord[] = [];
  const put = (name: string, requested: string | null) => {
    // Declarative tools remove the configs that they did not set, which must not end encryption.
    const isReset = requested === null && name === ENCRYPTION &&
      resource.type === ConfigResourceType.TOPIC;
    if (isReset && isEncryptedByDefault(resource.name, context)) {
      if (existing.get(name) === "true") return;
      requested = "true";
    }
    const value = resource.type === ConfigResourceType.TOPIC
      ? internalConfigValue(resource.name, name, requested, context)
      : requested;
    checkAllowed(resource, name, value, context);
    if (value === null) all.delete(name);
    else all.set(name, value);
    const { type: resourceType, name: resourceName } = resource;
    records.push(metadataRecord("ConfigRecord", 0, { resourceType, resourceName, name, value }));
  };
  for (const [name, operation] of operations) {
    const current = existing.get(name) ?? null;
    const value = valueAfter(resource, name, current, operation);
    if (isMirrorKey(name)) {
      requireUnchangedMirrorKey(resource, name, value, context);
      continue;
    }
    if (name === USED_SCHEMA_IDS && isSchemasTopic(resource.type, resource.name)) {
      records.push(usedIdsChangeRecord(value, context.image));
      continue;
    }
    if (name === FINISH_MIGRATION && isClusterWide(resource)) {
      checkAllowed(resource, name, value, context);
      if (value === "true") records.push(...finishMigrationRecords(context.image));
      continue;
    }
    // Broker configs are written even if unchanged, because the record makes the broker reload
    // files.
    const changes = value !== current || resource.type === ConfigResourceType.BROKER;
    if (changes) put(name, value);
  }
  for (const name of removed) put(name, null);
  if (resource.type === ConfigResourceType.TOPIC) {
    checkReadOnlyTopic(resource.name, all, context.image);
  }
  validateConfigs(resource, all, existing, context);
  if (!isNew) requireExists(resource, context);
  return records;
}

function checkAllowed(
  resource: ConfigResource,
  name: string,
  value: string | null,
  { image, config, migration }: ControllerContext,
): void {
  requireKafkaCanHonor(resource.type, name, value, { image, migration });
  const reject = (message: string): never => {
    throw new KafkaError("INVALID_CONFIG", message);
  };
  if (resource.type === ConfigResourceType.TOPIC) checkMirrorConfig(resource.name, name, image);
  const isBrokerResource = resource.type === ConfigResourceType.BROKER;
  if (name === MIN_ISR && isBrokerResource && isElrEnabled(image)) {
    if (resource.name !== "") {
      reject(`Broker-level ${MIN_ISR} cannot be altered while ELR is enabled.`);
    }
    if (value === null) reject(`Cluster-level ${MIN_ISR} cannot be removed while ELR is enabled.`);
  }
  if (name === CORDONED_LOG_DIRS && isBrokerResource && !isCordoningSupported(image)) {
    reject(
      `The ${CORDONED_LOG_DIRS} configuration value cannot be set because it requires ` +
        "metadata.version >= 4.3-IV0",
    );
  }
  if (name === ENCRYPTION && resource.type === ConfigResourceType.TOPIC && value !== null) {
    const problem = encryptionProblem(resource.name, value, config);
    if (problem !== null) reject(problem);
  }
  if (value !== null && new TextEncoder().encode(value).length > VALUE_BYTES_MAX) {
    reject(
      "The configuration value cannot be added because it exceeds the maximum value size of " +
        `${VALUE_BYTES_MAX} bytes.`,
    );
  }
}

function keyOf({ type }: ConfigResource, name: string) {
  if (type === ConfigResourceType.TOPIC) return topicConfigKey(name);
  if (type === ConfigResourceType.BROKER) return brokerConfigKey(name);
  return undefined;
}

function valueAfter(
  resource: ConfigResource,
  name: string,
  current: string | null,
  operation: ConfigOperation,
): string | null {
  if ("set" in operation) return operation.set;
  if ("delete" in operation) return null;
  const key = keyOf(resource, name);
  if (key?.type !== "list") {
    throw new KafkaError(
      "INVALID_CONFIG",
      `Can't ${"append" in operation ? "APPEND" : "SUBTRACT"} to key ${name} because its type ` +
        "is not LIST.",
    );
  }
  const fallback = typeof key.default === "string" ? key.default : "";
  const values = listOf(current ?? fallback).filter((value) => value !== "");
  if ("append" in operation) {
    for (const value of operation.append.split(",")) {
      if (!values.includes(value)) values.push(value);
    }
  } else {
    for (const value of operation.subtract.split(",")) {
      const at = values.indexOf(value);
      if (at >= 0) values.splice(at, 1);
    }
  }
  return values.join(",");
}

function validateConfigs(
  { type, name }: ConfigResource,
  all: ReadonlyMap<string, string>,
  existing: ReadonlyMap<string, string>,
  context: ControllerContext,
): void {
  const { config } = context;
  switch (type) {
    case ConfigResourceType.TOPIC:
      requireTopicName(name);
      checkInternalTiering(name, all, existing, config);
      return checkTopicConfigs(all, existing, config);
    case ConfigResourceType.BROKER:
      requireBrokerName(name);
      return checkDefaultPolicy(all, existing, context);
    case ConfigResourceType.CLIENT_METRICS:
      if (name === "") invalidRequest("Subscription name can't be empty");
      return checkClientMetricsConfigs(all);
    case ConfigResourceType.GROUP:
      if (name === "") invalidRequest("Default group resources are not allowed.");
      return checkGroupConfigs(all, config);
    default:
      invalidRequest(`Unknown resource type ${type}`);
  }
}

function invalidRequest(message: string): never {
  throw new KafkaError("INVALID_REQUEST", message);
}

function requireTopicName(name: string): void {
  if (name === "") invalidRequest("Default topic resources are not allowed.");
  const problem = topicNameProblem(name);
  if (problem === null) return;
  throw new KafkaError("INVALID_TOPIC_EXCEPTION", `Topic name is invalid: ${problem}`);
}

function requireBrokerName(name: string): void {
  if (name === "") return;
  const id = Number(name);
  if (!/^[+-]?\d+$/.test(name) || id > 0x7fffffff) {
    invalidRequest("Unable to parse broker name as a base 10 number.");
  }
  if (id < 0) invalidRequest("Invalid negative broker ID.");
}

/**
 * Topics and brokers must exist to have configs; groups and client metrics subscriptions need not.
 */
function requireExists({ type, name }: ConfigResource, { image, nodeId }: ControllerContext): void {
  if (type === ConfigResourceType.TOPIC && !image.topicsByName.has(name)) {
    throw new KafkaError("UNKNOWN_TOPIC_OR_PARTITION", `The topic '${name}' does not exist.`);
  }
  if (type !== ConfigResourceType.BROKER || name === "") return;
  const id = Number(name);
  if (id === nodeId || image.brokers.has(id) || image.controllers.has(id)) return;
  throw new KafkaError("BROKER_ID_NOT_REGISTERED", `No node with id ${id} found.`);
}
