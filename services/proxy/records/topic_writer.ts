/** Writes records to a topic for somebody who only gives its name. */
import type { ClusterClient } from "../../../client/cluster.ts";
import { RecordWriter, type Tell } from "../../../client/producer/record_writer.ts";
import { ErrorCode, KafkaError } from "../../../protocol/errors.ts";
import type { RecordInput } from "../../../protocol/records/builder.ts";
import { notInMetadata } from "../http/errors.ts";
import type { Services } from "../services.ts";

function isUnknownTopic(error: unknown): boolean {
  return error instanceof KafkaError && error.code === ErrorCode.UNKNOWN_TOPIC_OR_PARTITION;
}

export class TopicWriter implements AsyncDisposable {
  private writer: RecordWriter | null = null;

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
    if (this.writer !== null) return;
    const { cluster, topic, services: { identities, surface: { pacer } } } = this;
    try {
      await cluster.topic(topic);
    } catch (error) {
      if (!isUnknownTopic(error)) throw error;
      await this.makeTopic();
    }
    this.writer = await RecordWriter.open({
      cluster,
      topic,
      identities,
      rest: () => pacer.rest(),
    });
  }

  /** Takes a record, once the topic is open. */
  write(record: RecordInput, partition: number | undefined, tell: Tell): void {
    const { partitionCount: count } = this.writer!;
    if (partition !== undefined && (partition < 0 || partition >= count)) {
      const what = `Partition ${partition} of topic ${this.topic} with partition count ${count} is`;
      return tell(notInMetadata(what));
    }
    this.writer!.write(record, partition, tell);
  }

  /** Whether the topic was looked up. */
  get isOpen(): boolean {
    return this.writer !== null;
  }

  /** Whether whoever writes has to wait for `room`. */
  get isFull(): boolean {
    return this.writer !== null && this.writer.isFull;
  }

  /** Fulfils once more may be written. */
  async room(): Promise<void> {
    await this.writer?.room();
  }

  /** Fulfils once all records are told of. */
  async [Symbol.asyncDispose](): Promise<void> {
    await this.writer?.[Symbol.asyncDispose]();
  }
}
