/**
 * Resolves field paths in a record's JSON, for both masks and searches. A path skips union wrappers, finds a
 * field by any name that its schema gives it, and applies a name to each item of an array.
 */
import { isContainer, type JsonPath } from "../../lib/text/json_path.ts";
import { type JsonMember, type JsonShape, PLAIN_MEMBER } from "../registry/schemas/json_shape.ts";

/** The remaining steps of each path. A path with none left has matched. */
export type Pending = readonly JsonPath[];

export const hasMatch = (pending: Pending): boolean => pending.some(({ length }) => length === 0);

function stepByName(pending: Pending, name: string, unanchored: Pending): Pending {
  const next: JsonPath[] = [];
  for (const steps of pending) {
    if (steps[0] === null || String(steps[0]) === name) next.push(steps.slice(1));
  }
  for (const steps of unanchored) if (steps[0] === name) next.push(steps.slice(1));
  return next;
}

/** `unanchored` are the paths that start at any depth. */
export function stepIntoMember(
  pending: Pending,
  key: string,
  aliases: JsonMember["aliases"],
  unanchored: Pending = [],
): Pending {
  const next = stepByName(pending, key, unanchored);
  if (aliases.length === 0) return next;
  const byAlias = aliases.flatMap((names) =>
    names.reduce(
      (left, name) => hasMatch(left) ? left : stepByName(left, name, unanchored),
      pending,
    )
  );
  if (byAlias.length === 0) return next;
  // Without this, the number of pending paths could multiply at every level.
  return [
    ...new Map([...next, ...byAlias].map((steps) => [JSON.stringify(steps), steps])).values(),
  ];
}

/** A name that meets an array applies to each of its items. */
export function stepIntoItem(pending: Pending, index: number): Pending {
  return pending.flatMap((steps) => {
    const [step] = steps;
    const consumed = step === null || String(step) === String(index) ? [steps.slice(1)] : [];
    return typeof step === "string" ? [steps, ...consumed] : consumed;
  });
}

/** Removes the wrappers around a value, and around the items of an array. */
function unwrap(value: unknown, shape: JsonShape | null): unknown {
  if (shape === null || !isContainer(value)) return value;
  if (Array.isArray(value)) return value.map((item) => unwrap(item, shape.member("0", {}).shape));
  for (const key of Object.keys(value)) {
    const member = shape.member(key, value);
    if (member.aliases.some(({ length }) => length === 0)) return unwrap(value[key], member.shape);
  }
  return value;
}

function collect(
  value: unknown,
  shape: JsonShape | null,
  pending: Pending,
  found: unknown[],
): void {
  if (hasMatch(pending)) found.push(unwrap(value, shape));
  if (!isContainer(value)) return;
  const open = pending.filter(({ length }) => length > 0);
  if (open.length === 0) return;
  if (Array.isArray(value)) {
    const itemShape = shape?.member("0", {}).shape ?? null;
    // Equal remainders of one path have equal lengths, and would multiply in nested arrays.
    const distinct = [...new Map(open.map((steps) => [steps.length, steps])).values()];
    return value.forEach((item, i) => collect(item, itemShape, stepIntoItem(distinct, i), found));
  }
  const [[step]] = open;
  const isSingleKey = shape === null && open.length === 1 && step !== null;
  for (const key of isSingleKey ? [String(step)] : Object.keys(value)) {
    if (!Object.hasOwn(value, key)) continue;
    const member = shape?.member(key, value) ?? PLAIN_MEMBER;
    collect(value[key], member.shape, stepIntoMember(open, key, member.aliases), found);
  }
}

/** Returns the values at a path, without their wrappers. */
export function valuesAt(json: unknown, shape: JsonShape | null, path: JsonPath): unknown[] {
  const found: unknown[] = [];
  collect(json, shape, [path], found);
  return found;
}
