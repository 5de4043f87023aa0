/** Selects one page of a long list without sorting the whole list. */
import type { Steps } from "../../../lib/async/steps.ts";
import { parsePlainJson } from "../../../lib/text/plain_json.ts";
import type { SortOrder } from "../api/common.ts";
import { ConsoleError } from "../http/console_error.ts";

export type SortValue = string | number | null;

export interface Entry<T> {
  readonly item: T;
  /** Must be unique per entry. */
  readonly name: string;
  readonly value: SortValue;
}

type SortKey = Pick<Entry<unknown>, "name" | "value">;

/** Unknown values sort last in either order. Ties are broken by name. */
function comparison(order: SortOrder) {
  const sign = order === "asc" ? 1 : -1;
  return (a: SortKey, b: SortKey): number => {
    if (a.value !== b.value) {
      if (a.value === null) return 1;
      if (b.value === null) return -1;
      return a.value < b.value ? -sign : sign;
    }
    return a.name < b.name ? -1 : a.name > b.name ? 1 : 0;
  };
}

export interface PageOptions {
  readonly order: SortOrder;
  readonly limit: number;
  /** The `next` cursor of the previous page. */
  readonly after?: string;
}

export interface Page<T> {
  readonly items: T[];
  readonly total: number;
  readonly next: string | null;
}

function encodeCursor({ value, name }: SortKey): string {
  return new TextEncoder().encode(JSON.stringify([value, name]))
    .toBase64({ alphabet: "base64url", omitPadding: true });
}

/** Parses a cursor. Throws `ConsoleError` if it is invalid. */
function parseCursor(cursor: string): SortKey {
  try {
    const bytes = Uint8Array.fromBase64(cursor, { alphabet: "base64url" });
    const [value, name] = parsePlainJson(new TextDecoder().decode(bytes));
    if (typeof name === "string" && (value === null || /string|number/.test(typeof value))) {
      return { value, name };
    }
  } catch (error) {
    if (!(error instanceof SyntaxError || error instanceof TypeError)) throw error;
  }
  const message = "after: Invalid cursor. Use the `next` value of the previous page.";
  throw new ConsoleError(404, "RESOURCE_NOT_FOUND", message, "after");
}

export function* paginate<T>(
  entries: Iterable<Entry<T>>,
  { order, limit, after }: PageOptions,
): Steps<Page<T>> {
  const compare = comparison(order);
  const start = after === undefined ? null : parseCursor(after);
  // One extra entry reveals whether there is a next page. The buffer is sorted and trimmed whenever
  // it doubles.
  const capacity = limit + 1;
  let first: Entry<T>[] = [];
  let isFull = false;
  let total = 0;
  for (const entry of entries) {
    yield;
    total++;
    if (start !== null && compare(entry, start) <= 0) continue;
    if (isFull && compare(entry, first[capacity - 1]) > 0) continue;
    first.push(entry);
    if (first.length < 2 * capacity) continue;
    first = first.sort(compare).slice(0, capacity);
    isFull = true;
  }
  const pageEntries = first.sort(compare).slice(0, limit);
  const next = first.length > limit ? encodeCursor(pageEntries[limit - 1]) : null;
  return { items: pageEntries.map(({ item }) => item), total, next };
}
