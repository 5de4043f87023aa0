/** Controller operations for CreateTopics (19) and CreatePartitions (37). */
import { requireNoCaseCollision } from "./case_collisions.ts";
import { forEachInSteps, type Steps } from "../../lib/async/steps.ts";
import { KafkaError } from "../../protocol/errors.ts";
import { randomUuid } from "../../protocol/codec/uuid.ts";
import { type MetadataRecord, metadataRecord } from "../../protocol/metadata_records/mod.ts";
import type {
  CreateTopicsRequest,
  CreateTopicsResponse,
} from "../../protocol/messages/19_create_topics.ts";
import type {
  CreatePartitionsRequest,
  CreatePartitionsResponse,
} from "../../protocol/messages/37_create_partitions.ts";
import { CLUSTER_METADATA_TOPIC, topicNameProblem } from "../../storage/topic_partition.ts";
import { areDirectoriesAssigned, partitionRecordVersion } from "../features.ts";
import { isActive, type MetadataImage } from "../image/metadata_image.ts";
import { configChangeRecords } from "./configs.ts";
import {
  apiError,
  apiErrorOf,
  checkRecordLimit,
  type ControllerContext,
  type ControllerResult,
  type MutationQuota,
  NO_ERROR,
  UNLIMITED,
} from "./operation.ts";
import { defaultDirectory } from "../directory_ids.ts";
import { checkMirrorPartitions, requireNotImported } from "./imported_topics.ts";
import {
  checkInternalPartitions,
  requireGrowable,
  withInternalDefaults,
} from "./internal_topics.ts";
import { hasUncordonedDirectory, placeReplicas } from "./placement.ts";
import { resolveTopicConfigs } from "./topic_config_values.ts";
import { ENCRYPTION, isEncryptedByDefault } from "./topic_encryption.ts";
import { isTieredByDefault, REMOTE_STORAGE } from "./topic_tiering.ts";
import { ConfigResourceType } from "../image/metadata_image.ts";

/** Maximum number of partitions that one request may create (`MAX_PARTITIONS_PER_BATCH`). */
const PARTITIONS_PER_REQUEST_MAX = 10_000;

type CreatableTopic = CreateTopicsRequest["topics"][number];
type TopicResult = NonNullable<CreateTopicsResponse["topics"]>[number];

/** Handles CreateTopics. Each topic succeeds or fails independently. */
export function* createTopics(
  request: CreateTopicsRequest,
  context: ControllerContext,
  quota: MutationQuota = UNLIMITED,
): Steps<ControllerResult<CreateTopicsResponse>> {
  const { config } = context;
  const defaultPartitions = config.number("num.partitions");
  requirePartitionCount(request.topics, defaultPartitions);
  const nameCounts = yield* countNames(request.topics.map(({ name }) => name));
  const results: TopicResult[] = [];
  const records: MetadataRecord[] = [];
  for (const topic of request.topics) {
    yield;
    if (nameCounts.get(topic.name)! > 1 || topic.name === CLUSTER_METADATA_TOPIC) continue;
    try {
      results.push(
        yield* createTopic(withInternalDefaults(topic, context), records, context, quota),
      );
    } catch (error) {
      results.push({ name: topic.name, ...apiErrorOf(error) });
    }
  }
  for (const [name, count] of nameCounts) {
    yield;
    if (count > 1) results.push({ name, ...apiError("INVALID_REQUEST", "Duplicate topic name.") });
    else if (name === CLUSTER_METADATA_TOPIC) {
      const message = `Creation of internal topic ${CLUSTER_METADATA_TOPIC} is prohibited.`;
      results.push({ name, ...apiError("INVALID_REQUEST", message) });
    }
  }
  checkRecordLimit(records);
  return { records: request.validateOnly ? [] : records, response: { topics: results } };
}

function requirePartitionCount(topics: readonly CreatableTopic[], defaultPartitions: number): void {
  let total = 0;
  for (const { assignments, numPartitions } of topics) {
    if (assignments.length > 0) total += assignments.length;
    else total += numPartitions === -1 ? defaultPartitions : Math.max(0, numPartitions);
  }
  if (total <= PARTITIONS_PER_REQUEST_MAX) return;
  throw new KafkaError(
    "POLICY_VIOLATION",
    `Excessively large number of partitions per request. ${total} requested, the maximum is ` +
      `${PARTITIONS_PER_REQUEST_MAX}.`,
  );
}

