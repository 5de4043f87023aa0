/**
 * The topic `_schemas`, read from its beginning and for ever. Any node may write: all use one producer id, and
 * the sequence number of what they read last, so that the partition takes a batch only from whoever knew all
 * that was there before it (docs/adr/0009-registry-writes.md).
 */
import { type ClusterClient, mayPass, requireNoError } from "../../../client/cluster.ts";
import { offsetOutOfRangeError } from "../../../client/consumer/fetch.ts";
import { Fetcher } from "../../../client/consumer/fetcher.ts";
import { EARLIEST, LATEST, listOffset } from "../../../client/consumer/reader.ts";
import { RECHECK_MS } from "../../../client/stall_watch.ts";
import { CLEANUP_POLICY, SCHEMAS, SCHEMAS_TOPIC } from "../../../config/internal_topics.ts";
import { type Clock, every, pause } from "../../../lib/async/clock.ts";
import type { LogOutput } from "../../../lib/logging/log_output.ts";
import type { Pacer, Steps } from "../../../lib/async/pacer.ts";
import { ErrorCode, KafkaError } from "../../../protocol/errors.ts";
import { Produce } from "../../../protocol/messages/00_produce.ts";
import { CreateTopics } from "../../../protocol/messages/19_create_topics.ts";
import { type BatchView, incrementSequence, NO_SEQUENCE } from "../../../protocol/records/batch.ts";
import { buildBatch } from "../../../protocol/records/builder.ts";
import { Compression } from "../../../protocol/records/compression/compression.ts";
import { batchesOf, readRecords } from "../../../protocol/records/read.ts";
import { readTopicConfigs, type TopicStatus } from "./write_safety.ts";

export { SCHEMAS_TOPIC };
const PARTITION = 0;

/** "schema" in ASCII: ids that Kafka gives out begin at 0 and never come that far. */
const PRODUCER_ID = 0x736368656d61;
const PRODUCER_EPOCH = 0;

/** Larger batches are compressed to fit the default `max.message.bytes`: some published schemas have 2 MB. */
const UNCOMPRESSED_BYTES_MAX = 512 * 1024;
const RECORD_BYTES_MAX = 4 * 1024 * 1024;

/** A long poll: what is written ends it at once. */
const FETCH_WAIT_MS = 10_000;
const RETRY_MS = 250;
/** How long somebody waits for a record that is there to be read, in milliseconds. */
const READ_MS_MAX = 30_000;
const WRITE_TIMEOUT_MS = 30_000;
const ACKS_ALL = -1;

/** How long the topic may take to be made, as when too few nodes are there yet, in milliseconds. */
const CREATE_MS_MAX = 15_000;

/** Errors of a batch whose writer did not know the newest one. */
const OVERTAKEN: readonly number[] = [
  ErrorCode.OUT_OF_ORDER_SEQUENCE_NUMBER,
  ErrorCode.DUPLICATE_SEQUENCE_NUMBER,
  ErrorCode.INVALID_PRODUCER_EPOCH,
  ErrorCode.UNKNOWN_PRODUCER_ID,
];

/** Errors of a log that is not the one that was read. */
const LOST: readonly string[] = [
  "OFFSET_OUT_OF_RANGE",
  "UNKNOWN_TOPIC_ID",
  "UNKNOWN_TOPIC_OR_PARTITION",
];

export interface SchemasRecord {
  readonly key: string;
  readonly value: string | null;
}

/** What is made of the records. */
export interface SchemasReader {
  apply(record: SchemasRecord, timestampMs: number): void;
  /** The log is read again from its beginning. */
  reset(): void;
}

export interface SchemasTopicOptions {
  /** Makes a client; the reader has one of its own, as a connection has one request at a time. */
  readonly connect: () => ClusterClient;
  readonly clock: Clock;
  readonly pacer: Pacer;
  readonly logger: LogOutput;
  readonly reader: SchemasReader;
  readonly replicationFactor: number;
}

interface Waiter {
  readonly offset: number;
  readonly resolve: () => void;
  readonly reject: (error: unknown) => void;
}

/** A batch that is being written, and whether it was the one that came first. */
interface Pending {
  readonly sequence: number;
  readonly records: readonly SchemasRecord[];
  isFirst: boolean;
}

const utf8 = new TextEncoder();
const decoder = new TextDecoder();

/** Throws `KafkaError` if the records are too large. */
function batchOf(
  records: readonly SchemasRecord[],
  baseSequence: number,
  timestamp: number,
): Uint8Array {
  const encoded = records.map(({ key, value }) => ({
    key: utf8.encode(key),
    value: value === null ? null : utf8.encode(value),
    timestamp,
  }));
  const sizes = encoded.map(({ value }) => value?.length ?? 0);
  if (sizes.some((size) => size > RECORD_BYTES_MAX)) {
    throw new KafkaError("MESSAGE_TOO_LARGE", `a record exceeds ${RECORD_BYTES_MAX} bytes`);
  }
  const isLarge = sizes.reduce((sum, size) => sum + size, 0) > UNCOMPRESSED_BYTES_MAX;
  return buildBatch(encoded, {
    producerId: PRODUCER_ID,
    producerEpoch: PRODUCER_EPOCH,
    baseSequence,
    compression: isLarge ? Compression.GZIP : Compression.NONE,
  });
}

