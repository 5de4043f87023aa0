/** Marks the start of a replacing snapshot in a way that survives unwrapping, which drops truncate events (ADR 50). */
import type { ConnectRecord, Header } from "./record.ts";
import { STRING } from "./schema.ts";

/** It is on a table's first row, or on the truncate event if no row follows in its topic. */
export const SNAPSHOT_START: Header = {
  key: "__takhin.snapshot.start",
  schema: STRING,
  value: "true",
};

/** It takes the place of `SNAPSHOT_START` if rows of another table precede the row in its topic. */
export const NEXT_TABLE_START: Header = { ...SNAPSHOT_START, value: "next" };

export function hasSnapshotStart({ headers }: ConnectRecord): boolean {
  return headers.some(({ key }) => key === SNAPSHOT_START.key);
}

/** A transform adds it to the first row if it withholds deletes, so that the copy retains deleted rows. */
export const RETAIN_ROWS: Header = {
  key: "__takhin.snapshot.retain",
  schema: STRING,
  value: "true",
};

export function retainsRows({ headers }: ConnectRecord): boolean {
  return headers.some(({ key }) => key === RETAIN_ROWS.key);
}