/** Counts the occurrences of each name. */
export function* countNames(names: Iterable<string>): Steps<Map<string, number>> {
  const counts = new Map<string, number>();
  yield* forEachInSteps(names, (name) => counts.set(name, (counts.get(name) ?? 0) + 1));
  return counts;
}

/** Validates one topic and, if it is valid, appends its records to `records`. */
function* createTopic(
  topic: CreatableTopic,
  records: MetadataRecord[],
  context: ControllerContext,
  quota: MutationQuota,
): Steps<TopicResult> {
  const { image } = context;
  checkNewName(topic.name, image);
  if (context.ignoresCase) requireNoCaseCollision(topic.name, image, records);
  checkInternalPartitions(topic.name, topic.assignments.length || topic.numPartitions, context);
  checkRecordLimit(topic.configs);
  const configs = new Map<string, string>();
  const nulls = topic.configs.filter(({ value }) => value === null).map(({ name }) => name);
  if (nulls.length > 0) {
    const names = nulls.join(",");
    throw new KafkaError("INVALID_CONFIG", `Null value not supported for topic configs: ${names}`);
  }
  if (isEncryptedByDefault(topic.name, context)) configs.set(ENCRYPTION, "true");
  for (const { name, value } of topic.configs) configs.set(name, value!);
  if (isTieredByDefault(topic.name, configs, context.config)) configs.set(REMOTE_STORAGE, "true");
  const changes = new Map([...configs].map(([name, value]) => [name, { set: value }]));
  const resource = { type: ConfigResourceType.TOPIC, name: topic.name };
  const configRecords = configChangeRecords(resource, changes, [], context, true);
  const assignments = topic.assignments.length > 0
    ? manualAssignments(topic, context)
    : yield* placedAssignments(topic, context);
  quota(assignments.length);
  const topicId = randomUuid(context.random);
  records.push(
    metadataRecord("TopicRecord", 0, { name: topic.name, topicId }),
    ...configRecords,
    ...assignments.map((replicas, i) => partitionRecord(topicId, i, replicas, image)),
  );
  return {
    name: topic.name,
    topicId,
    ...NO_ERROR,
    numPartitions: assignments.length,
    replicationFactor: assignments[0].length,
    configs: resolveTopicConfigs(configs, context).map(({ name, value, source }) => ({
      name,
      value,
      readOnly: false,
      configSource: source,
      isSensitive: false,
    })),
  };
}

/** Topic names that differ only in `.` and `_` would have the same metric name. */
function collisionForm(name: string): string {
  return name.replaceAll(".", "_");
}

function checkNewName(name: string, image: MetadataImage): void {
  if (image.topicsByName.has(name)) {
    throw new KafkaError("TOPIC_ALREADY_EXISTS", `Topic '${name}' already exists.`);
  }
  const problem = topicNameProblem(name);
  if (problem !== null) {
    throw new KafkaError("INVALID_TOPIC_EXCEPTION", `Topic name is invalid: ${problem}`);
  }
  if (!/[._]/.test(name)) return;
  const form = collisionForm(name);
  for (const existing of image.topicsByName.keys()) {
    if (existing.length === name.length && collisionForm(existing) === form) {
      throw new KafkaError(
        "INVALID_TOPIC_EXCEPTION",
        `Topic '${name}' collides with existing topic: ${existing}`,
      );
    }
  }
}

