/** Tells how long requests took, from when they were there until their answers have left. */
import type { Clock } from "../../lib/async/clock.ts";
import type { OutgoingResponse, RequestTimes } from "./response.ts";

/** A request and what has become of it. */
export interface Slot {
  /** Its answer, or null where none is sent; undefined as long as that is open. */
  outcome: OutgoingResponse | null | undefined;
  /** When the request was there, on the monotonic clock. */
  readonly receivedMs: number;
}

export class LeavingAnswers {
  /** Those that are on their way, or have just left, in order. */
  private readonly slots: Slot[] = [];

  constructor(private readonly clock: Clock, private readonly unanswered?: RequestTimes) {}

  add(slot: Slot): void {
    this.slots.push(slot);
  }

  /** All have left but, perhaps, a part of the last one: one look at the clock for all of them. */
  noteLeft(isLastPartial: boolean): void {
    const left = this.slots.length - (isLastPartial ? 1 : 0);
    if (left <= 0) return;
    const nowMs = this.clock.monotonic();
    for (let i = 0; i < left; i++) {
      const { outcome, receivedMs } = this.slots.shift()!;
      const times = outcome === null ? this.unanswered : outcome?.counts;
      times?.took(nowMs - receivedMs);
    }
  }
}
