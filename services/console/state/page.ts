/** One page of a long list: what comes next in its order, without sorting all of it. */
import type { Steps } from "../../../lib/async/pacer.ts";
import type { SortOrder } from "../api/common.ts";
import { Problem } from "../http/problem.ts";

export type SortValue = string | number | null;

export interface Entry<T> {
  readonly item: T;
  /** No two are the same. */
  readonly name: string;
  readonly value: SortValue;
}

type Place = Pick<Entry<unknown>, "name" | "value">;

/** What is not known comes last, whatever the order; what is equal comes by name. */
function comparison(order: SortOrder) {
  const sign = order === "asc" ? 1 : -1;
  return (a: Place, b: Place): number => {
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
  /** `next` of the page before. */
  readonly after?: string;
}

export interface Page<T> {
  readonly items: T[];
  readonly total: number;
  readonly next: string | null;
}

function cursorOf({ value, name }: Place): string {
  return new TextEncoder().encode(JSON.stringify([value, name]))
    .toBase64({ alphabet: "base64url", omitPadding: true });
}

/** Throws `Problem`. */
function placeOf(cursor: string): Place {
  try {
    const bytes = Uint8Array.fromBase64(cursor, { alphabet: "base64url" });
    const [value, name] = JSON.parse(new TextDecoder().decode(bytes));
    if (typeof name === "string" && (value === null || /string|number/.test(typeof value))) {
      return { value, name };
    }
  } catch (error) {
    if (!(error instanceof SyntaxError || error instanceof TypeError)) throw error;
  }
  const message = "after: This is no place in the list; take `next` of the page before.";
  throw new Problem(404, "RESOURCE_NOT_FOUND", message, "after");
}

export function* pageOf<T>(
  entries: Iterable<Entry<T>>,
  { order, limit, after }: PageOptions,
): Steps<Page<T>> {
  const compare = comparison(order);
  const begin = after === undefined ? null : placeOf(after);
  // One more than is shown tells whether there is more. It is sorted whenever it is twice as long.
  const wanted = limit + 1;
  let first: Entry<T>[] = [];
  let isFull = false;
  let total = 0;
  for (const entry of entries) {
    yield;
    total++;
    if (begin !== null && compare(entry, begin) <= 0) continue;
    if (isFull && compare(entry, first[wanted - 1]) > 0) continue;
    first.push(entry);
    if (first.length < 2 * wanted) continue;
    first = first.sort(compare).slice(0, wanted);
    isFull = true;
  }
  const shown = first.sort(compare).slice(0, limit);
  const next = first.length > limit ? cursorOf(shown[limit - 1]) : null;
  return { items: shown.map(({ item }) => item), total, next };
}
