/**
 * Debezium sends a change of the primary key as a delete and a create, and the create lacks the
 * unchanged TOAST values. This file turns the delete into a move of the stored row to its new key, so
 * the values stay in the database, and the create is an ordinary update.
 *
 * That is correct only if both events are in one partition. Otherwise either key may be at any point of
 * its history when the other key's event arrives, so the create is a bad record if it lacks a value.
 */
import type { DataError } from "../../../data/errors.ts";
import type { SinkRecord } from "../../../data/record.ts";
import type { SinkSettings } from "./config/settings.ts";
import { type Cell, idOf, partitionOf, type RowChange, rowId } from "./rows.ts";
import { UnavailableValueError } from "./sql_errors.ts";

export interface KeyChangeOptions {
  readonly settings: SinkSettings;
  hasOnePartition(topic: string): Promise<boolean>;
  onBadRecord(record: SinkRecord, error: DataError): Promise<void>;
}

function isKeyChange(remove: RowChange | undefined, create: RowChange): boolean {
  if (remove === undefined || remove.newKey === null || create.oldKey === null) return false;
  return rowId(remove.table, remove.newKey) === idOf(create) &&
    rowId(create.table, create.oldKey) === idOf(remove);
}

function isTombstoneOf(remove: RowChange, next: RowChange | undefined): boolean {
  return next?.kind === "delete" && idOf(next) === idOf(remove);
}

/** Represents a create that is in the next batch, and may lack any value that can be stored out of line. */
function keyOnly(remove: RowChange, newKey: readonly string[]): RowChange {
  const { table, keyColumns } = remove;
  const cells = new Array<Cell>(table.columns.length).fill(undefined);
  keyColumns.forEach(({ index }, position) => cells[index] = newKey[position]);
  const unavailable = table.columns
    .filter((column) => column.isToastable && !column.isGenerated && !keyColumns.includes(column));
  return { ...remove, kind: "write", cells, unavailable, newKey: null };
}

/** A delete would violate the foreign keys that refer to the row, or cascade through them. */
function needsMove({ table, keyColumns, unavailable }: RowChange): boolean {
  return unavailable.length > 0 ||
    (table.isReferenced && !keyColumns.some(({ isIdentity }) => isIdentity));
}

/** `next` is the partition's next change after the delete and its tombstone. */
async function moveOf(
  remove: RowChange,
  next: RowChange | undefined,
  options: KeyChangeOptions,
): Promise<RowChange["move"]> {
  if (next !== undefined) {
    return isKeyChange(remove, next) && needsMove(next) ? { to: next, isKeyOnly: false } : null;
  }
  const to = keyOnly(remove, remove.newKey!);
  const follows = needsMove(to) && await options.hasOnePartition(remove.record.origin.topic);
  return follows ? { to, isKeyOnly: true } : null;
}

/** Returns why the row was not moved to the key of a create, or null if it was. */
async function whyNotMoved(
  create: RowChange,
  previous: RowChange | undefined,
  { settings, hasOnePartition }: KeyChangeOptions,
): Promise<string | null> {
  if (settings.deletes !== "apply") return "delete.enabled is false";
  if (isKeyChange(previous, create)) return null;
  if (!await hasOnePartition(create.record.origin.topic)) return "the topic has several partitions";
  return previous === undefined ? null : "the delete event of the old key is missing";
}

/** Returns the changes with `move` set where it is needed, and without the bad ones. */
export async function resolveKeyChanges(
  changes: readonly RowChange[],
  options: KeyChangeOptions,
): Promise<readonly RowChange[]> {
  const hasKeyChange = changes.some(({ oldKey, newKey }) => oldKey !== null || newKey !== null);
  if (!hasKeyChange || options.settings.insertMode !== "upsert") return changes;
  const replacements = new Map<RowChange, RowChange[]>();
  for (const run of Map.groupBy(changes, partitionOf).values()) {
    let previous: RowChange | undefined;
    for (let i = 0; i < run.length; i++) {
      const change = run[i];
      if (change.newKey !== null) {
        const tombstone = isTombstoneOf(change, run[i + 1]) ? run[++i] : null;
        const move = await moveOf(change, run.at(i + 1), options);
        if (move !== null) replacements.set(change, [{ ...change, move }]);
        if (move !== null && tombstone !== null) replacements.set(tombstone, []);
      } else if (change.oldKey !== null && change.unavailable.length > 0) {
        const reason = await whyNotMoved(change, previous, options);
        if (reason !== null) {
          replacements.set(change, []);
          const error = new UnavailableValueError(change, `its primary key changed, but ${reason}`);
          await options.onBadRecord(change.record, error);
        }
      }
      previous = change;
    }
  }
  return changes.flatMap((change) => replacements.get(change) ?? change);
}
