/** Reports the known differences between a table and its source, until a snapshot replaces its rows. */
import { z } from "zod";
import { parsePlainJson } from "../../../../../lib/text/plain_json.ts";
import { dismissCommand, type TaskProblem } from "../../../../data/task_problem.ts";
import type { SinkTaskContext } from "../../../../plugins/plugin.ts";
import type { PostgresConnection } from "../../connection.ts";
import type { Column, Table } from "../table.ts";
import type { StateEntry, StateTable } from "./state_table.ts";

const PREFIX = "problem ";

const DIFFERENCE = z.object({
  problem: z.object({
    id: z.string().optional(),
    code: z.string(),
    table: z.string().nullable(),
    cause: z.string(),
    remedy: z.string(),
  }),
  taskId: z.int(),
  /** The difference ends if this column is dropped or generated. */
  column: z.string().optional(),
  /** If set, dropping the column does not end it. */
  mustBeGenerated: z.boolean().optional(),
  /** The column's incorrect generation expression. Only a change to it ends the difference. */
  wrongExpression: z.string().optional(),
});

type Difference = z.infer<typeof DIFFERENCE>;

const COLUMN_KIND = `SELECT attgenerated AS kind, pg_get_expr(adbin, adrelid) AS expression
  FROM pg_catalog.pg_attribute LEFT JOIN pg_catalog.pg_attrdef ON (adrelid, adnum) = (attrelid, attnum)
  WHERE attrelid = to_regclass($1) AND attname = $2`;

export class Differences {
  /** Replaces the state table for a role that cannot create it. */
  private unstored: StateEntry[] = [];
  private reported: string | null = null;

  constructor(
    private readonly database: PostgresConnection,
    private readonly state: StateTable,
    private readonly context: SinkTaskContext,
  ) {}

  get isEmpty(): boolean {
    return this.reported === "[]";
  }

  /** It must be called outside a transaction, unless the state table exists. */
  async add(
    { target }: Pick<Table, "target">,
    problem: TaskProblem,
    column?: Pick<Column, "name" | "sql"> & Pick<Difference, "mustBeGenerated" | "wrongExpression">,
  ): Promise<void> {
    const { state, context: { taskId, connectorName } } = this;
    const name = `${PREFIX}${problem.code} ${column?.sql ?? ""}`;
    if (this.entries().some((entry) => entry.target === target && entry.name === name)) return;
    const dismissal = dismissCommand(connectorName, problem.table);
    const remedy = `${problem.remedy}. Otherwise, if the table is correct, run ${dismissal}.`;
    const value = JSON.stringify({
      // The next event would report a column again, so that problem cannot be dismissed.
      problem: column === undefined ? { ...problem, remedy, id: crypto.randomUUID() } : problem,
      taskId,
      column: column?.name,
      mustBeGenerated: column?.mustBeGenerated,
      wrongExpression: column?.wrongExpression,
    });
    if (await state.create()) await state.set({ target, name, value });
    else this.unstored.push({ target, name, value });
  }

  async remove(matches: (difference: Difference, target: string) => boolean): Promise<void> {
    for (const entry of this.entries()) {
      if (!matches(DIFFERENCE.parse(parsePlainJson(entry.value)), entry.target)) continue;
      this.unstored = this.unstored.filter((each) => each !== entry);
      if (this.state.exists) await this.state.delete(entry);
    }
  }

  /** Each difference is reported by one task. */
  async report(): Promise<void> {
    const { context, database } = this;
    const problems: TaskProblem[] = [];
    for (const { target, value } of this.entries()) {
      const { problem, taskId, column, mustBeGenerated, wrongExpression } = DIFFERENCE.parse(
        parsePlainJson(value),
      );
      if (taskId % context.taskCount !== context.taskId) continue;
      if (column !== undefined) {
        const { rows: [found] } = await database.query(COLUMN_KIND, [target, column]);
        const isOpen = wrongExpression === undefined
          ? (found === undefined ? mustBeGenerated : found.kind === "")
          : found?.expression === wrongExpression;
        if (!isOpen) continue;
      }
      problems.push(problem);
    }
    const text = JSON.stringify(problems);
    if (text !== this.reported) context.reportProblems(problems);
    this.reported = text;
  }

  private entries(): StateEntry[] {
    return this.state.entries.filter(({ name }) => name.startsWith(PREFIX)).concat(this.unstored);
  }
}
