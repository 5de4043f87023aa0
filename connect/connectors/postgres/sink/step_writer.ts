/** Executes the steps of a plan. */
import { type PostgresConnection, PostgresError, type Row } from "../connection.ts";
import type { SinkSettings } from "./config/settings.ts";
import type { Step } from "./plan.ts";
import { problemError, sqlRemedy } from "./problems.ts";
import type { RowChange } from "./rows.ts";
import { keyProblem } from "./schema/primary_key.ts";
import { rowSecurityProblem } from "./schema/target_checks.ts";
import { UnavailableValueError } from "./sql_errors.ts";
import {
  deleteStatement,
  existsStatement,
  insertStatement,
  moveConflictStatement,
  moveStatement,
  type Statement,
  truncateStatement,
  updateStatement,
} from "./statements.ts";

const NO_MATCHING_UNIQUE_INDEX = "42P10";

function explainPolicy({ record, table }: RowChange, error: unknown): never {
  const isPolicy = error instanceof PostgresError && error.message.includes("row-level security");
  if (!isPolicy || table.liftPolicies === null) throw error;
  throw problemError(record, rowSecurityProblem(table, sqlRemedy(table.liftPolicies)));
}

export class StepWriter {
  constructor(
    private readonly database: PostgresConnection,
    private readonly settings: SinkSettings,
  ) {}

  /** Throws `DataError` if a row lacks a value that the table cannot provide. */
  async write(steps: readonly Step[]): Promise<void> {
    const { statementRowsMax } = this.settings;
    for (const step of steps) {
      for (let start = 0; start < step.length; start += statementRowsMax) {
        await this.writeRows(step.slice(start, start + statementRowsMax))
          .catch((error) => explainPolicy(step[start], error));
      }
    }
  }

  private async writeRows(rows: Step): Promise<void> {
    const [first] = rows;
    const { insertMode } = this.settings;
    if (first.kind === "truncate") {
      await this.run(truncateStatement(first.table));
    } else if (first.move !== null) {
      await this.move(first, first.move.to);
    } else if (first.kind === "delete") {
      await this.run(deleteStatement(rows));
    } else if (insertMode === "update") {
      await this.run(updateStatement(rows));
    } else if (first.unavailable.length === 0) {
      const isPartial = insertMode === "upsert" &&
        first.table.columns.some(({ index, needsValue }) =>
          needsValue && first.cells[index] === undefined
        );
      await (isPartial ? this.updateOrInsert(rows) : this.insert(rows));
    } else if (insertMode === "insert") {
      throw new UnavailableValueError(first, "insert.mode is insert");
    } else {
      await this.updateExisting(rows);
    }
  }

  /**
   * An upsert cannot omit a column that is NOT NULL, because PostgreSQL checks the proposed row before
   * it looks for a conflict.
   */
  private async updateOrInsert(rows: Step): Promise<void> {
    const found = new Set(
      (await this.run(existsStatement(rows))).map(({ position }) => Number(position)),
    );
    const existing = rows.filter((_, index) => found.has(index + 1));
    const added = rows.filter((_, index) => !found.has(index + 1));
    if (existing.length > 0) await this.run(updateStatement(existing));
    if (added.length > 0) await this.insert(added);
  }

  private async updateExisting(rows: Step): Promise<void> {
    const returnsAll = async (statement: Statement) =>
      new Set((await this.run(statement)).map(({ position }) => position)).size === rows.length;
    // A trigger can skip the update of a row that exists.
    if (await returnsAll(updateStatement(rows)) || await returnsAll(existsStatement(rows))) return;
    throw new UnavailableValueError(rows[0], "the table does not have its row");
  }

  private async move(remove: RowChange, to: RowChange): Promise<void> {
    if ((await this.run(moveStatement(remove, to))).length > 0) return;
    // A row with the new key is either outdated, or was written when these records were first
    // delivered. If it differs from the old row, it is unknown which of them has the correct values.
    const isAmbiguous = to.unavailable.length > 0 &&
      (await this.run(moveConflictStatement(remove, to))).length > 0;
    if (isAmbiguous) {
      if (to.table.isReferenced) {
        throw new UnavailableValueError(to, "the table has both of its keys");
      }
      // The create then either has all values, or fails.
      await this.run(deleteStatement([to]));
    }
    await this.run(deleteStatement([remove]));
  }

  private async insert(rows: Step): Promise<void> {
    try {
      await this.run(insertStatement(rows, this.settings.insertMode === "upsert"));
    } catch (error) {
      if (!(error instanceof PostgresError) || error.code !== NO_MATCHING_UNIQUE_INDEX) throw error;
      const [{ record, table, keyColumns }] = rows;
      throw keyProblem(record, table, keyColumns);
    }
  }

  private async run({ sql, parameters }: Statement): Promise<readonly Row[]> {
    return (await this.database.query(sql, parameters)).rows;
  }
}
