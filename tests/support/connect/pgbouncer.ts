/**
 * Runs PgBouncer on loopback in transaction mode. conda-forge has no build of it, so
 * `deno task compat --install` installs Debian's.
 */
import { existsSync } from "node:fs";
import { PostgresConnection } from "../../../connect/connectors/postgres/connection.ts";
import { systemClock } from "../../../lib/async/clock.ts";
import { freePort } from "../processes/ports.ts";
import { RunningProgram } from "../processes/running_program.ts";
import { TemporaryDirectory } from "../temporary_directory.ts";
import { AS_SERVER, giveToServer, POSTGRES_SKIP_REASON, type PostgresServer } from "./postgres.ts";

export const PGBOUNCER = "/usr/sbin/pgbouncer";

/** Why tests that need PgBouncer are skipped, or null if they run. In CI they always run. */
export function pgBouncerSkipReason(): string | null {
  if (Deno.env.get("CI") || existsSync(PGBOUNCER)) return POSTGRES_SKIP_REASON;
  return "PgBouncer is not installed; run `deno task compat --install`";
}

/** Registers a test that needs PostgreSQL and PgBouncer. */
export function pgBouncerTest(
  name: string,
  fn: (context: Deno.TestContext) => Promise<void>,
): void {
  const reason = pgBouncerSkipReason();
  const ignore = reason !== null;
  Deno.test({ name: ignore ? `${name} (skipped: ${reason})` : name, ignore, fn });
}

/** Settings with which no session state outlasts a transaction, as if each had a new connection. */
export const RESET_EACH_TRANSACTION = { server_reset_query_always: "1" } as const;

export interface PgBouncerOptions {
  /** The password of each role other than the superuser. */
  readonly users?: Readonly<Record<string, string>>;
  /** Settings such as `default_pool_size`. */
  readonly settings?: Readonly<Record<string, string>>;
}

export class PgBouncer implements AsyncDisposable {
  private constructor(
    private readonly server: PostgresServer,
    readonly port: number,
    private readonly resources: AsyncDisposableStack,
  ) {}

  /** Serves all databases of the server, on the same host. */
  static async start(server: PostgresServer, options: PgBouncerOptions = {}): Promise<PgBouncer> {
    await using resources = new AsyncDisposableStack();
    const directory = resources.use(await TemporaryDirectory.create());
    const settings = {
      listen_addr: server.host,
      listen_port: freePort(),
      unix_socket_dir: "",
      pool_mode: "transaction",
      auth_type: "scram-sha-256",
      auth_file: directory.join("users"),
      ...options.settings,
    };
    const users = Object.entries({ [server.user]: server.password, ...options.users });
    await Deno.writeTextFile(
      settings.auth_file,
      users.map(([user, password]) => `"${user}" "${password}"\n`).join(""),
    );
    const config = directory.join("pgbouncer.ini");
    await Deno.writeTextFile(
      config,
      `[databases]\n* = host=${server.host} port=${server.port}\n[pgbouncer]\n` +
        Object.entries(settings).map(([name, value]) => `${name} = ${value}\n`).join(""),
    );
    await giveToServer(directory.path);
    const program = resources.use(new RunningProgram("pgbouncer", [PGBOUNCER, config], AS_SERVER));
    await program.waitForLine(/process up/);
    return new PgBouncer(server, settings.listen_port, resources.move());
  }

  /** Connects through the pooler as the superuser. */
  connect(database?: string): Promise<PostgresConnection> {
    const settings = { ...this.server.settings(database), port: this.port };
    return PostgresConnection.open(settings, { clock: systemClock });
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.resources.disposeAsync();
  }
}
