/** Fetch requests that the leader delays until it has new data or the maximum wait has elapsed. */
import type { ReplyToken } from "./effects.ts";
import type { FetchRequest } from "./messages.ts";

/** The maximum time a fetch is delayed, in milliseconds (`MAX_FETCH_WAIT_MS` in Kafka). */
const FETCH_WAIT_MS_MAX = 500;

export interface HeldFetch {
  readonly request: FetchRequest;
  readonly token: ReplyToken;
}

interface Entry extends HeldFetch {
  readonly untilMs: number;
}

export class HeldFetches {
  /** At most one per replica, oldest first. */
  private readonly held = new Map<string, Entry>();

  /** When the oldest fetch expires. */
  get deadlineMs(): number {
    const [first] = this.held.values();
    return first?.untilMs ?? Infinity;
  }

  /** Delays a fetch. Returns the earlier fetch from the same replica that it supersedes, if any. */
  hold(request: FetchRequest, token: ReplyToken, nowMs: number): HeldFetch | null {
    const key = `${request.replica.id} ${request.replica.directoryId}`;
    const before = this.held.get(key) ?? null;
    this.held.delete(key);
    this.held.set(key, { request, token, untilMs: nowMs + FETCH_WAIT_MS_MAX });
    return before;
  }

  private take(isDue: (delayed: Entry) => boolean): HeldFetch[] {
    const due = [...this.held].filter(([, delayed]) => isDue(delayed));
    for (const [key] of due) this.held.delete(key);
    return due.map(([, delayed]) => delayed);
  }

  /** Removes the fetches of replicas that are behind the log end offset or the high watermark. */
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
