/** Writes jobs to a queue's topic, each within its deadline, and follows changes of the topic's partitions. */
import { setImmediate } from "node:timers";
import { type ClusterClient, isRetriableError } from "../../client/cluster.ts";
import { Producer, type RecordMetadata } from "../../client/producer/producer.ts";
import { type SendTicket, TopicRecreatedError } from "../../client/producer/send_ticket.ts";
import { sleep } from "../../lib/async/clock.ts";
import { SerialQueue } from "../../lib/async/serial_queue.ts";
import type { RecordInput } from "../../protocol/records/builder.ts";
import type { CompressionId } from "../../protocol/records/compression/codecs.ts";
import type { Calls } from "../runtime/calls.ts";
import { TimeoutError } from "../runtime/timeout_error.ts";
import { explainMissingTopic, isMissingTopic } from "./setup.ts";

/** Longer than Kafka's `broker.session.timeout.ms`, after which a dead leader is replaced. */
const ADD_TIMEOUT_MS = 10_000;

/** A worker receives the whole batch for each job that it acquires, so batches are small. */
const BATCH_RECORDS_MAX = 100;

/** Older metadata is refreshed before a job is sent, so that added partitions are used. */
const METADATA_AGE_MS_MAX = 5_000;

/** Brokers can briefly disagree about a topic that was created again. */
const REROUTE_BACKOFF_MS = 50;

export class JobSender {
  private producer: Producer | null = null;
  private loading: Promise<Producer> | null = null;
  /** Infinity while the metadata is being loaded. */
  private refreshDueMs = -Infinity;
  /** Only the first waiting job polls the producer's buffer. Waking all of them for each batch takes quadratic time. */
  private readonly admissions = new SerialQueue();
  /** The time of the last acknowledgement by partition. Null represents any partition. */
  private readonly acknowledgedMs = new Map<number | null, number>();

  constructor(
    private readonly cluster: ClusterClient,
    private readonly calls: Calls,
    private readonly topic: string,
    private readonly compression?: CompressionId,
  ) {}

  /**
   * Throws `TimeoutError`, or the broker's permanent error. A bulk load must not fail on a healthy broker, so the default
   * timeout starts over whenever a job ahead of this one is acknowledged.
   */
  send(record: RecordInput, timeoutMs?: number): Promise<RecordMetadata> {
    const ticket: SendTicket = { isCanceled: false, isInDoubt: false, partition: null };
    const startMs = this.cluster.clock.monotonic();
    const progressMs = timeoutMs === undefined
      ? () => this.acknowledgedMs.get(ticket.partition)
      : undefined;
    return this.calls.limit(timeoutMs ?? ADD_TIMEOUT_MS, this.deliver(record, ticket), (reason) => {
      ticket.isCanceled = true;
      const { lastRetry } = this.cluster;
      const cause = lastRetry !== null && lastRetry.atMs >= startMs ? lastRetry.error : undefined;
      const explained = explainMissingTopic(cause, this.topic) as Error | undefined;
      const [outcome, meaning] = ticket.isInDoubt
        ? ["unknown", "The outcome is unknown: the job may have been stored"] as const
        : ["failed", "The job was not stored"] as const;
      return new TimeoutError(`add() to ${this.topic} ${reason}. ${meaning}`, outcome, explained);
    }, progressMs);
  }

  /** Makes the next job wait for current metadata. */
  invalidate(): void {
    this.refreshDueMs = -Infinity;
  }

  private async deliver(record: RecordInput, ticket: SendTicket): Promise<RecordMetadata> {
    for (;;) {
      const loading = this.currentProducer();
      try {
        return await this.produce(await loading, record, ticket);
      } catch (error) {
        const isRecreated = error instanceof TopicRecreatedError;
        if (isRecreated && loading === this.loading) this.invalidate();
        const mayRetry = isRecreated ||
          (isRetriableError(error) && !isMissingTopic(error) && !ticket.isInDoubt);
        if (!mayRetry || ticket.isCanceled) throw explainMissingTopic(error, this.topic);
        await sleep(this.cluster.clock, REROUTE_BACKOFF_MS);
      }
    }
  }

  private produce(
    producer: Producer,
    record: RecordInput,
    ticket: SendTicket,
  ): Promise<RecordMetadata> {
    return new Promise((resolve, reject) => {
      const settle = (result: RecordMetadata | Error) =>
        result instanceof Error ? reject(result) : resolve(result);
      this.admissions.run(async () => {
        await producer.waitForCapacity();
        producer.enqueue(record, undefined, settle, ticket);
      }).catch(reject);
    });
  }

  private currentProducer(): Promise<Producer> {
    const { clock } = this.cluster;
    if (clock.monotonic() < this.refreshDueMs) return this.loading!;
    this.refreshDueMs = Infinity;
    return this.loading = this.loadProducer().then((producer) => {
      this.refreshDueMs = Math.min(this.refreshDueMs, clock.monotonic() + METADATA_AGE_MS_MAX);
      return this.producer = producer;
    }, (error) => {
      this.invalidate();
      throw error;
    });
  }

  /** A producer that is replaced still sends its jobs. */
  private async loadProducer(): Promise<Producer> {
    const { cluster, topic, compression, producer: previous } = this;
    cluster.invalidateTopic(topic);
    const { topicId, partitions } = await cluster.withRetries(() => cluster.topic(topic));
    if (previous?.topicId === topicId && previous.partitionCount >= partitions.length) {
      return previous;
    }
    const producer = new Producer(cluster, {
      topic,
      compression,
      // The group of an automatically created topic would start at the end, and skip this job.
      allowAutoTopicCreation: false,
      linger: () => new Promise((resolve) => setImmediate(resolve)),
      batchRecordsMax: BATCH_RECORDS_MAX,
      random: Math.random,
    }, ({ partition }) => {
      const nowMs = cluster.clock.monotonic();
      this.acknowledgedMs.set(partition, nowMs).set(null, nowMs);
    });
    await producer.start();
    return producer;
  }
}
