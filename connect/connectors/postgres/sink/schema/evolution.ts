/** Compares a change with its table, and plans the DDL that lets the table follow the source. */
import { parsePlainJson } from "../../../../../lib/text/plain_json.ts";
import { DataError } from "../../../../data/errors.ts";
import { PostgresError, quoteIdentifier } from "../../connection.ts";
import { generatedColumnsIn } from "../../generated_columns.ts";
import { FOLLOWS_HEADER } from "../../snapshot_marker.ts";
import type { Change, FieldValue } from "../changes.ts";
import { problemError, problemOf, snapshotAdvice, sqlRemedy } from "../problems.ts";
import type { SinkSession } from "../session.ts";
import { type Column, findColumn, hasRows, storedName, type Table } from "../table.ts";
import { withLock } from "../transaction.ts";
import { GEOMETRY, typeSql } from "../values/column_types.ts";
import { lsnOf, originStatement, trackedLsn } from "./column_origin.ts";
import {
  addClause,
  columnName,
  fieldType,
  isBackfilled,
  originStatements,
  retypeStatement,
} from "./definitions.ts";
import { hasOtherExpression, missingExpressions } from "./generated.ts";
import { keyProblem, renamedKeyProblem } from "./primary_key.ts";
import { commonType } from "./widening.ts";

export interface Migration {
  readonly statements: string[];
  /** The columns in which existing rows may differ from the source afterward. */
  readonly incomplete: string[];
  readonly retyped: string[];
}

/** Whether the source sends all rows again if a migration changed them, or else reports that itself. */
const isFollowed = ({ record }: Change): boolean =>
  record.headers.some(({ key }) => key === FOLLOWS_HEADER);

/** The state entry that lists the fields of a topic's last row. */
const fieldsEntry = ({ record }: Change): string => `fields ${record.origin.topic}`;

export class Evolution {
  /** For each table and topic, the columns that this task has seen in events, with the highest such LSN. */
  private readonly written = new Map<string, Map<string, bigint>>();
  /** The last definition that was tried for each generated column, because an attempt locks the table. */
  private readonly attempted = new Map<string, string>();

  constructor(private readonly session: SinkSession) {}

  /** Throws `TaskProblemError` or `DataError` if a field cannot get a column. */
  async plan(change: Change, table: Table): Promise<Migration> {
    const { settings } = this.session;
    const migration: Migration = { statements: [], incomplete: [], retyped: [] };
    const { present, missing } = this.match(change, table);
    if (missing.length > 0) this.addColumns(change, table, missing, migration);
    if (!change.isCaptured || !settings.addsColumns) return migration;
    for (const column of table.columns.filter(({ isGenerated }) => !isGenerated)) {
      const field = present.get(column);
      if (field !== undefined) await this.retype(change, table, column, field, migration);
      // The operator's constraints stay, and `violationProblem` describes them if they reject a row.
      if (change.kind !== "write" || column.origin === null || column.isKey) continue;
      const alter = `ALTER TABLE ${table.sql} ALTER COLUMN ${column.sql}`;
      if (column.isNotNull && (field === undefined ? !column.hasDefault : field.schema?.optional)) {
        migration.statements.push(`${alter} DROP NOT NULL`);
      }
      if (field === undefined && change.snapshotId !== null) {
        const forget = originStatement(table.sql, column.sql, null);
        migration.statements.push(`${alter} DROP NOT NULL`, `${alter} DROP DEFAULT`, forget);
      }
    }
    if (settings.createsGeneratedColumns) this.dropExpressions(change, table, migration);
    return migration;
  }

  /** Returns whether it altered the table. A column that PostgreSQL rejects stays a reported problem. */
  async generateColumns({ record, fields }: Change, table: Table): Promise<boolean> {
    const { context, database, differences, settings } = this.session;
    if (!settings.createsGeneratedColumns) return false;
    const inputs = table.columns.filter((each) => !each.isGenerated).map(({ sql, type }) =>
      sql + typeSql(type)
    );
    let isAltered = false;
    for (const [field, definition] of generatedColumnsIn(record.headers)) {
      const column = findColumn(table, field, settings);
      if (
        column?.origin === null || column?.isKey || !settings.includesField(record.topic, field)
      ) continue;
      const isDue = column?.isGenerated
        ? hasOtherExpression(column, definition)
        : !fields.some((each) => each.name === field);
      const name = column?.name ?? storedName(field, settings);
      const sql = quoteIdentifier(name);
      if (!isDue || this.attempted.get(table.oid + sql) === definition + inputs) continue;
      const statements =
        `ALTER TABLE ${table.sql} DROP COLUMN IF EXISTS ${sql}, ADD COLUMN ${sql} ${definition}; ` +
        originStatement(table.sql, sql, { type: "generated", lsn: lsnOf(record) ?? 0n });
      try {
        await withLock(database, table.target, () => database.query(statements));
        // A stored problem would reappear if the source drops the column.
        await differences.remove((old, target) => target === table.target && old.column === name);
        isAltered = true;
      } catch (error) {
        if (!(error instanceof PostgresError)) throw error;
        context.logger.warn("failed to create a generated column", {
          table: table.sql,
          column: sql,
          sqlState: error.code,
        });
      }
      this.attempted.set(table.oid + sql, definition + inputs);
    }
    return isAltered;
  }

