/** Decides whether a table can hold the records of a schema, and which columns to add or widen. */
import { isDecimalSchema, scaleOf } from "../../data/check_value.ts";
import { SchemaRejectedError } from "../../data/errors.ts";
import type { Schema, StructSchema } from "../../data/schema.ts";
import { MICROSECOND, temporalTypeOf } from "../../data/temporal.ts";
import { type Column, type ColumnType, typeName } from "../../tables/columns.ts";
import {
  checkColumns,
  childPath,
  columnFinder,
  integerDigits,
  newColumn,
  PRECISION_MAX,
  primitiveTypeOf,
  REPLACE_FIELD,
  VARIABLE_SCALE_DECIMAL,
} from "../../tables/schema_columns.ts";

export interface TableColumns {
  readonly columns: readonly Column[];
  /** Includes dropped columns, whose IDs must not be reused: old files still have their values. */
  readonly lastColumnId: number;
}

type Kind = ColumnType["kind"];

/** The columns that accept a field, besides the kind created for it. Each value must still fit. */
const OTHER_KINDS: Readonly<Partial<Record<Kind, readonly Kind[]>>> = {
  int: ["long", "double", "decimal"],
  long: ["int", "decimal"],
  float: ["double"],
  double: ["float"],
  string: ["uuid", "decimal", "date", "time", "timestamp", "timestamptz"],
  binary: ["fixed", "uuid"],
  date: ["string"],
  time: ["string"],
  timestamp: ["string", "timestamptz"],
  timestamptz: ["string", "timestamp"],
};

function accepts(type: ColumnType, schema: Schema, wanted: Kind): boolean {
  const { kind } = type;
  if (isDecimalSchema(schema)) {
    if (kind === "decimal") return scaleOf(schema) <= type.scale;
    return kind === "string" || (kind === "int" || kind === "long") && scaleOf(schema) <= 0;
  }
  if (schema.name === VARIABLE_SCALE_DECIMAL) return kind === "string" || kind === "decimal";
  // Apache Iceberg's connector creates integer columns for these. Such a column does not record
  // its unit, so accepting a second one would mix them when the source's precision changes.
  const isRaw = kind === "int" && schema.name === "io.debezium.time.Date" ||
    kind === "long" && temporalTypeOf(schema)?.nanoseconds === MICROSECOND;
  return isRaw || kind === wanted || OTHER_KINDS[wanted]?.includes(kind) === true;
}

/** These are the type promotions of format version 2. Returns null if none applies. */
function widened(type: ColumnType, schema: Schema): ColumnType | null {
  if (type.kind === "int" && schema.type === "int64") return { kind: "long" };
  if (type.kind === "float" && schema.type === "float64") return { kind: "double" };
  if (type.kind !== "decimal" || !isDecimalSchema(schema)) return null;
  const precision = Math.min(integerDigits(schema) + type.scale, PRECISION_MAX);
  return precision > type.precision ? { ...type, precision } : null;
}

class ColumnTypeError extends SchemaRejectedError {}

class Evolution {
  hasChanges = false;

  constructor(
    public lastColumnId: number,
    private readonly mayEvolve: boolean,
    private readonly mayReplace = false,
  ) {}

