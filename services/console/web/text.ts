/**
 * Texts in each language, beside each other where they are used:
 *
 *     const useText = texts({ title: "Topics" }, { title: "主题" });
 */
import { type Language, useSettings } from "./settings.ts";

// deno-lint-ignore no-explicit-any
type Text = string | ((...values: any[]) => string);
type Texts = Readonly<Record<string, Text>>;
type SameTexts<T extends Texts> = { readonly [K in keyof T]: T[K] extends string ? string : T[K] };

/** Returns a hook that gives the texts in the chosen language. */
export function texts<T extends Texts>(en: T, zh: SameTexts<T>): () => SameTexts<T> {
  const all: Record<Language, SameTexts<T>> = { en: en as SameTexts<T>, zh };
  return () => all[useSettings().language];
}

/** `1 topic`, `2 topics`, with the number as it is written in English, unless it is text already. */
export function counted(count: number | string, one: string, more = `${one}s`): string {
  const written = typeof count === "number" ? count.toLocaleString("en") : count;
  return `${written} ${written === "1" ? one : more}`;
}