export class SchemasTopic {
  /** Null where there is none yet, or none any more. */
  private topicId: string | null = null;
  private partitionCount = 0;
  private logStartOffset = 0;
  private isBegun = false;
  /** Up to where the records are applied. */
  private position = 0;
  private sequence = NO_SEQUENCE;
  private waiters: Waiter[] = [];
  private pending: Pending | null = null;
  private reading: Promise<void> | null = null;
  private isClosed = false;
  private readonly cluster: ClusterClient;
  private readonly readerCluster: ClusterClient;
  private readonly fetcher: Fetcher;

  constructor(private readonly options: SchemasTopicOptions) {
    this.cluster = options.connect();
    this.readerCluster = options.connect();
    this.fetcher = new Fetcher({
      cluster: this.readerCluster,
      clock: options.clock,
      maxWaitMs: FETCH_WAIT_MS,
      // The topic may have been recreated, so `read` decides at which offset to retry.
      shouldRetry: () => false,
    });
  }

  /** Begins to read once the topic is there, and anew where it was deleted and made again. Returns whether it is. */
  private async open(): Promise<boolean> {
    const { topics: [{ errorCode, topicId, partitions }] } = await this.cluster.metadata([
      SCHEMAS_TOPIC,
    ]);
    const isThere = errorCode !== ErrorCode.UNKNOWN_TOPIC_OR_PARTITION;
    const id = isThere ? topicId : null;
    if (this.topicId !== null && this.topicId !== id) this.startOver("the topic was deleted");
    this.topicId = id;
    this.partitionCount = partitions.length;
    if (isThere) this.reading ??= this.read();
    return isThere;
  }

  private startOver(reason: string): void {
    this.options.logger.warn("schemas are read again from the beginning", { reason });
    this.isBegun = false;
    this.position = 0;
    this.logStartOffset = 0;
    this.sequence = NO_SEQUENCE;
    this.cluster.forget(SCHEMAS_TOPIC);
    this.readerCluster.forget(SCHEMAS_TOPIC);
    this.options.reader.reset();
  }

  /**
   * Fulfils once everything that is written is applied: at once where there is no topic yet.
   * Throws `KafkaError` and `ConnectionError`.
   */
  async caughtUp(): Promise<boolean> {
    // Without a topic nothing is read until somebody asks again.
    if (!await this.open()) return false;
    await this.passed(await listOffset(this.cluster, SCHEMAS_TOPIC, PARTITION, LATEST));
    return true;
  }

  private async passed(offset: number): Promise<void> {
    if (this.position >= offset) return;
    const { promise, resolve, reject } = Promise.withResolvers<void>();
    const waiter = { offset, resolve, reject };
    this.waiters.push(waiter);
    const timer = this.options.clock.schedule(READ_MS_MAX, () => {
      this.waiters = this.waiters.filter((each) => each !== waiter);
      reject(new KafkaError("REQUEST_TIMED_OUT", `${SCHEMAS_TOPIC} could not be read in time`));
    });
    // The records exist, so the reader's long poll should have returned: its broker may hang.
    const checks = every(
      this.options.clock,
      RECHECK_MS,
      () => this.readerCluster.checkPendingRequests(),
    );
    try {
      await promise;
    } finally {
      checks.cancel();
      timer.cancel();
    }
  }

  /** What determines whether a write is safe; null if the topic does not exist. Call `caughtUp` first. */
  async status(): Promise<TopicStatus | null> {
    if (this.topicId === null) return null;
    const configs = await readTopicConfigs(this.cluster);
    return { configs, partitions: this.partitionCount, logStartOffset: this.logStartOffset };
  }

  /** What was read last: a decision holds only together with what this was when it was made. */
  get newest(): number {
    return this.sequence;
  }

  /**
   * Writes records in one batch and fulfils once they are applied. Returns false if somebody else has written
   * since `newest` was read: then none of them is there, and what they say has to be decided again.
   */
  async append(records: readonly SchemasRecord[], newest: number): Promise<boolean> {
    if (!await this.open()) await this.create();
    if (newest !== this.sequence) return false;
    const sequence = newest === NO_SEQUENCE ? 0 : incrementSequence(newest, 1);
    const batch = batchOf(records, sequence, this.options.clock.now());
    const pending: Pending = { sequence, records, isFirst: false };
    this.pending = pending;
    try {
      const baseOffset = await this.cluster.retrying(() => this.produce(batch));
      // Even a rejected batch may be in the log, if a former leader replicated an earlier attempt.
      await (baseOffset === null ? this.caughtUp() : this.passed(baseOffset + records.length));
      return pending.isFirst;
    } finally {
      this.pending = null;
    }
  }