  fields(columns: readonly Column[], schema: StructSchema, path: string): readonly Column[] {
    const find = columnFinder(columns);
    const evolved = [...columns];
    const unmatched = new Set(columns);
    for (const { name, schema: field } of schema.fields) {
      const index = find(name);
      if (index !== undefined && unmatched.delete(columns[index])) {
        try {
          evolved[index] = this.column(columns[index], field, path);
          continue;
        } catch (error) {
          if (!(error instanceof ColumnTypeError && this.mayReplace)) throw error;
          // The enclosing column, such as `after`, must not be replaced instead.
          if (columns[index].required) throw new SchemaRejectedError(error.message, error.fix);
          evolved[index] = retired(columns[index], [...evolved, ...schema.fields]);
        }
      }
      if (this.mayEvolve) {
        evolved.push(newColumn(name, field, () => ++this.lastColumnId));
        this.hasChanges = true;
      } else {
        throw new SchemaRejectedError(
          `The table has no column for field "${childPath(path, name)}"`,
          `Add the column, set iceberg.tables.evolve-schema-enabled=true, or ${REPLACE_FIELD}.`,
        );
      }
    }
    const missing = [...unmatched].find(({ required }) => required);
    if (missing === undefined) return evolved;
    throw new SchemaRejectedError(
      `Column "${childPath(path, missing.name)}" is required, but the records have no such field`,
      "Make the column optional (DROP NOT NULL), or add the field to the records.",
    );
  }

  private column(column: Column, schema: Schema, parent: string): Column {
    return { ...column, type: this.type(column.type, schema, childPath(parent, column.name)) };
  }

  private type(type: ColumnType, schema: Schema, path: string): ColumnType {
    if (type.kind === "struct" && schema.type === "struct") {
      return { ...type, fields: this.fields(type.fields, schema, path) };
    }
    if (type.kind === "list" && schema.type === "array") {
      return { ...type, element: this.column(type.element, schema.items, path) };
    }
    if (type.kind === "map" && schema.type === "map") {
      // Iceberg forbids changes to a map's key. A wider key is checked value by value.
      const trial = new Evolution(0, true);
      trial.column(type.key, schema.keys, path);
      if (trial.lastColumnId > 0) throw incompatible(path, type, "a map with other key fields");
      return { ...type, value: this.column(type.value, schema.values, path) };
    }
    const wanted = primitiveTypeOf(schema);
    if (wanted === null) throw incompatible(path, type, schema.type);
    if (!accepts(type, schema, wanted.kind)) throw incompatible(path, type, typeName(wanted));
    const wider = this.mayEvolve ? widened(type, schema) : null;
    this.hasChanges ||= wider !== null;
    return wider ?? type;
  }
}

/** The name does not depend on the ID, so that `before` and `after` keep the same fields. */
function retired(column: Column, siblings: readonly { readonly name: string }[]): Column {
  let name = `${column.name}_old`;
  while (siblings.some((each) => each.name.toLowerCase() === name.toLowerCase())) name += "_old";
  return { ...column, name };
}

function incompatible(path: string, type: ColumnType, wanted: string): SchemaRejectedError {
  return new ColumnTypeError(
    `Column "${path}" has type ${typeName(type)}, but the records need ${wanted}`,
    "Rename the column in the table and add one of the new type, or convert or exclude the field " +
      "with a transform, such as Cast, TimestampConverter or ReplaceField.",
  );
}

/**
 * Returns null if the table needs no change. Throws `SchemaRejectedError` if it cannot hold the
 * schema, and another `DataError` if the new columns would be invalid. With `mayReplace`, an optional
 * column of an incompatible type is renamed, and a new one is added.
 */
export function evolve(
  table: TableColumns,
  schema: Schema,
  mayEvolve: boolean,
  mayReplace = false,
): TableColumns | null {
  // Other schemas define no columns, so the conversion accepts or rejects each record.
  if (schema.type !== "struct") return null;
  const evolution = new Evolution(table.lastColumnId, mayEvolve, mayEvolve && mayReplace);
  const columns = evolution.fields(table.columns, schema, "");
  if (!evolution.hasChanges) return null;
  checkColumns(columns);
  return { columns, lastColumnId: evolution.lastColumnId };
}

/** Whether the table holds the schema without a change. Throws `DataError` like `evolve`. */
export function fits(table: TableColumns, schema: Schema, mayEvolve: boolean): boolean {
  try {
    return evolve(table, schema, mayEvolve) === null;
  } catch (error) {
    if (error instanceof SchemaRejectedError) return false;
    throw error;
  }
}
