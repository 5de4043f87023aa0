/** Decides by SQLSTATE whether a failed statement is the fault of a record, and describes bad records. */
import { DataError, FixableDataError, RetriableError } from "../../../data/errors.ts";
import { PostgresError, quoteIdentifier } from "../connection.ts";
import { snapshotAdvice } from "./problems.ts";
import type { RowChange } from "./rows.ts";

/**
 * Data exceptions (22), constraint violations (23), two updates of one row (21000), a view's check
 * option (44000), and values that are too large for an index or nested too deeply (54000, 54001).
 */
const DATA_ERROR = /^(?:22|23|21000|44000|5400[01])/;

/** The parsers of hstore, ltree and tsvector report a syntax error, as the SQL parser does. */
function isInvalidText({ code, message }: PostgresError): boolean {
  return code === "42601" && /\b(?:hstore|ltree|lquery|tsvector|tsquery|jsonpath)\b/.test(message);
}

export function isDataError(error: unknown): error is PostgresError {
  return error instanceof PostgresError && (DATA_ERROR.test(error.code) || isInvalidText(error));
}

export function isUniqueViolation({ code }: PostgresError): boolean {
  return code === "23505" || code === "23P01";
}

export function isForeignKeyViolation({ code }: PostgresError): boolean {
  return code === "23503" || code === "23001";
}

/** Whether the batch may succeed on the same connection: after a deadlock, or after concurrent DDL. */
export function isTransient(error: unknown): boolean {
  const cause = error instanceof RetriableError ? error.cause : error;
  return cause instanceof PostgresError && /^(?:40001|40P01|42703|42P01|428C9)$/.test(cause.code);
}

/** Data exceptions quote the value, which must not reach statuses and logs. */
export function toDataError(error: PostgresError, table: string): DataError {
  const message = error.code.startsWith("22") || isInvalidText(error)
    ? error.message.replace(/".*"/s, "[value]")
    : error.message;
  const text = `failed to write to ${table}: ${message}`;
  const isTableConstraint = message.startsWith("new row for relation");
  if (error.code !== "23514" || error.constraint === null || !isTableConstraint) {
    return new DataError(text);
  }
  const drop = `ALTER TABLE ${table} DROP CONSTRAINT ${quoteIdentifier(error.constraint)}`;
  return new FixableDataError(text, `To accept such rows, run \`${drop}\` in the target database.`);
}

/** Only a snapshot can supply the value, and the sink must pass the record to reach it. */
export class UnavailableValueError extends FixableDataError {
  constructor(readonly row: RowChange, reason: string) {
    const columns = row.unavailable.map(({ sql }) => sql).join(", ");
    super(
      `failed to write to ${row.table.sql}: the record lacks the unchanged TOAST value of ` +
        `${columns}, and ${reason}; REPLICA IDENTITY FULL on the source table and its partitions prevents this`,
      `Set \`unavailable.value.handling=report\`, and run ${snapshotAdvice(row.record)}.`,
    );
  }
}
