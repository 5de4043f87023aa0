/**
 * Replays and tails a compacted topic with one partition, to which any node can write. All writers share
 * one producer ID and continue from the last sequence number that they read, so the partition accepts a
 * batch only from a writer that has seen all earlier ones (docs/adr/0009-registry-writes.md).
 */
import { sum } from "../lib/collections/sum.ts";
import { type ClusterClient, isRetriableError, requireNoError } from "./cluster.ts";
import { Fetcher } from "./consumer/fetcher.ts";
import { describeLoss } from "./consumer/lost_position.ts";
import { EARLIEST, LATEST, listOffset } from "./consumer/reader.ts";
import { RECHECK_MS } from "./stall_watch.ts";
import { type Clock, every, sleep } from "../lib/async/clock.ts";
import type { LogOutput } from "../lib/logging/log_output.ts";
import type { Scheduler } from "../lib/async/scheduler.ts";
import type { Steps } from "../lib/async/steps.ts";
import { ErrorCode, KafkaError } from "../protocol/errors.ts";
import { Produce } from "../protocol/messages/00_produce.ts";
import { CreateTopics } from "../protocol/messages/19_create_topics.ts";
import { type BatchView, incrementSequence, NO_SEQUENCE } from "../protocol/records/batch.ts";
import { buildBatch } from "../protocol/records/builder.ts";
import { Compression } from "../protocol/records/compression/compression.ts";
import { batchesOf, readRecords } from "../protocol/records/read.ts";

const PARTITION = 0;
const PRODUCER_EPOCH = 0;

/** Larger batches are compressed to fit the default `max.message.bytes`: some published schemas have 2 MB. */
const UNCOMPRESSED_BYTES_MAX = 512 * 1024;

/** The long poll returns as soon as a record is written. */
const FETCH_WAIT_MS = 10_000;
const RETRY_MS = 250;
/** How long a caller waits for the reader to reach an existing offset. */
const READ_MS_MAX = 30_000;
const WRITE_TIMEOUT_MS = 30_000;
const ACKS_ALL = -1;

/** How long topic creation is retried, for example while too few brokers are available. */
const CREATE_MS_MAX = 15_000;

/** Errors that mean another writer appended first. */
const CONFLICT_ERRORS: readonly number[] = [
  ErrorCode.OUT_OF_ORDER_SEQUENCE_NUMBER,
  ErrorCode.DUPLICATE_SEQUENCE_NUMBER,
  ErrorCode.INVALID_PRODUCER_EPOCH,
  ErrorCode.UNKNOWN_PRODUCER_ID,
];

/** Errors that mean the log was deleted or replaced since it was read. */
const LOG_REPLACED_ERRORS: readonly string[] = [
  "UNKNOWN_TOPIC_ID",
  "UNKNOWN_TOPIC_OR_PARTITION",
];

export interface TextRecord {
  readonly key: string;
  readonly value: string | null;
}

/** Applies the topic's records. */
export interface SequencedReader {
  apply(record: TextRecord, timestampMs: number, offset: number): void;
  /** Called before the log is replayed from the start. */
  reset(): void;
}

export interface SequencedTopicOptions {
  /**
   * Creates a client. The reader needs a dedicated one, because a connection handles one request at
   * a time.
   */
  readonly connect: () => ClusterClient;
  readonly clock: Clock;
  readonly scheduler: Scheduler;
  readonly logger: LogOutput;
  readonly reader: SequencedReader;
  /** For creating the topic on the first write. */
  readonly replicationFactor: () => number;
}

export interface SequencedTopicSpec {
  readonly name: string;
  /** What the topic contains, for log messages. */
  readonly contents: string;
  /** Kafka assigns producer IDs from 0, so this must be far above any that it reaches. */
  readonly producerId: number;
  readonly recordBytesMax: number;
  /** The topic configs for creating it. */
  readonly configs: Readonly<Record<string, string>>;
}

interface Waiter {
  readonly offset: number;
  readonly resolve: () => void;
  readonly reject: (error: unknown) => void;
}

/** An in-flight batch. `isFirst` is set if it won the race for its sequence number. */
interface Pending {
  readonly sequence: number;
  readonly records: readonly TextRecord[];
  isFirst: boolean;
}

const utf8 = new TextEncoder();
const decoder = new TextDecoder();

/** Throws `KafkaError` if the records are too large. */
function batchOf(
  { producerId, recordBytesMax }: SequencedTopicSpec,
  records: readonly TextRecord[],
  baseSequence: number,
  timestamp: number,
): Uint8Array {
  const encoded = records.map(({ key, value }) => ({
    key: utf8.encode(key),
    value: value === null ? null : utf8.encode(value),
    timestamp,
  }));
  const sizes = encoded.map(({ value }) => value?.length ?? 0);
  if (sizes.some((size) => size > recordBytesMax)) {
    throw new KafkaError("MESSAGE_TOO_LARGE", `a record exceeds ${recordBytesMax} bytes`);
  }
  const isLarge = sum(sizes) > UNCOMPRESSED_BYTES_MAX;
  return buildBatch(encoded, {
    producerId,
    producerEpoch: PRODUCER_EPOCH,
    baseSequence,
    compression: isLarge ? Compression.GZIP : Compression.NONE,
  });
}

