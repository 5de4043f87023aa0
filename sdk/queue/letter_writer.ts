/** Writes dead letters in the broker's format (KIP-1191), with the handler's error, which no acknowledgement can carry. */
import { setImmediate } from "node:timers/promises";
import { readConfigs, topicResource } from "../../client/admin/configs.ts";
import { describeInherited, inheritConfigs } from "../../client/admin/derived_topics.ts";
import type { ClusterClient } from "../../client/cluster.ts";
import { Producer, type RecordMetadata } from "../../client/producer/producer.ts";
import { ProducerIdentities } from "../../client/producer/producer_identity.ts";
import type { AcquiredRecord } from "../../client/share/acquired_record.ts";
import { SerialQueue } from "../../lib/async/serial_queue.ts";
import { DeadLetterHeader } from "../../protocol/dead_letter_headers.ts";
import { ENCRYPTION } from "../../protocol/derived_topic.ts";
import type { RecordInput } from "../../protocol/records/builder.ts";
import type { QueueName } from "./policy.ts";

/** An error's name, message and stack fit the 64 KiB that a dead-letter topic allows for headers. */
const TEXT_LENGTH_MAX = 6000;

const encoder = new TextEncoder();

function letterOf(job: AcquiredRecord, group: string, error: Error): RecordInput {
  const { key, value, headers, offset } = job.record;
  const added = Object.entries({
    [DeadLetterHeader.TOPIC]: job.topic,
    [DeadLetterHeader.PARTITION]: job.partition,
    [DeadLetterHeader.OFFSET]: offset,
    [DeadLetterHeader.GROUP]: group,
    [DeadLetterHeader.DELIVERY_COUNT]: job.deliveryCount,
    [DeadLetterHeader.MESSAGE]: error.message,
    [DeadLetterHeader.TOPIC_ID]: job.topicId,
    [DeadLetterHeader.EXCEPTION]: error.name,
    [DeadLetterHeader.STACK_TRACE]: error.stack ?? "",
  }).map(([name, text]) =>
    [
      encoder.encode(name),
      encoder.encode(String(text).slice(0, TEXT_LENGTH_MAX)),
    ] as const
  );
  return { key, value, headers: [...headers, ...added], timestamp: Date.now() };
}

interface Letter {
  readonly record: RecordInput;
  readonly partition: number;
  readonly resolve: (result: RecordMetadata | Error) => void;
}

export class LetterWriter {
  private readonly identities: ProducerIdentities;
  private readonly writes = new SerialQueue();
  /** The letters of the next write, by topic. The worker's locks bound their number. */
  private readonly pending = new Map<string, Letter[]>();

  constructor(private readonly cluster: ClusterClient, private readonly queue: QueueName) {
    this.identities = new ProducerIdentities(cluster);
  }

  /** Resolves once all in-sync replicas have the letter. */
  async write(topic: string, job: AcquiredRecord, error: Error): Promise<void> {
    const record = letterOf(job, this.queue.group, error);
    const { promise, resolve } = Promise.withResolvers<RecordMetadata | Error>();
    if (!this.pending.has(topic)) {
      this.pending.set(topic, []);
      void this.writes.run(() => this.flush(topic));
    }
    this.pending.get(topic)!.push({ record, partition: job.partition, resolve });
    const result = await promise;
    if (result instanceof Error) throw result;
  }

  private async flush(topic: string): Promise<void> {
    await setImmediate();
    const { cluster, identities } = this;
    const letters = this.pending.get(topic)!;
    this.pending.delete(topic);
    try {
      await this.requireSafe(topic);
      const options = {
        topic,
        identities,
        allowAutoTopicCreation: false,
        compressesOversized: true,
      };
      await using producer = new Producer(cluster, options);
      await cluster.withRetries(() => producer.start());
      for (const { record, partition, resolve } of letters) {
        await producer.waitForCapacity();
        producer.enqueue(record, partition % producer.partitionCount, resolve);
      }
    } catch (error) {
      for (const { resolve } of letters) resolve(error as Error);
    }
  }

  /** Configs can change at any time, so every write checks that the topic keeps and protects its copies. */
  private async requireSafe(topic: string): Promise<void> {
    const { cluster, queue } = this;
    const source = await describeInherited(cluster, queue.topic);
    if (!source.isKnown) throw new Error(`DescribeConfigs on topic ${queue.topic} was denied`);
    const [cleanup] = await cluster.withRetries(() =>
      readConfigs(cluster, topicResource(topic), { keys: ["cleanup.policy"] })
    );
    if (cleanup.value?.includes("compact")) {
      throw new Error(
        `compaction would discard dead letters; set cleanup.policy=delete on ${topic}`,
      );
    }
    if (ENCRYPTION in await inheritConfigs(cluster, "dead-letters", [source], topic)) {
      throw new Error(`${queue.topic} is encrypted; set ${ENCRYPTION}=true on ${topic}`);
    }
  }
}
