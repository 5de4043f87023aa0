/**
 * Localized strings. Both languages are defined together, next to the code that uses them:
 *
 *     const useText = texts({ title: "Topics" }, { title: "主题" });
 */
import { type Language, useSettings } from "./settings.ts";

// deno-lint-ignore no-explicit-any
type Text = string | ((...values: any[]) => string);
type Texts = Readonly<Record<string, Text>>;
type SameTexts<T extends Texts> = { readonly [K in keyof T]: T[K] extends string ? string : T[K] };

/** Returns a hook that provides the strings in the user's language. */
export function texts<T extends Texts>(en: T, zh: SameTexts<T>): () => SameTexts<T> {
  const all: Record<Language, SameTexts<T>> = { en: en as SameTexts<T>, zh };
  return () => all[useSettings().language];
}

/** Formats `1 topic` or `2 topics`. A count that is a string must already be formatted, as in `at least 1`. */
export function pluralize(
  count: number | string,
  singular: string,
  plural = `${singular}s`,
): string {
  const formatted = typeof count === "number" ? count.toLocaleString("en") : count;
  return `${formatted} ${/(^| )1$/.test(formatted) ? singular : plural}`;
}
