/** The outcomes of the writes to one topic, which are due on a fixed schedule. */

/** A write is late if it is not acknowledged within this time. */
export const LATE_MS = 5000;
/** A stricter bound, which reveals the outages that `LATE_MS` hides. */
export const SLOW_MS = 2000;

/** A range of Unix times in milliseconds, without its end. */
export interface Period {
  readonly startMs: number;
  readonly endMs: number;
}

export interface Write {
  /** The Unix time in milliseconds at which it was scheduled. */
  readonly dueMs: number;
  /** The time from `dueMs` to the outcome, or until now if it is pending. */
  readonly latencyMs: number;
  readonly outcome: "acknowledged" | "failed" | "pending";
}

export class WriteLog {
  /** By record number. */
  private readonly completed = new Map<number, Write>();

  /** Record 0 is due at the Unix time `startMs`. */
  constructor(private readonly startMs: number, private readonly intervalMs: number) {}

  /** Returns a log with the same schedule, for a consumer of the records. */
  withoutOutcomes(): WriteLog {
    return new WriteLog(this.startMs, this.intervalMs);
  }

  private dueMsOf(number: number): number {
    return this.startMs + number * this.intervalMs;
  }

  complete(number: number, outcome: "acknowledged" | "failed", latencyMs: number): void {
    this.completed.set(number, { dueMs: this.dueMsOf(number), latencyMs, outcome });
  }

  /** Completes a record now, unless it has an outcome already. */
  acknowledge(number: number): void {
    if (this.completed.has(number)) return;
    this.complete(number, "acknowledged", Date.now() - this.dueMsOf(number));
  }

  /** Returns every write that was due in a period, even if the producer never reported it. */
  dueIn({ startMs, endMs }: Period, nowMs: number = Date.now()): Write[] {
    const writes: Write[] = [];
    const first = Math.max(0, Math.ceil((startMs - this.startMs) / this.intervalMs));
    for (let number = first; this.dueMsOf(number) < endMs; number++) {
      const dueMs = this.dueMsOf(number);
      const pending: Write = { dueMs, latencyMs: nowMs - dueMs, outcome: "pending" };
      writes.push(this.completed.get(number) ?? pending);
    }
    return writes;
  }

  acknowledgedNumbers(): number[] {
    return [...this.completed].filter(([, { outcome }]) => outcome === "acknowledged")
      .map(([number]) => number);
  }
}

/** Counts the writes that were not acknowledged within `boundMs`. */
export function countLate(writes: readonly Write[], boundMs: number = LATE_MS): number {
  return writes.filter(({ outcome, latencyMs }) =>
    outcome !== "acknowledged" || latencyMs > boundMs
  ).length;
}

/** `writes` must not be empty. */
export function slowestOf(writes: readonly Write[]): Write {
  return writes.reduce((slowest, write) => write.latencyMs > slowest.latencyMs ? write : slowest);
}
