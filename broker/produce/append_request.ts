/**
 * Appends the records of a Produce request partition by partition, with the checks that Kafka
 * performs outside the log.
 */
import { DivergedLogError } from "../../cluster/replicas/partition_tier.ts";
import { DiskFullError } from "../../cluster/disk_pressure/disk_pressure.ts";
import { type MetadataImage, partitionOf } from "../../cluster/image/metadata_image.ts";
import { ReadOnlyTopicError } from "../../cluster/replicas/imported_log.ts";
import type { Partition } from "../../cluster/replicas/partition.ts";
import { CONNECT_CONFIGS_TOPIC, SCHEMAS_TOPIC } from "../../config/internal_topics.ts";
import { filterInSteps, mapInSteps, setInSteps, type Steps } from "../../lib/async/steps.ts";
import type { TopicTraffic } from "../../metrics/topic_traffic.ts";
import { codeOf, ErrorCode, type ErrorName, KafkaError } from "../../protocol/errors.ts";
import type { ProduceRequest, ProduceResponse } from "../../protocol/messages/00_produce.ts";
import { ZERO_UUID } from "../../protocol/codec/uuid.ts";
import { isPreMirrorProducerError } from "../../protocol/pre_mirror_producer.ts";
import { BatchView, CorruptBatchError, MAGIC_V2 } from "../../protocol/records/batch.ts";
import { Compression, MAX_COMPRESSION_ID } from "../../protocol/records/compression/compression.ts";
import type { PreparedBatch } from "../../storage/log/log_appending.ts";
import { RecordValidationError } from "../../storage/log/record_validator.ts";
import { boundedTopicName, isInternalTopic } from "../../storage/topic_partition.ts";
import type { RequestContext } from "../dispatch/api_handler.ts";
import type { WaitingSteps } from "../dispatch/incremental.ts";
import { CloseConnectionError } from "../network/connection.ts";
import { isReservedTopic } from "../authorization/connect_topics.ts";
import type { Write } from "./acknowledgment.ts";
import { prepareBatch } from "./offloading.ts";
import type { PartitionRecords, Verification, Verifications } from "./partition_records.ts";

/** The first Produce version that allows zstd (KIP-110). */
const ZSTD_VERSION = 7;
/** The first Produce version that identifies topics by ID. */
const TOPIC_IDS_VERSION = 13;

/** The client ID with which admin tools may write to internal topics. */
const ADMIN_CLIENT_ID = "__admin_client";

/** Admin requests of the HTTP services write to these topics, so they may use the disk reserve. */
const ADMIN_TOPICS: ReadonlySet<string> = new Set([SCHEMAS_TOPIC, CONNECT_CONFIGS_TOPIC]);

/** Duplicates among this many partitions are found without yielding. */
const UNPACED_PARTITIONS_MAX = 1000;

/**
 * A request with more partitions writes each log as part of its steps. A write can cost many times as much as an
 * append, so the writes that follow one step would otherwise block the event loop.
 */
const DEFERRED_WRITES_MAX = 256;

/** The same limit for idle logs, whose writes cost the most and are unlikely to be shared with another request. */
const DEFERRED_IDLE_WRITES_MAX = 16;

const NO_RECORDS = new Uint8Array(0);

type TopicResponse = NonNullable<ProduceResponse["responses"]>[number];
export type PartitionResponse = NonNullable<TopicResponse["partitionResponses"]>[number];

/** The result for one partition of the request. */
export interface PartitionAppend {
  readonly topic: string;
  readonly topicId: string;
  readonly response: PartitionResponse;
  /** The write to acknowledge, or null if nothing was appended. */
  readonly appended: Write | null;
}

/**
 * Expected errors, whose responses have only the error code. Other responses include the log start
 * offset.
 */
const EXPECTED_ERRORS: ReadonlySet<ErrorName> = new Set([
  "UNKNOWN_TOPIC_OR_PARTITION",
  "NOT_LEADER_OR_FOLLOWER",
  "MESSAGE_TOO_LARGE",
  "RECORD_LIST_TOO_LARGE",
  "CORRUPT_MESSAGE",
  "KAFKA_STORAGE_ERROR",
  "UNKNOWN_TOPIC_ID",
]);

/**
 * Throws `KafkaError` to reject the whole request if it has a corrupt batch, or transactional
 * records without a transactional ID. Null records have no error response, so they close the
 * connection.
 */
