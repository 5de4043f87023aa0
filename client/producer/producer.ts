/**
 * An idempotent producer for one topic, with acks=all: a retry never duplicates a record. Records are batched by
 * partition, and each partition has at most one batch in flight, which preserves their order.
 */
import { KafkaError } from "../../protocol/errors.ts";
import { isPreMirrorProducerError } from "../../protocol/pre_mirror_producer.ts";
import type { RecordInput } from "../../protocol/records/builder.ts";
import type { CompressionId } from "../../protocol/records/compression/compression.ts";
import { EncodedRecord } from "../../protocol/records/encoded_record.ts";
import {
  type BatchOutcome,
  BatchWriter,
  type BatchWriterOptions,
  PRODUCER_STATE_ERRORS,
} from "./batch_writer.ts";
import type { ClusterClient } from "../cluster.ts";
import { hashKey, partitionForHash } from "./partitioner.ts";
import { ProducerIdentities, type ProducerIdentity } from "./producer_identity.ts";
import {
  BatchCanceledError,
  type SendTicket,
  throwIfCanceled,
  TopicRecreatedError,
} from "./send_ticket.ts";

/** A batch is full once its records have this many bytes, before compression (`batch.size`). */
const BATCH_BYTES = 512 * 1024;

/** A record starts a new batch instead of growing one beyond this, which fits the default `max.message.bytes`. */
export const BATCH_BYTES_MAX = 1_000_000;

/** Callers must wait while this many bytes are queued or in flight, over all partitions (`buffer.memory`). */
const BUFFER_BYTES_MAX = 8 * 1024 * 1024;

/** The minimum size of a record's lengths, attributes and deltas. */
const RECORD_OVERHEAD_BYTES = 7;

/** How often a batch with tickets gets a new producer ID because the leader has no matching state. */
const IDENTITY_RESETS_MAX = 3;

export interface ProducerOptions {
  readonly topic: string;
  readonly compression?: CompressionId;
  /** Whether a record that exceeds the topic's limit is sent again, compressed (default: false). */
  readonly compressesOversized?: boolean;
  /** Whether `start` requests that the topic be created, and waits for it (default: true). */
  readonly allowAutoTopicCreation?: boolean;
  /**
   * Awaited before each batch, which is then sent even if it is not full (compare `linger.ms`). By default, a batch
   * waits until it is full or flushed.
   */
  readonly linger?: (isFull: boolean) => Promise<void>;
  /** Lets batches share their requests. */
  readonly send?: BatchWriterOptions["send"];
  /** Limits how long building a batch and running its callbacks blocks the event loop (default: no limit). */
  readonly batchRecordsMax?: number;
  /** A pool of producer IDs, for short-lived producers (default: request a new ID). */
  readonly identities?: ProducerIdentities;
  /** Returns a number in [0, 1) that selects the first partition for records without a key (default: 0). */
  readonly random?: () => number;
  /**
   * Called for each record from `send` that the broker rejects permanently; the rest of its batch is written.
   * By default, such a record fails the producer.
   */
  readonly onRejected?: (record: RecordInput, error: KafkaError) => void;
}

export interface RecordMetadata {
  readonly partition: number;
  readonly offset: number;
  /** Unix time in milliseconds; the broker's time if the topic uses LogAppendTime. */
  readonly timestamp: number;
}

/** Called exactly once for a record. `record` lets many records share one callback. */
export type SendCallback = (result: RecordMetadata | Error, record?: RecordInput) => void;

/** An acknowledged batch. */
export interface Delivery {
  readonly partition: number;
  readonly baseOffset: number;
  readonly count: number;
}

interface PendingRecord extends RecordInput {
  readonly original: RecordInput;
  readonly callback: SendCallback | null;
  readonly ticket?: SendTicket;
  isComplete: boolean;
}

interface Batch {
  readonly records: PendingRecord[];
  bytes: number;
  /** Only an open batch accepts records. */
  state: "open" | "full" | "flushed";
}

interface PartitionQueue {
  /** The batches that are not in flight yet, oldest first. Only the last can be open. */
  readonly batches: Batch[];
  isDraining: boolean;
}

