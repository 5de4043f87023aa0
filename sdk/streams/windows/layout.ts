/**
 * How windows are stored. An entry's time is the start of a time window, or the end of a session. A session's tag
 * is its start. Either way, windows close in the order of their entries' times.
 */
import type { SessionWindows, TimeWindows, Window } from "../api.d.ts";
import type { WindowEntry } from "../model/stores.ts";

export type Windows = TimeWindows | SessionWindows;

/** A time window has the tag 0. An entry with this tag has the headers of its last update, if there were any. */
export const HEADERS_TAG = 1;

export function isAggregate(windows: Windows, entry: WindowEntry): boolean {
  return windows.kind === "session" || entry.tag !== HEADERS_TAG;
}

export function windowOf(windows: Windows, { time, tag }: WindowEntry): Window {
  return windows.kind === "time"
    ? { start: time, end: time + windows.sizeMs }
    : { start: tag, end: time };
}

/** A window closes when stream time reaches its entry's time plus this. */
export function closeDelayMs(windows: Windows): number {
  return (windows.kind === "time" ? windows.sizeMs : windows.gapMs) + windows.graceMs;
}
