/**
 * The header of a snapshot that replaces a table's earlier records (ADR 50). It is on a truncate event in each
 * partition of the topic, and on each row that follows. Its value is a string that sorts higher for a later snapshot.
 */
export const SNAPSHOT_HEADER = "__takhin.snapshot";

/** The header of a source with `follow.migrations`, which sends the rows again if a new column has values. */
export const FOLLOWS_HEADER = "__takhin.follows";

/** The letter keeps a header converter from reading the ID as a number. */
export function snapshotId(unixMs: number): string {
  return `s${String(unixMs).padStart(13, "0")}`;
}