export function checkWholeRequest({ topicData, transactionalId }: ProduceRequest): void {
  for (const { partitionData } of topicData) {
    for (const { records } of partitionData) {
      if (records === null) throw new CloseConnectionError("Produce request has null records");
    }
  }
  for (const { partitionData } of topicData) {
    for (const { records } of partitionData) {
      const batch = new BatchView(records!);
      if (completeBatchSize(batch) < 0 || batch.magic !== MAGIC_V2 || !batch.isTransactional) {
        continue;
      }
      if (transactionalId !== null) return;
      throw new KafkaError("TRANSACTIONAL_ID_AUTHORIZATION_FAILED");
    }
  }
}

function completeBatchSize(batch: BatchView): number {
  try {
    return batch.sizeIfComplete();
  } catch (error) {
    if (!(error instanceof CorruptBatchError)) throw error;
    throw new KafkaError("CORRUPT_MESSAGE", error.message);
  }
}

/** A partition's records must be one batch of magic 2 (`ProduceRequest.validateRecords`). */
function requireOneBatch(records: Uint8Array, version: number): BatchView {
  const batch = new BatchView(records);
  const size = completeBatchSize(batch);
  if (size < 0) {
    throw new KafkaError(
      "INVALID_RECORD",
      "Produce requests must have at least one record batch per partition",
    );
  }
  if (batch.magic !== MAGIC_V2) {
    throw new KafkaError(
      "INVALID_RECORD",
      "Produce requests are only allowed to contain record batches with magic version 2, got " +
        `${batch.magic}`,
    );
  }
  if (version < ZSTD_VERSION) {
    if (batch.compression === Compression.ZSTD) {
      throw new KafkaError("UNSUPPORTED_COMPRESSION_TYPE");
    }
    if (batch.compression > MAX_COMPRESSION_ID) throw new KafkaError("UNKNOWN_SERVER_ERROR");
  }
  if (completeBatchSize(batch.moveTo(size)) >= 0) {
    throw new KafkaError(
      "INVALID_RECORD",
      "Produce requests are only allowed to contain exactly one record batch per partition",
    );
  }
  return batch.moveTo(0);
}

/** The response for a partition to which nothing was appended. */
export function errorResponse(index: number, errorCode: number): PartitionResponse {
  return { index, errorCode, baseOffset: -1 };
}

/**
 * Appends all records and returns a result per partition. If a partition is listed twice, the last
 * entry is appended. As in Kafka, a rejection of any entry is reported even if another was
 * appended.
 */
export function* appendAll(
  requested: readonly PartitionRecords[],
  verified: Verifications,
  request: ProduceRequest,
  context: RequestContext,
): WaitingSteps<PartitionAppend[]> {
  const accepted = requested.filter(({ rejection }) => rejection === ErrorCode.NONE);
  const appends: PartitionAppend[] = [];
  for (const each of isSmallAndDistinct(accepted) ? accepted : yield* lastPerPartition(accepted)) {
    if (appends.length > 0) yield;
    let prepared = prepareBatch(each, context);
    while (prepared instanceof Promise) {
      yield prepared;
      prepared = prepareBatch(each, context);
    }
    const append = appendPrepared(each, prepared, verified.get(each), request, context);
    appends.push(append);
    if (accepted.length <= DEFERRED_IDLE_WRITES_MAX || append.appended === null) continue;
    const { logs } = context.services;
    const { log } = append.appended.partition;
    if (accepted.length > DEFERRED_WRITES_MAX || logs.isIdle(log)) logs.writeNow(log);
  }
  if (accepted.length === requested.length) return appends;
  const rejections = yield* mapInSteps(
    yield* lastPerPartition(requested.filter(({ rejection }) => rejection !== ErrorCode.NONE)),
    (each) => notAppended(each, errorResponse(each.index, each.rejection)),
  );
  if (appends.length === 0) return rejections;
  const keyOf = ({ topic, response }: PartitionAppend) =>
    `${boundedTopicName(topic)}/${response.index}`;
  const rejected = yield* setInSteps(rejections.values().map(keyOf));
  return (yield* filterInSteps(appends, (append) => !rejected.has(keyOf(append)))).concat(
    rejections,
  );
}

/** Appends the records of an accepted partition, immediately after `prepareBatch`, and releases them. */
export function appendPrepared(
  each: PartitionRecords,
  prepared: PreparedBatch | undefined,
  verification: Verification | undefined,
  request: ProduceRequest,
  context: RequestContext,
): PartitionAppend {
  const append = appendPartition(each, prepared, verification, request, context);
  each.task?.release();
  if (append.appended !== null) {
    context.client.activity.produced.add(append.topic, each.records.length);
  }
  each.records = NO_RECORDS;
  return append;
}

