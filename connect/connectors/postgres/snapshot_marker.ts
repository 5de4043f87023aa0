/**
 * The header of a snapshot that replaces a table's earlier records (ADR 50). It is on a truncate event in each
 * partition of the topic, and on each row that follows. Its value is a string that sorts higher for a later snapshot.
 */
export const SNAPSHOT_HEADER = "__takhin.snapshot";

/** The letter keeps a header converter from reading the ID as a number. */
export function snapshotId(unixMs: number): string {
  return `s${String(unixMs).padStart(13, "0")}`;
}