function manualAssignments(topic: CreatableTopic, context: ControllerContext): number[][] {
  if (topic.replicationFactor !== -1 || topic.numPartitions !== -1) {
    const field = topic.replicationFactor !== -1 ? "replication factor" : "numPartitions";
    throw new KafkaError(
      "INVALID_REQUEST",
      `A manual partition assignment was specified, but ${field} was not set to -1.`,
    );
  }
  const assignments: number[][] = [];
  let factor: number | undefined;
  for (const { partitionIndex, brokerIds } of topic.assignments) {
    if (assignments[partitionIndex] !== undefined) {
      throw new KafkaError(
        "INVALID_REPLICA_ASSIGNMENT",
        `Found multiple manual partition assignments for partition ${partitionIndex}`,
      );
    }
    checkManualAssignment(brokerIds, factor, context.image);
    factor = brokerIds.length;
    requireActive(brokerIds, partitionIndex, context.image);
    if (partitionIndex < 0 || partitionIndex >= topic.assignments.length) {
      throw new KafkaError(
        "INVALID_REPLICA_ASSIGNMENT",
        "partitions should be a consecutive 0-based integer sequence",
      );
    }
    assignments[partitionIndex] = brokerIds;
  }
  return assignments;
}

function requireActive(
  brokerIds: readonly number[],
  partition: number,
  image: MetadataImage,
): void {
  if (brokerIds.some((id) => isActive(image, id))) return;
  throw new KafkaError(
    "INVALID_REPLICA_ASSIGNMENT",
    `All brokers specified in the manual partition assignment for partition ${partition} are ` +
      "fenced or in controlled shutdown.",
  );
}

/**
 * Validates one partition's manual assignment. Throws INVALID_REPLICA_ASSIGNMENT. Unlike in Kafka,
 * `currentReplicas` may stay on cordoned brokers, so that those can be drained one at a time.
 */
export function checkManualAssignment(
  brokerIds: readonly number[],
  replicationFactor: number | undefined,
  image: MetadataImage,
  currentReplicas: readonly number[] = [],
): void {
  const reject = (message: string): never => {
    throw new KafkaError(
      "INVALID_REPLICA_ASSIGNMENT",
      `The manual partition assignment ${message}`,
    );
  };
  if (brokerIds.length === 0) reject("includes an empty replica list.");
  for (const id of brokerIds) {
    if (!image.brokers.has(id)) reject(`includes broker ${id}, but no such broker is registered.`);
    if (!hasUncordonedDirectory(image.brokers.get(id)!) && !currentReplicas.includes(id)) {
      reject(`includes broker ${id}, but all its log directories are cordoned.`);
    }
  }
  const duplicate = brokerIds.find((id, i) => brokerIds.indexOf(id) !== i);
  if (duplicate !== undefined) reject(`includes the broker ${duplicate} more than once.`);
  if (replicationFactor !== undefined && brokerIds.length !== replicationFactor) {
    reject(
      `includes a partition with ${brokerIds.length} replica(s), but this is not consistent ` +
        `with previous partitions, which have ${replicationFactor} replica(s).`,
    );
  }
}

function* placedAssignments(
  topic: CreatableTopic,
  context: ControllerContext,
): Steps<number[][]> {
  const { image, config, random } = context;
  if (topic.replicationFactor < -1 || topic.replicationFactor === 0) {
    throw new KafkaError(
      "INVALID_REPLICATION_FACTOR",
      "Replication factor must be larger than 0, or -1 to use the default value.",
    );
  }
  if (topic.numPartitions < -1 || topic.numPartitions === 0) {
    throw new KafkaError(
      "INVALID_PARTITIONS",
      "Number of partitions was set to an invalid non-positive value.",
    );
  }
  const count = topic.numPartitions === -1 ? config.number("num.partitions") : topic.numPartitions;
  const factor = topic.replicationFactor === -1
    ? config.number("default.replication.factor")
    : topic.replicationFactor;
  const placed = yield* placeReplicas(image, count, factor, random);
  requirePlaceable(placed, factor, image);
  return placed;
}

function requirePlaceable(
  placed: readonly number[][],
  factor: number,
  image: MetadataImage,
): void {
  if (placed.every((replicas) => replicas.some((id) => isActive(image, id)))) return;
  throw new KafkaError(
    "INVALID_REPLICATION_FACTOR",
    `Unable to replicate the partition ${factor} time(s): All brokers are currently fenced ` +
      "or in controlled shutdown.",
  );
}

