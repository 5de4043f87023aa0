/**
 * Enforces a task's time budget, and finds the operator that blocks the event loop. A step is the processing of one
 * record or timer. Reading a clock can cost as much as running an operator, so the stopwatch always times steps, but
 * times their operators only within an allowance.
 */
import type { Clock } from "../../../lib/async/clock.ts";

const SLOW_STEP_MS = 1_000;

/** The allowance grows at this rate, which costs less than 1% of a CPU. */
const LAPS_PER_MS = 32;
const SAVED_LAPS_MAX = 50_000;

/** After a slow step whose operators were not timed, the allowance does not apply for this long. */
const INVESTIGATION_MS = 600_000;

interface Allowance {
  laps: number;
  updatedMs: number;
}

/** Tasks share an allowance, so that the cost does not grow with their number. */
const allowances = new WeakMap<Clock, Allowance>();

export class Stopwatch {
  /** Whether the caller must call `lap` whenever another operator starts or continues to run. */
  timesOperators = true;
  private readonly allowance: Allowance;
  private readonly msByOperator = new Map<string, number>();
  private wallMs = 0;
  private lapStartMs = 0;
  private stepMs = 0;
  private deadlineMs = 0;
  private investigateUntilMs = -Infinity;

  constructor(
    private readonly clock: Clock,
    private readonly onSlow: (operator: string, elapsedMs: number) => void,
  ) {
    this.allowance = allowances.get(clock) ??
      { laps: SAVED_LAPS_MAX, updatedMs: clock.monotonic() };
    allowances.set(clock, this.allowance);
  }

  start(budgetMs: number): void {
    this.wallMs = this.clock.now();
    this.lapStartMs = this.clock.monotonic();
    this.deadlineMs = this.lapStartMs + budgetMs;
    this.chooseDetail();
  }

  get isOverBudget(): boolean {
    return this.lapStartMs >= this.deadlineMs;
  }

  /** Charges the time since the previous lap to `operator`. */
  lap(operator: string): void {
    if (this.timesOperators) this.allowance.laps--;
    // The wall clock is cheaper than the monotonic one, but can jump, so it only shows that time has passed.
    const wallMs = this.clock.now();
    if (wallMs === this.wallMs) return;
    this.wallMs = wallMs;
    const elapsedMs = this.clock.monotonic() - this.lapStartMs;
    this.lapStartMs += elapsedMs;
    this.stepMs += elapsedMs;
    this.msByOperator.set(operator, (this.msByOperator.get(operator) ?? 0) + elapsedMs);
  }

  /** `first` is the operator that the step started with. */
  endStep(first: string): void {
    this.lap(first);
    if (this.msByOperator.size === 0) return;
    if (this.stepMs >= SLOW_STEP_MS) this.report(first);
    this.msByOperator.clear();
    this.stepMs = 0;
    this.chooseDetail();
  }

  private report(first: string): void {
    if (this.timesOperators) {
      const [slowest] = [...this.msByOperator].reduce((a, b) => b[1] > a[1] ? b : a);
      this.onSlow(slowest, this.stepMs);
    } else {
      this.investigateUntilMs = this.lapStartMs + INVESTIGATION_MS;
      this.onSlow(`${first} or an operator downstream of it`, this.stepMs);
    }
  }

  private chooseDetail(): void {
    const { allowance, lapStartMs: nowMs } = this;
    const laps = allowance.laps + (nowMs - allowance.updatedMs) * LAPS_PER_MS;
    allowance.laps = Math.max(-SAVED_LAPS_MAX, Math.min(laps, SAVED_LAPS_MAX));
    allowance.updatedMs = nowMs;
    this.timesOperators = allowance.laps > 0 || nowMs < this.investigateUntilMs;
  }
}
