/** Joins a stream with a table or a global table. Only the stream's records produce results. */
import { message } from "../model/plan.ts";
import type { Step, UserFunction } from "./stateless.ts";
import type { Lookup } from "./tables.ts";

export interface LookupJoinSpec {
  readonly table: Lookup;
  /** Returns the key of the row to join with (default: the record's key). */
  readonly selector: UserFunction | undefined;
  readonly joiner: UserFunction;
  readonly isLeftJoin: boolean;
}

export function lookupJoin({ table, selector, joiner, isLeftJoin }: LookupJoinSpec): Step {
  return (context, forward) => {
    const get = table(context);
    return ({ key, value, timestamp, headers, window }) => {
      if (value === null) return context.drop("nullValue");
      const rowKey = selector === undefined ? key : selector(value, key) ?? null;
      if (rowKey === null && !isLeftJoin) return context.drop("nullKey");
      const match = rowKey === null ? undefined : get(rowKey);
      if (match === undefined && !isLeftJoin) return;
      forward(message(key, joiner(value, match?.value ?? null, key), timestamp, headers, window));
    };
  };
}