/** Estimates the size of a record in an uncompressed batch, in bytes. */
export function estimateRecordSize(record: Omit<RecordInput, "timestamp">): number {
  if (record instanceof EncodedRecord) return RECORD_OVERHEAD_BYTES + record.fieldBytes;
  const { key, asciiKey, value, asciiValue, headers, asciiHeaders } = record;
  let bytes = RECORD_OVERHEAD_BYTES + (asciiKey?.length ?? key?.length ?? 0) +
    (asciiValue?.length ?? value?.length ?? 0);
  if (asciiHeaders !== undefined) return asciiHeaders.reduce(addLength, bytes);
  if (headers === undefined) return bytes;
  for (const header of headers) bytes += header[0].length + (header[1]?.length ?? 0);
  return bytes;
}

const addLength = (sum: number, text: string): number => sum + text.length;

function isStateError(error: unknown): boolean {
  return error instanceof KafkaError && PRODUCER_STATE_ERRORS.includes(error.code);
}

export class Producer implements AsyncDisposable {
  /** The ID that the topic had at `start`. */
  topicId: string | null = null;
  private readonly queues: PartitionQueue[] = [];
  private readonly identities: ProducerIdentities;
  private identity: ProducerIdentity | null = null;
  /** Once set, later batches are returned too, so that none overtakes one that is routed again. */
  private isRecreated = false;
  private renewal: Promise<ProducerIdentity> | null = null;
  /** Records without a key go to this partition until the next batch is sent (KIP-480). */
  private stickyPartition = 0;
  private bufferedBytes = 0;
  private drainingCount = 0;
  /** The first failure of a record without a callback. No batch is sent after it, so that no gap arises. */
  private failure: Error | null = null;
  private progress: PromiseWithResolvers<void> | null = null;

  constructor(
    private readonly cluster: ClusterClient,
    private readonly options: ProducerOptions,
    private readonly onDelivery: (delivery: Delivery) => void = () => {},
  ) {
    this.identities = options.identities ?? new ProducerIdentities(cluster);
  }

  /** Fetches the topic's metadata and a producer ID. Throws `KafkaError`. */
  async start(): Promise<void> {
    const { cluster, options: { topic, allowAutoTopicCreation = true, random } } = this;
    const findOrCreate = async () => {
      await cluster.metadata([topic], true);
      return await cluster.topic(topic);
    };
    const { topicId, partitions } =
      await (allowAutoTopicCreation ? cluster.withRetries(findOrCreate) : cluster.topic(topic));
    this.identity = await this.identities.acquire();
    this.topicId = topicId;
    this.growTo(partitions.length);
    this.stickyPartition = Math.floor((random?.() ?? 0) * partitions.length);
  }

  /** Uses added partitions. Queued records keep their partitions and their order. */
  growTo(count: number): void {
    while (this.queues.length < count) this.queues.push({ batches: [], isDraining: false });
  }

  get partitionCount(): number {
    return this.queues.length;
  }

  /**
   * Queues a record, and resolves once the producer can accept another. If the record cannot be written, the
   * producer fails: `flush` and every later `send` throw the error.
   */
  async send(record: RecordInput, partition?: number): Promise<void> {
    this.throwIfFailed();
    const { batches } = this.append(record, partition, null);
    while (batches.length > 0 && batches[0].state !== "open") await this.nextProgress();
    if (this.isFull) await this.waitForCapacity();
    this.throwIfFailed();
  }

  /**
   * Queues a record without waiting, so the caller must call `waitForCapacity` whenever `isFull`. A failure is
   * reported only to `callback`, and later batches are still sent. A record with a ticket is retried until it is
   * canceled. Either all records of a producer have tickets, or none.
   */
  enqueue(
    record: RecordInput,
    partition: number | undefined,
    callback: SendCallback,
    ticket?: SendTicket,
  ): void {
    this.append(record, partition, callback, ticket);
  }

  get isFull(): boolean {
    return this.bufferedBytes >= BUFFER_BYTES_MAX;
  }

  async waitForCapacity(): Promise<void> {
    while (this.isFull) {
      // With many partitions, the buffer can fill up before any batch does.
      if (this.options.linger === undefined) this.closeBatches();
      await this.nextProgress();
    }
  }