function notAppended(
  { topic = "", topicId }: PartitionRecords,
  response: PartitionResponse,
): PartitionAppend {
  return { topic, topicId, response, appended: null };
}

/** Validates all partitions before any is appended. Throws errors that fail the whole request. */
export function validatePartitions(
  { topicData }: ProduceRequest,
  { services: { image }, version }: RequestContext,
): PartitionRecords[] {
  const requested: PartitionRecords[] = [];
  for (const { name, topicId, partitionData } of topicData) {
    const topic = resolveTopicName(image, name, topicId, version);
    for (const data of partitionData) {
      requested.push(validatePartition(image, topic, topicId, data, version));
    }
  }
  requireOneProducer(requested);
  return requested;
}

/**
 * Like `validatePartitions`, for a large request. An ordinary one does not pay for the generator.
 */
export function* validatePartitionsInSteps(
  { topicData }: ProduceRequest,
  { services: { image }, version }: RequestContext,
): Steps<PartitionRecords[]> {
  const requested: PartitionRecords[] = [];
  for (const { name, topicId, partitionData } of topicData) {
    const topic = resolveTopicName(image, name, topicId, version);
    for (const data of partitionData) {
      requested.push(validatePartition(image, topic, topicId, data, version));
      yield;
    }
  }
  requireOneProducer(requested);
  return requested;
}

function validatePartition(
  image: MetadataImage,
  topic: string | undefined,
  topicId: string,
  { index, records }: ProduceRequest["topicData"][number]["partitionData"][number],
  version: number,
): PartitionRecords {
  let isTransactional = false;
  let rejection: number = ErrorCode.NONE;
  if (topic === undefined) rejection = ErrorCode.UNKNOWN_TOPIC_ID;
  else if (partitionOf(image, topic, index) === undefined) {
    rejection = ErrorCode.UNKNOWN_TOPIC_OR_PARTITION;
  } else {
    try {
      const batch = requireOneBatch(records!, version);
      isTransactional = batch.isTransactional && batch.hasProducerId;
    } catch (error) {
      rejection = codeOf(error);
      if (rejection === ErrorCode.UNKNOWN_SERVER_ERROR) throw error;
    }
  }
  return { topic, topicId, index, records: records!, isTransactional, rejection, task: null };
}

function requireOneProducer(requested: readonly PartitionRecords[]): void {
  let first: BatchView | undefined;
  for (const { isTransactional, records } of requested) {
    if (!isTransactional) continue;
    const batch = new BatchView(records);
    first ??= batch;
    if (batch.producerId === first.producerId && batch.producerEpoch === first.producerEpoch) {
      continue;
    }
    throw new KafkaError(
      "INVALID_PRODUCER_ID_MAPPING",
      "Transactional records contained more than one producer ID",
    );
  }
}

/** Whether no partition is listed twice. It is false for a large request, or one that repeats a topic. */
function isSmallAndDistinct(accepted: readonly PartitionRecords[]): boolean {
  if (accepted.length > UNPACED_PARTITIONS_MAX) return false;
  const topics = new Set<string | undefined>();
  const indexes = new Set<number>();
  for (let i = 0; i < accepted.length; i++) {
    const { topic, index } = accepted[i];
    if (i === 0 || topic !== accepted[i - 1].topic) {
      if (topics.has(topic)) return false;
      topics.add(topic);
      indexes.clear();
    }
    if (indexes.has(index)) return false;
    indexes.add(index);
  }
  return true;
}

function* lastPerPartition(
  requested: readonly PartitionRecords[],
): Steps<Iterable<PartitionRecords>> {
  const last = new Map<string, PartitionRecords>();
  for (const each of requested) {
    last.set(`${boundedTopicName(each.topic ?? each.topicId)}/${each.index}`, each);
    if (requested.length > UNPACED_PARTITIONS_MAX) yield;
  }
  return last.values();
}

function resolveTopicName(
  image: MetadataImage,
  name: string,
  topicId: string,
  version: number,
): string | undefined {
  if (topicId === ZERO_UUID) return version >= TOPIC_IDS_VERSION ? undefined : name;
  return image.topicsById.get(topicId)?.name;
}

