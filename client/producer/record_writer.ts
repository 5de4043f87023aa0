/**
 * Writes single records to a topic and tells of each where it is. What comes while a batch of a partition is
 * under way waits for it, and makes up the next batch: so nothing waits without need, and much comes together
 * where there is much.
 */
import { KafkaError } from "../../protocol/errors.ts";
import type { RecordInput } from "../../protocol/records/builder.ts";
import { BatchWriter } from "./batch_writer.ts";
import type { ClusterClient } from "../cluster.ts";
import { partitionForKey } from "./partitioner.ts";
import { sizeOf } from "./producer.ts";
import type { ProducerIdentities, ProducerIdentity } from "./producer_identity.ts";

/** A batch has so many bytes at most, before compression, unless its only record is larger. */
const BATCH_BYTES_MAX = 512 * 1024;

/** And so many records: it is built, and told of, in one go, which others wait for. */
const BATCH_RECORDS_MAX = 250;

/** So many bytes may wait for all partitions before whoever writes has to wait, too. */
const WAITING_BYTES_MAX = 8 * 1024 * 1024;

/** Where a record was written, and its time in milliseconds since 1970. */
export interface Written {
  readonly partition: number;
  readonly offset: number;
  readonly timestamp: number;
}

/** Called once for each record. */
export type Tell = (outcome: Written | Error) => void;

interface Pending extends RecordInput {
  readonly tell: Tell;
  readonly bytes: number;
}

interface Queue {
  readonly waiting: Pending[];
  /** The first of them that is in no batch. */
  head: number;
  /** Set while batches are under way. */
  sending: Promise<void> | null;
}

export interface RecordWriterOptions {
  readonly cluster: ClusterClient;
  readonly topic: string;
  readonly identities: ProducerIdentities;
  /** Fulfils in a later turn of the event loop: what is written until then goes together. */
  readonly rest: () => Promise<void>;
  /** Chooses where records without a key begin: a number from 0 up to 1. */
  readonly random?: () => number;
}

export class RecordWriter implements AsyncDisposable {
  private waitingBytes = 0;
  private onRoom: (() => void) | null = null;
  /** Where records without a key go until a batch is full. */
  private keyless: number;

  private constructor(
    private readonly options: RecordWriterOptions,
    private readonly queues: readonly Queue[],
    private identity: ProducerIdentity,
  ) {
    const { random = Math.random } = options;
    this.keyless = Math.floor(random() * queues.length);
  }

  /** Looks the topic up. Throws `KafkaError`: UNKNOWN_TOPIC_OR_PARTITION. */
  static async open(options: RecordWriterOptions): Promise<RecordWriter> {
    const { partitions } = await options.cluster.topic(options.topic);
    const queues = partitions.map(() => ({ waiting: [], head: 0, sending: null }));
    return new RecordWriter(options, queues, await options.identities.take());
  }

  get partitionCount(): number {
    return this.queues.length;
  }

  /** Takes a record, which must go to a partition that there is. Never waits; `room` does. */
  write(record: RecordInput, partition: number | undefined, tell: Tell): void {
    const bytes = sizeOf(record);
    const target = partition ??
      (record.key == null ? this.keyless : partitionForKey(record.key, this.queues.length));
    const queue = this.queues[target];
    queue.waiting.push({ ...record, tell, bytes });
    this.waitingBytes += bytes;
    queue.sending ??= this.send(target);
  }

  /** Whether whoever writes has to wait for `room`. */
  get isFull(): boolean {
    return this.waitingBytes >= WAITING_BYTES_MAX;
  }

  /** Fulfils once more may be written. There is one who waits, at most. */
  room(): Promise<void> {
    if (!this.isFull) return Promise.resolve();
    return new Promise((resolve) => this.onRoom = resolve);
  }

  /** Takes what makes up the next batch. */
  private nextBatch(queue: Queue): Pending[] {
    const { waiting, head } = queue;
    let bytes = waiting[head].bytes;
    let end = head + 1;
    const endMax = Math.min(waiting.length, head + BATCH_RECORDS_MAX);
    while (end < endMax && bytes + waiting[end].bytes <= BATCH_BYTES_MAX) {
      bytes += waiting[end++].bytes;
    }
    const batch = waiting.slice(head, end);
    queue.head = end;
    // What is taken is forgotten from time to time: each time would move all that wait.
    if (end * 2 >= waiting.length) {
      waiting.splice(0, end);
      queue.head = 0;
    }
    return batch;
  }

  /** Sends what waits for a partition until nothing is left. */
  private async send(partition: number): Promise<void> {
    const queue = this.queues[partition];
    while (queue.waiting.length > queue.head) {
      await this.options.rest();
      const batch = this.nextBatch(queue);
      this.keyless = (this.keyless + 1) % this.queues.length;
      await this.sendBatch(partition, batch);
      for (const { bytes } of batch) this.waitingBytes -= bytes;
      if (!this.isFull) {
        this.onRoom?.();
        this.onRoom = null;
      }
    }
    queue.sending = null;
  }

  private async sendBatch(partition: number, batch: readonly Pending[]): Promise<void> {
    const told = new Set<Pending>();
    const tell = (record: Pending, outcome: Written | Error) => {
      told.add(record);
      record.tell(outcome);
    };
    try {
      const { cluster, topic, identities } = this.options;
      if (this.identity.isSpoilt) this.identity = await identities.take();
      await new BatchWriter({ cluster, topic, identity: this.identity }).write(partition, batch, {
        written(records, baseOffset, logAppendTimeMs) {
          for (const [i, record] of records.entries()) {
            const timestamp = logAppendTimeMs < 0 ? record.timestamp : logAppendTimeMs;
            tell(record, { partition, offset: baseOffset + i, timestamp });
          }
        },
        refused: tell,
      });
    } catch (error) {
      const failure = error instanceof Error ? error : new KafkaError("UNKNOWN_SERVER_ERROR");
      for (const record of batch) if (!told.has(record)) record.tell(failure);
    }
  }

  /** Fulfils once all records are told of. */
  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all(this.queues.map(({ sending }) => sending));
    this.options.identities.giveBack(this.identity);
  }
}
