/**
 * Producing records: batched by partition, idempotent, so that a retry never writes twice. One batch
 * per partition is under way at a time.
 */
import type { KafkaError } from "../../protocol/errors.ts";
import type { RecordInput } from "../../protocol/records/builder.ts";
import type { CompressionId } from "../../protocol/records/compression/compression.ts";
import { BatchWriter } from "./batch_writer.ts";
import type { ClusterClient } from "../cluster.ts";
import { partitionForKey } from "./partitioner.ts";
import { ProducerIdentity } from "./producer_identity.ts";

/** Records are sent once so many bytes of them wait, before compression. */
const BATCH_BYTES = 512 * 1024;

export interface ProducerOptions {
  readonly topic: string;
  readonly compression?: CompressionId;
  /**
   * Called with each record that the broker will never take; the others are written. Without it, the
   * first one ends the work.
   */
  readonly onRefused?: (record: RecordInput, error: KafkaError) => void;
}

/** Where a record was written. */
export interface Delivery {
  readonly partition: number;
  readonly baseOffset: number;
  readonly count: number;
}

interface PartitionQueue {
  /** What waits to be sent, and how many bytes that are. */
  records: RecordInput[];
  bytes: number;
  /** The batch under way, if any. */
  sending: Promise<void> | null;
}

/** What a record takes besides its contents, at least: lengths, attributes, differences. */
const RECORD_OVERHEAD_BYTES = 7;

/** About the bytes that a record takes in a batch. */
export function sizeOf({ key, value, headers = [] }: Omit<RecordInput, "timestamp">): number {
  const inHeaders = headers.reduce(
    (sum, [name, value]) => sum + name.length + (value?.length ?? 0),
    0,
  );
  return RECORD_OVERHEAD_BYTES + (key?.length ?? 0) + (value?.length ?? 0) + inHeaders;
}

export class Producer {
  private readonly queues: PartitionQueue[] = [];
  private writer: BatchWriter | null = null;
  /** Where records without a key go until their batch is full. */
  private keyless = 0;

  constructor(
    private readonly cluster: ClusterClient,
    private readonly options: ProducerOptions,
    private readonly onDelivery: (delivery: Delivery) => void = () => {},
  ) {}

  /** Asks for a producer id and the topic's partitions. Throws `KafkaError`. */
  async start(): Promise<void> {
    const { topic } = this.options;
    const { partitions } = await this.cluster.retrying(() => this.findTopic(topic));
    for (let i = 0; i < partitions.length; i++) {
      this.queues.push({ records: [], bytes: 0, sending: null });
    }
    const { cluster, options } = this;
    this.writer = new BatchWriter({
      ...options,
      cluster,
      identity: await ProducerIdentity.create(cluster),
    });
  }

  /** The topic; where the broker makes topics by itself, this one is asked for so that it is made. */
  private async findTopic(topic: string) {
    await this.cluster.metadata([topic], true);
    return this.cluster.topic(topic);
  }

  get partitionCount(): number {
    return this.queues.length;
  }

  /** Takes a record in; fulfils at once unless earlier batches of its partition hold it up. */
  async send(record: RecordInput, partition?: number): Promise<void> {
    const target = partition ?? this.partitionFor(record);
    const queue = this.queues[target];
    if (queue === undefined) {
      throw new RangeError(
        `${this.options.topic} has ${this.queues.length} partitions, not a partition ${target}`,
      );
    }
    queue.records.push(record);
    queue.bytes += sizeOf(record);
    if (queue.bytes < BATCH_BYTES) return;
    await this.dispatch(target);
    this.keyless = (this.keyless + 1) % this.queues.length;
  }

  private partitionFor({ key }: RecordInput): number {
    return key == null ? this.keyless : partitionForKey(key, this.queues.length);
  }

  /** Sends what waits for a partition, after the batch that is under way. */
  private async dispatch(partition: number): Promise<void> {
    const queue = this.queues[partition];
    const { records } = queue;
    if (records.length === 0) return;
    queue.records = [];
    queue.bytes = 0;
    await queue.sending;
    queue.sending = this.deliver(partition, records);
    // Whoever waits for the batch learns of its failure; until then it is nobody's unhandled one.
    queue.sending.catch(() => {});
  }

  private async deliver(partition: number, records: readonly RecordInput[]): Promise<void> {
    const { onRefused } = this.options;
    await this.writer!.write(partition, records, {
      written: ({ length: count }, baseOffset) => this.onDelivery({ partition, baseOffset, count }),
      refused(record, error) {
        if (onRefused === undefined) throw error;
        onRefused(record, error);
      },
    });
  }

  /** Waits for the batches in flight, so that the deliveries are final after a failure. */
  async settle(): Promise<void> {
    await Promise.allSettled(this.queues.map(({ sending }) => sending));
  }

  /** Sends everything that waits. Throws the first failure. */
  async flush(): Promise<void> {
    for (let i = 0; i < this.queues.length; i++) await this.dispatch(i);
    await Promise.all(this.queues.map(({ sending }) => sending));
  }
}
