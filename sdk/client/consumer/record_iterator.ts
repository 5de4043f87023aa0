/** Delivers records to `for await`. An async generator would cost several promises per record. */
import { SerialQueue } from "../../../lib/async/serial_queue.ts";
import type { Consumption } from "./consumption.ts";
import type { AnyRecord } from "./record_decoder.ts";
import { Turn } from "./turn.ts";

type Result = IteratorResult<AnyRecord, undefined>;

export class RecordIterator implements AsyncIterableIterator<AnyRecord> {
  private turn: Turn | null = null;
  private readonly queue = new SerialQueue();
  private waiting = 0;
  private isDone = false;

  /** `finish` closes the consumer, and throws the error that ended consumption. */
  constructor(
    private readonly consumption: Consumption,
    private readonly finish: () => Promise<void>,
  ) {}

  [Symbol.asyncIterator](): this {
    return this;
  }

  next(): Promise<Result> {
    const value = this.waiting === 0 ? this.turn?.next() : null;
    if (value) return Promise.resolve({ done: false, value });
    return this.enqueue();
  }

  /** Separate from `next`, which would otherwise allocate the scope of these closures for each record. */
  private enqueue(): Promise<Result> {
    this.waiting++;
    return this.queue.run(() => this.waitForRecord().finally(() => this.waiting--));
  }

  private async waitForRecord(): Promise<Result> {
    for (;;) {
      const value = this.turn?.next();
      if (value) return { done: false, value };
      await this.release();
      const partition = await this.consumption.scheduler.acquire(1);
      if (partition === null) return await this.return();
      this.turn = new Turn(this.consumption, partition);
    }
  }

  /** Ends the turn. The record that the loop has is not processed. */
  async release(): Promise<void> {
    const { turn } = this;
    this.turn = null;
    await turn?.end();
  }

  /** A loop calls this for both `break` and `throw`, so its last record must not be committed. */
  async return(): Promise<Result> {
    const { isDone } = this;
    this.isDone = true;
    void this.release();
    await (isDone ? this.consumption.close() : this.finish());
    return { done: true, value: undefined };
  }
}
