/** Decides whether a migration may have changed rows without events. In doubt, it reports a gap. */
import type { Rewrite } from "./rewrites.ts";
import type { ColumnShape, Storage, TableShape } from "./table_shape.ts";

/** The OIDs of `text` and `varchar`, which have the same values in events. */
const STRING_TYPES: readonly number[] = [25, 1043];
const CAUSE_LENGTH_MAX = 1_000;
const BACKFILLED = "was added with a default or generated value";
const REWRITTEN = "was altered as the table was rewritten";
const NOT_CAPTURED = "was not captured before";

/** A difference between a table and its topic, which a snapshot removes. */
export interface Gap {
  readonly code: string;
  readonly cause: string;
  /** With `refill`, no row needs to be removed. With `manual`, only an operator starts the snapshot. */
  readonly repair?: "refill" | "manual";
  /** Identifies the latest occurrence, so that a dismissal cannot hide a later one. */
  readonly id?: string;
}

export interface PossibleGap extends Gap {
  /** If all of these tables are empty, no row is affected. */
  readonly unlessEmpty?: readonly Storage[];
}

export type StreamedColumn = Pick<ColumnShape, "name" | "typeOid" | "modifier">;

export const NOT_SNAPSHOTTED: Gap = {
  code: "snapshot_missing",
  cause: "The table has had no snapshot, so its topic may lack rows from before it was captured.",
};
export const REPLACED: Gap = {
  code: "table_replaced",
  cause:
    "The table was replaced, renamed or not captured for a time, so its topic may lack rows and retain removed ones.",
};
export const REPUBLISHED: Gap = {
  code: "publication_changed",
  cause:
    "The publication omitted the table for a time, or was altered, so its topic may lack changes.",
};
export const TRUNCATED: Gap = {
  code: "truncate_skipped",
  cause:
    "The table was truncated, and skipped.operations omits truncates, so its topic retains the removed rows.",
};
export const CHANGES_LOST: Gap = {
  code: "changes_lost",
  repair: "manual",
  cause: "The stream skipped a part of the WAL, so the table's topic may lack changes.",
};
export const STALE_ROWS: Gap = {
  code: "stale_rows",
  cause:
    "The last snapshot did not replace the table's earlier records, so its topic may retain removed rows.",
};
export const INCOMPLETE: Gap = {
  code: "snapshot_incomplete",
  cause: "A snapshot of the table was started and is not complete.",
};
export const UNVERIFIED: Gap = {
  code: "table_unverified",
  repair: "manual",
  cause:
    "The table was migrated or rewritten before the connector tracked migrations, so its topic may lack changes.",
};

/** Lists every cause, because a dismissal applies to all of them. */
export function mergeGaps(old: Gap | null, { code, cause, repair }: Gap): Gap {
  if (old === null) return { code, cause, repair };
  const added = old.cause.length < CAUSE_LENGTH_MAX ? cause : "Further causes are omitted.";
  return {
    // The code of a refill shows whether whole rows are missing.
    code: old.repair === "refill" && repair === "refill" && code !== "column_changed"
      ? code
      : old.code,
    cause: old.cause.includes(added) ? old.cause : `${old.cause} ${added}`,
    repair: old.repair === repair ? repair : undefined,
  };
}

function columnGap(
  name: string,
  change: string,
  { columns, eventKey, storage }: TableShape,
): PossibleGap {
  const cause =
    `The column ${name} ${change}, and PostgreSQL sends no events for the existing rows.`;
  const { number } = columns.find((each) => each.name === name)!;
  const keepsKeys = change === REWRITTEN && eventKey?.split(" ").includes(`${number}`) === false;
  const repair = change === BACKFILLED || change === NOT_CAPTURED || keepsKeys
    ? "refill"
    : undefined;
  return { code: "column_changed", cause, repair, unlessEmpty: storage };
}

function hasSameType(a: StreamedColumn, b: StreamedColumn): boolean {
  return a.typeOid === b.typeOid || [a, b].every(({ typeOid }) => STRING_TYPES.includes(typeOid));
}

