/** Fetch requests that the leader delays until it has new data or the maximum wait has elapsed. */
import type { ReplyToken } from "./effects.ts";
import type { FetchRequest } from "./messages.ts";

/** The maximum time a fetch is delayed, in milliseconds (`MAX_FETCH_WAIT_MS` in Kafka). */
const FETCH_WAIT_MS_MAX = 500;

export interface DelayedFetch {
  readonly request: FetchRequest;
  readonly token: ReplyToken;
}

interface Entry extends DelayedFetch {
  readonly untilMs: number;
}

export class DelayedFetches {
  /** At most one per replica, oldest first. */
  private readonly delayed = new Map<string, Entry>();

  /** When the oldest fetch expires. */
  get deadlineMs(): number {
    const [first] = this.delayed.values();
    return first?.untilMs ?? Infinity;
  }

  /** Delays a fetch. Returns the earlier fetch from the same replica that it supersedes, if any. */
  add(request: FetchRequest, token: ReplyToken, nowMs: number): DelayedFetch | null {
    const key = `${request.replica.id} ${request.replica.directoryId}`;
    const before = this.delayed.get(key) ?? null;
    this.delayed.delete(key);
    this.delayed.set(key, { request, token, untilMs: nowMs + FETCH_WAIT_MS_MAX });
    return before;
  }

  private take(isDue: (delayed: Entry) => boolean): DelayedFetch[] {
    const due = [...this.delayed].filter(([, delayed]) => isDue(delayed));
    for (const [key] of due) this.delayed.delete(key);
    return due.map(([, delayed]) => delayed);
  }

  /** Removes the fetches of replicas that are behind the log end offset or the high watermark. */
  takeOutdated(endOffset: number, highWatermark: number): DelayedFetch[] {
    return this.take(({ request }) =>
      request.fetchOffset < endOffset || request.highWatermark < highWatermark
    );
  }

  takeExpired(nowMs: number): DelayedFetch[] {
    return this.take(({ untilMs }) => untilMs <= nowMs);
  }

  takeAll(): DelayedFetch[] {
    return this.take(() => true);
  }
}