export function partitionRecord(
  topicId: string,
  partitionId: number,
  replicas: readonly number[],
  image: MetadataImage,
  leaderEpoch = 0,
): MetadataRecord {
  const isr = replicas.filter((id) => isActive(image, id));
  return metadataRecord("PartitionRecord", partitionRecordVersion(image), {
    partitionId,
    topicId,
    replicas,
    isr,
    leader: isr[0],
    leaderEpoch,
    partitionEpoch: 0,
    directories: areDirectoriesAssigned(image)
      ? replicas.map((id) => defaultDirectory(image, id))
      : [],
  });
}

type PartitionsTopic = CreatePartitionsRequest["topics"][number];

/** Handles CreatePartitions. Each topic succeeds or fails independently. */
export function* createPartitions(
  request: CreatePartitionsRequest,
  context: ControllerContext,
  quota: MutationQuota = UNLIMITED,
): Steps<ControllerResult<CreatePartitionsResponse>> {
  const counts = yield* countNames(request.topics.map(({ name }) => name));
  yield* requireAdditionalCount(request.topics, counts, context.image);
  const results: NonNullable<CreatePartitionsResponse["results"]>[number][] = [];
  for (const [name, count] of counts) {
    yield;
    if (count > 1) results.push({ name, ...apiError("INVALID_REQUEST", "Duplicate topic name.") });
  }
  const records: MetadataRecord[] = [];
  for (const topic of request.topics) {
    yield;
    if (counts.get(topic.name)! > 1) continue;
    try {
      records.push(...yield* addPartitions(topic, context, quota));
      results.push({ name: topic.name, ...NO_ERROR });
    } catch (error) {
      results.push({ name: topic.name, ...apiErrorOf(error) });
    }
  }
  checkRecordLimit(records);
  return { records: request.validateOnly ? [] : records, response: { results } };
}

function* requireAdditionalCount(
  topics: readonly PartitionsTopic[],
  nameCounts: ReadonlyMap<string, number>,
  image: MetadataImage,
): Steps<void> {
  let total = 0;
  for (const { name, count } of topics) {
    yield;
    const existing = image.topicsByName.get(name);
    if (existing === undefined || nameCounts.get(name)! > 1) continue;
    total += Math.max(0, count - existing.partitions.length);
  }
  if (total <= PARTITIONS_PER_REQUEST_MAX) return;
  throw new KafkaError(
    "POLICY_VIOLATION",
    `Excessively large number of additional partitions per request. ${total} requested, the ` +
      `maximum is ${PARTITIONS_PER_REQUEST_MAX}.`,
  );
}

function* addPartitions(
  topic: PartitionsTopic,
  context: ControllerContext,
  quota: MutationQuota,
): Steps<MetadataRecord[]> {
  const { image, random } = context;
  const existing = image.topicsByName.get(topic.name);
  if (existing === undefined) throw new KafkaError("UNKNOWN_TOPIC_OR_PARTITION");
  requireNotImported(topic.name, image);
  checkMirrorPartitions(topic.name, image);
  const currentCount = existing.partitions.length;
  if (topic.count <= currentCount) {
    throw new KafkaError(
      "INVALID_PARTITIONS",
      topic.count === currentCount
        ? `Topic already has ${currentCount} partition(s).`
        : `The topic ${topic.name} currently has ${currentCount} partition(s); ` +
          `${topic.count} would not be an increase.`,
    );
  }
  checkInternalPartitions(topic.name, topic.count, context);
  requireGrowable(topic.name, context);
  const additional = topic.count - currentCount;
  const factor = existing.partitions[0].replicas.length;
  if (topic.assignments !== null && topic.assignments.length !== additional) {
    throw new KafkaError(
      "INVALID_REPLICA_ASSIGNMENT",
      `Attempted to add ${additional} additional partition(s), but only ` +
        `${topic.assignments.length} assignment(s) were specified.`,
    );
  }
  quota(additional);
  let placed: number[][];
  if (topic.assignments === null) {
    placed = yield* placeReplicas(image, additional, factor, random);
    requirePlaceable(placed, factor, image);
  } else {
    placed = topic.assignments.map(({ brokerIds }, i) => {
      checkManualAssignment(brokerIds, factor, image);
      requireActive(brokerIds, currentCount + i, image);
      return brokerIds;
    });
  }
  return placed.map((replicas, i) =>
    partitionRecord(existing.id, currentCount + i, replicas, image)
  );
}
