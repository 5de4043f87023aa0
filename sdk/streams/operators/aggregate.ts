/** Aggregations by key, without windows. */
import { message, type StorePlan } from "../model/plan.ts";
import type { Change } from "./change_codec.ts";
import type { Step } from "./stateless.ts";
import type { OldValues } from "./tables.ts";

/** Returns the next aggregate, or null to delete the key. `aggregate` is null if the key has none. */
export type Fold = (aggregate: unknown, value: unknown, key: unknown) => unknown;

export function aggregateStream(plan: StorePlan, add: Fold, oldValues: OldValues): Step {
  return (context, forward) => {
    const store = context.keyValue(plan);
    const codecs = context.codecs(plan);
    return ({ key, value, timestamp, headers }) => {
      if (key === null) return context.drop("nullKey");
      if (value === null) return context.drop("nullValue");
      const keyBytes = codecs.key.encode(key);
      const old = store.get(keyBytes);
      // The old value is decoded separately, because `add` may mutate its aggregate.
      const oldValue = old && oldValues.areSent ? codecs.value.decode(old.value) : null;
      const next = add((old && codecs.value.decode(old.value)) ?? null, value, key) ?? null;
      const later = Math.max(timestamp, old?.timestamp ?? timestamp);
      store.put(keyBytes, next === null ? null : codecs.value.encode(next), later);
      forward(message(key, next, later, headers, undefined, oldValue));
    };
  };
}

/** Aggregates the changes that `regroup` has written. */
export function aggregateChanges(
  store: StorePlan,
  add: Fold,
  subtract: Fold,
  oldValues: OldValues,
): Step {
  const apply: Fold = (aggregate, change, key) => {
    const { added, removed } = change as Change;
    const rest = removed === null || aggregate === null
      ? aggregate
      : subtract(aggregate, removed, key) ?? null;
    return added === null ? rest : add(rest, added, key);
  };
  return aggregateStream(store, apply, oldValues);
}
