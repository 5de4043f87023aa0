/**
 * Sends idempotent batches to a topic's partition leaders, so that a retry never duplicates a
 * batch.
 */
import { Produce } from "../../protocol/messages/00_produce.ts";
import { Writer } from "../../protocol/codec/writer.ts";
import { ErrorCode, errorName, isRetriable, KafkaError } from "../../protocol/errors.ts";
import { isPreMirrorProducerError } from "../../protocol/pre_mirror_producer.ts";
import { buildBatch, type RecordInput } from "../../protocol/records/builder.ts";
import { Compression, type CompressionId } from "../../protocol/records/compression/compression.ts";
import type { Decoded } from "../../protocol/schema/schema.ts";
import { type ClusterClient, requireNoError } from "../cluster.ts";
import type { ProducerIdentity } from "./producer_identity.ts";

export const ACKS_ALL = -1;
export const PRODUCE_TIMEOUT_MS = 30_000;

/** All batches are built in this buffer, because large garbage buffers cause full collections. */
const scratch = new Writer();
const SCRATCH_BYTES_MAX = 2 * 1024 * 1024;

/** The buffers of batches that are no longer in flight. They are reused for the same reason. */
const spares: ArrayBufferLike[] = [];
const SPARES_MAX = 64;
let spareBytes = 0;

/** The headroom lets the buffer also hold the following batches, whose sizes vary slightly. */
const HEADROOM = 1.125;

function allocateBatch(length: number): Uint8Array {
  const spare = spares.pop();
  spareBytes -= spare?.byteLength ?? 0;
  if (spare !== undefined && length <= spare.byteLength) return new Uint8Array(spare, 0, length);
  return new Uint8Array(Math.ceil(length * HEADROOM)).subarray(0, length);
}

function keepAsSpare(buffer: ArrayBufferLike): void {
  if (spares.length === SPARES_MAX || spareBytes + buffer.byteLength > SCRATCH_BYTES_MAX) return;
  spares.push(buffer);
  spareBytes += buffer.byteLength;
}

/** After these errors, the batch may succeed if it is split. */
const TOO_LARGE: readonly number[] = [ErrorCode.MESSAGE_TOO_LARGE, ErrorCode.RECORD_LIST_TOO_LARGE];

/** Every consumer reads gzip, but its window of 32 KiB misses repetitions that the other codecs find. */
export const OVERSIZED_CODECS: readonly CompressionId[] = [
  Compression.GZIP,
  Compression.ZSTD,
  Compression.LZ4,
];

/** The broker's producer state differs from ours, so this producer ID can no longer be used. */
export const PRODUCER_STATE_ERRORS: readonly number[] = [
  ErrorCode.OUT_OF_ORDER_SEQUENCE_NUMBER,
  ErrorCode.INVALID_PRODUCER_EPOCH,
  ErrorCode.UNKNOWN_PRODUCER_ID,
];

/** After any other failure, the leader may have appended the batch. */
const NOT_APPENDED: readonly number[] = [
  ErrorCode.LEADER_NOT_AVAILABLE,
  ErrorCode.NOT_ENOUGH_REPLICAS,
  ErrorCode.INVALID_TOPIC_EXCEPTION,
  ErrorCode.INVALID_RECORD,
  ErrorCode.INVALID_TIMESTAMP,
  ErrorCode.UNSUPPORTED_COMPRESSION_TYPE,
  ErrorCode.TOPIC_AUTHORIZATION_FAILED,
  ErrorCode.CLUSTER_AUTHORIZATION_FAILED,
  ErrorCode.SASL_AUTHENTICATION_FAILED,
  ...TOO_LARGE,
  ...PRODUCER_STATE_ERRORS,
];

/** Callbacks for the results of a batch's records. */
export interface BatchOutcome<R extends RecordInput> {
  /**
   * The records have consecutive offsets from `baseOffset`. `logAppendTimeMs` is -1 if the topic
   * uses CreateTime.
   */
  written(records: readonly R[], baseOffset: number, logAppendTimeMs: number): void;
  /** The broker rejected this record permanently. The rest of the batch is sent again. */
  rejected(record: R, error: KafkaError): void;
  /** Called with true before the records are sent, and with false if no attempt so far can have written them. */
  inDoubt?(records: readonly R[], isInDoubt: boolean): void;
  /** Replaces the client's retry limit. It is called before each step of an attempt, and throws to end the attempts. */
  checkAttempt?(records: readonly R[], topicId?: string): void;
}

export interface PartitionBatch {
  readonly topic: string;
  readonly topicId: string;
  readonly partition: number;
  readonly batch: Uint8Array;
}

export type PartitionResponse = Decoded<
  typeof Produce.response
>["responses"][number]["partitionResponses"][number];

export interface BatchWriterOptions {
  readonly cluster: ClusterClient;
  readonly topic: string;
  readonly identity: ProducerIdentity;
  readonly compression?: CompressionId;
  /** Whether a record that exceeds the topic's limit is sent again, compressed (default: false). */
  readonly compressesOversized?: boolean;
  readonly isTransactional?: boolean;
  /** Called with the topic's current ID before each attempt. It throws to end the attempts. */
  readonly checkTopicId?: (topicId: string) => void;
  /** Sends each attempt (default: in a separate request). */
  readonly send?: (batch: PartitionBatch) => Promise<PartitionResponse>;
}

export class BatchWriter {
  constructor(
    private readonly options: BatchWriterOptions,
    private readonly fallbacks = options.compressesOversized ? OVERSIZED_CODECS : [],
  ) {}

