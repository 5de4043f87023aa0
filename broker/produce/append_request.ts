/**
 * Appending what one Produce request brings, partition by partition, with the checks that Kafka
 * makes before and around the log.
 */
import { type MetadataImage, partitionOf } from "../../cluster/image/metadata_image.ts";
import type { Partition } from "../../cluster/replicas/partition.ts";
import { filterInSteps, mapInSteps, setInSteps, type Steps } from "../../lib/async/pacer.ts";
import type { TopicTraffic } from "../../metrics/topic_traffic.ts";
import { codeOf, ErrorCode, type ErrorName, KafkaError } from "../../protocol/errors.ts";
import type { ProduceRequest, ProduceResponse } from "../../protocol/messages/00_produce.ts";
import { ZERO_UUID } from "../../protocol/codec/uuid.ts";
import { BatchView, CorruptBatchError, MAGIC_V2 } from "../../protocol/records/batch.ts";
import { Compression, MAX_COMPRESSION_ID } from "../../protocol/records/compression/compression.ts";
import { RecordValidationError } from "../../storage/log/record_validator.ts";
import { boundedTopicName, isInternalTopic } from "../../storage/topic_partition.ts";
import type { RequestContext } from "../dispatch/api_handler.ts";
import { CloseConnectionError } from "../network/connection.ts";
import type { Write } from "./acknowledgement.ts";
import type { PartitionRecords, Verification, Verifications } from "./partition_records.ts";

/** From this version on batches may be compressed with zstd (KIP-110). */
const ZSTD_VERSION = 7;
/** From this version on topics are named by id. */
const TOPIC_IDS_VERSION = 13;

/** The client id with which tools may write to internal topics. */
const ADMIN_CLIENT_ID = "__admin_client";

/** Duplicates among this many partitions are found without yielding. */
const UNPACED_PARTITIONS_MAX = 1000;

const NO_RECORDS = new Uint8Array(0);

type TopicAnswer = NonNullable<ProduceResponse["responses"]>[number];
export type PartitionAnswer = NonNullable<TopicAnswer["partitionResponses"]>[number];

/** What became of one partition of the request. */
export interface PartitionAppend {
  readonly topic: string;
  readonly topicId: string;
  readonly answer: PartitionAnswer;
  /** Set where something was appended: the partition, and the offset after it. */
  readonly appended: Write | null;
}

/** Errors that say all by their code; others come with where the log begins. */
const PLAIN_ERRORS: ReadonlySet<ErrorName> = new Set([
  "UNKNOWN_TOPIC_OR_PARTITION",
  "NOT_LEADER_OR_FOLLOWER",
  "MESSAGE_TOO_LARGE",
  "RECORD_LIST_TOO_LARGE",
  "CORRUPT_MESSAGE",
  "KAFKA_STORAGE_ERROR",
  "UNKNOWN_TOPIC_ID",
]);

/**
 * Refuses a request as a whole: transactional records without a transactional id, bytes that begin
 * with no batch. Throws `KafkaError`; where records are null there is no answer that says so.
 */
export function checkWholeRequest({ topicData, transactionalId }: ProduceRequest): void {
  for (const { partitionData } of topicData) {
    for (const { records } of partitionData) {
      if (records === null) throw new CloseConnectionError("Produce with null records");
    }
  }
  for (const { partitionData } of topicData) {
    for (const { records } of partitionData) {
      const batch = new BatchView(records!);
      if (wholeSize(batch) < 0 || batch.magic !== MAGIC_V2 || !batch.isTransactional) continue;
      if (transactionalId !== null) return;
      throw new KafkaError("TRANSACTIONAL_ID_AUTHORIZATION_FAILED");
    }
  }
}

function wholeSize(batch: BatchView): number {
  try {
    return batch.wholeSize();
  } catch (error) {
    if (!(error instanceof CorruptBatchError)) throw error;
    throw new KafkaError("CORRUPT_MESSAGE", error.message);
  }
}

/** A partition's records must be one batch of magic 2 (`ProduceRequest.validateRecords`). */
function requireOneBatch(records: Uint8Array, version: number): BatchView {
  const batch = new BatchView(records);
  const size = wholeSize(batch);
  if (size < 0) throw new KafkaError("INVALID_RECORD", "There must be one batch");
  if (batch.magic !== MAGIC_V2) {
    throw new KafkaError("INVALID_RECORD", `Batches of magic ${batch.magic} are not accepted`);
  }
  if (version < ZSTD_VERSION) {
    if (batch.compression === Compression.ZSTD) {
      throw new KafkaError("UNSUPPORTED_COMPRESSION_TYPE");
    }
    if (batch.compression > MAX_COMPRESSION_ID) throw new KafkaError("UNKNOWN_SERVER_ERROR");
  }
  if (wholeSize(batch.moveTo(size)) >= 0) {
    throw new KafkaError("INVALID_RECORD", "There must be only one batch");
  }
  return batch.moveTo(0);
}

