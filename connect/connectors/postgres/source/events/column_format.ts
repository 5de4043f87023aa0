/** Compiles the schema and the conversion of one column. */
import type { Field, Schema } from "../../../../data/schema.ts";
import { unavailableValue } from "../../../../data/unavailable_value.ts";
import type { Value } from "../../../../data/value.ts";
import { adjustFieldName } from "../../../../transforms/debezium/avro_names.ts";
import type { ColumnRule } from "../config/column_rules.ts";
import { matchesAny, type SourceConfig } from "../config/source_config.ts";
import type { SqlType } from "../database/catalog.ts";
import { defaultValue } from "../types/column_default.ts";
import { type ColumnType, withParameters } from "../types/column_type.ts";
import { jdbcTypeName, sizeOf, sourceTypeParameters } from "../types/source_type.ts";
import { canApply, maskingOf } from "./masking.ts";

export interface ColumnDefinition {
  readonly name: string;
  /** The position in a tuple. */
  readonly index: number;
  readonly type: SqlType;
  readonly isOptional: boolean;
  readonly defaultExpression: string | null;
}

export interface ColumnFormat {
  readonly definition: ColumnDefinition;
  readonly field: Field;
  /** Throws `DataError`. */
  readonly parse: (text: string) => Value;
  /** The value for null. For a required column, it replaces a value that PostgreSQL did not log. */
  readonly absent: Value;
  /** The value for an unchanged TOAST value. */
  readonly unavailable: Value;
}

function placeholderOf(type: SqlType, schema: Schema, config: SourceConfig): Value {
  const value = unavailableValue(schema, config["unavailable.value.placeholder"]);
  const isHstoreJson = type.base === "hstore" && typeof value === "string";
  return isHstoreJson ? JSON.stringify({ [value]: value }) : value;
}

/** Returns a column's format in a key, which is never masked. */
export function keyColumnFormat(
  definition: ColumnDefinition,
  type: ColumnType,
  config: SourceConfig,
): ColumnFormat {
  const { name, isOptional, defaultExpression } = definition;
  const fallback = defaultValue(defaultExpression, definition.type, type);
  const schema = {
    ...type.schema,
    optional: isOptional || type.schema.optional,
    ...fallback !== null && { defaultValue: fallback },
  };
  return {
    definition,
    field: { name: adjustFieldName(name, config["field.name.adjustment.mode"]), schema },
    parse: type.parse,
    absent: isOptional ? null : fallback ?? type.zero,
    unavailable: placeholderOf(definition.type, schema, config),
  };
}

export function rulesFor(config: SourceConfig, table: string, column: string): ColumnRule[] {
  return config.columnRules.filter(({ columns }) => matchesAny(columns, `${table}.${column}`));
}

function withMasking(column: ColumnFormat, table: string, config: SourceConfig): ColumnFormat {
  const { definition, field: { name, schema }, parse } = column;
  const rule = rulesFor(config, table, definition.name).find(({ action }) =>
    canApply(action, schema)
  );
  const masking = rule && maskingOf(rule.action, schema, sizeOf(definition.type)[0]);
  if (!masking) return column;
  return {
    definition,
    field: { name, schema: withParameters(schema, masking.parameters) },
    parse: (text) => masking.apply(parse(text)),
    absent: masking.apply(column.absent),
    // A sink could not recognize a hashed or truncated placeholder.
    unavailable: rule.action.kind === "mask" ? masking.apply(null) : column.unavailable,
  };
}

/** Returns a column's format in `before` and `after`. `table` is `schema.table`. */
export function valueColumnFormat(
  definition: ColumnDefinition,
  type: ColumnType,
  table: string,
  config: SourceConfig,
): ColumnFormat {
  const column = withMasking(keyColumnFormat(definition, type, config), table, config);
  const typeName = jdbcTypeName(definition.type, definition.defaultExpression);
  const namesType =
    matchesAny(config["column.propagate.source.type"], `${table}.${definition.name}`) ||
    matchesAny(config["datatype.propagate.source.type"], `${table}.${typeName}`);
  if (!namesType) return column;
  const parameters = sourceTypeParameters(definition.name, typeName, sizeOf(definition.type));
  const { name, schema } = column.field;
  return { ...column, field: { name, schema: withParameters(schema, parameters) } };
}
