/**
 * Runs a job alone if it may have crashed or blocked a worker before, so that the next failure is charged to
 * the right job (ADR 48). All workers of a process fail together, so they share one instance.
 */
import type { Clock, Timer } from "../../lib/async/clock.ts";

/**
 * How long a suspect waits for ordinary jobs, and how long they then wait for it. Without a bound, one long job
 * would stop the process. Two suspects never overlap.
 */
export const ISOLATION_MS_MAX = 10_000;

export interface IsolatedWorker {
  /** Resolves once a crash would cost none of the worker's waiting or finished jobs an attempt. */
  quiesce(): Promise<unknown>;
  /** Called when the worker may fetch again. */
  resume(): void;
}

export interface Ticket {
  /** Resolves when the job may start, or has left. */
  readonly admitted: Promise<void>;
  /** May be called at any time, and repeatedly. */
  leave(): void;
}

type Entry = PromiseWithResolvers<void>;

export class Isolation {
  readonly workers = new Set<IsolatedWorker>();
  private readonly running = new Set<Entry>();
  private readonly waiting = new Set<Entry>();
  private readonly suspects = new Set<Entry>();
  private suspect: Entry | null = null;
  private phase: "open" | "draining" | "alone" = "open";
  private timer: Timer | null = null;

  constructor(private readonly clock: Clock) {}

  /** Whether ordinary jobs may be fetched and started. */
  get isOpen(): boolean {
    return this.phase === "open";
  }

  enter(isSuspect: boolean): Ticket {
    const entry = Promise.withResolvers<void>();
    if (isSuspect) this.suspects.add(entry);
    else if (this.isOpen) this.admit(entry);
    else this.waiting.add(entry);
    this.advance();
    return { admitted: entry.promise, leave: () => this.leave(entry) };
  }

  private admit(entry: Entry): void {
    this.running.add(entry);
    entry.resolve();
  }

  private leave(entry: Entry): void {
    for (const each of [this.running, this.waiting, this.suspects]) each.delete(entry);
    entry.resolve();
    if (entry === this.suspect) {
      this.suspect = null;
      this.open();
    }
    this.advance();
  }

  private advance(): void {
    if (this.suspect === null && this.suspects.size > 0) {
      [this.suspect] = this.suspects;
      this.phase = "draining";
      this.timer = this.clock.schedule(ISOLATION_MS_MAX, () => this.startSuspect());
    }
    if (this.phase === "draining" && this.running.size === 0) this.startSuspect();
  }

  private startSuspect(): void {
    const { resolve } = this.suspect!;
    this.phase = "alone";
    // A job that has outlasted one wait does not delay the next suspect.
    this.running.clear();
    this.timer?.cancel();
    this.timer = this.clock.schedule(ISOLATION_MS_MAX, () => this.open());
    void Promise.all(Array.from(this.workers, (each) => each.quiesce())).then(() => resolve());
  }

  private open(): void {
    this.phase = "open";
    this.timer?.cancel();
    for (const entry of this.waiting) this.admit(entry);
    this.waiting.clear();
    for (const worker of this.workers) worker.resume();
  }
}
