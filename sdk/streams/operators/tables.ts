/**
 * Tables as streams of updates. An update has a key, and a null value if it deletes the row. A stored table takes
 * old values from its store, and any other table derives them from those of its inputs.
 */
import { message, type OperatorContext, type StorePlan } from "../model/plan.ts";
import type { Step, UserFunction } from "./stateless.ts";

/** `value` is never null. */
export interface Row {
  readonly value: unknown;
  readonly timestamp: number;
}

/** Reads the current rows of a table (a value getter). The outer function is called whenever a task starts. */
export type Lookup = (context: OperatorContext) => (key: unknown) => Row | undefined;

/** Whether a table's updates carry old values. It is final once the topology runs. */
export interface OldValues {
  readonly areSent: boolean;
}

export function storeLookup(plan: StorePlan, scope: "task" | "global"): Lookup {
  return (context) => {
    const store = scope === "task" ? context.keyValue(plan) : context.global(plan);
    const codecs = context.codecs(plan);
    return (key) => {
      const stored = store.get(codecs.key.encode(key));
      return stored && row(codecs.value.decode(stored.value), stored.timestamp);
    };
  };
}

export function row(value: unknown, timestamp: number): Row | undefined {
  return value === null || value === undefined ? undefined : { value, timestamp };
}

/** Writes each update to a store, and forwards it. */
export function materialize(plan: StorePlan, oldValues: OldValues): Step {
  return (context, forward) => {
    const store = context.keyValue(plan);
    const codecs = context.codecs(plan);
    return ({ key, value, timestamp, headers }) => {
      const keyBytes = codecs.key.encode(key);
      const old = oldValues.areSent ? store.get(keyBytes) : undefined;
      const oldValue = old && codecs.value.decode(old.value);
      store.put(keyBytes, value === null ? null : codecs.value.encode(value), timestamp);
      forward(message(key, value, timestamp, headers, undefined, oldValue));
    };
  };
}

/** Omits the deletion of a row that did not exist, if old values show that. */
export function skipEmptyUpdates(oldValues: OldValues): Step {
  return (_, forward) => (update) => {
    if (!oldValues.areSent || update.value !== null || update.oldValue !== null) forward(update);
  };
}

/** A filter is a mapper that deletes the rejected rows. */
export function keepIf(predicate: UserFunction): UserFunction {
  return (value, key) => predicate(value, key) ? value : null;
}

export function mapUpdates(mapper: UserFunction, oldValues: OldValues): Step {
  return (_, forward) => ({ key, value, oldValue, timestamp, headers }) => {
    const mapped = value === null ? null : mapper(value, key);
    const mappedOld = oldValues.areSent && oldValue !== null ? mapper(oldValue, key) : null;
    forward(message(key, mapped, timestamp, headers, undefined, mappedOld));
  };
}

export function mapLookup(input: Lookup, mapper: UserFunction): Lookup {
  return (context) => {
    const get = input(context);
    return (key) => {
      const found = get(key);
      return found && row(mapper(found.value, key), found.timestamp);
    };
  };
}