  /** Drops the sink's expressions that the source no longer has, or that would block a change of type. */
  private dropExpressions({ record, kind }: Change, table: Table, migration: Migration): void {
    const defined = [...generatedColumnsIn(record.headers).keys()]
      .map((field) => findColumn(table, field, this.session.settings));
    for (const column of table.columns) {
      if (!column.isGenerated || column.origin === null) continue;
      const isRemoved = kind === "write" && !defined.includes(column) &&
        (lsnOf(record) ?? 0n) > column.origin.lsn;
      if (!isRemoved && !migration.retyped.some((name) => column.expression!.includes(name))) {
        continue;
      }
      migration.statements.unshift(
        `ALTER TABLE ${table.sql} ALTER COLUMN ${column.sql} DROP EXPRESSION`,
      );
      this.attempted.delete(table.oid + column.sql);
    }
  }

  /** Reports the columns that earlier events had and this one lacks. */
  async checkStaleColumns(change: Change, table: Table): Promise<void> {
    const { record } = change;
    const { differences, settings } = this.session;
    const lsn = trackedLsn(change, settings);
    if (lsn === null) return;
    const { present, missing } = this.match(change, table);
    const key = `${table.oid} ${record.origin.topic}`;
    if (change.snapshotId !== null || !this.written.has(key)) this.written.set(key, new Map());
    const written = this.written.get(key)!;
    const generated = missingExpressions(change, table, settings);
    const stale: Column[] = [];
    for (const column of table.columns) {
      if (generated.has(column.name)) continue;
      const since = written.get(column.name) ?? column.origin?.lsn;
      if (present.has(column)) {
        if (since === undefined || lsn > since) written.set(column.name, lsn);
        continue;
      }
      if (since === undefined || lsn < since || column.isGenerated || column.isKey) continue;
      if (change.snapshotId === null && settings.includesField(record.topic, column.name)) {
        stale.push(column);
      }
    }
    // The source may still generate such a column, and a later snapshot may already have filled it.
    const mayExist = !isFollowed(change) ||
      stale.some(({ origin }) => origin?.type === "generated");
    for (const column of stale) {
      // One remedy covers all the columns that a migration dropped.
      const drops = stale.map(({ sql }) => `DROP COLUMN IF EXISTS ${sql}`).join(", ");
      const problem = problemOf(record, {
        code: "stale_column",
        cause: `The column ${column.sql} of ${table.sql} is no longer updated, because the ` +
          "source has dropped, renamed or excluded it, or generates it",
        remedy: "Check that the source has not added the column again. " +
          `In the target database, run \`ALTER TABLE ${table.sql} ${drops}\`. ` +
          (mayExist ? `Then run ${snapshotAdvice(record)}. ` : "") +
          "Alternatively, if the source generates the column, drop it and add it again with the " +
          "same GENERATED ALWAYS AS expression",
      });
      await differences.add(table, problem, column);
      if (isFollowed(change)) continue;
      // A new column may be this one under another name.
      await this.reportIncomplete(change, table, missing.map((each) => columnName(each, settings)));
    }
  }

  async reportIncomplete(change: Change, table: Table, columns: readonly string[]): Promise<void> {
    const { differences, settings } = this.session;
    if (columns.length === 0 || change.snapshotId !== null) return;
    if (settings.insertMode === "insert") return;
    const problem = problemOf(change.record, {
      code: "column_incomplete",
      cause: `Older rows of ${table.sql} may lack the source's values in ${columns.join(", ")}, ` +
        "because a migration sends no change events",
      remedy: `Run ${snapshotAdvice(change.record)}`,
    });
    await differences.add(table, problem);
  }