/** The answer where nothing was appended. */
export function plainAnswer(index: number, errorCode: number): PartitionAnswer {
  return { index, errorCode, baseOffset: -1 };
}

/**
 * Appends everything; errors are told by partition. Of a partition named twice the later counts, but
 * a refusal is told even where something was appended, as in Kafka.
 */
export function* appendAll(
  wanted: readonly PartitionRecords[],
  verified: Verifications,
  request: ProduceRequest,
  context: RequestContext,
): Steps<PartitionAppend[]> {
  const accepted = wanted.filter(({ refusal }) => refusal === ErrorCode.NONE);
  const appends: PartitionAppend[] = [];
  for (const each of accepted.length < 2 ? accepted : yield* lastOfEach(accepted)) {
    if (appends.length > 0) yield;
    const append = appendPartition(each, verified.get(each), request, context);
    if (append.appended !== null) {
      context.client.activity.produced.add(append.topic, each.records.length);
    }
    each.records = NO_RECORDS; // `keepRecords` need not copy them.
    appends.push(append);
  }
  if (accepted.length === wanted.length) return appends;
  const refusals = yield* mapInSteps(
    yield* lastOfEach(wanted.filter(({ refusal }) => refusal !== ErrorCode.NONE)),
    (each) => notAppended(each, plainAnswer(each.index, each.refusal)),
  );
  if (appends.length === 0) return refusals;
  const keyOf = ({ topic, answer }: PartitionAppend) =>
    `${boundedTopicName(topic)}/${answer.index}`;
  const refused = yield* setInSteps(refusals.values().map(keyOf));
  return (yield* filterInSteps(appends, (append) => !refused.has(keyOf(append)))).concat(refusals);
}

function notAppended(
  { topic = "", topicId }: PartitionRecords,
  answer: PartitionAnswer,
): PartitionAppend {
  return { topic, topicId, answer, appended: null };
}

/** Takes the records out of the request's frame, which is only valid until its handler returns. */
export function keepRecords(wanted: readonly PartitionRecords[]): void {
  for (const each of wanted) {
    each.records = each.refusal === ErrorCode.NONE ? each.records.slice() : NO_RECORDS;
  }
}

/**
 * Looks at all records of the request before the first are appended. Throws what fails it as a whole.
 */
export function sortOut(
  { topicData }: ProduceRequest,
  { services: { image }, version }: RequestContext,
): PartitionRecords[] {
  const wanted: PartitionRecords[] = [];
  const producers = new Set<string>();
  for (const { name, topicId, partitionData } of topicData) {
    const topic = topicOf(image, name, topicId, version);
    for (const data of partitionData) {
      wanted.push(inspect(image, topic, topicId, data, version, producers));
    }
  }
  requireOneProducer(producers);
  return wanted;
}

/** Like `sortOut`, for a large request. An ordinary one does not pay for the generator. */
export function* sortOutInSteps(
  { topicData }: ProduceRequest,
  { services: { image }, version }: RequestContext,
): Steps<PartitionRecords[]> {
  const wanted: PartitionRecords[] = [];
  const producers = new Set<string>();
  for (const { name, topicId, partitionData } of topicData) {
    const topic = topicOf(image, name, topicId, version);
    for (const data of partitionData) {
      wanted.push(inspect(image, topic, topicId, data, version, producers));
      yield;
    }
  }
  requireOneProducer(producers);
  return wanted;
}

/** Validates the records of one partition, and adds their producer to `producers` if they are transactional. */
function inspect(
  image: MetadataImage,
  topic: string | undefined,
  topicId: string,
  { index, records }: ProduceRequest["topicData"][number]["partitionData"][number],
  version: number,
  producers: Set<string>,
): PartitionRecords {
  let isTransactional = false;
  let refusal: number = ErrorCode.NONE;
  if (topic === undefined) refusal = ErrorCode.UNKNOWN_TOPIC_ID;
  else if (partitionOf(image, topic, index) === undefined) {
    refusal = ErrorCode.UNKNOWN_TOPIC_OR_PARTITION;
  } else {
    try {
      const batch = requireOneBatch(records!, version);
      isTransactional = batch.isTransactional && batch.hasProducerId;
      if (isTransactional) producers.add(`${batch.producerId}/${batch.producerEpoch}`);
    } catch (error) {
      refusal = codeOf(error);
      if (refusal === ErrorCode.UNKNOWN_SERVER_ERROR) throw error;
    }
  }
  return { topic, topicId, index, records: records!, isTransactional, refusal };
}

