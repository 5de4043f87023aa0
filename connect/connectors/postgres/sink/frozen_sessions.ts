/**
 * Ends the sessions of sink tasks that froze while they sent a statement or received its result. No
 * timeout of the server covers that state, so their locks would block the next task indefinitely.
 */
import { every } from "../../../../lib/async/clock.ts";
import type { PluginContext } from "../../../plugins/plugin.ts";
import type { PostgresConnection } from "../connection.ts";
import { IDLE_SECONDS_MAX } from "./connect.ts";

const CHECK_INTERVAL_MS = 2_000;

/**
 * A pooler hides which session is this task's, so it is enough that any sink's session is blocked. It also
 * passes the application name on to clients that set none, so only the advisory lock identifies a sink.
 */
const TERMINATE = `WITH sinks AS (
    SELECT * FROM pg_stat_activity WHERE datname = current_database() AND usename = session_user
      AND application_name = current_setting('application_name')
  )
  SELECT pid, pg_terminate_backend(pid) FROM sinks
  WHERE state = 'active' AND wait_event IN ('ClientRead', 'ClientWrite')
    AND state_change < now() - interval '${IDLE_SECONDS_MAX} s'
    AND pid IN (SELECT pid FROM pg_locks WHERE locktype = 'advisory' AND classid = hashtext('takhin')::oid)
    AND pid IN (SELECT unnest(pg_blocking_pids(pid)) FROM sinks WHERE wait_event_type = 'Lock')`;

/** Checks for frozen sessions until it is disposed. `auxiliary` must not be the connection that can be blocked. */
export function watchFrozenSessions(
  auxiliary: PostgresConnection,
  { clock, logger }: Pick<PluginContext, "clock" | "logger">,
): Disposable {
  let isChecking = false;
  const timer = every(clock, CHECK_INTERVAL_MS, async () => {
    if (isChecking) return;
    isChecking = true;
    try {
      for (const { pid } of (await auxiliary.query(TERMINATE)).rows) {
        logger.warn("ended the PostgreSQL session of a frozen task", { serverPid: pid });
      }
    } catch (error) {
      timer.cancel();
      logger.warn("failed to check for the sessions of frozen tasks", { error: String(error) });
    }
    isChecking = false;
  });
  return { [Symbol.dispose]: () => timer.cancel() };
}
