/** The input queues of a task. They decode records, and choose the next one as Kafka's `PartitionGroup` does. */
import { schemaIdHeader } from "../../../client/schema_registry/wire_format.ts";
import { MinHeap } from "../../../lib/collections/min_heap.ts";
import { messageOf } from "../model/errors.ts";
import { type Codecs, type Forward, type Message, message } from "../model/plan.ts";
import type { SourcePlan } from "../model/plan.ts";
import { inputHeaders, schemaIdHeaders } from "../model/schema_ids.ts";
import type { InputRecord, TaskHost } from "../model/task.ts";
import type { Cursor } from "./cursor.ts";
import { Fifo } from "./fifo.ts";
import { decodeNullable, invalidTimestamp, isTimestamp } from "./records.ts";

/** Why a record cannot be processed. */
export interface Defect {
  readonly reason: "undecodable" | "invalidTimestamp";
  readonly error: Error;
}

export class SourceQueue {
  readonly name: string;
  /** The host bounds this queue. */
  readonly records = new Fifo<InputRecord>();
  /** `Inputs.take` removes this record from `records`. It has either a message or a defect. */
  head: InputRecord | null = null;
  message: Message | null = null;
  defect: Defect | null = null;
  /** How many of the first record's two codecs have been asked to load. */
  loads = 0;

  constructor(readonly plan: SourcePlan, readonly codecs: Codecs, readonly forward: Forward) {
    this.name = `source "${plan.topic}"`;
  }
}

export class Inputs {
  /** Set while a codec loads. */
  isLoading = false;
  private loadFailure: { readonly cause: unknown } | null = null;
  /** A queue with records is in one of these three. The heap breaks ties as Java's `PriorityQueue` does. */
  private readonly decoded = new MinHeap<SourceQueue>([], byTimestamp);
  private readonly undecoded = new Fifo<SourceQueue>();
  private defective: SourceQueue | null = null;
  private readonly byTopic: ReadonlyMap<string, SourceQueue>;
  private mustCheckLag = true;
  /** The lowest watermark of the empty queues at the last check. */
  private watermark = Infinity;
  private lastTimestamp = -1;
  /**
   * Tables are not held back for records that have yet to pass through a repartition topic. Their rows are often
   * newer than the events that look them up, which would then find no match.
   */
  private readonly holdsTables: boolean;

  constructor(
    private readonly queues: readonly SourceQueue[],
    private readonly host: TaskHost,
    private readonly cursor: Cursor,
    private readonly wake: () => void,
  ) {
    this.byTopic = new Map(queues.map((queue) => [queue.plan.topic, queue]));
    this.holdsTables = queues.every(({ plan }) => plan.kind !== "repartition");
  }

  queueOf(topic: string): SourceQueue {
    const queue = this.byTopic.get(topic);
    if (queue === undefined) throw new Error(`The task does not read topic "${topic}"`);
    return queue;
  }

  enqueue(topic: string, records: readonly InputRecord[]): void {
    const queue = this.queueOf(topic);
    if (queue.records.length === 0 && records.length > 0) this.undecoded.push(queue);
    for (const record of records) queue.records.push(record);
  }

  /** Call this whenever the host's lag may have changed. */
  forgetLag(): void {
    this.mustCheckLag = true;
  }

  get nextTimestamp(): number {
    const isUnknown = this.undecoded.length > 0 || this.defective !== null || this.awaitsFetch();
    if (isUnknown) return this.lastTimestamp;
    const head = this.decoded.peek();
    return Math.min(head ? head.message!.timestamp : Infinity, this.lowestWatermark());
  }

  /** Decodes the first record of each queue. It stops at a defective one, and while a codec loads. */
  decodeHeads(): void {
    while (this.defective === null && this.undecoded.length > 0) {
      const queue = this.undecoded.peek()!;
      const record = queue.records.peek()!;
      this.cursor.moveTo(queue.name, queue.plan.topic, record.offset);
      if (!this.load(queue, record)) return;
      this.undecoded.shift();
      this.decode(queue, record);
      if (queue.defect === null) this.decoded.push(queue);
      else this.defective = queue;
    }
  }

