/** Finds the table of each change in one batch, and creates or extends it if the settings allow that. */
import { DataError, FatalError } from "../../../data/errors.ts";
import { type PostgresConnection, PostgresError, quoteIdentifier } from "../connection.ts";
import type { Change, FieldValue } from "./changes.ts";
import type { SinkSettings } from "./config/settings.ts";
import { findColumn, readTable, storedName, type Table, tableSql } from "./table.ts";
import { columnDefinition } from "./values/column_types.ts";

/** Definitions are read again for each batch, so a change by another session takes effect immediately. */
export class Destinations {
  private readonly tables = new Map<string, Table | null>();

  constructor(
    private readonly database: PostgresConnection,
    private readonly settings: SinkSettings,
  ) {}

  /** Returns the table if it was read before and has all the columns of the change. */
  known(change: Change): Table | undefined {
    const table = this.tables.get(change.tableName) ?? undefined;
    return table !== undefined && this.missingFields(table, change).length === 0
      ? table
      : undefined;
  }

  /**
   * Returns null for a delete or truncate in a table that has not been created yet. It must be called
   * outside a transaction. Throws `DataError` if the change has a field that cannot get a column.
   */
  async prepare(change: Change): Promise<Table | null> {
    const { settings, settings: { keyNames } } = this;
    const sql = tableSql(change.tableName, settings);
    let table = this.tables.get(change.tableName);
    if (table === undefined) table = await this.read(change, sql);
    if (table === null) {
      if (!settings.createsTables) {
        const advice = `create it, or set ${keyNames.createTables}`;
        throw new FatalError(`the table ${sql} does not exist; ${advice}`);
      }
      if (change.kind !== "write") return null;
      table = await this.define(change, sql, this.createStatement(change, sql));
    }
    const missing = this.missingFields(table, change);
    if (missing.length === 0) return table;
    const keyField = missing.find((field) => change.key.includes(field));
    if (keyField !== undefined) {
      throw new DataError(`the table ${sql} has no column for the key field ${keyField.name}`);
    }
    if (!settings.addsColumns) {
      const advice = `add it, or set ${keyNames.addColumns}`;
      throw new DataError(`the table ${sql} has no column ${missing[0].name}; ${advice}`);
    }
    const additions = missing.map((field) => {
      // Existing rows have no value for a required field without a default.
      const isRequired = !field.schema?.optional && field.schema?.defaultValue !== undefined;
      return `ADD COLUMN IF NOT EXISTS ${this.column(field, false, isRequired)}`;
    });
    return await this.define(change, sql, `ALTER TABLE ${sql} ${additions.join(", ")}`);
  }

  private missingFields(table: Table, { key, fields }: Change): FieldValue[] {
    return key.concat(fields).filter(({ name }) => !findColumn(table, name, this.settings));
  }

  private async read(change: Change, sql: string): Promise<Table | null> {
    const table = await readTable(this.database, sql);
    this.tables.set(change.tableName, table);
    return table;
  }

  private columnName({ name }: FieldValue): string {
    if (name === "") throw new DataError("a field with an empty name cannot have a column");
    return quoteIdentifier(storedName(name, this.settings));
  }

  private column(field: FieldValue, isKey: boolean, isRequired: boolean): string {
    if (field.schema === null) {
      throw new DataError(`the field ${field.name} has no schema, so create its column yourself`);
    }
    const definition = columnDefinition(field.schema, field.value, isKey);
    return `${this.columnName(field)} ${definition}${isRequired ? " NOT NULL" : ""}`;
  }

  private createStatement({ key, fields }: Change, sql: string): string {
    if (key.concat(fields).some(({ schema }) => schema === null)) {
      throw new FatalError(
        `the table ${sql} does not exist, and a record without a schema cannot define it; ` +
          "create the table, or use key and value converters with schemas",
      );
    }
    const names = key.concat(fields).map((field) => this.columnName(field));
    const duplicate = names.find((name, index) => names.indexOf(name) !== index);
    if (duplicate !== undefined) throw new DataError(`two fields map to the column ${duplicate}`);
    const parts = [
      ...key.map((field) => this.column(field, true, true)),
      ...fields.map((field) => this.column(field, false, !field.schema?.optional)),
      ...key.length === 0 ? [] : [`PRIMARY KEY (${names.slice(0, key.length).join(", ")})`],
    ];
    return `CREATE TABLE IF NOT EXISTS ${sql} (${parts.join(", ")})`;
  }

  private async define(change: Change, sql: string, statement: string): Promise<Table> {
    const { database } = this;
    await database.query("BEGIN");
    try {
      // IF NOT EXISTS alone fails if two tasks create a table concurrently.
      await database.query("SELECT pg_advisory_xact_lock(hashtext('takhin'), hashtext($1))", [sql]);
      await database.query(statement);
    } catch (error) {
      if (error instanceof PostgresError) await database.query("ROLLBACK");
      throw error;
    }
    await database.query("COMMIT");
    const table = await this.read(change, sql);
    if (table === null) throw new FatalError(`the table ${sql} was dropped while it was in use`);
    return table;
  }
}
