/** Batches the records of one transaction. Its first failure is final, even if the caller ignores it. */
import type { ProducerRecord } from "../../../client/producer/transactional_producer.ts";
import { type Clock, inNextIteration } from "../../../lib/async/clock.ts";
import { SerialQueue } from "../../../lib/async/serial_queue.ts";
import { ClientError, detailsOf } from "../errors.ts";
import type { Destination, Destinations } from "./destinations.ts";
import {
  type AnyRecord,
  asciiHeadersOf,
  bufferedSize,
  type RecordEncoder,
  requireRecord,
} from "./record_encoder.ts";
import { requireWaitingCapacity } from "./settings.ts";

export interface TransactionSink {
  readonly clock: Clock;
  readonly bufferBytes: number;
  readonly destinations: Destinations;
  bind(destination: Destination): Promise<RecordEncoder>;
  write(records: readonly ProducerRecord[]): Promise<void>;
}

export class TransactionBuffer {
  failure: Error | null = null;
  private hasEnded = false;
  private readonly calls = new SerialQueue();
  private waitingCount = 0;
  private readonly records: ProducerRecord[] = [];
  private bufferedBytes = 0;
  private flushing: Promise<void> | null = null;

  constructor(private readonly sink: TransactionSink) {}

  /** Whether the transaction will report the failure of a send that is called now. */
  get reportsFailures(): boolean {
    return !this.hasEnded || this.failure !== null;
  }

  async send(topic: unknown, inputs: readonly AnyRecord[]): Promise<void> {
    if (this.hasEnded) throw endedError();
    try {
      requireWaitingCapacity(this.waitingCount++);
      const destination = this.sink.destinations.of(topic);
      await this.calls.run(() => this.append(destination, inputs));
    } catch (error) {
      throw this.failure ??= error as Error;
    } finally {
      this.waitingCount--;
    }
  }

  /** Rejects later sends, and waits until all records are acknowledged. */
  async finish(): Promise<void> {
    this.hasEnded = true;
    await this.calls.run(async () => await this.flushing);
    this.throwIfFailed();
  }

  /** Rejects later sends, and drops the records that were not sent. */
  discard(): void {
    this.hasEnded = true;
    this.failure ??= endedError();
  }

  throwIfFailed(): void {
    if (this.failure !== null) throw this.failure;
  }

  private async append(destination: Destination, inputs: readonly AnyRecord[]): Promise<void> {
    const { sink } = this;
    this.throwIfFailed();
    const encoder = destination.encoder ?? await sink.bind(destination);
    const nowMs = sink.clock.now();
    for (const input of inputs) {
      requireRecord(input);
      const key = encoder.encode("key", input.key);
      const value = encoder.encode("value", input.value);
      const asciiHeaders = asciiHeadersOf(input.headers);
      const record: ProducerRecord = {
        topic: destination.topic.name,
        partition: input.partition,
        key: typeof key === "string" ? null : key,
        asciiKey: typeof key === "string" ? key : undefined,
        value: typeof value === "string" ? null : value,
        asciiValue: typeof value === "string" ? value : undefined,
        headers: asciiHeaders === undefined ? encoder.headers(input.headers) : undefined,
        asciiHeaders,
        timestamp: input.timestamp ?? nowMs,
      };
      this.records.push(record);
      this.bufferedBytes += bufferedSize(record);
      this.flushing ??= this.flush();
      if (this.bufferedBytes >= sink.bufferBytes) await this.flushing;
      this.throwIfFailed();
    }
  }

  private async flush(): Promise<void> {
    await new Promise<void>(inNextIteration);
    try {
      while (this.records.length > 0 && this.failure === null) {
        const bytes = this.bufferedBytes;
        await this.sink.write(this.records.splice(0));
        this.bufferedBytes -= bytes;
      }
    } catch (error) {
      this.failure ??= error as Error;
    }
    this.flushing = null;
  }
}

function endedError(): ClientError {
  const message =
    "The transaction has ended: call send() only until the callback of transaction() returns";
  return new ClientError("TRANSACTION_ENDED", message, detailsOf("failed", false, undefined));
}
