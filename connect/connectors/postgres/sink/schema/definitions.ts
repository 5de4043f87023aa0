/** Builds the statements that create tables, and add and retype columns. */
import { DataError } from "../../../../data/errors.ts";
import { quoteIdentifier, quoteLiteral } from "../../connection.ts";
import type { Change, FieldValue } from "../changes.ts";
import type { SinkSettings } from "../config/settings.ts";
import { type Column, storedName, type Table } from "../table.ts";
import { typeOfField, typeSql } from "../values/column_types.ts";
import { type ColumnType, toLiteral } from "../values/literals.ts";
import { lsnOf, originStatement } from "./column_origin.ts";

/** Debezium represents a computed default, such as `now()`, by the zero of its type. */
const PLACEHOLDER = /^(?:false|\{\}|(?:1970-01-01|\+0 days |P0Y0M0DT0H0M0S)?[-+0:. TZ]*)$/;

export function columnName({ name }: FieldValue, settings: SinkSettings): string {
  if (name === "") throw new DataError("a field with an empty name cannot have a column");
  return quoteIdentifier(storedName(name, settings));
}

export function fieldType(change: Change, field: FieldValue): ColumnType {
  return typeOfField(field, change.key.includes(field));
}

/** Returns the `DEFAULT` clause, or an empty string if the field's default is not known to be real. */
function defaultClause(change: Change, field: FieldValue): string {
  const value = change.key.includes(field) ? null : field.schema?.defaultValue ?? null;
  const literal = toLiteral({ ...field, value, isFromEvent: false }, fieldType(change, field));
  if (literal === null || (change.isCaptured && PLACEHOLDER.test(literal))) return "";
  return ` DEFAULT ${quoteLiteral(literal)}`;
}

/** The existing rows of a nullable source column can be older than its default. */
export function isBackfilled(change: Change, field: FieldValue): boolean {
  return defaultClause(change, field) !== "" && !(change.isCaptured && field.schema?.optional);
}

export function addClause(change: Change, field: FieldValue, settings: SinkSettings): string {
  const backfill = isBackfilled(change, field)
    ? defaultClause(change, field) + (field.schema?.optional ? "" : " NOT NULL")
    : "";
  const type = typeSql(fieldType(change, field));
  return `ADD COLUMN IF NOT EXISTS ${columnName(field, settings)} ${type}${backfill}`;
}

export function originStatements(
  change: Change,
  table: string,
  fields: readonly FieldValue[],
  settings: SinkSettings,
): string[] {
  const lsn = lsnOf(change.record);
  if (lsn === null) return [];
  return fields.map((field) => {
    const type = typeSql(fieldType(change, field));
    return originStatement(table, columnName(field, settings), { type, lsn });
  });
}

export function createStatement(change: Change, table: string, settings: SinkSettings): string {
  const { key } = change;
  const fields = key.concat(change.fields);
  const names = fields.map((field) => columnName(field, settings));
  const duplicate = names.find((name, index) => names.indexOf(name) !== index);
  if (duplicate !== undefined) throw new DataError(`two fields map to the column ${duplicate}`);
  const parts = fields.map((field, index) =>
    `${names[index]} ${typeSql(fieldType(change, field))}${defaultClause(change, field)}` +
    (field.schema?.optional === false ? " NOT NULL" : "")
  );
  if (key.length > 0) parts.push(`PRIMARY KEY (${names.slice(0, key.length).join(", ")})`);
  return `CREATE TABLE IF NOT EXISTS ${table} (${parts.join(", ")})`;
}

/** With `viaText`, the types need no cast between them. */
export function retypeStatement(
  table: Table,
  column: Column,
  type: ColumnType,
  viaText = false,
): string {
  const alter = `ALTER COLUMN ${column.sql}`;
  // The direct cast from a float to numeric drops digits.
  const usesText = viaText || (column.type.name.startsWith("float") && type.name === "numeric");
  return `ALTER TABLE ${table.sql} ${viaText ? `${alter} DROP DEFAULT, ` : ""}${alter} ` +
    `TYPE ${typeSql(type)}${usesText ? ` USING ${column.sql}::text::${typeSql(type)}` : ""}`;
}
