/**
 * A clock for components that delete data by age (ADR 40). If the system clock disagrees with the
 * other brokers or has recently stepped, `now` returns the later of the two times and `earliest`
 * the earlier one. Data is stamped with the first and expired by the second, so it is retained
 * for long enough whichever time is correct.
 *
 * Times are held as offsets from the monotonic clock, so they stay valid without being refreshed.
 */
import type { Clock, Timer } from "../../lib/async/clock.ts";

/** A smaller difference from the other brokers is attributed to latency and drift. */
const TOLERANCE_MS = 2_000;

/** A smaller step is accepted immediately, and a smaller difference is not reported. */
export const STEP_MS_MIN = 30_000;

/** How long a time that no other broker confirms is distrusted. A step may be real: VMs are paused. */
export const DISTRUST_MS_MAX = 3_600_000;

export interface ClockProblem {
  readonly kind: "stepped" | "skewed";
  /** Negative if the system clock is behind. */
  readonly aheadMs: number;
}

export class CorroboratedClock implements Clock {
  /** The offset of the system clock, without a step that is not accepted yet. */
  private steadyOffsetMs: number;
  private step: { offsetMs: number; readonly untilMs: number } | null = null;
  /** The offsets of the other brokers' clocks, in ascending order. */
  private peerOffsetsMs: readonly number[] = [];
  /** The offset of the system clock when `suspendedMs` was last read, and the result. */
  private checked: { readonly offsetMs: number; readonly suspendedMs: number };
  private readonly startMs: number;
  /** Whether there are other brokers, and none of them has responded since startup. */
  isAwaitingPeers = false;

  constructor(readonly system: Clock) {
    this.startMs = system.monotonic();
    this.steadyOffsetMs = system.now() - this.startMs;
    this.checked = { offsetMs: this.steadyOffsetMs, suspendedMs: system.suspendedMs?.() ?? 0 };
  }

  monotonic(): number {
    return this.system.monotonic();
  }

  schedule(delayMs: number, run: () => void): Timer {
    return this.system.schedule(delayMs, run);
  }

  now(): number {
    const nowMs = this.system.now();
    const aheadMs = this.aheadMs(nowMs);
    return aheadMs < -TOLERANCE_MS ? nowMs - aheadMs - TOLERANCE_MS : nowMs;
  }

  earliest(): number {
    if (this.isAwaitingPeers && this.monotonic() - this.startMs < DISTRUST_MS_MAX) return 0;
    const nowMs = this.system.now();
    return nowMs - Math.max(0, this.aheadMs(nowMs) - TOLERANCE_MS);
  }

  /** The time for other brokers. It omits recent steps, so that a faulty time server cannot confirm itself. */
  steady(): number {
    this.trackSteps(this.system.now());
    return Math.round(this.monotonic() + this.steadyOffsetMs);
  }

  setPeerOffsets(offsetsMs: Iterable<number>): void {
    this.peerOffsetsMs = [...offsetsMs].sort((a, b) => a - b);
  }

  get problem(): ClockProblem | null {
    const aheadMs = this.aheadMs(this.system.now());
    if (Math.abs(aheadMs) < STEP_MS_MIN) return null;
    return { kind: this.step === null ? "skewed" : "stepped", aheadMs };
  }

  private aheadMs(nowMs: number): number {
    const offsetMs = this.trackSteps(nowMs);
    return Math.round(offsetMs - this.medianWith(this.steadyOffsetMs));
  }

  /** Returns the lower median of all brokers, which is a time that a majority has reached. */
  private medianWith(offsetMs: number): number {
    const peers = this.peerOffsetsMs;
    if (peers.length === 0) return offsetMs;
    const middle = peers.length >> 1;
    return Math.min(peers[middle], middle === 0 ? offsetMs : Math.max(peers[middle - 1], offsetMs));
  }

  /** Returns the current offset of the system clock. */
  private trackSteps(nowMs: number): number {
    const monotonicMs = this.monotonic();
    const offsetMs = nowMs - monotonicMs;
    if (Math.abs(offsetMs - this.checked.offsetMs) >= TOLERANCE_MS) this.acceptSuspension(offsetMs);
    if (this.step !== null && monotonicMs >= this.step.untilMs) {
      this.steadyOffsetMs = this.step.offsetMs;
      this.step = null;
    }
    if (Math.abs(offsetMs - this.steadyOffsetMs) < STEP_MS_MIN || this.isConfirmed(offsetMs)) {
      this.steadyOffsetMs = offsetMs;
      this.step = null;
    } else this.step ??= { offsetMs, untilMs: monotonicMs + DISTRUST_MS_MAX };
    return offsetMs;
  }

  /** The monotonic clock stops while the machine is suspended, which looks like a step. */
  private acceptSuspension(offsetMs: number): void {
    const before = this.checked;
    const suspendedMs = this.system.suspendedMs?.() ?? 0;
    this.checked = { offsetMs, suspendedMs };
    const explainedMs = Math.min(suspendedMs - before.suspendedMs, offsetMs - before.offsetMs);
    if (explainedMs <= 0) return;
    this.steadyOffsetMs += explainedMs;
    if (this.step !== null) this.step.offsetMs += explainedMs;
  }

  private isConfirmed(offsetMs: number): boolean {
    let agreeing = 0;
    for (const peer of this.peerOffsetsMs) if (Math.abs(peer - offsetMs) < STEP_MS_MIN) agreeing++;
    return agreeing > 0 && 2 * agreeing >= this.peerOffsetsMs.length;
  }
}