  /** The offset of a batch with this sequence number, maybe of somebody else's; null for one that comes too late. */
  private async produce(records: Uint8Array): Promise<number | null> {
    const { cluster } = this;
    const { topicId } = await cluster.topic(SCHEMAS_TOPIC);
    const answer = await cluster.askLeader(SCHEMAS_TOPIC, PARTITION, Produce, {
      acks: ACKS_ALL,
      timeoutMs: WRITE_TIMEOUT_MS,
      topicData: [{
        name: SCHEMAS_TOPIC,
        topicId,
        partitionData: [{ index: PARTITION, records }],
      }],
    });
    const { errorCode, errorMessage, baseOffset } = answer.responses[0].partitionResponses[0];
    if (OVERTAKEN.includes(errorCode)) return null;
    requireNoError(errorCode, errorMessage);
    return baseOffset;
  }

  private async create(): Promise<void> {
    const { clock, replicationFactor } = this.options;
    const untilMs = clock.monotonic() + CREATE_MS_MAX;
    for (;;) {
      const { topics: [{ errorCode, errorMessage }] } = await this.cluster.ask(CreateTopics, {
        topics: [{
          name: SCHEMAS_TOPIC,
          numPartitions: 1,
          replicationFactor,
          configs: [{ name: CLEANUP_POLICY, value: SCHEMAS.cleanupPolicy }],
        }],
        timeoutMs: CREATE_MS_MAX,
      });
      const isThere = errorCode === 0 || errorCode === ErrorCode.TOPIC_ALREADY_EXISTS;
      if (isThere && await this.open()) return;
      if (clock.monotonic() >= untilMs) {
        requireNoError(errorCode, errorMessage);
        throw new KafkaError("UNKNOWN_TOPIC_OR_PARTITION", `${SCHEMAS_TOPIC} was not made`);
      }
      await pause(clock, RETRY_MS);
    }
  }

  private async read(): Promise<void> {
    const { clock, logger } = this.options;
    while (!this.isClosed) {
      try {
        if (!this.isBegun && !await this.begin()) break;
        await this.readNext();
      } catch (error) {
        if (this.isClosed) return;
        if (error instanceof KafkaError && LOST.includes(error.errorName)) {
          this.startOver(error.message);
        } else if (!mayPass(error)) {
          logger.error("schemas cannot be read", { error: String(error) });
        }
        this.readerCluster.forget(SCHEMAS_TOPIC);
        await pause(clock, RETRY_MS);
      }
    }
    this.reading = null;
  }

  private async begin(): Promise<boolean> {
    if (!await this.open()) return false;
    this.position = await listOffset(this.readerCluster, SCHEMAS_TOPIC, PARTITION, EARLIEST);
    this.logStartOffset = this.position;
    this.isBegun = true;
    this.wake();
    return true;
  }

  private async readNext(): Promise<void> {
    this.fetcher.seek({ topic: SCHEMAS_TOPIC, partition: PARTITION }, this.position);
    const { fetched, outOfRange } = await this.fetcher.poll();
    if (outOfRange.length > 0) throw offsetOutOfRangeError(outOfRange[0]);
    for (const { topicId, batches } of fetched) {
      // Meanwhile it may have become clear that this is another topic.
      if (topicId !== this.topicId) return;
      this.logStartOffset = batches.logStartOffset;
      await this.options.pacer.run(this.apply(batches.bytes));
    }
  }

  private *apply(bytes: Uint8Array): Steps<void> {
    for (const batch of batchesOf(bytes)) {
      if (!batch.isControl) yield* this.applyBatch(batch);
      if (batch.producerId === PRODUCER_ID) this.sequence = batch.lastSequence;
      this.position = Math.max(this.position, batch.nextOffset);
      this.wake();
    }
  }

  private *applyBatch(batch: BatchView): Steps<void> {
    const { reader } = this.options;
    const applied: SchemasRecord[] = [];
    for (const { offset, timestamp, key, value } of readRecords(batch)) {
      if (offset < this.position || key === null) continue;
      const record = { key: decoder.decode(key), value: value && decoder.decode(value) };
      reader.apply(record, timestamp);
      applied.push(record);
      yield;
    }
    const { pending } = this;
    if (
      pending === null || batch.producerId !== PRODUCER_ID ||
      batch.baseSequence !== pending.sequence
    ) return;
    pending.isFirst = pending.records.length === applied.length &&
      pending.records.every(({ key, value }, i) =>
        applied[i].key === key && applied[i].value === value
      );
  }

  private wake(): void {
    if (!this.waiters.some(({ offset }) => offset <= this.position)) return;
    const { passed = [], others = [] } = Object.groupBy(
      this.waiters,
      ({ offset }) => offset <= this.position ? "passed" : "others",
    );
    this.waiters = others;
    for (const { resolve } of passed) resolve();
  }

  close(): void {
    this.isClosed = true;
    this.fetcher.close();
    this.cluster.close();
    this.readerCluster.close();
    for (const { reject } of this.waiters) {
      reject(new KafkaError("BROKER_NOT_AVAILABLE", "The node stops"));
    }
    this.waiters = [];
  }
}
