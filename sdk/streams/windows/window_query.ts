import type { Window } from "../api.d.ts";
import type { WindowReader } from "../model/stores.ts";
import { isAggregate, windowOf, type Windows } from "./layout.ts";

/** Returns a key's windows that overlap an inclusive range of time, with their values, ordered by start. */
export function findWindows(
  reader: WindowReader,
  windows: Windows,
  key: Uint8Array,
  from: number,
  to: number,
): [Window, Uint8Array][] {
  const found: [Window, Uint8Array][] = [];
  if (from > to) return found;
  // Out-of-order records can extend a session back past closed ones, so any later session may overlap the range.
  const entries = windows.kind === "time"
    ? reader.fetch(key, Math.floor(from) - windows.sizeMs + 1, Math.floor(to))
    : reader.fetch(key, Math.ceil(from), Infinity);
  for (const entry of entries) {
    const window = windowOf(windows, entry);
    if (window.start <= to && isAggregate(windows, entry)) found.push([window, entry.value]);
  }
  return found.sort(([a], [b]) => a.start - b.start);
}
