/** Reports the columns that the source generates and the table does not. No change has their values. */
import { quoteIdentifier } from "../../connection.ts";
import { generatedColumnsIn } from "../../generated_columns.ts";
import type { Change } from "../changes.ts";
import { problemOf } from "../problems.ts";
import type { SinkSession } from "../session.ts";
import { findColumn, storedName, type Table } from "../table.ts";

/** Returns the names of the reported columns. */
export async function checkGeneratedColumns(
  { record }: Change,
  table: Table,
  { differences, settings }: SinkSession,
): Promise<string[]> {
  const reported: string[] = [];
  for (const [field, definition] of generatedColumnsIn(record.headers)) {
    const column = findColumn(table, field, settings);
    if (column?.isGenerated || !settings.includesField(record.topic, field)) continue;
    const name = column?.name ?? storedName(field, settings);
    const sql = quoteIdentifier(name);
    const problem = problemOf(record, {
      code: "generated_column",
      cause:
        `The source generates the column ${sql} and sends no changes of it, but ${table.sql} does not generate it`,
      remedy: "Check that this definition is the source's. In the target database, run " +
        `\`ALTER TABLE ${table.sql} DROP COLUMN IF EXISTS ${sql}, ADD COLUMN ${sql} ${definition}\``,
    });
    await differences.add(table, problem, { name, sql, mustBeGenerated: true });
    reported.push(name);
  }
  return reported;
}