  /**
   * Only one batch per partition may be in flight. A thrown error applies to all records whose
   * result was not reported.
   */
  async write<R extends RecordInput>(
    partition: number,
    records: readonly R[],
    outcome: BatchOutcome<R>,
  ): Promise<void> {
    const count = records.length;
    const result = await this.produce(partition, records, outcome);
    if (result.errorCode === ErrorCode.NONE) {
      const { topic, identity } = this.options;
      identity.advanceSequence(topic, partition, count);
      return outcome.written(records, result.baseOffset, result.logAppendTimeMs);
    }
    const error = new KafkaError(errorName(result.errorCode), result.errorMessage || undefined);
    if (PRODUCER_STATE_ERRORS.includes(error.code)) this.options.identity.isInvalid = true;
    if (isPreMirrorProducerError(error)) {
      this.options.identity.isInvalid = true;
      outcome.inDoubt?.(records, false);
      throw error;
    }
    if (count > 1 && TOO_LARGE.includes(error.code)) {
      const half = count >> 1;
      await this.write(partition, records.slice(0, half), outcome);
      return this.write(partition, records.slice(half), outcome);
    }
    if (TOO_LARGE.includes(error.code) && this.fallbacks.length > 0) {
      const [compression, ...fallbacks] = this.fallbacks;
      const writer = new BatchWriter({ ...this.options, compression }, fallbacks);
      return writer.write(partition, records, outcome);
    }
    const causes = new Map(
      result.recordErrors.map((each) => [each.batchIndex, each.batchIndexErrorMessage]),
    );
    if (count === 1) causes.set(0, causes.get(0) ?? null);
    const remaining = records.filter((_, i) => !causes.has(i));
    if (remaining.length === count) throw error; // The error applies to the whole batch.
    for (const [i, cause] of causes) {
      outcome.rejected(records[i], new KafkaError(error.errorName, cause || error.message));
    }
    if (remaining.length > 0) await this.write(partition, remaining, outcome);
  }

  /**
   * Sends the batch, retrying retriable errors, and returns the leader's response for the
   * partition.
   */
  private async produce<R extends RecordInput>(
    partition: number,
    records: readonly R[],
    outcome: BatchOutcome<R>,
  ) {
    const { cluster, topic, identity, compression = Compression.NONE } = this.options;
    const { isTransactional, send = (batch: PartitionBatch) => this.send(batch) } = this.options;
    scratch.reset(SCRATCH_BYTES_MAX);
    const batch = buildBatch(
      records,
      {
        compression,
        transactional: isTransactional,
        producerId: identity.producerId,
        producerEpoch: identity.producerEpoch,
        baseSequence: identity.sequence(topic, partition),
      },
      scratch,
      allocateBatch,
    );
    let attempts = 0;
    let attemptsInDoubt = 0;
    const failed = (code: number) => {
      if (NOT_APPENDED.includes(code) && --attemptsInDoubt === 0) outcome.inDoubt?.(records, false);
    };
    try {
      const response = await cluster.withRetries(async () => {
        attempts++;
        const topicId = await this.prepareAttempt(partition, records, outcome);
        outcome.checkAttempt?.(records);
        attemptsInDoubt++;
        outcome.inDoubt?.(records, true);
        const result = await send({ topic, topicId, partition, batch }).catch((error) => {
          if (error instanceof KafkaError) failed(error.code);
          throw error;
        });
        failed(result.errorCode);
        if (isRetriable(result.errorCode)) requireNoError(result.errorCode, result.errorMessage);
        return result;
      }, outcome.checkAttempt === undefined ? undefined : Infinity);
      // A permanent error does not show whether an earlier attempt consumed the sequence numbers.
      if (response.errorCode !== ErrorCode.NONE && attempts > 1 && attemptsInDoubt > 0) {
        identity.isInvalid = true;
      }
      // An abandoned attempt could still read the batch.
      if (attempts === 1) keepAsSpare(batch.buffer);
      if (response.errorCode !== ErrorCode.UNSUPPORTED_FOR_MESSAGE_FORMAT) return response;
      const errorMessage = `topic ${topic} has a message format without idempotent writes; ` +
        "set its message.format.version to 0.11.0 or later";
      return { ...response, errorMessage };
    } catch (error) {
      if (attemptsInDoubt > 0 || outcome.checkAttempt === undefined) identity.isInvalid = true;
      throw error;
    }
  }

  /** Returns the topic ID. */
  private async prepareAttempt<R extends RecordInput>(
    partition: number,
    records: readonly R[],
    outcome: BatchOutcome<R>,
  ): Promise<string> {
    const { cluster, topic } = this.options;
    outcome.checkAttempt?.(records);
    const { topicId } = await cluster.topic(topic);
    this.options.checkTopicId?.(topicId);
    if (outcome.checkAttempt === undefined) return topicId;
    outcome.checkAttempt(records, topicId);
    // A failure to connect must not put the records in doubt.
    await cluster.connectToLeader(topic, partition);
    return topicId;
  }

  private async send({ topic, topicId, partition, batch }: PartitionBatch) {
    const response = await this.options.cluster.sendToLeader(topic, partition, Produce, {
      acks: ACKS_ALL,
      timeoutMs: PRODUCE_TIMEOUT_MS,
      topicData: [{ name: topic, topicId, partitionData: [{ index: partition, records: batch }] }],
    });
    return response.responses[0].partitionResponses[0];
  }
}
