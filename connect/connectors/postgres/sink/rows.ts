/** Converts a change to the literals of its table's columns. */
import { DataError, FixableDataError } from "../../../data/errors.ts";
import type { Placeholder } from "../../../data/placeholder.ts";
import type { SinkRecord } from "../../../data/record.ts";
import type { Change, ChangeKind, FieldValue } from "./changes.ts";
import type { SinkSettings } from "./config/settings.ts";
import { problemError } from "./problems.ts";
import { retypeStatement } from "./schema/definitions.ts";
import { areUnrelated, commonType, TEXT, typeForLiteral } from "./schema/widening.ts";
import { type Column, findColumn, type Table } from "./table.ts";
import { typeOfField } from "./values/column_types.ts";
import { headerKeyField } from "./values/header_key.ts";
import { UnknownUnitError } from "./values/implied_unit.ts";
import { type ColumnType, toLiteral } from "./values/literals.ts";

/** Undefined leaves the column unchanged, or at its default in a new row. */
export type Cell = string | null | undefined;

export interface RowChange {
  readonly record: SinkRecord;
  readonly kind: ChangeKind;
  readonly table: Table;
  readonly keyColumns: readonly Column[];
  /** By `Column.index`. */
  readonly cells: readonly Cell[];
  /** The columns for which the record has the TOAST placeholder. */
  readonly unavailable: readonly Column[];
  /** For the create event of a primary key change, the literals of the old key. */
  readonly oldKey: readonly string[] | null;
  /** For the delete event of a primary key change, the literals of the new key. */
  readonly newKey: readonly string[] | null;
  /** Set if that delete moves the row instead. `to` is the create, or only its key. */
  readonly move: { readonly to: RowChange; readonly isKeyOnly: boolean } | null;
}

export function keyCells({ keyColumns, cells }: RowChange): readonly string[] {
  return keyColumns.map(({ index }) => cells[index]!);
}

/** Identifies a row. PostgreSQL does not allow U+0000 in a literal. */
export function rowId(table: Table, key: readonly string[]): string {
  return `${table.oid}\0${key.join("\0")}`;
}

export const idOf = (change: RowChange): string => rowId(change.table, keyCells(change));

export function partitionOf({ record: { origin } }: RowChange): string {
  return `${origin.topic}:${origin.partition}`;
}

/** The column would round or reject a value that `type` stores exactly. */
export class NarrowColumnError extends Error {
  constructor(readonly column: Column, readonly type: ColumnType, readonly field: FieldValue) {
    super(`the column ${column.sql} is too narrow`);
  }
}

function literalOf(
  { record }: Change,
  field: FieldValue,
  column: Column,
  { timeUnit }: SinkSettings,
): string | null {
  // A created column is text while it has values of two unrelated types.
  const isMixed = column.origin?.type === "text" && column.type.name === "text";
  if (isMixed && field.value instanceof Uint8Array) return `\\x${field.value.toHex()}`;
  try {
    return toLiteral(timeUnit === null ? field : { ...field, timeUnit }, column.type);
  } catch (error) {
    if (error instanceof UnknownUnitError) {
      throw problemError(record, {
        code: "time_unit_unknown",
        cause: `The field ${field.name} has no schema, and ${error.message}`,
        remedy:
          `If the source's column has a precision of ${
            error.likely === "milliseconds" ? "0 to 3" : "4 to 6, or none"
          }, ` +
          `set \`schemaless.time.unit=${error.likely}\`. Otherwise, set the other unit`,
      });
    }
    if (!(error instanceof DataError)) throw error;
    throw new DataError(`invalid value in the field ${field.name}: ${error.message}`);
  }
}

/** Throws `NarrowColumnError`, preferably with a type that suits all values of the field's schema. */
function exactLiteral(
  change: Change,
  table: Table,
  field: FieldValue,
  column: Column,
  settings: SinkSettings,
): string | null {
  // An operator may want a timestamp as a number, but in the repair of an evolving table, it is a migration.
  if (
    change.snapshotId !== null && settings.addsColumns && field.schema !== null &&
    areUnrelated(field.schema, column.type)
  ) {
    throw new NarrowColumnError(column, TEXT, field);
  }
  let literal: string | null;
  try {
    literal = literalOf(change, field, column, settings);
  } catch (error) {
    const isRetyped = error instanceof DataError && change.isCaptured && field.schema !== null &&
      // The error for a string names the source's setting that has encoded it.
      field.schema.type !== "string" &&
      commonType(column.type, typeOfField(field, column.isKey)).name === "text";
    if (isRetyped) throw new NarrowColumnError(column, TEXT, field);
    if (!(error instanceof DataError && change.isCaptured && field.schema?.type === "string")) {
      throw error;
    }
    const fix = "If the source's column has changed its type, run " +
      `\`${retypeStatement(table, column, TEXT, true)}\` in the target database.`;
    throw new FixableDataError(error.message, fix);
  }
  const wider = literal === null ? null : typeForLiteral(literal, column.type);
  if (wider === null) return literal;
  const common = commonType(column.type, typeOfField(field, column.isKey));
  const suits = field.schema !== null && common.name !== "text" &&
    typeForLiteral(literal!, common) === null;
  throw new NarrowColumnError(column, suits ? common : wider, field);
}

/** Returns null if the header is missing, or if its converter did not preserve the key's fields. */
function keyInHeader(
  change: Change,
  keyColumns: readonly Column[],
  name: string,
  settings: SinkSettings,
): string[] | null {
  const header = change.record.headers.findLast(({ key }) => key === name);
  if (header === undefined || keyColumns.length === 0) return null;
  try {
    const literals = change.key.map((field, index) => {
      const value = headerKeyField(header, field.name, field);
      return literalOf(change, { ...field, value }, keyColumns[index], settings);
    });
    return literals.every((literal) => literal !== null) ? literals : null;
  } catch (error) {
    if (error instanceof DataError) return null;
    throw error;
  }
}

/** The table must have a column for each field. Throws `DataError`, `NarrowColumnError` or `TaskProblemError`. */
export function toRowChange(
  change: Change,
  table: Table,
  settings: SinkSettings,
  placeholder: Placeholder,
): RowChange {
  const { record, kind } = change;
  const cells = new Array<Cell>(table.columns.length).fill(undefined);
  const assign = (field: FieldValue, column: Column) => {
    if (cells[column.index] !== undefined) {
      throw new DataError(`two fields map to the column ${column.sql}`);
    }
    cells[column.index] = exactLiteral(change, table, field, column, settings);
  };
  const keyColumns = change.key.map((field) => {
    const column = findColumn(table, field.name, settings)!;
    if (field.value === null && (kind === "delete" || settings.insertMode !== "insert")) {
      throw new DataError(`the primary key field ${field.name} is null`);
    }
    assign(field, column);
    return column;
  });
  const unavailable: Column[] = [];
  for (const field of change.fields) {
    const column = findColumn(table, field.name, settings)!;
    if (column.isGenerated) continue;
    if (placeholder.matches(field.schema, field.value)) unavailable.push(column);
    else assign(field, column);
  }
  if (kind === "write" && cells.every((cell) => cell === undefined)) {
    throw new DataError("the record has no values to write");
  }
  const oldKey = kind === "write"
    ? keyInHeader(change, keyColumns, "__debezium.oldkey", settings)
    : null;
  const newKey = kind === "delete"
    ? keyInHeader(change, keyColumns, "__debezium.newkey", settings)
    : null;
  return { record, kind, table, keyColumns, cells, unavailable, oldKey, newKey, move: null };
}
