/** Filters, sorts and paginates an in-memory list. */
import type { ServiceHost } from "../../host.ts";
import { type Entry, type Page, type PageOptions, paginate, type SortValue } from "./page.ts";

export interface ListOptions<T> extends PageOptions {
  /** Only items whose text contains this string are included (case-insensitive). */
  readonly q: string;
  /** Returns the text that `q` is matched against. */
  readonly textOf: (item: T) => string;
  /** Must be unique per item. */
  readonly nameOf: (item: T) => string;
  readonly valueOf: (item: T) => SortValue;
}

export async function listPage<T>(
  { scheduler }: ServiceHost,
  items: readonly T[],
  { q, textOf, nameOf, valueOf, ...options }: ListOptions<T>,
): Promise<Page<T>> {
  const text = q.toLowerCase();
  function* entries(): Generator<Entry<T>> {
    for (const item of items) {
      if (!textOf(item).toLowerCase().includes(text)) continue;
      yield { item, name: nameOf(item), value: valueOf(item) };
    }
  }
  return await scheduler.run(paginate(entries(), options));
}
