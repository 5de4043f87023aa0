/** Groups the changes of a batch into few statements that have the same effect as one per change. */
import type { InsertMode } from "./config/settings.ts";
import { idOf, type RowChange } from "./rows.ts";

/** Changes of one kind, table and set of columns, with distinct keys. */
export type Step = readonly RowChange[];

/** The types in which two keys are equal only if their literals are, unlike `numeric` or `citext`. */
const EXACT_KEY_TYPE = /^(?:int[248]|text|varchar|uuid|bytea|bool|date|timestamp(?:tz)?)$/;

function keyShape({ keyColumns }: RowChange): string {
  return keyColumns.map(({ index }) => index).join();
}

function shapeOf(change: RowChange): string {
  let shape = `${change.kind} ${change.table.oid} ${keyShape(change)} `;
  for (const cell of change.cells) shape += cell === undefined ? "0" : "1";
  return change.unavailable.length > 0 ? `${shape} unavailable` : shape;
}

/** A truncate and a move must see all earlier changes to their table. */
function isBarrier({ kind, move }: RowChange): boolean {
  return kind === "truncate" || move !== null;
}

/** Keeps every change and the order, and joins only consecutive changes. */
export function planInOrder(changes: readonly RowChange[], mode: InsertMode): Step[] {
  const steps: RowChange[][] = [];
  const ids = new Set<string>();
  let lastShape: string | null = null;
  for (const change of changes) {
    const shape = isBarrier(change) ? null : shapeOf(change);
    // One statement cannot update a row twice.
    const id = change.kind === "write" && mode !== "insert" ? idOf(change) : null;
    // A statement casts to the types of its first row, which differ once a column is widened.
    const isAltered = change.table !== steps.at(-1)?.[0].table;
    if (shape === null || shape !== lastShape || isAltered || (id !== null && ids.has(id))) {
      steps.push([]);
      ids.clear();
    }
    steps.at(-1)!.push(change);
    if (id !== null) ids.add(id);
    lastShape = shape;
  }
  return steps;
}

/** Applies `later` on top of `earlier`, so that a column that only `earlier` has is not lost. */
function overlay(earlier: RowChange, later: RowChange): RowChange {
  const cells = later.cells.map((cell, index) => cell === undefined ? earlier.cells[index] : cell);
  const unavailable = [...new Set([...earlier.unavailable, ...later.unavailable])]
    .filter(({ index }) => cells[index] === undefined);
  return { ...later, cells, unavailable };
}

/** Merges the first change into the next one of its row. Returns null if it is not a write or has none. */
export function withoutSupersededFirst([first, ...rest]: readonly RowChange[]): RowChange[] | null {
  const id = idOf(first);
  const index = first.kind === "write" ? rest.findIndex((change) => idOf(change) === id) : -1;
  if (index < 0 || isBarrier(rest[index])) return null;
  return rest[index].kind === "delete" ? rest : rest.with(index, overlay(first, rest[index]));
}

/** Keeps the last state of each row of one table. Deletes come first, because they free unique values. */
function planMerged(changes: readonly RowChange[]): Step[] {
  const steps: Step[] = [];
  const deletes = new Map<string, RowChange>();
  const writes = new Map<string, RowChange>();
  const flush = () => {
    for (const step of Map.groupBy([...deletes.values(), ...writes.values()], shapeOf).values()) {
      steps.push(step);
    }
    deletes.clear();
    writes.clear();
  };
  for (const change of changes) {
    const id = idOf(change);
    if (isBarrier(change)) {
      flush();
      steps.push([change]);
    } else if (change.kind === "delete") {
      writes.delete(id);
      deletes.set(id, change);
    } else {
      const earlier = writes.get(id);
      writes.set(id, earlier === undefined ? change : overlay(earlier, change));
    }
  }
  flush();
  return steps;
}

function canMerge(changes: readonly RowChange[]): boolean {
  const keyed = changes.filter(({ kind }) => kind !== "truncate");
  if (keyed.length === 0) return false;
  const shape = keyShape(keyed[0]);
  return keyed[0].keyColumns.every(({ type }) => EXACT_KEY_TYPE.test(type.name)) &&
    keyed.every((change) => change.table === keyed[0].table && keyShape(change) === shape);
}

/**
 * Merges the changes of each row, except in tables with foreign keys or triggers, whose changes keep
 * their order across tables. The result can violate a unique index that `planInOrder` does not.
 */
export function plan(changes: readonly RowChange[], mode: InsertMode): Step[] {
  const groups = Map.groupBy(changes, ({ table }) => table.isOrdered ? null : table.oid);
  return [...groups].flatMap(([oid, group]) =>
    oid !== null && mode !== "insert" && canMerge(group)
      ? planMerged(group)
      : planInOrder(group, mode)
  );
}
