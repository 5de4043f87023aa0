/** Responses that wait, in log order, for their records to be committed (`DeferredEventQueue`). */
import type { Clock, Timer } from "../../lib/async/clock.ts";
import { KafkaError } from "../../protocol/errors.ts";

/** Called with null after the commit, or with an error if the outcome is unknown. */
export type OnCommitted = (error: KafkaError | null) => void;

interface Waiter {
  /** The high watermark to wait for. */
  readonly offset: number;
  readonly deadline: number;
  readonly done: OnCommitted;
}

export class DeferredResponses {
  /** In ascending offset order. Entries before `first` are complete. */
  private waiting: Waiter[] = [];
  private first = 0;
  private timer: Timer | null = null;

  constructor(
    private readonly clock: Clock,
    /** How long a response may wait before it fails with REQUEST_TIMED_OUT, in milliseconds. */
    private readonly timeoutMs: () => number,
  ) {}

  get isEmpty(): boolean {
    return this.first === this.waiting.length;
  }

  add(offset: number, done: OnCommitted): void {
    this.waiting.push({ offset, deadline: this.clock.monotonic() + this.timeoutMs(), done });
    if (this.timer === null) this.scheduleTimeout();
  }

  /** Completes the waiters up to the high watermark `offset`. */
  completeUpTo(offset: number): void {
    this.complete(null, (waiter) => waiter.offset <= offset);
  }

  private complete(error: KafkaError | null, isDue: (waiter: Waiter) => boolean): void {
    while (!this.isEmpty && isDue(this.waiting[this.first])) this.waiting[this.first++].done(error);
    if (this.first <= this.waiting.length / 2) return;
    this.waiting.splice(0, this.first); // Done rarely, because it moves all remaining entries.
    this.first = 0;
  }

  private scheduleTimeout(): void {
    if (this.isEmpty) {
      this.timer = null;
      return;
    }
    const leftMs = this.waiting[this.first].deadline - this.clock.monotonic();
    this.timer = this.clock.schedule(Math.max(0, leftMs), () => {
      const nowMs = this.clock.monotonic();
      this.complete(new KafkaError("REQUEST_TIMED_OUT"), ({ deadline }) => deadline <= nowMs);
      this.scheduleTimeout();
    });
  }

  /** Fails the current waiters. A callback may start to wait again, and is not failed twice. */
  failPending(error: KafkaError): void {
    let left = this.waiting.length - this.first;
    this.complete(error, () => left-- > 0);
  }

  /** Fails all waiters and cancels the timer. */
  failAll(error: KafkaError): void {
    this.timer?.cancel();
    this.complete(error, () => true);
  }
}