function columnChange(
  column: ColumnShape,
  before: TableShape,
  formerColumns: readonly string[],
  rewrites: readonly Rewrite[],
): string | null {
  const old = before.columns.find(({ number }) => number === column.number);
  if (old === undefined) {
    if (column.number <= before.lastColumnNumber) return NOT_CAPTURED;
    if (
      formerColumns.includes(column.name) || before.columns.some(({ name }) => name === column.name)
    ) {
      return "was dropped and added again";
    }
    // Any rewrite clears `isBackfilled`.
    const mayBeFilled = rewrites.some(({ nullColumns }) => !nullColumns?.includes(column.number));
    return column.isBackfilled || column.isGenerated || mayBeFilled ? BACKFILLED : null;
  }
  if (old.name !== column.name) return `was renamed from ${old.name}`;
  if (!hasSameType(old, column)) return "changed its type";
  if (old.settings !== undefined && old.settings !== column.settings) {
    return "has another mask or handling config";
  }
  const hasRewrite = rewrites.some((each) => !each.isMaintenance && !each.hasSameToast);
  // `USING` can change the values even if the type stays.
  if (hasRewrite && old.version !== column.version) return REWRITTEN;
  if (old.isGenerated && !column.isGenerated) return "is no longer generated";
  const labels = new Set(column.labels);
  return old.labels?.some((label) => !labels.has(label)) ? "has a renamed enum label" : null;
}

function* partitionGaps(
  before: TableShape,
  after: TableShape,
  rewrites: readonly Rewrite[],
): Generator<PossibleGap> {
  const gap = (change: string, repair?: Gap["repair"]): Gap => ({
    repair,
    code: "partition_changed",
    cause: `A partition was ${change}, and PostgreSQL sends no events for its rows.`,
  });
  const added = new Map(after.storage.map((each) => [each.oid, each]));
  for (const { oid, attachment } of before.storage) {
    if (added.get(oid)?.attachment !== attachment) yield gap("detached or dropped", "manual");
    added.delete(oid);
  }
  const attached = [...added.values()].filter((each) => !each.isCreatedAsPartition);
  if (attached.length > 0) yield { ...gap("attached", "refill"), unlessEmpty: attached };
  if (rewrites.some((each) => !each.isMaintenance)) yield gap("truncated or rewritten");
}

/** Compares two readings of one table name. A consumer may still have values in `formerColumns`. */
export function* migrationGaps(
  before: TableShape,
  after: TableShape,
  formerColumns: readonly string[],
  rewrites: readonly Rewrite[],
): Generator<PossibleGap> {
  if (before.oid !== after.oid) return yield REPLACED;
  if (!after.memberships.some(({ id }) => before.memberships.some((old) => old.id === id))) {
    yield REPUBLISHED;
  }
  for (const column of after.columns) {
    const change = columnChange(column, before, formerColumns, rewrites);
    if (change !== null) yield columnGap(column.name, change, after);
    // The name of a column that was both added and dropped between the readings is unknown.
    if (Math.min(column.number, after.lastDroppedNumber) > before.lastColumnNumber) {
      yield columnGap(column.name, "may have been dropped and added again", after);
    }
  }
  if (
    before.key !== after.key ||
    (before.eventKey !== undefined && before.eventKey !== after.eventKey)
  ) {
    const cause =
      "The primary key or message.key.columns changed, so the earlier events have other keys.";
    yield { code: "key_changed", cause, unlessEmpty: after.storage };
  }
  if (after.storage[0]?.oid !== after.oid) yield* partitionGaps(before, after, rewrites);
  else if (rewrites.some((each) => each.isTableAltered)) {
    const cause =
      "ALTER TABLE rewrote the table. If it was UNLOGGED for a time, its topic may lack changes.";
    yield { code: "table_rewritten", cause };
  }
}

/** Whether the stream has all rows of a table that was created since the last check. */
export function isStreamedSinceCreation(
  table: TableShape,
  knownMemberships: readonly string[],
): boolean {
  const { oid, storage, memberships, lastDroppedNumber } = table;
  const isPublished = memberships.some(({ kind, id }) =>
    kind !== "table" && knownMemberships.includes(id.split("/")[0]) &&
    (kind !== "parent" || storage.every((each) => each.isCreatedAsPartition))
  );
  return isPublished && lastDroppedNumber === 0 &&
    storage.every((each) =>
      each.file === each.oid && (each.oid === oid || each.isCreatedAsPartition)
    );
}

/** Compares the columns of streamed rows with a later reading, to find migrations that no check saw. */
export function* streamedGaps(
  streamed: readonly StreamedColumn[],
  table: TableShape,
): Generator<PossibleGap> {
  const names = new Set(table.columns.map(({ name }) => name));
  for (const [index, column] of table.columns.filter((each) => !each.isGenerated).entries()) {
    const old = streamed.find(({ name }) => name === column.name);
    if (old !== undefined) {
      if (!hasSameType(old, column)) yield columnGap(column.name, "changed its type", table);
    } else if (column.isBackfilled) yield columnGap(column.name, BACKFILLED, table);
    else if (index < streamed.length && streamed.some(({ name }) => !names.has(name))) {
      yield columnGap(column.name, "was renamed or replaced", table);
    }
  }
}
