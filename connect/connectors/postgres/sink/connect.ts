/** Opens a connection with the session settings that the sink needs. */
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
import { sqlRemedy } from "./problems.ts";

/** Offsets are committed after the rows, so a commit that a crash can undo would lose records. */
const DURABLE_COMMITS = `SELECT set_config('synchronous_commit', 'local', false)
  WHERE current_setting('synchronous_commit') = 'off'`;

export const IDLE_SECONDS_MAX = 15;

/** The open transaction of a frozen task, or of a node that lost power, blocks the next task until it ends. */
const IDLE_LIMITS = `SET idle_in_transaction_session_timeout = '${IDLE_SECONDS_MAX}s';
  SET tcp_keepalives_idle = 15; SET tcp_keepalives_interval = 5; SET tcp_keepalives_count = 3`;

const INSUFFICIENT_PRIVILEGE = "42501";

async function setReplicationRole(
  database: PostgresConnection,
  role: string,
  user: string,
): Promise<void> {
  const name = "session_replication_role";
  try {
    // Setting it needs a privilege even if the value stays the same.
    await database.query("SELECT set_config($1, $2, false) WHERE current_setting($1) <> $2", [
      name,
      role,
    ]);
  } catch (error) {
    if (!(error instanceof PostgresError) || error.code !== INSUFFICIENT_PRIVILEGE) throw error;
    throw new TaskProblemError({
      code: "replication_role_denied",
      table: null,
      cause: `The user ${user} may not set ${name}`,
      remedy: `${sqlRemedy(`GRANT SET ON PARAMETER ${name} TO ${quoteIdentifier(user)}`)}. ` +
        `Alternatively, before PostgreSQL 15, run \`ALTER ROLE ${
          quoteIdentifier(user)
        } SET ${name} = ${role}\``,
    });
  }
}

export async function connect(
  { connection, tls, searchPath, replicationRole }: SinkSettings,
  context: ConnectionContext & PluginContext,
): Promise<PostgresConnection> {
  const security = await readTls(connection.sslMode, tls, "connection.", context);
  const database = await PostgresConnection.open({ ...connection, ...security }, context);
  try {
    await database.query(`${DURABLE_COMMITS}; ${IDLE_LIMITS}`);
    const schemas = searchPath?.map((name) => quoteIdentifier(name)).join(", ");
    if (schemas !== undefined) await database.query(`SET search_path = ${schemas}`);
    if (replicationRole !== null) {
      await setReplicationRole(database, replicationRole, connection.user);
    }
    return database;
  } catch (error) {
    await database.close();
    throw error;
  }
}
