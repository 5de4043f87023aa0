/** Joins two tables by key. An update of one side is joined with the current row of the other. */
import { message } from "../model/plan.ts";
import type { Step, UserFunction } from "./stateless.ts";
import { type Lookup, type OldValues, row } from "./tables.ts";

export interface JoinSide {
  readonly lookup: Lookup;
  /** Whether the result has a row only if this side has one. */
  readonly isRequired: boolean;
}

/** Handles the updates of `own`. They must carry old values unless `other` is required. */
export function joinUpdates(
  own: JoinSide,
  other: JoinSide,
  joiner: (own: unknown, other: unknown) => unknown,
  oldValues: OldValues,
): Step {
  const join = (value: unknown, otherValue: unknown): unknown =>
    value === null && (own.isRequired || otherValue === null) ? null : joiner(value, otherValue);
  return (context, forward) => {
    const get = other.lookup(context);
    return ({ key, value, oldValue, timestamp, headers }) => {
      const match = get(key);
      const isEmpty = value === null && oldValue === null;
      if (match === undefined && (other.isRequired || isEmpty)) return;
      const otherValue = match?.value ?? null;
      const joined = join(value, otherValue);
      const joinedOld = oldValues.areSent ? join(oldValue, otherValue) : null;
      const later = Math.max(timestamp, match?.timestamp ?? timestamp);
      forward(message(key, joined, later, headers, undefined, joinedOld));
    };
  };
}

export function joinLookup(left: JoinSide, right: JoinSide, joiner: UserFunction): Lookup {
  return (context) => {
    const getLeft = left.lookup(context);
    const getRight = right.lookup(context);
    return (key) => {
      const leftRow = getLeft(key);
      if (leftRow === undefined && left.isRequired) return undefined;
      const rightRow = getRight(key);
      if (rightRow === undefined && (right.isRequired || leftRow === undefined)) return undefined;
      return row(
        joiner(leftRow?.value ?? null, rightRow?.value ?? null),
        Math.max(leftRow?.timestamp ?? -1, rightRow?.timestamp ?? -1),
      );
    };
  };
}