  /** Sends all queued records and waits for their results. Throws if the producer has failed. */
  async flush(): Promise<void> {
    this.closeBatches();
    await this.waitForInFlight();
    this.throwIfFailed();
  }

  /** Waits for the batches in flight, so that the deliveries are final after a failure. */
  async waitForInFlight(): Promise<void> {
    while (this.drainingCount > 0) await this.nextProgress();
  }

  /** Flushes, and returns the producer ID to its pool. */
  async [Symbol.asyncDispose](): Promise<void> {
    await this.flush();
    if (this.identity !== null) this.identities.release(this.identity);
    this.identity = null;
  }

  private throwIfFailed(): void {
    if (this.failure !== null) throw this.failure;
  }

  /** Resolves when a batch is next sent or completed. */
  private nextProgress(): Promise<void> {
    return (this.progress ??= Promise.withResolvers()).promise;
  }

  private notifyProgress(): void {
    this.progress?.resolve();
    this.progress = null;
  }

  private append(
    record: RecordInput,
    partition: number | undefined,
    callback: SendCallback | null,
    ticket?: SendTicket,
  ): PartitionQueue {
    const { topic, batchRecordsMax = Infinity } = this.options;
    if (this.identity === null) throw new Error(`the producer for ${topic} is not running`);
    const { key, asciiKey, value, asciiValue, headers, asciiHeaders, timestamp } = record;
    const count = this.queues.length;
    const hash = partition == null ? hashKey(record) : null;
    const target = partition ??
      (hash === null ? this.stickyPartition : partitionForHash(hash, count));
    const queue = this.queues[target];
    if (queue === undefined) {
      throw new RangeError(`Invalid partition ${target}: topic ${topic} has ${count} partitions`);
    }
    if (ticket !== undefined) ticket.partition = target;
    const bytes = estimateRecordSize(record);
    let batch = queue.batches.at(-1);
    if (batch?.state === "open" && batch.bytes + bytes > BATCH_BYTES_MAX) batch.state = "full";
    if (batch?.state !== "open") {
      batch = { records: [], bytes: 0, state: "open" };
      queue.batches.push(batch);
    }
    const { records } = batch;
    records.push({
      key,
      asciiKey,
      value,
      asciiValue,
      headers,
      asciiHeaders,
      timestamp,
      original: record,
      callback,
      ticket,
      isComplete: false,
    });
    batch.bytes += bytes;
    this.bufferedBytes += bytes;
    if (batch.bytes >= BATCH_BYTES || records.length >= batchRecordsMax) batch.state = "full";
    // A burst without backpressure would otherwise go to a single partition.
    if (ticket !== undefined && batch.state === "full") this.leavePartition(target);
    this.startDraining(target);
    return queue;
  }

  private leavePartition(partition: number): void {
    if (partition !== this.stickyPartition) return;
    this.stickyPartition = (partition + 1) % this.queues.length;
  }

  private closeBatches(): void {
    for (const [partition, { batches }] of this.queues.entries()) {
      const last = batches.at(-1);
      if (last?.state === "open") last.state = "flushed";
      this.startDraining(partition);
    }
  }

  private hasReadyBatch({ batches }: PartitionQueue): boolean {
    return batches.length > 0 && (batches[0].state !== "open" || this.options.linger !== undefined);
  }

  private startDraining(partition: number): void {
    const queue = this.queues[partition];
    if (!queue.isDraining && this.hasReadyBatch(queue)) void this.drain(partition);
  }

  /** Sends a partition's ready batches, one at a time. */
  private async drain(partition: number): Promise<void> {
    const { linger } = this.options;
    const queue = this.queues[partition];
    queue.isDraining = true;
    this.drainingCount++;
    while (this.hasReadyBatch(queue)) {
      if (linger !== undefined) await linger(queue.batches[0].state !== "open");
      const { records, bytes, state } = queue.batches.shift()!;
      if (records[0].ticket !== undefined) this.leavePartition(partition);
      else if (state !== "flushed") this.leavePartition(this.stickyPartition);
      this.notifyProgress();
      try {
        if (records[0].ticket === undefined) await this.sendBatch(partition, records);
        else await this.sendUntilCanceled(partition, records);
      } catch (error) {
        this.fail(records, error instanceof Error ? error : new KafkaError("UNKNOWN_SERVER_ERROR"));
      }
      this.bufferedBytes -= bytes;
      this.notifyProgress();
    }
    queue.isDraining = false;
    this.drainingCount--;
  }

