/** Periodic timers, with the semantics of Kafka's `PunctuationQueue`. */
import { MinHeap } from "../../../lib/collections/min_heap.ts";

/** For each task and clock. */
const TIMERS_MAX = 100_000;

/** A stream-time timer that a callback schedules is due immediately, so callbacks could continue forever. */
const FIRINGS_IN_A_ROW_MAX = 4 * TIMERS_MAX;

export interface PeriodicTimer {
  readonly operator: string;
  readonly stage: number;
  readonly intervalMs: number;
  readonly callback: (timestamp: number) => void;
  /** It must not change while the timer is in a queue. */
  dueMs: number;
  isCanceled: boolean;
}

/** Returns the timer's first due time after `nowMs`. Missed intervals are skipped. */
export function nextDueMs({ dueMs, intervalMs }: PeriodicTimer, nowMs: number): number {
  return nowMs + intervalMs - (nowMs - dueMs) % intervalMs;
}

export class TimerQueue {
  /** It breaks ties as Java's `PriorityQueue` does. As in Kafka, a canceled timer stays until it is due. */
  private heap = new MinHeap<PeriodicTimer>([], byDueTime);
  private size = 0;
  private firingsInARow = 0;
  /** The earliest due time, or `Infinity`. */
  dueMs = Infinity;

  add(timer: PeriodicTimer): void {
    if (this.size >= 2 * TIMERS_MAX) this.removeCanceled();
    this.heap.push(timer);
    this.size++;
    this.dueMs = Math.min(this.dueMs, timer.dueMs);
  }

  /** Removes and returns a timer that is due, which may be canceled. */
  takeDue(nowMs: number): PeriodicTimer | undefined {
    if (this.dueMs > nowMs) {
      this.firingsInARow = 0;
      return undefined;
    }
    if (++this.firingsInARow > FIRINGS_IN_A_ROW_MAX) {
      throw new RangeError(
        `More than ${FIRINGS_IN_A_ROW_MAX} timers fired in a row: a new stream-time timer is ` +
          "due immediately, so do not schedule one in every call of a timer's callback",
      );
    }
    const timer = this.heap.pop();
    this.size--;
    this.dueMs = this.heap.peek()?.dueMs ?? Infinity;
    return timer;
  }

  private removeCanceled(): void {
    const active: PeriodicTimer[] = [];
    for (let timer = this.heap.pop(); timer; timer = this.heap.pop()) {
      if (!timer.isCanceled) active.push(timer);
    }
    if (active.length > TIMERS_MAX) {
      throw new RangeError(
        `The task has more than ${TIMERS_MAX} timers: a timer repeats until it is canceled, ` +
          "so schedule one in the setup function, and keep the deadlines of keys in a store",
      );
    }
    this.heap = new MinHeap(active, byDueTime);
    this.size = active.length;
    this.dueMs = this.heap.peek()?.dueMs ?? Infinity;
  }
}

function byDueTime(a: PeriodicTimer, b: PeriodicTimer): number {
  return a.dueMs - b.dueMs;
}
