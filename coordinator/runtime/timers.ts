/**
 * A shard's timers, by key. An expired timer runs as a command, so it reads and changes the state
 * like any other.
 */
import type { Clock } from "../../lib/async/clock.ts";
import { Deadline } from "../../lib/async/deadline.ts";
import type { CoordinatorResult } from "./shard.ts";

export type TimedCommand<T> = () => CoordinatorResult<T>;

interface Pending<T> {
  command: TimedCommand<T>;
  readonly deadline: Deadline;
}

export class CoordinatorTimers<T> {
  private readonly pending = new Map<string, Pending<T>>();

  /** `run` executes a command on the shard. */
  constructor(
    private readonly clock: Clock,
    private readonly run: (key: string, command: TimedCommand<T>) => void,
  ) {}

  /** The number of pending timers. */
  get size(): number {
    return this.pending.size;
  }

  has(key: string): boolean {
    return this.pending.has(key);
  }

  /** Runs `command` after `delayMs`, replacing any timer with the same key. */
  schedule(key: string, delayMs: number, command: TimedCommand<T>): void {
    let pending = this.pending.get(key);
    if (pending === undefined) {
      pending = { command, deadline: new Deadline(this.clock, () => this.fire(key)) };
      this.pending.set(key, pending);
    }
    pending.command = command;
    pending.deadline.set(delayMs);
  }

  /** Like `schedule`, but does nothing if the key already has a timer. */
  scheduleIfAbsent(key: string, delayMs: number, command: TimedCommand<T>): void {
    if (!this.pending.has(key)) this.schedule(key, delayMs, command);
  }

  cancel(key: string): void {
    this.pending.get(key)?.deadline.cancel();
    this.pending.delete(key);
  }

  cancelAll(): void {
    for (const { deadline } of this.pending.values()) deadline.cancel();
    this.pending.clear();
  }

  private fire(key: string): void {
    const { command } = this.pending.get(key)!;
    this.pending.delete(key);
    this.run(key, command);
  }
}
