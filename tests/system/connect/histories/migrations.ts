/** The schema changes of a history. */
import { COLUMN_TYPES } from "./column_types.ts";
import type { Column, Schema, Table } from "./schema.ts";

/** Updates the model and returns the SQL, or returns null if it does not apply to the table. */
type Migration = (schema: Schema, table: Table, column: Column) => string | null;

function dropColumn(table: Table, column: Column): string {
  table.columns = table.columns.filter((other) => other !== column);
  return `ALTER TABLE ${table.name} DROP ${column.name}`;
}

export const MIGRATIONS: Readonly<Record<string, Migration>> = {
  addColumn: (schema, table) => `ALTER TABLE ${table.name} ADD ${schema.addColumn(table)}`,
  addColumnAndDropDefault(schema, table) {
    const name = schema.newName("c");
    return `ALTER TABLE ${table.name} ADD ${schema.addColumn(table, name)}; ` +
      `ALTER TABLE ${table.name} ALTER ${name} DROP DEFAULT`;
  },
  dropColumn: (_, table, column) => table.columns.length > 1 ? dropColumn(table, column) : null,
  replaceColumn: (schema, table, column) =>
    `${dropColumn(table, column)}, ADD ${schema.addColumn(table, column.name)}`,
  renameColumn(schema, table, column) {
    const { name } = column;
    column.name = schema.newName("c");
    return `ALTER TABLE ${table.name} RENAME ${name} TO ${column.name}`;
  },
  retypeColumn(schema, table, column) {
    const { retypes } = COLUMN_TYPES[column.type];
    if (retypes === undefined) return null;
    column.type = schema.pick(retypes);
    const { name, type } = column;
    return `ALTER TABLE ${table.name} ALTER ${name} DROP DEFAULT, ` +
      `ALTER ${name} TYPE ${type} USING ${name}::${type}`;
  },
  rewriteColumn: (_, table, { name, type }) =>
    `ALTER TABLE ${table.name} ALTER ${name} TYPE ${type} USING ${COLUMN_TYPES[type].values[0]}`,
  widenKey(_, table) {
    if (table.keyType !== "integer") return null;
    table.keyType = "bigint";
    return `ALTER TABLE ${table.name} ALTER id TYPE bigint`;
  },
  setDefault: (schema, table, column) =>
    `ALTER TABLE ${table.name} ALTER ${column.name} SET DEFAULT ${schema.defaultOf(column)}`,
  toggleNotNull(_, table, column) {
    column.isRequired = !column.isRequired;
    const { name, type, isRequired } = column;
    if (!isRequired) return `ALTER TABLE ${table.name} ALTER ${name} DROP NOT NULL`;
    return `UPDATE ${table.name} SET ${name} = ${COLUMN_TYPES[type].values[0]} ` +
      `WHERE ${name} IS NULL; ALTER TABLE ${table.name} ALTER ${name} SET NOT NULL`;
  },
  addTable: (schema) => `${schema.addTable()}; ${schema.insert(schema.tables.at(-1)!)}`,
  addPartition: (schema, table) => table.partitions > 0 ? schema.addPartition(table) : null,
  swapTable(schema, { name, partitions, columns, parent }) {
    if (partitions > 0) return null;
    const next = schema.newName("staging");
    const names = ["id", "n", ...parent ? ["parent_id"] : [], ...columns.map(({ name }) => name)];
    return `CREATE TABLE ${next} (LIKE ${name} INCLUDING ALL); ` +
      `INSERT INTO ${next} (${names}) SELECT ${names} FROM ${name} WHERE n % 3 > 0; ` +
      `DROP TABLE ${name} CASCADE; ALTER TABLE ${next} RENAME TO ${name}`;
  },
  truncateTable: (_, table) => `TRUNCATE ${table.name} CASCADE`,
  truncatePartition: (_, table) => table.partitions > 0 ? `TRUNCATE ${table.name}_0` : null,
};
