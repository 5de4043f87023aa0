/**
 * Writes to every table that has `BUSY_COLUMNS`, whatever its other columns are at the time. It never
 * changes a row whose token starts with `seed`, because that would hide a missed backfill.
 */
import { setTimeout as sleep } from "node:timers/promises";
import type { PostgresConnection } from "../../../connect/connectors/postgres/connection.ts";

export const BUSY_COLUMNS = "token text NOT NULL, hits integer NOT NULL DEFAULT 0";

const INTERVAL_MS = 50;
const ROWS_MAX = 20;

/** It yields to a migration that holds a lock or has just removed the table, so neither deadlocks. */
const WRITE = `DO $$
  DECLARE busy regclass; copied text;
  BEGIN
    SET LOCAL lock_timeout = 100;
    SET CONSTRAINTS ALL IMMEDIATE;
    SELECT attrelid INTO busy FROM pg_attribute JOIN pg_class c ON c.oid = attrelid
      WHERE attname = 'hits' AND relkind IN ('r', 'p') AND NOT relispartition ORDER BY random();
    EXECUTE format('LOCK %I IN ROW EXCLUSIVE MODE', btrim(busy::text, '"'));
    SELECT string_agg(quote_ident(attname), ', ') INTO copied FROM pg_attribute
      WHERE attrelid = busy AND attnum > 0 AND NOT attisdropped AND attgenerated = ''
        AND attname NOT IN ('token', 'id', 'userId');
    EXECUTE format($sql$
      INSERT INTO %1$s (token, %2$s) SELECT gen_random_uuid(), %2$s FROM %1$s ORDER BY random() LIMIT 1;
      UPDATE %1$s SET hits = hits + 1 WHERE token !~ '^seed' AND random() < 0.1;
      DELETE FROM %1$s WHERE token IN
        (SELECT token FROM %1$s WHERE token !~ '^seed' ORDER BY random() OFFSET ${ROWS_MAX})
    $sql$, busy, copied);
  EXCEPTION WHEN lock_not_available OR undefined_table THEN NULL;
  END $$`;

/** Inserts, updates and deletes rows until `work` has settled. */
export async function writeDuring(
  database: PostgresConnection,
  work: Promise<void>,
): Promise<void> {
  let isDone = false;
  const write = async (): Promise<void> => {
    for (; !isDone; await sleep(INTERVAL_MS)) await database.query(WRITE);
  };
  await Promise.all([write(), work.finally(() => isDone = true)]);
}