  /** Removes the next record and returns its queue, or returns null if the task must wait. Call `decodeHeads` first. */
  take(timestampMax: number): SourceQueue | null {
    const { defective } = this;
    this.defective = null;
    // A defective record has no time to be ordered by.
    if (defective !== null) return this.remove(defective);
    if (this.undecoded.length > 0) return null;
    const queue = this.decoded.peek();
    if (queue === undefined) return null;
    if (this.mustCheckLag) {
      if (this.awaitsFetch()) return null;
      this.watermark = this.lowestWatermark();
      this.mustCheckLag = false;
    }
    const { timestamp } = queue.message!;
    const isEarly = timestamp > timestampMax || timestamp > this.watermark;
    if (isEarly && (this.holdsTables || queue.plan.kind !== "table")) return null;
    if (!isEarly) this.lastTimestamp = timestamp;
    this.decoded.pop();
    return this.remove(queue);
  }

  /** An empty queue whose partition has lag may be about to receive an earlier record (KIP-695). */
  private awaitsFetch(): boolean {
    return this.queues.some(({ records, plan }) =>
      records.length === 0 && this.host.hasLag(plan.topic)
    );
  }

  private lowestWatermark(): number {
    let lowest = Infinity;
    for (const { records, plan } of this.queues) {
      if (records.length === 0) {
        lowest = Math.min(lowest, this.host.watermark?.(plan.topic) ?? Infinity);
      }
    }
    return lowest;
  }

  private remove(queue: SourceQueue): SourceQueue {
    queue.head = queue.records.shift()!;
    queue.loads = 0;
    if (queue.records.length > 0) this.undecoded.push(queue);
    else this.mustCheckLag = true;
    return queue;
  }

  /** Returns whether both codecs are ready to decode the record. */
  private load(queue: SourceQueue, record: InputRecord): boolean {
    if (this.loadFailure !== null) throw this.loadFailure.cause;
    while (!this.isLoading && queue.loads < 2) {
      const isKey = queue.loads++ === 0;
      const bytes = isKey ? record.key : record.value;
      const codec = isKey ? queue.codecs.key : queue.codecs.value;
      if (bytes === null || codec.load === undefined) continue;
      const header = schemaIdHeader(record.headers, isKey);
      // A repartition topic has prefixes, and earlier versions forwarded stale headers to it.
      if (header && queue.plan.kind !== "repartition") schemaIdHeaders.set(bytes, header);
      const loading = codec.load(bytes);
      if (loading !== undefined) this.awaitLoad(loading);
    }
    return !this.isLoading;
  }

  private awaitLoad(loading: Promise<void>): void {
    this.isLoading = true;
    Promise.resolve(loading).catch((cause) => void (this.loadFailure = { cause })).then(() => {
      this.isLoading = false;
      this.wake();
    });
  }

  private decode(queue: SourceQueue, record: InputRecord): void {
    const { codecs, plan } = queue;
    let reason: Defect["reason"] = "undecodable";
    try {
      const key = decodeNullable(codecs.key, record.key);
      const value = decodeNullable(codecs.value, record.value);
      reason = "invalidTimestamp";
      const time = plan.time && value !== null ? plan.time(value, key) : record.timestamp;
      if (!isTimestamp(time)) throw invalidTimestamp(time);
      // A repartition topic has the timestamps that the application chose or has already accepted.
      if (this.host.futureMsMax !== Infinity && plan.kind !== "repartition") this.limit(time);
      const headers = inputHeaders(record.headers, true, codecs.key, key);
      queue.message = message(key, value, time, inputHeaders(headers, false, codecs.value, value));
      queue.defect = null;
    } catch (cause) {
      const error = cause instanceof Error ? cause : new Error(messageOf(cause), { cause });
      queue.message = null;
      queue.defect = { reason, error };
    }
  }

  private limit(timestamp: number): void {
    const { clock, futureMsMax } = this.host;
    const aheadMs = timestamp - clock.now();
    if (aheadMs <= futureMsMax) return;
    throw new RangeError(
      `Invalid timestamp ${timestamp}: it is ${aheadMs} ms ahead of the wall clock, ` +
        `and maxFutureTime is ${futureMsMax} ms`,
    );
  }
}

function byTimestamp(a: SourceQueue, b: SourceQueue): number {
  return a.message!.timestamp - b.message!.timestamp;
}
