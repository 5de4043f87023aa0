/** A page of a list that is there as a whole: filtered by a text, sorted by a value. */
import type { ServiceHost } from "../../host.ts";
import { type Entry, type Page, pageOf, type PageOptions, type SortValue } from "./page.ts";

export interface ListOptions<T> extends PageOptions {
  /** Only what contains this text, in small or capital letters. */
  readonly q: string;
  /** In which the text is looked for. */
  readonly textOf: (item: T) => string;
  /** No two are the same. */
  readonly nameOf: (item: T) => string;
  readonly valueOf: (item: T) => SortValue;
}

export async function listPage<T>(
  { pacer }: ServiceHost,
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
  return await pacer.run(pageOf(entries(), options));
}