function appendPartition(
  requested: PartitionRecords,
  prepared: PreparedBatch | undefined,
  verification: Verification | undefined,
  { acks }: ProduceRequest,
  context: RequestContext,
): PartitionAppend {
  const { services, clientId } = context;
  const { topicId, index, records } = requested;
  const topic = requested.topic!;
  const rejected = (code: number) => notAppended(requested, errorResponse(index, code));
  if (verification !== undefined && "rejection" in verification) {
    const { rejection, message: errorMessage } = verification;
    return notAppended(requested, { ...errorResponse(index, rejection), errorMessage });
  }
  if (acks < -1 || acks > 1) return rejected(ErrorCode.INVALID_REQUIRED_ACKS);
  if (isInternalTopic(topic) && clientId !== ADMIN_CLIENT_ID) {
    return rejected(ErrorCode.INVALID_TOPIC_EXCEPTION);
  }
  // Such a record would make the brokers open connections and files, even without an HTTP address.
  if (topic === CONNECT_CONFIGS_TOPIC && isReservedTopic(topic, context)) {
    return rejected(ErrorCode.TOPIC_AUTHORIZATION_FAILED);
  }
  let partition: Partition | undefined;
  try {
    partition = services.replicas.require(topic, index);
    // The topic may have been re-created under the same name while the request was waiting.
    if (topicId !== ZERO_UUID && topicId !== partition.topicId) {
      return rejected(ErrorCode.UNKNOWN_TOPIC_ID);
    }
    if (verification !== undefined && "error" in verification) throw verification.error;
    const transaction = verification && { guard: verification.guard, markerVersion: 0 };
    const pressure = ADMIN_TOPICS.has(topic) ? undefined : services.diskPressure;
    const space = pressure?.admitProduced(partition, new BatchView(records).size);
    const { unwrittenBytes } = partition.log;
    const info = partition.append(records, "client", acks, transaction, prepared);
    space?.recordAppend(partition.log.unwrittenBytes - unwrittenBytes);
    const response: PartitionResponse = {
      index,
      baseOffset: info.firstOffset,
      logAppendTimeMs: info.logAppendTimeMs,
      logStartOffset: info.logStartOffset,
    };
    const { leaderEpoch } = partition;
    const appended = { partition, endOffset: info.lastOffset + 1, leaderEpoch };
    return { topic, topicId, response, appended };
  } catch (error) {
    if (codeOf(error) === ErrorCode.UNKNOWN_SERVER_ERROR) {
      const level = error instanceof KafkaError ? "warn" : "error";
      services.logger[level]("append failed", {
        topic,
        partition: index,
        clientId,
        error: String(error),
      });
    }
    const traffic = services.counts.topics.of(topic);
    // Otherwise the partition has already counted the request.
    if (partition === undefined) traffic.recordProduceRequest();
    countFailure(error, records.length, traffic);
    return notAppended(requested, failureResponse(index, error, partition));
  }
}

/** Expected errors do not count as failed produce requests (`ReplicaManager.appendToLocalLog`). */
function countFailure(error: unknown, bytes: number, traffic: TopicTraffic): void {
  const isExpected = error instanceof KafkaError && EXPECTED_ERRORS.has(error.errorName);
  if (!isExpected) traffic.recordProduceFailure();
  if (codeOf(error) === ErrorCode.MESSAGE_TOO_LARGE) traffic.recordRejectedBytes(bytes);
}

function failureResponse(
  index: number,
  error: unknown,
  partition: Partition | undefined,
): PartitionResponse {
  const response = errorResponse(index, codeOf(error));
  if (error instanceof DiskFullError || error instanceof DivergedLogError) {
    return { ...response, errorMessage: error.detail };
  }
  if (error instanceof KafkaError && EXPECTED_ERRORS.has(error.errorName)) return response;
  const logStartOffset = partition?.log.logStartOffset ?? -1;
  if (!(error instanceof RecordValidationError)) {
    // These codes do not say what is wrong with the batch, so include the detail.
    const hasDetail = error instanceof KafkaError &&
      (error.errorName === "UNKNOWN_SERVER_ERROR" || error instanceof ReadOnlyTopicError ||
        isPreMirrorProducerError(error));
    return { ...response, logStartOffset, errorMessage: hasDetail ? error.detail : null };
  }
  const recordErrors = error.recordErrors.map(({ batchIndex, message }) => ({
    batchIndex,
    batchIndexErrorMessage: message,
  }));
  return { ...response, logStartOffset, recordErrors, errorMessage: error.message };
}
