/** Reports the properties of a target table that change or discard writes without an error. */
import type { SinkRecord } from "../../../../data/record.ts";
import { toChange } from "../changes.ts";
import { problemOf, type ProblemText, snapshotAdvice } from "../problems.ts";
import type { RowChange } from "../rows.ts";
import type { SinkSession } from "../session.ts";
import type { Table } from "../table.ts";
import { retypeStatement } from "./definitions.ts";
import { checkExpression } from "./generated.ts";
import { TEXT } from "./widening.ts";

const NANOSECONDS = /\.\d{6}0*[1-9]/;

const repair = (record: SinkRecord, sql: string): string =>
  `In the target database, run \`${sql}\`. Then run ${snapshotAdvice(record)}`;

export function rowSecurityProblem({ sql }: Table, remedy: string): ProblemText {
  return {
    code: "row_security",
    cause: `Row-level security on ${sql} can discard or reject the sink's changes`,
    remedy: `${remedy}. Alternatively, exempt the sink's role from the table's policies`,
  };
}

/** Must be called for a table from which the sink deletes rows, or in which it updates them. */
export async function checkPolicies(
  record: SinkRecord,
  table: Table,
  { differences, settings }: SinkSession,
): Promise<void> {
  if (!(settings.deletes === "apply" ? /[rwd]/ : /[rw]/).test(table.filteredCommands)) return;
  const problem = rowSecurityProblem(table, repair(record, table.liftPolicies!));
  await differences.add(table, problemOf(record, problem));
}

/** `rows` are a batch's changes to one table. */
export async function checkTarget(rows: readonly RowChange[], session: SinkSession): Promise<void> {
  const { differences, settings } = session;
  const { record, table } = rows.findLast(({ kind }) => kind === "write") ?? rows[0];
  const report = (problem: ProblemText) => differences.add(table, problemOf(record, problem));
  const change = toChange(record, settings)!;
  if (!change.isCaptured) return;
  if (settings.insertMode !== "insert" || settings.deletes === "apply") {
    await checkPolicies(record, table, session);
  }
  if (table.disableTriggers !== null && settings.replicationRole === null) {
    await report({
      code: "target_trigger",
      cause: `Triggers on ${table.sql} run for the sink's writes, and can change the copy`,
      remedy: `${repair(record, table.disableTriggers)}. Alternatively, if they should run, set ` +
        "`session.replication.role=origin`",
    });
  }
  for (const column of table.columns) {
    if (column.isGenerated) await checkExpression(change, table, column, session);
    if (!/^(?:time(?:stamp)?(?:tz)?|interval)$/.test(column.type.name)) continue;
    if (!rows.some(({ cells }) => NANOSECONDS.test(cells[column.index] ?? ""))) continue;
    await report({
      code: "value_rounded",
      cause: `The column ${column.sql} of ${table.sql} rounds nanoseconds to microseconds`,
      remedy: repair(record, retypeStatement(table, column, TEXT, true)),
    });
  }
}
