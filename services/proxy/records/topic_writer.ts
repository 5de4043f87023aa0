/** Writes records to a topic for somebody who only gives its name. */
import type { ClusterClient } from "../../../client/cluster.ts";
import { Producer, type SendCallback } from "../../../client/producer/producer.ts";
import { ErrorCode, KafkaError } from "../../../protocol/errors.ts";
import type { RecordInput } from "../../../protocol/records/builder.ts";
import { notInMetadata } from "../http/errors.ts";
import type { Services } from "../services.ts";

/** A batch is built and acknowledged in one event loop iteration, which other requests must wait for. */
const BATCH_RECORDS_MAX = 250;

function isUnknownTopic(error: unknown): boolean {
  return error instanceof KafkaError && error.code === ErrorCode.UNKNOWN_TOPIC_OR_PARTITION;
}

export class TopicWriter implements AsyncDisposable {
  private producer: Producer | null = null;

  constructor(
    private readonly services: Services,
    private readonly cluster: ClusterClient,
    private readonly topic: string,
  ) {}

  /** As any producer does, this has a topic made that there is not, if the cluster makes topics by itself. */
  private async makeTopic(): Promise<void> {
    const { cluster, topic } = this;
    const makesTopics = this.services.surface.config.boolean("auto.create.topics.enable");
    if (!makesTopics) throw notInMetadata(`Topic ${topic} is`);
    await cluster.metadata([topic], true);
    await cluster.retrying(() => cluster.topic(topic));
  }

  /** Looks the topic up, once. Throws an `HttpError` or `KafkaError` where there is none. */
  async open(): Promise<void> {
    if (this.producer !== null) return;
    const { cluster, topic, services: { identities, surface: { pacer } } } = this;
    try {
      await cluster.topic(topic);
    } catch (error) {
      if (!isUnknownTopic(error)) throw error;
      await this.makeTopic();
    }
    const producer = new Producer(cluster, {
      topic,
      identities,
      allowAutoTopicCreation: false,
      linger: () => pacer.rest(),
      batchRecordsMax: BATCH_RECORDS_MAX,
      random: Math.random,
    });
    await producer.start();
    this.producer = producer;
  }

  /** Takes a record, once the topic is open. */
  write(record: RecordInput, partition: number | undefined, callback: SendCallback): void {
    const { partitionCount: count } = this.producer!;
    if (partition !== undefined && (partition < 0 || partition >= count)) {
      const what = `Partition ${partition} of topic ${this.topic} with partition count ${count} is`;
      return callback(notInMetadata(what));
    }
    this.producer!.enqueue(record, partition, callback);
  }

  /** Whether the topic was looked up. */
  get isOpen(): boolean {
    return this.producer !== null;
  }

  /** Whether whoever writes has to wait for `room`. */
  get isFull(): boolean {
    return this.producer !== null && this.producer.isFull;
  }

  /** Fulfils once more may be written. */
  async room(): Promise<void> {
    await this.producer?.waitForCapacity();
  }

  /** Fulfils once all records are told of. */
  async [Symbol.asyncDispose](): Promise<void> {
    await this.producer?.[Symbol.asyncDispose]();
  }
}
