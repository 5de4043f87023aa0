/** Compiles a table's schemas once, and converts its rows to keys and values. */
import { DataError, FatalError } from "../../../../data/errors.ts";
import type { Header } from "../../../../data/record.ts";
import type { StructSchema } from "../../../../data/schema.ts";
import { Struct, type Value } from "../../../../data/value.ts";
import { adjustSchemaName } from "../../../../transforms/debezium/avro_names.ts";
import {
  isIncluded,
  qualifiedName,
  type SourceConfig,
  type TableName,
} from "../config/source_config.ts";
import type { CatalogTable, TypeResolver } from "../database/catalog.ts";
import { mapType, type TypeSettings } from "../types/type_mapping.ts";
import {
  type ColumnDefinition,
  type ColumnFormat,
  keyColumnFormat,
  rulesFor,
  valueColumnFormat,
} from "./column_format.ts";
import { canApply } from "./masking.ts";
import { envelopeSchema } from "./schemas.ts";
import { tableTopic } from "./topics.ts";

/** Marks a TOAST value that an update did not change, and that PostgreSQL therefore omits. */
export const UNCHANGED = Symbol("unchanged");

/** A row as text, with an entry per column. */
export type Tuple = (string | null | typeof UNCHANGED)[];

export interface TableDefinition extends TableName {
  readonly columns: readonly ColumnDefinition[];
  readonly keyColumns: readonly string[];
  /** Additional headers for each change. */
  readonly headers?: readonly Header[];
}

export interface FormatSettings extends TypeSettings {
  /** Applies `event.converting.failure.handling.mode`, so it may throw. */
  onLostValue(problem: string): void;
}

/** A config key, and how it makes the records differ from the table. */
export interface FormatWarning {
  readonly key: string;
  readonly message: string;
}

export function definitionOf(table: CatalogTable, resolveType: TypeResolver): TableDefinition {
  const columns = table.columns.map((column, index) => ({
    ...column,
    index,
    type: resolveType(column.typeOid, column.modifier),
  }));
  return { ...table, columns };
}

export function configuredKeyColumns<Column extends { readonly name: string }>(
  table: TableName & { readonly columns: readonly Column[] },
  config: SourceConfig,
): Column[] {
  const configured = config["message.key.columns"].flatMap((pattern) =>
    table.columns.filter(({ name }) => pattern.matches(`${qualifiedName(table)}.${name}`))
  );
  return [...new Set(configured)];
}

function keyColumnsOf(table: TableDefinition, config: SourceConfig): ColumnDefinition[] {
  const configured = configuredKeyColumns(table, config);
  if (configured.length > 0) return configured;
  return table.keyColumns.flatMap((key) => table.columns.filter(({ name }) => name === key));
}

export class TableFormat implements TableName {
  readonly schema: string;
  readonly name: string;
  readonly qualifiedName: string;
  readonly topic: string;
  readonly keyColumns: readonly ColumnFormat[];
  readonly valueColumns: readonly ColumnFormat[];
  /** Null if the table has no key. */
  readonly keySchema: StructSchema | null;
  readonly envelopeSchema: StructSchema;
  readonly headers: readonly Header[];
  readonly warnings: FormatWarning[] = [];
  private readonly rowSchema: StructSchema;

  /** Throws `FatalError` if two columns get the same field name. */
  constructor(table: TableDefinition, private readonly settings: FormatSettings) {
    const { config } = settings;
    this.schema = table.schema;
    this.name = table.name;
    this.headers = table.headers ?? [];
    this.qualifiedName = qualifiedName(table);
    this.topic = tableTopic(config, table);
    // Omitting a key column of an unknown type would give different rows the same key.
    this.keyColumns = keyColumnsOf(table, config)
      .map((column) => keyColumnFormat(column, mapType(column.type, settings, true)!, config));
    this.valueColumns = table.columns.flatMap((column) => this.compileValueColumn(column) ?? []);
    this.keySchema = this.keyColumns.length === 0 ? null : this.structOf("Key", this.keyColumns);
    this.rowSchema = { ...this.structOf("Value", this.valueColumns), optional: true };
    this.envelopeSchema = envelopeSchema(this.schemaName("Envelope"), this.rowSchema);
  }

  key(tuple: Tuple): Struct | null {
    return this.keySchema && this.convert(this.keySchema, this.keyColumns, tuple);
  }

  row(tuple: Tuple): Struct {
    return this.convert(this.rowSchema, this.valueColumns, tuple);
  }

  private compileValueColumn(column: ColumnDefinition): ColumnFormat | null {
    const { config } = this.settings;
    const name = `${this.qualifiedName}.${column.name}`;
    if (!isIncluded(config, "column", name)) return null;
    const type = mapType(column.type, this.settings, config["include.unknown.datatypes"]);
    if (type === null) {
      const message = `The column ${name} is omitted, because its type ${column.type.name} is ` +
        "not supported. Set include.unknown.datatypes=true, or add it to column.exclude.list.";
      this.warnings.push({ key: "include.unknown.datatypes", message });
      return null;
    }
    const rules = rulesFor(config, this.qualifiedName, column.name);
    if (rules.some(({ action }) => action.kind !== "truncate" && !canApply(action, type.schema))) {
      const message = `The column ${name} is not masked, because it is not a string. ` +
        "Add it to column.exclude.list to hide it.";
      this.warnings.push({ key: "column.exclude.list", message });
    }
    return valueColumnFormat(column, type, this.qualifiedName, config);
  }

  private structOf(suffix: string, columns: readonly ColumnFormat[]): StructSchema {
    const fields = columns.map(({ field }) => field);
    if (new Set(fields.map(({ name }) => name)).size < fields.length) {
      throw new FatalError(
        `two columns of ${this.qualifiedName} get the same field name; ` +
          "set field.name.adjustment.mode to avro_unicode",
      );
    }
    return { type: "struct", optional: false, name: this.schemaName(suffix), fields };
  }

  private schemaName(suffix: string): string {
    const mode = this.settings.config["schema.name.adjustment.mode"];
    return adjustSchemaName(`${this.topic}.${suffix}`, mode);
  }

  private convert(schema: StructSchema, columns: readonly ColumnFormat[], tuple: Tuple): Struct {
    const values = new Array<Value>(columns.length);
    for (let i = 0; i < columns.length; i++) {
      const column = columns[i];
      const text = tuple[column.definition.index];
      try {
        if (typeof text === "string") values[i] = column.parse(text);
        else values[i] = text === null ? column.absent : column.unavailable;
      } catch (error) {
        if (!(error instanceof DataError)) throw error;
        this.onInvalidValue(column.definition, error, schema === this.keySchema);
        values[i] = null;
      }
    }
    return new Struct(schema, values);
  }

  private onInvalidValue(column: ColumnDefinition, error: DataError, isKey: boolean): void {
    const problem = `failed to convert a value of ${this.qualifiedName}.${column.name} ` +
      `(${column.type.name}): ${error.message}`;
    if (isKey || !column.isOptional) throw new DataError(problem);
    this.settings.onLostValue(problem);
  }
}
