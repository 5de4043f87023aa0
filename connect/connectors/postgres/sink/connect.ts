/** Opens a connection that applies the sink's settings to each transaction. */
import { TaskProblemError } from "../../../data/task_problem.ts";
import type { PluginContext } from "../../../plugins/plugin.ts";
import {
  type ConnectionContext,
  PostgresConnection,
  PostgresError,
  quoteIdentifier,
} from "../connection.ts";
import { readTls } from "../tls_files.ts";
import type { SinkSettings } from "./config/settings.ts";

/** Offsets are committed after the rows, so a commit that a crash can undo would lose records. */
const DURABLE_COMMITS = `SELECT set_config('synchronous_commit', 'local', true)
  WHERE current_setting('synchronous_commit') = 'off'`;

export const IDLE_SECONDS_MAX = 15;

/** The open transaction of a frozen task, or of a node that lost power, blocks the next task until it ends. */
const IDLE_LIMITS = `SET LOCAL idle_in_transaction_session_timeout = '${IDLE_SECONDS_MAX}s';
  SET LOCAL tcp_keepalives_idle = 15; SET LOCAL tcp_keepalives_interval = 5;
  SET LOCAL tcp_keepalives_count = 3`;

/** A task that has waited for an advisory lock must see the previous holder's changes. */
const ISOLATION = "SET TRANSACTION ISOLATION LEVEL READ COMMITTED";

const ROLE = "session_replication_role";

export async function connect(
  { connection, tls, searchPath, replicationRole: role }: SinkSettings,
  context: ConnectionContext & PluginContext,
): Promise<PostgresConnection> {
  const security = await readTls(connection.sslMode, tls, "connection.", context);
  const setup = [ISOLATION, DURABLE_COMMITS, IDLE_LIMITS];
  const schemas = searchPath?.map((name) => quoteIdentifier(name)).join(", ");
  if (schemas !== undefined) setup.push(`SET LOCAL search_path = ${schemas}`);
  if (role !== null) {
    // Setting it needs a privilege even if the value stays the same.
    setup.push(`SELECT set_config('${ROLE}', '${role}', true)
      WHERE current_setting('${ROLE}') <> '${role}'`);
  }
  const transactionSetup = setup.join("; ");
  try {
    return await PostgresConnection.open({ ...connection, ...security, transactionSetup }, context);
  } catch (error) {
    if (!(error instanceof PostgresError && error.message.includes(ROLE))) throw error;
    const user = quoteIdentifier(connection.user);
    throw new TaskProblemError({
      code: "replication_role_denied",
      table: null,
      cause: `The user ${connection.user} may not set ${ROLE}`,
      remedy: "Remove session.replication.role from the config. Alternatively, as a superuser, " +
        `run \`GRANT SET ON PARAMETER ${ROLE} TO ${user}\` (before PostgreSQL 15, ` +
        `\`ALTER ROLE ${user} SET ${ROLE} = ${role}\`), and restart the task`,
    });
  }
}
