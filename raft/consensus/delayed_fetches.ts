/** Fetches for which a leader has nothing new: they are answered once it has, or after a while. */
import type { ReplyToken } from "./effects.ts";
import type { FetchRequest } from "./messages.ts";

/** How long a fetch waits at most, in milliseconds (`MAX_FETCH_WAIT_MS` in Kafka). */
const HOLD_MS_MAX = 500;

export interface HeldFetch {
  readonly request: FetchRequest;
  readonly token: ReplyToken;
}

interface Held extends HeldFetch {
  readonly untilMs: number;
}

export class HeldFetches {
  /** One for each replica, the oldest first. */
  private readonly held = new Map<string, Held>();

  /** When the first of them has waited for long enough. */
  get deadlineMs(): number {
    const [first] = this.held.values();
    return first?.untilMs ?? Infinity;
  }

  /** Returns the fetch of the same replica that waited before, which nobody waits for any more. */
  hold(request: FetchRequest, token: ReplyToken, nowMs: number): HeldFetch | null {
    const key = `${request.replica.id} ${request.replica.directoryId}`;
    const before = this.held.get(key) ?? null;
    this.held.delete(key);
    this.held.set(key, { request, token, untilMs: nowMs + HOLD_MS_MAX });
    return before;
  }

  private take(isDue: (held: Held) => boolean): HeldFetch[] {
    const due = [...this.held].filter(([, held]) => isDue(held));
    for (const [key] of due) this.held.delete(key);
    return due.map(([, held]) => held);
  }

  /** Those who lack records or do not know yet what is committed. */
  takeOutdated(endOffset: number, highWatermark: number): HeldFetch[] {
    return this.take(({ request }) =>
      request.fetchOffset < endOffset || request.highWatermark < highWatermark
    );
  }

  takeLate(nowMs: number): HeldFetch[] {
    return this.take(({ untilMs }) => untilMs <= nowMs);
  }

  takeAll(): HeldFetch[] {
    return this.take(() => true);
  }
}
