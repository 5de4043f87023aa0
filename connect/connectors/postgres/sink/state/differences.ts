/** Reports the known differences between a table and its source, until a snapshot replaces its rows. */
import { z } from "zod";
import type { TaskProblem } from "../../../../data/task_problem.ts";
import type { SinkTaskContext } from "../../../../plugins/plugin.ts";
import type { PostgresConnection } from "../../connection.ts";
import type { Column, Table } from "../table.ts";
import type { StateEntry, StateTable } from "./state_table.ts";

const PREFIX = "problem ";

const DIFFERENCE = z.object({
  problem: z.object({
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
});

const COLUMN_KIND = `SELECT attgenerated AS kind FROM pg_catalog.pg_attribute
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
    { sql: target }: Pick<Table, "sql">,
    problem: TaskProblem,
    column?: Pick<Column, "name" | "sql"> & { readonly mustBeGenerated?: boolean },
  ): Promise<void> {
    const { state, context: { taskId } } = this;
    const name = `${PREFIX}${problem.code} ${column?.sql ?? ""}`;
    if (this.entries().some((entry) => entry.target === target && entry.name === name)) return;
    const isStored = await state.create();
    const dismissal = isStored
      ? `run \`${state.deleteStatement(target, name)}\``
      : "restart the task";
    // The next event would report a column again, so that problem cannot be dismissed.
    const remedy = column !== undefined
      ? problem.remedy
      : `${problem.remedy}. Otherwise, if the table is correct, ${dismissal}.`;
    const value = JSON.stringify({
      problem: { ...problem, remedy },
      taskId,
      column: column?.name,
      mustBeGenerated: column?.mustBeGenerated,
    });
    if (isStored) await state.set({ target, name, value });
    else this.unstored.push({ target, name, value });
  }

  async clear(target: string): Promise<void> {
    this.unstored = this.unstored.filter((entry) => entry.target !== target);
    await this.database.query(this.state.deleteStatement(target, PREFIX));
    await this.state.load();
  }

  /** Each difference is reported by one task. */
  async report(): Promise<void> {
    const { context, database } = this;
    const problems: TaskProblem[] = [];
    for (const { target, value } of this.entries()) {
      const { problem, taskId, column, mustBeGenerated } = DIFFERENCE.parse(JSON.parse(value));
      if (taskId % context.taskCount !== context.taskId) continue;
      if (column !== undefined) {
        const { rows: [found] } = await database.query(COLUMN_KIND, [target, column]);
        if (found === undefined ? !mustBeGenerated : found.kind !== "") continue;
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