export class SequencedTopic {
  /** Null if the topic does not exist. */
  private topicId: string | null = null;
  private partitionCount = 0;
  private logStartOffset = 0;
  private isStarted = false;
  /** The offset of the next record to apply. */
  private position = 0;
  private sequence = NO_SEQUENCE;
  private waiters: Waiter[] = [];
  private pending: Pending | null = null;
  private reading: Promise<void> | null = null;
  private isClosed = false;
  protected readonly cluster: ClusterClient;
  private readonly readerCluster: ClusterClient;
  private readonly fetcher: Fetcher;

  constructor(
    private readonly spec: SequencedTopicSpec,
    private readonly options: SequencedTopicOptions,
  ) {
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

  /**
   * Starts the reader if the topic exists, and resets it if the topic was deleted or recreated.
   * Returns whether the topic exists.
   */
  private async open(): Promise<boolean> {
    const { topics: [{ errorCode, topicId, partitions }] } = await this.cluster.metadata([
      this.spec.name,
    ]);
    const exists = errorCode !== ErrorCode.UNKNOWN_TOPIC_OR_PARTITION;
    const id = exists ? topicId : null;
    if (this.topicId !== null && this.topicId !== id) this.resetReader("the topic was deleted");
    this.topicId = id;
    this.partitionCount = partitions.length;
    if (exists) this.reading ??= this.read();
    return exists;
  }

  private resetReader(reason: string): void {
    this.options.logger.warn(`reloading ${this.spec.contents} from the start of the topic`, {
      reason,
    });
    this.isStarted = false;
    this.position = 0;
    this.logStartOffset = 0;
    this.sequence = NO_SEQUENCE;
    this.cluster.invalidateTopic(this.spec.name);
    this.readerCluster.invalidateTopic(this.spec.name);
    this.options.reader.reset();
  }

  /**
   * Resolves to true once all written records are applied, or to false if the topic does not exist.
   * Throws `KafkaError` and `ConnectionError`.
   */
  async catchUp(): Promise<boolean> {
    // Without a topic, the reader stays idle until the next call.
    if (!await this.open()) return false;
    await this.waitForOffset(await listOffset(this.cluster, this.spec.name, PARTITION, LATEST));
    return true;
  }

  private async waitForOffset(offset: number): Promise<void> {
    if (this.position >= offset) return;
    const { promise, resolve, reject } = Promise.withResolvers<void>();
    const waiter = { offset, resolve, reject };
    this.waiters.push(waiter);
    const timer = this.options.clock.schedule(READ_MS_MAX, () => {
      this.waiters = this.waiters.filter((each) => each !== waiter);
      reject(new KafkaError("REQUEST_TIMED_OUT", `Timed out reading ${this.spec.name}`));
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

  /** The extent of the topic as of the last `catchUp`, or null if it does not exist. */
  get extent(): { readonly partitions: number; readonly logStartOffset: number } | null {
    if (this.topicId === null) return null;
    return { partitions: this.partitionCount, logStartOffset: this.logStartOffset };
  }

  /**
   * The last sequence number read. A change is valid only for the sequence number at which it was
   * computed.
   */
  get lastSequence(): number {
    return this.sequence;
  }

  /**
   * Writes the records as one batch, and resolves once they are applied. Returns false if another
   * writer has appended since `lastSequence` was read: none of the records were written, and the
   * caller must recompute them.
   */
  async append(records: readonly TextRecord[], lastSequence: number): Promise<boolean> {
    if (!await this.open()) await this.create();
    if (lastSequence !== this.sequence) return false;
    const sequence = lastSequence === NO_SEQUENCE ? 0 : incrementSequence(lastSequence, 1);
    const batch = batchOf(this.spec, records, sequence, this.options.clock.now());
    const pending: Pending = { sequence, records, isFirst: false };
    this.pending = pending;
    try {
      const baseOffset = await this.cluster.withRetries(() => this.produce(batch));
      // Even a rejected batch may be in the log, if a former leader replicated an earlier attempt.
      await (baseOffset === null
        ? this.catchUp()
        : this.waitForOffset(baseOffset + records.length));
      return pending.isFirst;
    } finally {
      this.pending = null;
    }
  }

  /**
   * Returns the offset of the batch with this sequence number, which may be another writer's, or
   * null if the sequence number is stale.
   */
  private async produce(records: Uint8Array): Promise<number | null> {
    const { cluster } = this;
    const { topicId } = await cluster.topic(this.spec.name);
    const response = await cluster.sendToLeader(this.spec.name, PARTITION, Produce, {
      acks: ACKS_ALL,
      timeoutMs: WRITE_TIMEOUT_MS,
      topicData: [{
        name: this.spec.name,
        topicId,
        partitionData: [{ index: PARTITION, records }],
      }],
    });
    const { errorCode, errorMessage, baseOffset } = response.responses[0].partitionResponses[0];
    if (CONFLICT_ERRORS.includes(errorCode)) return null;
    requireNoError(errorCode, errorMessage);
    return baseOffset;
  }

  /** Creates the topic unless it exists. */
  async create(): Promise<void> {
    const { clock, replicationFactor } = this.options;
    const deadlineMs = clock.monotonic() + CREATE_MS_MAX;
    for (;;) {
      const { topics: [{ errorCode, errorMessage }] } = await this.cluster.request(CreateTopics, {
        topics: [{
          name: this.spec.name,
          numPartitions: 1,
          replicationFactor: replicationFactor(),
          configs: Object.entries(this.spec.configs).map(([name, value]) => ({ name, value })),
        }],
        timeoutMs: CREATE_MS_MAX,
      });
      const exists = errorCode === 0 || errorCode === ErrorCode.TOPIC_ALREADY_EXISTS;
      if (exists && await this.open()) return;
      if (clock.monotonic() >= deadlineMs || errorCode === ErrorCode.POLICY_VIOLATION) {
        requireNoError(errorCode, errorMessage);
        throw new KafkaError(
          "UNKNOWN_TOPIC_OR_PARTITION",
          `Timed out waiting for ${this.spec.name} to be created`,
        );
      }
      await sleep(clock, RETRY_MS);
    }
  }

  private async read(): Promise<void> {
    const { clock, logger } = this.options;
    while (!this.isClosed) {
      try {
        if (!this.isStarted && !await this.startReading()) break;
        await this.readNext();
      } catch (error) {
        if (this.isClosed) return;
        if (error instanceof KafkaError && LOG_REPLACED_ERRORS.includes(error.errorName)) {
          this.resetReader(error.message);
        } else if (!isRetriableError(error)) {
          logger.error(`failed to read ${this.spec.contents}`, { error: String(error) });
        }
        this.readerCluster.invalidateTopic(this.spec.name, error);
        await sleep(clock, RETRY_MS);
      }
    }
    this.reading = null;
  }

  private async startReading(): Promise<boolean> {
    if (!await this.open()) return false;
    this.position = await listOffset(this.readerCluster, this.spec.name, PARTITION, EARLIEST);
    this.logStartOffset = this.position;
    const topicId = this.topicId ?? undefined;
    this.fetcher.seek({ topic: this.spec.name, partition: PARTITION }, this.position, { topicId });
    this.isStarted = true;
    this.wake();
    return true;
  }

  private async readNext(): Promise<void> {
    const { fetched, outOfRange } = await this.fetcher.poll();
    const lost = outOfRange.length > 0 && await this.fetcher.recover(outOfRange[0]);
    if (lost) this.resetReader(describeLoss(lost));
    for (const response of fetched) {
      const { topicId, batches } = response;
      // The topic may have been recreated while the fetch was in flight.
      if (topicId !== this.topicId) return;
      this.logStartOffset = batches.logStartOffset;
      try {
        await this.options.scheduler.run(this.apply(batches.bytes));
      } finally {
        this.fetcher.advance(response, this.position);
      }
    }
  }

  private *apply(bytes: Uint8Array): Steps<void> {
    for (const batch of batchesOf(bytes)) {
      if (!batch.isControl) yield* this.applyBatch(batch);
      if (batch.producerId === this.spec.producerId) this.sequence = batch.lastSequence;
      this.position = Math.max(this.position, batch.nextOffset);
      this.wake();
    }
  }

  private *applyBatch(batch: BatchView): Steps<void> {
    const { reader } = this.options;
    const applied: TextRecord[] = [];
    for (const { offset, timestamp, key, value } of readRecords(batch)) {
      if (offset < this.position || key === null) continue;
      const record = { key: decoder.decode(key), value: value && decoder.decode(value) };
      reader.apply(record, timestamp, offset);
      applied.push(record);
      yield;
    }
    const { pending } = this;
    if (
      pending === null || batch.producerId !== this.spec.producerId ||
      batch.baseSequence !== pending.sequence
    ) return;
    pending.isFirst = pending.records.length === applied.length &&
      pending.records.every(({ key, value }, i) =>
        applied[i].key === key && applied[i].value === value
      );
  }

  private wake(): void {
    if (!this.waiters.some(({ offset }) => offset <= this.position)) return;
    const { reached = [], waiting = [] } = Object.groupBy(
      this.waiters,
      ({ offset }) => offset <= this.position ? "reached" : "waiting",
    );
    this.waiters = waiting;
    for (const { resolve } of reached) resolve();
  }

  close(): void {
    this.isClosed = true;
    this.fetcher.close();
    this.cluster.close();
    this.readerCluster.close();
    for (const { reject } of this.waiters) {
      reject(new KafkaError("BROKER_NOT_AVAILABLE", "The node is shutting down"));
    }
    this.waiters = [];
  }
}
