/** Reports the columns that the table does not generate as its source does. */
import { memberOf } from "../../../../data/members.ts";
import { quoteIdentifier } from "../../connection.ts";
import { generatedColumnsIn } from "../../generated_columns.ts";
import type { Change } from "../changes.ts";
import type { SinkSettings } from "../config/settings.ts";
import { problemOf, snapshotAdvice } from "../problems.ts";
import type { SinkSession } from "../session.ts";
import { type Column, findColumn, storedName, type Table } from "../table.ts";
import { lsnOf, trackedLsn } from "./column_origin.ts";

const NAME = String.raw`(?:"[^"]*"|[a-z_]\w*)`;
const CAST = String.raw`::${NAME}(?:\.${NAME}| [a-z]+|\([\d,-]+\)|\[\])*`;
const TOKEN = new RegExp(String.raw`'[^']*'|\)?${CAST}|${NAME}\.?|\S`, "g");

/** Omits casts, schemas and the case of names, in which the same expression can differ between tables. */
function normalize(expression: string): string {
  const groups = [""];
  for (const [token] of expression.matchAll(TOKEN)) {
    let text = token.startsWith("'") ? token : token.replaceAll('"', "").toLowerCase();
    if (token.startsWith("::") || /.\.$/.test(token)) continue;
    // PostgreSQL puts the operand of a cast in parentheses.
    if (token.startsWith(")")) text = token === ")" ? `(${groups.pop()})` : groups.pop()!;
    groups.push(token === "(" ? "" : groups.pop() + text);
  }
  return groups.join("");
}

export function hasOtherExpression(column: Column, definition: string): boolean {
  const wanted = / GENERATED ALWAYS AS \((.*)\) STORED$/s.exec(definition)?.[1];
  return wanted !== undefined && normalize(wanted) !== normalize(column.expression!);
}

function redefinition(table: Table, column: string, definition: string): string {
  return "Check that this definition is the source's. In the target database, run " +
    `\`ALTER TABLE ${table.sql} DROP COLUMN IF EXISTS ${column}, ADD COLUMN ${column} ${definition}\``;
}

/** Reports a generated column if the source has another expression, or streams its values instead. */
export async function checkExpression(
  { record, fields }: Change,
  table: Table,
  column: Column,
  { differences, settings }: SinkSession,
): Promise<void> {
  const isColumn = (name: string) => findColumn(table, name, settings) === column;
  const definition = [...generatedColumnsIn(record.headers)].find(([name]) => isColumn(name))?.[1];
  let remedy: string | null = null;
  if (definition === undefined) {
    // Snapshots, and the changes of other databases, have the values of generated columns.
    const isStreamed = lsnOf(record) !== null && memberOf(record.value, "op") !== "r";
    if (!isStreamed || !fields.some(({ name }) => isColumn(name))) return;
    remedy = `In the target database, run \`ALTER TABLE ${table.sql} ALTER COLUMN ${column.sql} ` +
      `DROP EXPRESSION\`. Then run ${snapshotAdvice(record)}. Alternatively, if the source ` +
      "publishes generated columns, set `generated.column.headers=true` in its connector";
  } else if (hasOtherExpression(column, definition)) {
    remedy = redefinition(table, column.sql, definition);
  }
  // Either table may have been migrated since the last report.
  await differences.remove((old, target) =>
    target === table.target && old.column === column.name &&
    (old.problem.remedy !== remedy || old.wrongExpression !== column.expression)
  );
  if (remedy === null) return;
  const cause = `The column ${column.sql} of ${table.sql} has an expression that the source lacks`;
  const problem = problemOf(record, { code: "generated_mismatch", cause, remedy });
  await differences.add(table, problem, { ...column, wrongExpression: column.expression! });
}

/** Returns the definition of each column that the change omits and the table does not generate, by name. */
export function missingExpressions(
  { record, fields }: Change,
  table: Table,
  settings: SinkSettings,
): Map<string, string> {
  const missing = new Map<string, string>();
  for (const [field, definition] of generatedColumnsIn(record.headers)) {
    const column = findColumn(table, field, settings);
    if (column?.isGenerated || !settings.includesField(record.topic, field)) continue;
    if (fields.some(({ name }) => name === field)) continue;
    missing.set(column?.name ?? storedName(field, settings), definition);
  }
  return missing;
}

export async function checkGeneratedColumns(
  change: Change,
  table: Table,
  { differences, settings }: SinkSession,
): Promise<void> {
  if (trackedLsn(change, settings) === null) return;
  for (const [name, definition] of missingExpressions(change, table, settings)) {
    const sql = quoteIdentifier(name);
    const problem = problemOf(change.record, {
      code: "generated_column",
      cause:
        `The source generates the column ${sql} and sends no changes of it, but ${table.sql} does not generate it`,
      remedy: redefinition(table, sql, definition),
    });
    await differences.add(table, problem, { name, sql, mustBeGenerated: true });
  }
}
