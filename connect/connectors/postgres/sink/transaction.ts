/** Runs the short transactions that precede a batch. */
import { RetriableError } from "../../../data/errors.ts";
import type { PostgresConnection } from "../connection.ts";

/** Holds the advisory lock `name`, which serializes the tasks, until the transaction ends. */
export async function withLock(
  database: PostgresConnection,
  name: string,
  run: () => Promise<unknown>,
): Promise<void> {
  await database.query("BEGIN");
  try {
    await database.query("SELECT pg_advisory_xact_lock(hashtext('takhin'), hashtext($1))", [name]);
    await run();
  } catch (error) {
    // After a retriable error, the task either rolls back or closes the connection.
    if (!(error instanceof RetriableError)) await database.query("ROLLBACK");
    throw error;
  }
  await database.query("COMMIT");
}

/** Starts a transaction that excludes those of `withLock` with this name. */
export async function beginShared(database: PostgresConnection, name: string): Promise<void> {
  await database.query("BEGIN");
  const sql = "SELECT pg_advisory_xact_lock_shared(hashtext('takhin'), hashtext($1))";
  await database.query(sql, [name]);
}
