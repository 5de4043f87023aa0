/** Answers that wait until everything they rest on is committed, in the order of the log. */
import type { Clock, Timer } from "../../lib/async/clock.ts";
import { KafkaError } from "../../protocol/errors.ts";

/** Told that it is committed (null), or why nobody can say so. */
export type OnCommitted = (error: KafkaError | null) => void;

interface Waiting {
  /** Everything before this offset has to be committed. */
  readonly offset: number;
  readonly deadline: number;
  readonly done: OnCommitted;
}

export class WaitingAnswers {
  /** Ascending by offset; those before `first` are answered. */
  private waiting: Waiting[] = [];
  private first = 0;
  private timer: Timer | null = null;

  constructor(
    private readonly clock: Clock,
    /** How long an answer may wait, in milliseconds; then it is REQUEST_TIMED_OUT. */
    private readonly timeoutMs: () => number,
  ) {}

  get areNone(): boolean {
    return this.first === this.waiting.length;
  }

  add(offset: number, done: OnCommitted): void {
    this.waiting.push({ offset, deadline: this.clock.monotonic() + this.timeoutMs(), done });
    if (this.timer === null) this.scheduleTimeout();
  }

  /** Everything before `offset` is committed. */
  settle(offset: number): void {
    this.answer(null, (waiting) => waiting.offset <= offset);
  }

  private answer(error: KafkaError | null, isDue: (waiting: Waiting) => boolean): void {
    while (!this.areNone && isDue(this.waiting[this.first])) this.waiting[this.first++].done(error);
    if (this.first <= this.waiting.length / 2) return;
    this.waiting.splice(0, this.first); // Seldom, since it moves all that are left.
    this.first = 0;
  }

  private scheduleTimeout(): void {
    if (this.areNone) {
      this.timer = null;
      return;
    }
    const leftMs = this.waiting[this.first].deadline - this.clock.monotonic();
    this.timer = this.clock.schedule(Math.max(0, leftMs), () => {
      const nowMs = this.clock.monotonic();
      this.answer(new KafkaError("REQUEST_TIMED_OUT"), ({ deadline }) => deadline <= nowMs);
      this.scheduleTimeout();
    });
  }

  /** Fails the current waiters. A callback may start to wait again, and is not failed twice. */
  failPending(error: KafkaError): void {
    let left = this.waiting.length - this.first;
    this.answer(error, () => left-- > 0);
  }

  /** Whoever waits is told `error`; nobody waits any more. */
  end(error: KafkaError): void {
    this.timer?.cancel();
    this.answer(error, () => true);
  }
}
