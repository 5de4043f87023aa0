/** A follower's evidence against one leader: how overdue the responses to its fetches are (ADR 69). */
import { DELAYED_MS } from "./rules.ts";

/** A leader is silent once a response is this long overdue. */
const SILENT_MS = 500;

/** A slow response stays in the reports for this long, because a faulty link is not slow all the time. */
const MEMORY_MS = 2_000;

export class FetchDelay {
  /** When the first response since the previous one was due. A failed request does not end the wait. */
  private dueMs = Infinity;
  private slowResponseMs = -Infinity;

  onRequest(dueMs: number): void {
    this.dueMs = Math.min(this.dueMs, dueMs);
  }

  /** Returns whether the response was slow. */
  onResponse(nowMs: number): boolean {
    const isSlow = nowMs - this.dueMs >= DELAYED_MS;
    if (isSlow) this.slowResponseMs = nowMs;
    this.reset();
    return isSlow;
  }

  /** No response is expected any longer. */
  reset(): void {
    this.dueMs = Infinity;
  }

  isSlow(nowMs: number): boolean {
    return nowMs - this.dueMs >= DELAYED_MS || nowMs - this.slowResponseMs < MEMORY_MS;
  }

  isSilent(nowMs: number): boolean {
    return nowMs - this.dueMs >= SILENT_MS;
  }
}
