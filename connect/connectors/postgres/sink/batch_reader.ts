/** Turns the records of a batch into rows, and prepares their tables. It runs outside a transaction. */
import { DataError } from "../../../data/errors.ts";
import { Placeholder } from "../../../data/placeholder.ts";
import type { SinkRecord } from "../../../data/record.ts";
import { TaskProblemError } from "../../../data/task_problem.ts";
import type { BisectOptions } from "./bisect.ts";
import { type Change, toChange } from "./changes.ts";
import { Destinations } from "./destinations.ts";
import { checkOrder, dependsOnOrder } from "./order.ts";
import { problemOf, snapshotAdvice } from "./problems.ts";
import { NarrowColumnError, type RowChange, toRowChange } from "./rows.ts";
import { Evolution } from "./schema/evolution.ts";
import type { SinkSession } from "./session.ts";
import { isDataError, toDataError } from "./sql_errors.ts";
import type { Snapshots } from "./state/snapshots.ts";
import { TableNames } from "./state/table_names.ts";
import { type Table, tableSql } from "./table.ts";

export interface Batch {
  readonly rows: readonly RowChange[];
  /** The rows end before this record. They are still written, because the remedy may not suit them. */
  readonly stop: { readonly record: SinkRecord; readonly error: TaskProblemError } | null;
}

export class BatchReader {
  private readonly placeholder: Placeholder;
  private readonly evolution: Evolution;
  private readonly names: TableNames;

  constructor(private readonly session: SinkSession, private readonly snapshots: Snapshots) {
    this.placeholder = new Placeholder(session.settings.placeholder);
    this.evolution = new Evolution(session);
    this.names = new TableNames(session);
  }

  async read(
    records: readonly SinkRecord[],
    onBadRecord: BisectOptions["onBadRecord"],
  ): Promise<Batch> {
    const { session } = this;
    const destinations = new Destinations(session, this.evolution);
    const rows: RowChange[] = [];
    for (const change of await this.snapshots.apply(await this.toChanges(records, onBadRecord))) {
      try {
        if (change.kind === "truncate" && session.settings.truncates !== "apply") {
          await this.skipTruncate(change);
          continue;
        }
        let table = destinations.known(change) ?? await destinations.prepare(change);
        if (table === null) continue;
        let row = this.toRow(change, table);
        // Each round moves a column up a finite chain of types.
        while (row instanceof NarrowColumnError) {
          table = await destinations.widen(change, table, row);
          row = this.toRow(change, table);
        }
        if (dependsOnOrder(row)) await checkOrder(row, session);
        rows.push(row);
      } catch (cause) {
        const { record } = change;
        if (cause instanceof TaskProblemError) return { rows, stop: { record, error: cause } };
        const error = isDataError(cause) ? toDataError(cause, "a new column") : cause;
        if (!(error instanceof DataError)) throw error;
        await onBadRecord(record, error);
      }
    }
    return { rows, stop: null };
  }

  private async toChanges(
    records: readonly SinkRecord[],
    onBadRecord: BisectOptions["onBadRecord"],
  ): Promise<Change[]> {
    const changes: Change[] = [];
    for (const record of records) {
      try {
        const change = toChange(record, this.session.settings);
        if (change === null) continue;
        if (!this.names.isChecked(change)) await this.names.check(change);
        changes.push(change);
      } catch (error) {
        if (!(error instanceof DataError)) throw error;
        await onBadRecord(record, error);
      }
    }
    return changes;
  }

  private toRow(change: Change, table: Table): RowChange | NarrowColumnError {
    try {
      return toRowChange(change, table, this.session.settings, this.placeholder);
    } catch (error) {
      if (error instanceof NarrowColumnError) return error;
      throw error;
    }
  }

  private async skipTruncate({ record, tableName }: Change): Promise<void> {
    const sql = tableSql(tableName, this.session.settings);
    const problem = problemOf(record, {
      code: "truncate_skipped",
      cause: `The source table was truncated, but ${sql} was not, because the sink does ` +
        "not apply truncate events",
      remedy: `Run ${snapshotAdvice(record)}`,
    });
    await this.session.differences.add({ target: sql }, problem);
  }
}
