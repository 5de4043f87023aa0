/** Produces records to one topic on behalf of a proxy request. */
import type { ClusterClient } from "../../../client/cluster.ts";
import { Producer, type SendCallback } from "../../../client/producer/producer.ts";
import { ErrorCode, KafkaError } from "../../../protocol/errors.ts";
import type { RecordInput } from "../../../protocol/records/builder.ts";
import type { Caller } from "../../host.ts";
import { notInMetadata } from "../http/errors.ts";
import type { Services } from "../services.ts";
import { autoCreatesTopics } from "../../../config/remote_store.ts";
import type { ClientLease } from "./client_pool.ts";

/** A batch is built and acknowledged in one event loop iteration, which other requests must wait for. */
const BATCH_RECORDS_MAX = 250;

function isUnknownTopic(error: unknown): boolean {
  return error instanceof KafkaError && error.code === ErrorCode.UNKNOWN_TOPIC_OR_PARTITION;
}

export class TopicWriter implements AsyncDisposable {
  private producer: Producer | null = null;
  private lease: ClientLease | null = null;

  constructor(
    private readonly services: Services,
    private readonly caller: Caller,
    private readonly topic: string,
  ) {}

  /** Triggers automatic topic creation, as any producer does, if the cluster allows it. */
  private async createTopic(cluster: ClusterClient): Promise<void> {
    const { topic } = this;
    const autoCreates = autoCreatesTopics(this.services.serviceHost.config);
    if (!autoCreates) throw notInMetadata(`Topic ${topic} is`);
    await cluster.metadata([topic], true);
    await cluster.withRetries(() => cluster.topic(topic));
  }

  /**
   * Starts the producer on the first call. Throws an `HttpError` or `KafkaError` if the topic does
   * not exist.
   */
  async open(): Promise<void> {
    if (this.producer !== null) return;
    const { caller, topic, services: { clients, identities, serviceHost: { scheduler } } } = this;
    // Each attempt takes a new lease, because the topic can change while a stream waits for a record.
    this.lease?.[Symbol.dispose]();
    this.lease = clients.lease(caller, topic);
    const cluster = this.lease.client;
    try {
      await cluster.topic(topic);
    } catch (error) {
      if (!isUnknownTopic(error)) throw error;
      await this.createTopic(cluster);
    }
    const producer = new Producer(cluster, {
      topic,
      identities,
      allowAutoTopicCreation: false,
      linger: () => scheduler.yield(),
      batchRecordsMax: BATCH_RECORDS_MAX,
      random: Math.random,
    });
    await producer.start();
    this.producer = producer;
  }

  /** Queues a record. The writer must be open. */
  write(record: RecordInput, partition: number | undefined, callback: SendCallback): void {
    const { partitionCount: count } = this.producer!;
    if (partition !== undefined && (partition < 0 || partition >= count)) {
      const subject =
        `Partition ${partition} of topic ${this.topic} with partition count ${count} is`;
      return callback(notInMetadata(subject));
    }
    this.producer!.enqueue(record, partition, callback);
  }

  get isOpen(): boolean {
    return this.producer !== null;
  }

  /** Whether the caller must wait for `waitForCapacity`. */
  get isFull(): boolean {
    return this.producer !== null && this.producer.isFull;
  }

  /** Resolves once more records can be queued. */
  async waitForCapacity(): Promise<void> {
    await this.producer?.waitForCapacity();
  }

  /** Resolves once every record's callback has been called. */
  async [Symbol.asyncDispose](): Promise<void> {
    using _lease = this.lease;
    this.lease = null;
    await this.producer?.[Symbol.asyncDispose]();
  }
}