  /** The table must have the change's columns. The catalog does not retain a dropped column's name. */
  async storeFields(change: Change, { target }: Table): Promise<void> {
    const { settings, state } = this.session;
    if (!change.isCaptured || change.kind !== "write" || settings.insertMode === "insert") return;
    const name = fieldsEntry(change);
    const value = JSON.stringify(change.fields.map((field) => field.name));
    if (!settings.addsColumns || state.get(target, name) === value) return;
    if (isFollowed(change)) await state.create();
    if (state.exists) await state.set({ target, name, value });
  }

  /** Reports the columns that only the target has dropped. It needs the lock, as other tasks add columns. */
  async checkDroppedColumns(change: Change, table: Table): Promise<void> {
    const { database, differences, settings, state } = this.session;
    const stored: string[] = parsePlainJson(state.get(table.target, fieldsEntry(change)) ?? "[]");
    for (const field of this.match(change, table).missing) {
      if (!stored.includes(field.name) || !await hasRows(database, table)) continue;
      const column = { name: storedName(field.name, settings), sql: columnName(field, settings) };
      const problem = problemOf(change.record, {
        code: "column_incomplete",
        cause:
          `Older rows of ${table.sql} lack ${column.sql}, because it was dropped in the target`,
        remedy: `Run ${snapshotAdvice(change.record)}`,
      });
      await differences.add(table, problem, column);
    }
  }

  private match({ key, fields }: Change, table: Table) {
    const present = new Map<Column, FieldValue>();
    const missing: FieldValue[] = [];
    for (const field of key.concat(fields)) {
      const column = findColumn(table, field.name, this.session.settings);
      if (column === undefined) missing.push(field);
      else present.set(column, field);
    }
    return { present, missing };
  }

  private addColumns(change: Change, table: Table, missing: FieldValue[], migration: Migration) {
    const { settings } = this.session;
    const { record, isCaptured } = change;
    const clauses = missing.map((field) => addClause(change, field, settings));
    const statement = `ALTER TABLE ${table.sql} ${clauses.join(", ")}`;
    const hasSchema = missing.every(({ schema }) => schema !== null);
    const cause = `The table ${table.sql} has no column ${missing[0].name}`;
    if (!hasSchema && !isCaptured) throw new DataError(`${cause}; add it, as in ${statement}`);
    if (missing.some((field) => change.key.includes(field))) throw this.keyError(change, table);
    if (!hasSchema || !settings.addsColumns) {
      const snapshot = isCaptured ? `. Then run ${snapshotAdvice(record)}` : "";
      const alternative = hasSchema
        ? `set ${settings.keyNames.addColumns}`
        : "use the source's type, which a record without a schema does not specify";
      const remedy = `${sqlRemedy(statement)}${snapshot}. Alternatively, ${alternative}`;
      throw problemError(record, { code: "column_missing", cause, remedy });
    }
    migration.statements.push(statement, ...originStatements(change, table.sql, missing, settings));
    for (const field of isCaptured && !isFollowed(change) ? missing : []) {
      const startsNull = field.schema!.optional && field.schema!.defaultValue === undefined;
      if (startsNull || isBackfilled(change, field)) continue;
      migration.incomplete.push(columnName(field, settings));
    }
  }

  private keyError(change: Change, table: Table): Error {
    const { settings } = this.session;
    const { present, missing } = this.match(change, table);
    const added = missing.filter((field) => change.key.includes(field));
    const removed = table.columns.filter((column) => column.isKey && !present.has(column));
    if (change.isCaptured && added.length === 1 && removed.length === 1) {
      const name = columnName(added[0], settings);
      return renamedKeyProblem(change.record, table, removed[0].sql, name);
    }
    const key = change.key.map((field) => ({ sql: columnName(field, settings) }));
    const additions = added.map((field) => addClause(change, field, settings));
    return keyProblem(change.record, table, key, additions);
  }

  /** Only widens a column, unless a snapshot has emptied the table, since older rows may still arrive. */
  private async retype(
    change: Change,
    table: Table,
    column: Column,
    field: FieldValue,
    migration: Migration,
  ): Promise<void> {
    const { origin } = column;
    const current = typeSql(column.type);
    if (origin?.type !== current || field.schema === null || field.schema.name === GEOMETRY) return;
    const wanted = fieldType(change, field);
    if (typeSql(wanted) === current) return;
    const isExact = change.snapshotId !== null && !await hasRows(this.session.database, table);
    const type = isExact ? wanted : commonType(column.type, wanted);
    if (typeSql(type) === current) return;
    migration.statements.push(
      retypeStatement(table, column, type, isExact),
      originStatement(table.sql, column.sql, { ...origin, type: typeSql(type) }),
    );
    migration.retyped.push(column.name);
    if (type.name !== wanted.name) migration.incomplete.push(column.sql);
  }
}