  /** Builds the batch again without its canceled records. Each round removes one, or resets the producer ID. */
  private async sendUntilCanceled(
    partition: number,
    batch: readonly PendingRecord[],
  ): Promise<void> {
    const inDoubt = (records: readonly PendingRecord[], isInDoubt: boolean) => {
      for (const { ticket } of records) ticket!.isInDoubt = isInDoubt;
    };
    const checkAttempt = (records: readonly PendingRecord[], topicId = this.topicId) => {
      throwIfCanceled(records);
      if (topicId !== this.topicId) {
        this.isRecreated = true;
        inDoubt(records, false);
      }
      if (!this.isRecreated || records[0].ticket!.isInDoubt) return;
      throw new TopicRecreatedError(`topic ${this.options.topic} was deleted and created again`);
    };
    for (let resets = 0;;) {
      const wanted = batch.filter(({ isComplete, ticket }) => !isComplete && !ticket!.isCanceled);
      if (wanted.length === 0) break;
      try {
        await this.sendBatch(partition, wanted, { inDoubt, checkAttempt });
      } catch (error) {
        if (error instanceof BatchCanceledError) continue;
        // The leader's state expires in an idle partition. A new ID would duplicate a record that is in doubt.
        const mayReset = isStateError(error) &&
          wanted.every(({ isComplete, ticket }) => isComplete || !ticket!.isInDoubt);
        if (!mayReset || ++resets > IDENTITY_RESETS_MAX) throw error;
      }
    }
    if (batch.some(({ isComplete }) => !isComplete)) {
      throw new BatchCanceledError("the record was canceled");
    }
  }

  /** A promoted mirror topic rejects old producer IDs, which those in the pool probably are too. */
  private async sendBatch(...args: Parameters<Producer["writeBatch"]>): Promise<void> {
    for (let resets = 0;; resets++) {
      try {
        return await this.writeBatch(...args);
      } catch (error) {
        const mayReset = isPreMirrorProducerError(error) &&
          args[1].every(({ isComplete }) => !isComplete);
        if (!mayReset || resets === IDENTITY_RESETS_MAX) throw error;
        this.identities.clear();
      }
    }
  }

  private async writeBatch(
    partition: number,
    batch: readonly PendingRecord[],
    hooks?: Pick<BatchOutcome<PendingRecord>, "inDoubt" | "checkAttempt">,
  ): Promise<void> {
    this.throwIfFailed();
    const { cluster, options: { topic, compression, compressesOversized, onRejected } } = this;
    // The next sequence number is unknown after a batch whose outcome is unknown.
    if (this.identity!.isInvalid) {
      const renew = () => {
        hooks?.checkAttempt?.(batch);
        return this.renewal ??= this.identities.acquire().finally(() => this.renewal = null);
      };
      this.identity = await (hooks === undefined ? renew() : cluster.withRetries(renew, Infinity));
    }
    const writer = new BatchWriter({
      cluster,
      topic,
      compression,
      compressesOversized,
      identity: this.identity!,
      send: this.options.send,
    });
    await writer.write(partition, batch, {
      ...hooks,
      written: (records, baseOffset, logAppendTimeMs) => {
        this.onDelivery({ partition, baseOffset, count: records.length });
        let offset = baseOffset;
        for (const record of records) {
          record.isComplete = true;
          const timestamp = logAppendTimeMs < 0 ? record.timestamp : logAppendTimeMs;
          record.callback?.({ partition, offset, timestamp }, record.original);
          offset++;
        }
      },
      rejected(record, error) {
        if (record.callback === null && onRejected === undefined) throw error;
        if (record.ticket !== undefined && isStateError(error)) throw error;
        record.isComplete = true;
        if (record.callback === null) onRejected!(record.original, error);
        else record.callback(error, record.original);
      },
    });
  }

  private fail(records: readonly PendingRecord[], error: Error): void {
    for (const { callback, isComplete, original } of records) {
      if (callback === null) this.failure ??= error;
      else if (!isComplete) callback(error, original);
    }
  }
}
