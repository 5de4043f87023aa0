/** Classifies PostgreSQL's errors by SQLSTATE. */
import { FatalError, RetriableError } from "../../data/errors.ts";

/**
 * Connection failures (08), rollbacks (40), lack of resources (53), operator intervention (57),
 * I/O errors (58030), a busy object or lock (55006, 55P03), a read-only server after a failover
 * (25006) and idle timeouts (25P03, 25P04). A protocol violation (08P01) is not retriable.
 */
const RETRIABLE = /^(?:08(?!P01)|40|53|57|58030|55006|55P03|25006|25P0[34])/;

/** PgBouncer reports its own errors as protocol violations, including outages and timeouts. */
const POOLER_OUTAGE = /server (?:conn|login|shutting)|cannot connect|no more connections|timeout/;

export interface ServerErrorFields {
  readonly message: string;
  readonly code?: string;
  readonly column?: string;
  readonly constraint?: string;
}

/** An error response that a retry would repeat. The message may quote a value from the statement. */
export class PostgresError extends FatalError {
  override name = "PostgresError";
  /** The SQLSTATE. */
  readonly code: string;
  readonly column: string | null;
  readonly constraint: string | null;

  constructor({ message, code = "XX000", column, constraint }: ServerErrorFields) {
    super(`${message} (SQLSTATE ${code})`);
    this.code = code;
    this.column = column ?? null;
    this.constraint = constraint ?? null;
  }
}

export function fromServerError(fields: ServerErrorFields): PostgresError | RetriableError {
  const error = new PostgresError(fields);
  const isRetriable = RETRIABLE.test(error.code) ||
    (error.code === "08P01" && POOLER_OUTAGE.test(error.message));
  return isRetriable ? new RetriableError(error.message, { cause: error }) : error;
}
