/** Compares the responses of two targets. */
import type { Json } from "../../../protocol/codec/json.ts";
import type { SavedResponse } from "./target.ts";

/** An intentional difference, also listed in docs/internals/protocol-differences.md. */
export interface KnownDifference {
  /** Matches the labels of the affected test cases. */
  readonly label: RegExp;
  /** Matches the paths of the affected response fields. */
  readonly path: RegExp;
  /** If set, only this pair of values is a known difference. */
  readonly values?: { readonly kafka: Json; readonly ours: Json };
  readonly reason: string;
}

export interface Difference {
  readonly label: string;
  readonly request: string;
  readonly path: string;
  readonly kafka: Json | undefined;
  readonly ours: Json | undefined;
}

function* differencesOf(
  path: string,
  a: Json | undefined,
  b: Json | undefined,
): Generator<[path: string, a: Json | undefined, b: Json | undefined]> {
  if (JSON.stringify(a) === JSON.stringify(b)) return;
  const isMap = (value: Json | undefined): value is { [key: string]: Json } =>
    value !== null && typeof value === "object" && !Array.isArray(value);
  if (Array.isArray(a) && Array.isArray(b)) {
    if (a.length !== b.length) yield [`${path}.length`, a.length, b.length];
    yield* pairwise(path, a, b);
  } else if (isMap(a) && isMap(b)) {
    for (const key of new Set([...Object.keys(a), ...Object.keys(b)])) {
      yield* differencesOf(path === "" ? key : `${path}.${key}`, a[key], b[key]);
    }
  } else yield [path, a, b];
}

/** Pairs array elements by their identifying field, or by index if they have none. */
function* pairwise(
  path: string,
  a: Json[],
  b: Json[],
): Generator<[path: string, a: Json | undefined, b: Json | undefined]> {
  const nameOf = (item: Json): string | null => {
    if (item === null || typeof item !== "object" || Array.isArray(item)) return null;
    const named = item.name ?? item.apiKey ?? item.partitionIndex ?? item.topic ?? item.key;
    return named === undefined ? null : String(named);
  };
  const named = new Map<string, [Json | undefined, Json | undefined]>();
  for (const [side, items] of [a, b].entries()) {
    items.forEach((item, i) => {
      let key = nameOf(item) ?? String(i);
      // Names can repeat, as those of a config's synonyms do.
      while (named.get(key)?.[side] !== undefined) key += "'";
      const pair = named.get(key) ?? [undefined, undefined];
      pair[side] = item;
      named.set(key, pair);
    });
  }
  for (const [key, [left, right]] of named) yield* differencesOf(`${path}[${key}]`, left, right);
}

/** Returns all differences between the two brokers' responses to one test case. */
export function compareResponses(kafka: SavedResponse, ours: SavedResponse): Difference[] {
  const { label, request } = kafka;
  return Array.from(
    differencesOf("", kafka.response, ours.response),
    ([path, a, b]) => ({ label, request, path, kafka: a, ours: b }),
  );
}

/** Separates known differences from unexpected ones. */
export function classifyDifferences(
  differences: readonly Difference[],
  known: readonly KnownDifference[],
): { unknown: Difference[]; seen: Map<KnownDifference, number> } {
  const unknown: Difference[] = [];
  const seen = new Map<KnownDifference, number>();
  for (const difference of differences) {
    const match = known.find(({ label, path, values }) =>
      label.test(difference.label) && path.test(difference.path) &&
      (values === undefined ||
        (values.kafka === difference.kafka && values.ours === difference.ours))
    );
    if (match === undefined) unknown.push(difference);
    else seen.set(match, (seen.get(match) ?? 0) + 1);
  }
  return { unknown, seen };
}
