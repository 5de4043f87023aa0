/**
 * Debezium sends a change of the primary key as a delete and a create, and the create lacks the
 * unchanged TOAST values. This file carries them over from the old row.
 */
import { LRUCache } from "lru-cache";
import type { PostgresConnection, Row } from "../connection.ts";
import { keyCells, type RowChange, rowId } from "./rows.ts";
import { changeKeyStatement, selectToastableStatement } from "./statements.ts";

/** Bounds the old rows that wait for their create event, which another task may receive. */
const OLD_ROW_CHARACTERS_MAX = 16 * 1024 * 1024;
const OLD_ROW_OVERHEAD_CHARACTERS = 200;

function changeId(change: RowChange, oldKey: readonly string[], newKey: readonly string[]): string {
  return rowId(change.table, [...oldKey, ...newKey]);
}

function idOfCreate(create: RowChange): string | null {
  return create.oldKey === null ? null : changeId(create, create.oldKey, keyCells(create));
}

function sizeOf(row: Row): number {
  const size = Object.values(row).reduce((sum, text) => sum + (text?.length ?? 0), 0);
  // A row that exceeds the limit evicts all others, but is not dropped itself.
  return Math.min(size + OLD_ROW_OVERHEAD_CHARACTERS, OLD_ROW_CHARACTERS_MAX);
}

export class KeyChanges {
  private readonly oldRows = new LRUCache<string, Row>({
    maxSize: OLD_ROW_CHARACTERS_MAX,
    sizeCalculation: sizeOf,
  });
  /** The deletes of the current batch that become an UPDATE of the key. */
  private updates = new Set<RowChange>();
  private used: string[] = [];

  constructor(private readonly database: PostgresConnection, private readonly isUpsert: boolean) {}

  /** Starts a batch. Returns its changes, in which a delete keeps `newKey` only if the old row matters. */
  start(changes: readonly RowChange[]): RowChange[] {
    this.updates = new Set();
    this.used = [];
    const creates = Map.groupBy(changes.filter(({ oldKey }) => oldKey !== null), idOfCreate);
    return changes.map((change, index) => {
      if (change.newKey === null) return change;
      const id = changeId(change, keyCells(change), change.newKey);
      // A tombstone may be between the two events.
      const isAdjacent = changes.slice(index + 1, index + 3)
        .some((next) => idOfCreate(next) === id);
      const canUpdate = this.isUpsert && !change.keyColumns.some(({ isIdentity }) => isIdentity);
      if (isAdjacent && canUpdate && change.table.isReferenced) {
        this.updates.add(change);
        return change;
      }
      const isNeeded = creates.get(id)?.some(({ unavailable }) => unavailable.length > 0) ??
        change.table.columns.some(({ isToastable }) => isToastable);
      return isNeeded ? change : { ...change, newKey: null };
    });
  }

  /** Must be called before the delete of the old row. */
  async beforeDelete(change: RowChange, newKey: readonly string[]): Promise<void> {
    const oldKey = keyCells(change);
    if (this.updates.has(change)) {
      // A delete would violate the foreign keys that refer to the row, or cascade through them.
      const { sql, parameters } = changeKeyStatement(change, oldKey, newKey);
      await this.database.query(sql, parameters);
      return;
    }
    const row = await this.select(change, oldKey);
    if (row !== undefined) this.oldRows.set(changeId(change, oldKey, newKey), row);
  }

  /** Fills in the unavailable values of a row that is about to be inserted, if the old row is known. */
  async complete(change: RowChange): Promise<RowChange> {
    const id = idOfCreate(change);
    if (id === null) return change;
    // The create can arrive before the delete, because its key may belong to another partition.
    const oldRow = this.oldRows.get(id) ?? await this.select(change, change.oldKey!);
    if (oldRow === undefined) return change;
    this.used.push(id);
    const cells = [...change.cells];
    for (const { index, name } of change.unavailable) cells[index] = oldRow[name];
    const unavailable = change.unavailable.filter(({ index }) => cells[index] === undefined);
    return { ...change, cells, unavailable };
  }

  /** Must be called when the batch is committed. Until then, a retry needs the old rows again. */
  committed(): void {
    for (const id of this.used) this.oldRows.delete(id);
  }

  private async select(change: RowChange, key: readonly string[]): Promise<Row | undefined> {
    const { sql, parameters } = selectToastableStatement(change, key);
    return (await this.database.query(sql, parameters)).rows[0];
  }
}
