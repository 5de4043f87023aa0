/** Executes the steps of a plan. */
import type { LogOutput } from "../../../../lib/logging/log_output.ts";
import { FatalError } from "../../../data/errors.ts";
import { type PostgresConnection, PostgresError, type Row } from "../connection.ts";
import type { SinkSettings } from "./config/settings.ts";
import type { KeyChanges } from "./key_changes.ts";
import { planInOrder, type Step } from "./plan.ts";
import type { RowChange } from "./rows.ts";
import {
  deleteStatement,
  insertStatement,
  type Statement,
  truncateStatement,
  updateStatement,
} from "./statements.ts";

const NO_MATCHING_UNIQUE_INDEX = "42P10";

export class StepWriter {
  constructor(
    private readonly database: PostgresConnection,
    private readonly settings: SinkSettings,
    private readonly keyChanges: KeyChanges,
    private readonly logger: LogOutput,
  ) {}

  async write(steps: readonly Step[]): Promise<void> {
    const { statementRowsMax } = this.settings;
    for (const step of steps) {
      for (let start = 0; start < step.length; start += statementRowsMax) {
        await this.writeRows(step.slice(start, start + statementRowsMax));
      }
    }
  }

  private async writeRows(rows: Step): Promise<void> {
    const [first] = rows;
    const { insertMode } = this.settings;
    if (first.kind === "truncate") {
      await this.run(truncateStatement(first.table));
    } else if (first.kind === "delete") {
      if (first.newKey !== null) await this.keyChanges.beforeDelete(first, first.newKey);
      await this.run(deleteStatement(rows));
    } else if (insertMode === "update") {
      await this.run(updateStatement(rows));
    } else if (first.unavailable.length === 0) {
      await this.insert(rows);
    } else {
      await this.insertIncomplete(insertMode === "upsert" ? await this.updateExisting(rows) : rows);
    }
  }

  /**
   * Returns the rows that do not exist. An upsert cannot omit a column that is NOT NULL, because
   * PostgreSQL checks the proposed row before it looks for a conflict.
   */
  private async updateExisting(rows: Step): Promise<Step> {
    const updated = await this.run(updateStatement(rows));
    const positions = new Set(updated.map(({ position }) => Number(position)));
    return rows.filter((_, index) => !positions.has(index + 1));
  }

  private async insertIncomplete(rows: Step): Promise<void> {
    const completed: RowChange[] = [];
    for (const row of rows) completed.push(await this.keyChanges.complete(row));
    for (const step of planInOrder(completed, this.settings.insertMode)) await this.insert(step);
    const incomplete = completed.filter(({ unavailable }) => unavailable.length > 0);
    if (incomplete.length === 0) return;
    const [{ table, unavailable, record }] = incomplete;
    this.logger.warn("inserted rows without their unavailable TOAST values", {
      table: table.sql,
      columns: unavailable.map(({ name }) => name).join(", "),
      rows: incomplete.length,
      ...record.origin,
    });
  }

  private async insert(rows: Step): Promise<void> {
    try {
      await this.run(insertStatement(rows, this.settings.insertMode === "upsert"));
    } catch (error) {
      if (!(error instanceof PostgresError) || error.code !== NO_MATCHING_UNIQUE_INDEX) throw error;
      const [{ table, keyColumns }] = rows;
      const columns = keyColumns.map(({ sql }) => sql).join(", ");
      const advice = `add a primary key or unique index on (${columns})`;
      throw new FatalError(`failed to upsert into ${table.sql}; ${advice}`);
    }
  }

  private async run({ sql, parameters }: Statement): Promise<readonly Row[]> {
    return (await this.database.query(sql, parameters)).rows;
  }
}
