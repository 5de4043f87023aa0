/** Opens the source's connections. */
import { parsePlainJson } from "../../../../../lib/text/plain_json.ts";
import type { PluginContext } from "../../../../plugins/plugin.ts";
import {
  type ConnectionContext,
  type ConnectionSettings,
  PostgresConnection,
} from "../../connection.ts";
import { readTls } from "../../tls_files.ts";
import type { SourceConfig } from "../config/source_config.ts";

/**
 * A snapshot may take hours and wait for Kafka, so the role's timeouts must not end it. In the C
 * locale, the digits of `money` are its stored integer.
 */
const READER_SETTINGS = `
  SELECT set_config(name, '0', false) FROM pg_settings WHERE name IN ('statement_timeout',
    'idle_in_transaction_session_timeout', 'idle_session_timeout', 'transaction_timeout');
  SET lc_monetary = 'C'`;

/** Another role's function or operator must not shadow one in a catalog query (CVE-2018-1058). */
const RESTRICT_SEARCH_PATH = `
  SELECT pg_catalog.set_config('takhin.search_path', pg_catalog.current_setting('search_path'), false);
  SET search_path = pg_catalog`;

/** Restores the role's `search_path` for the rest of a transaction that runs the user's SQL. */
export const RESTORE_SEARCH_PATH =
  "SELECT set_config('search_path', current_setting('takhin.search_path'), true)";

/** Wraps the user's SQL for a catalog connection. A `SET search_path` in it does not outlast it. */
export function withRoleSearchPath(sql: string): string {
  return `${RESTORE_SEARCH_PATH}; ${sql}\n; SET search_path = pg_catalog`;
}

/** Splits at semicolons, except for `;;`, which is a semicolon within a statement. */
function splitStatements(text: string): string[] {
  const statements = text.match(/(?:;;|[^;])+/g) ?? [];
  return statements.map((statement) => statement.replaceAll(";;", ";").trim()).filter(Boolean);
}

export class Database {
  private constructor(
    private readonly settings: ConnectionSettings,
    private readonly context: ConnectionContext,
  ) {}

  /** Throws `ConfigError` if a certificate or key is invalid. */
  static async of(
    config: SourceConfig,
    context: PluginContext & ConnectionContext,
    overrides: Partial<ConnectionSettings> = {},
  ): Promise<Database> {
    const values = {
      sslrootcert: config["database.sslrootcert"],
      sslcert: config["database.sslcert"],
      sslkey: config["database.sslkey"],
      sslpassword: config["database.sslpassword"],
    };
    const sslMode = config["database.sslmode"];
    return new Database({
      host: config["database.hostname"],
      port: config["database.port"],
      database: config["database.dbname"],
      user: config["database.user"],
      password: config["database.password"],
      sslMode,
      ...sslMode === "disable" ? {} : await readTls(sslMode, values, "database.", context),
      applicationName: `Takhin CDC ${config["slot.name"]}`,
      initialStatements: splitStatements(config["database.initial.statements"]),
      queryTimeoutMs: config["database.query.timeout.ms"],
      ...overrides,
    }, context);
  }

  /** Opens a connection for queries of the catalog. */
  connect(): Promise<PostgresConnection> {
    return this.open(this.settings, RESTRICT_SEARCH_PATH);
  }

  /** Opens a connection that reads rows. */
  connectReader(purpose: "snapshot" | "replication"): Promise<PostgresConnection> {
    const replication = { ...this.settings, replication: true, initialStatements: [] };
    const settings = purpose === "replication" ? replication : this.settings;
    return this.open(settings, `${RESTRICT_SEARCH_PATH}; ${READER_SETTINGS}`);
  }

  private async open(settings: ConnectionSettings, setup: string): Promise<PostgresConnection> {
    const connection = await PostgresConnection.open(settings, this.context);
    try {
      await connection.query(setup);
      return connection;
    } catch (error) {
      connection.destroy();
      throw error;
    }
  }
}

export interface ServerInfo {
  readonly version: number;
  readonly walLevel: string;
  readonly isStandby: boolean;
  /** `synchronized_standby_slots`, which is null before PostgreSQL 17. */
  readonly standbySlots: string | null;
  readonly moneyScale: number;
  readonly canCreateInDatabase: boolean;
  readonly isSuperuser: boolean;
}

export async function readServerInfo(connection: PostgresConnection): Promise<ServerInfo> {
  const { rows } = await connection.query(`
    SELECT json_build_object('version', current_setting('server_version_num')::int,
      'walLevel', current_setting('wal_level'), 'isStandby', pg_is_in_recovery(),
      'standbySlots', current_setting('synchronized_standby_slots', true),
      'moneyScale', scale(0::money::numeric), 'isSuperuser', current_setting('is_superuser')::bool,
      'canCreateInDatabase', has_database_privilege(current_database(), 'CREATE')) AS json`);
  return parsePlainJson(rows[0].json!);
}
