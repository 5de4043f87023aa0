/**
 * The timers of one shard, by key. What is due runs as a command of the shard, so that it sees and
 * changes the state like any other.
 */
import type { Clock } from "../../lib/async/clock.ts";
import { Deadline } from "../../lib/async/deadline.ts";
import type { CoordinatorResult } from "./shard.ts";

/** Something to be done later. */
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

  /** How many timers are set. */
  get size(): number {
    return this.pending.size;
  }

  has(key: string): boolean {
    return this.pending.has(key);
  }

  /** Runs `command` in `delayMs` milliseconds, instead of what was set under this key. */
  schedule(key: string, delayMs: number, command: TimedCommand<T>): void {
    let pending = this.pending.get(key);
    if (pending === undefined) {
      pending = { command, deadline: new Deadline(this.clock, () => this.fire(key)) };
      this.pending.set(key, pending);
    }
    pending.command = command;
    pending.deadline.set(delayMs);
  }

  /** The same, where nothing is set under this key yet. */
  scheduleIfAbsent(key: string, delayMs: number, command: TimedCommand<T>): void {
    if (!this.pending.has(key)) this.schedule(key, delayMs, command);
  }

  cancel(key: string): void {
    this.pending.get(key)?.deadline.end();
    this.pending.delete(key);
  }

  cancelAll(): void {
    for (const { deadline } of this.pending.values()) deadline.end();
    this.pending.clear();
  }

  private fire(key: string): void {
    const { command } = this.pending.get(key)!;
    this.pending.delete(key);
    this.run(key, command);
  }
}