function requireOneProducer(producers: ReadonlySet<string>): void {
  if (producers.size <= 1) return;
  throw new KafkaError(
    "INVALID_PRODUCER_ID_MAPPING",
    "Transactional records contained more than one producer ID",
  );
}

function* lastOfEach(wanted: readonly PartitionRecords[]): Steps<Iterable<PartitionRecords>> {
  const last = new Map<string, PartitionRecords>();
  for (const each of wanted) {
    last.set(`${boundedTopicName(each.topic ?? each.topicId)}/${each.index}`, each);
    if (wanted.length > UNPACED_PARTITIONS_MAX) yield;
  }
  return last.values();
}

function topicOf(
  image: MetadataImage,
  name: string,
  topicId: string,
  version: number,
): string | undefined {
  if (topicId === ZERO_UUID) return version >= TOPIC_IDS_VERSION ? undefined : name;
  return image.topicsById.get(topicId)?.name;
}

function appendPartition(
  wanted: PartitionRecords,
  verification: Verification | undefined,
  { acks }: ProduceRequest,
  { services, clientId }: RequestContext,
): PartitionAppend {
  const { topicId, index, records } = wanted;
  const topic = wanted.topic!;
  const refused = (code: number) => notAppended(wanted, plainAnswer(index, code));
  if (verification !== undefined && "refusal" in verification) {
    const { refusal, message: errorMessage } = verification;
    return notAppended(wanted, { ...plainAnswer(index, refusal), errorMessage });
  }
  if (acks < -1 || acks > 1) return refused(ErrorCode.INVALID_REQUIRED_ACKS);
  if (isInternalTopic(topic) && clientId !== ADMIN_CLIENT_ID) {
    return refused(ErrorCode.INVALID_TOPIC_EXCEPTION);
  }
  let partition: Partition | undefined;
  try {
    partition = services.replicas.require(topic, index);
    // The topic may have been re-created under the same name while the request was waiting.
    if (topicId !== ZERO_UUID && topicId !== partition.topicId) {
      return refused(ErrorCode.UNKNOWN_TOPIC_ID);
    }
    if (verification !== undefined && "error" in verification) throw verification.error;
    const transaction = verification && { guard: verification.guard, markerVersion: 0 };
    const info = partition.append(records, "client", acks, transaction);
    const answer: PartitionAnswer = {
      index,
      baseOffset: info.firstOffset,
      logAppendTimeMs: info.logAppendTimeMs,
      logStartOffset: info.logStartOffset,
    };
    const { leaderEpoch } = partition;
    const appended = { partition, endOffset: info.lastOffset + 1, leaderEpoch };
    return { topic, topicId, answer, appended };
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
    if (partition === undefined) traffic.producing(); // Otherwise it has counted that itself.
    countFailure(error, records.length, traffic);
    return notAppended(wanted, failedAnswer(index, error, partition));
  }
}

/** What sound nodes and clients meet now and then is no failure (`ReplicaManager.appendToLocalLog`). */
function countFailure(error: unknown, bytes: number, traffic: TopicTraffic): void {
  const isPlain = error instanceof KafkaError && PLAIN_ERRORS.has(error.errorName);
  if (!isPlain) traffic.produceFailed();
  if (codeOf(error) === ErrorCode.MESSAGE_TOO_LARGE) traffic.rejected(bytes);
}

function failedAnswer(
  index: number,
  error: unknown,
  partition: Partition | undefined,
): PartitionAnswer {
  const answer = plainAnswer(index, codeOf(error));
  if (error instanceof KafkaError && PLAIN_ERRORS.has(error.errorName)) return answer;
  const logStartOffset = partition?.log.logStartOffset ?? -1;
  if (!(error instanceof RecordValidationError)) {
    // This code alone says nothing of what is wrong with the batch.
    const isUnnamed = error instanceof KafkaError && error.errorName === "UNKNOWN_SERVER_ERROR";
    return { ...answer, logStartOffset, errorMessage: isUnnamed ? error.detail : null };
  }
  const recordErrors = error.recordErrors.map(({ batchIndex, message }) => ({
    batchIndex,
    batchIndexErrorMessage: message,
  }));
  return { ...answer, logStartOffset, recordErrors, errorMessage: error.message };
}
