/**
 * Runs PostgreSQL on loopback, with logical replication. The first use installs it from conda-forge
 * into `.cache/`; `deno run --allow-all tests/support/connect/postgres.ts` only installs it.
 * `TEST_POSTGRES_VERSION` selects another version, such as `13.23`.
 */
import { cpSync, existsSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname } from "node:path";
import {
  type ConnectionSettings,
  PostgresConnection,
} from "../../../connect/connectors/postgres/connection.ts";
import { systemClock } from "../../../lib/async/clock.ts";
import { CondaPackage } from "../conda_package.ts";
import { CACHE } from "../processes/install_once.ts";
import { freePort } from "../processes/ports.ts";
import { mustRun } from "../processes/run.ts";
import { type LaunchOptions, RunningProgram } from "../processes/running_program.ts";
import { TemporaryDirectory } from "../temporary_directory.ts";

/** PostgreSQL does not run as root, so root runs it as the user `nobody`. */
const NOBODY = 65534;
const IS_ROOT = Deno.uid() === 0;
export const AS_SERVER: LaunchOptions = {
  cwd: "/",
  clearEnv: true,
  ...IS_ROOT ? { uid: NOBODY, gid: NOBODY } : {},
};

/** Whether every user may enter a directory, or could once it exists. */
function isPublic(path: string): boolean {
  if (!existsSync(path)) return isPublic(dirname(path));
  const real = Deno.realPathSync(path);
  return (Deno.statSync(real).mode! & 0o001) !== 0 && (real === "/" || isPublic(dirname(real)));
}

// `nobody` cannot run programs below a private directory such as /root.
const cache = IS_ROOT && !isPublic(CACHE) ? `${tmpdir()}/takhin-cache/` : CACHE;
const LATEST_VERSION = "18.6";
const VERSION = Deno.env.get("TEST_POSTGRES_VERSION") ?? LATEST_VERSION;
// The builds of PostgreSQL 12 need tzdata, but do not depend on it.
const packageOf = (version: string): CondaPackage =>
  new CondaPackage("postgresql", version, cache, ["tzdata"]);
const POSTGRES = packageOf(VERSION);
/** A data directory that each server starts from, because `initdb` takes about a second. */
const templateOf = (version: string): string => packageOf(version).program("../data-template");
const SUPERUSER = { user: "postgres", password: "made-up-password" } as const;

const DEFAULT_SETTINGS = {
  listen_addresses: "127.0.0.1",
  unix_socket_directories: "",
  wal_level: "logical",
  timezone: "UTC",
  max_replication_slots: "64",
  max_wal_senders: "32",
  shared_buffers: "16MB",
  dynamic_shared_memory_type: "mmap",
  autovacuum: "off",
  // The data survives a crash of the server, though not of the machine.
  fsync: "off",
};

/** The directory with `psql`, which exists once a server has started. */
export const POSTGRES_PROGRAMS: string = dirname(POSTGRES.program("psql"));

export const POSTGRES_MAJOR_VERSION: number = parseInt(VERSION);

export const POSTGRES_SKIP_REASON: string | null = POSTGRES.skipReason;

/** Registers a test that needs PostgreSQL. */
export function postgresTest(name: string, fn: (context: Deno.TestContext) => Promise<void>): void {
  POSTGRES.test(name, fn);
}

function launch(
  version: string,
  program: string,
  args: readonly string[],
  cwd = "/",
): RunningProgram {
  const options = { ...AS_SERVER, cwd, env: { PGPASSWORD: SUPERUSER.password } };
  return new RunningProgram(program, [packageOf(version).program(program), ...args], options);
}

async function run(...args: Parameters<typeof launch>): Promise<void> {
  const program = launch(...args);
  if (!(await program.waitForExit()).success) throw program.error("failed");
}

export async function giveToServer(path: string): Promise<void> {
  await Deno.chmod(path, 0o700);
  if (IS_ROOT) await mustRun(["chown", "-R", `${NOBODY}:${NOBODY}`, path]);
}

/** Creates a cluster with a new system identifier in the subdirectory `data`. */
async function initialize(
  version: string,
  directory: TemporaryDirectory,
  ...flags: string[]
): Promise<void> {
  await Deno.writeTextFile(directory.join("password"), SUPERUSER.password);
  await giveToServer(directory.path);
  await run(version, "initdb", [
    `--pgdata=${directory.join("data")}`,
    `--username=${SUPERUSER.user}`,
    `--pwfile=${directory.join("password")}`,
    ...["--auth=scram-sha-256", "--encoding=UTF8", "--locale=C", "--no-sync", "--wal-segsize=1"],
    ...parseInt(version) >= 16 ? ["--set=scram_iterations=1"] : [],
    ...flags,
  ]);
}

export async function installPostgres(version = VERSION): Promise<void> {
  await packageOf(version).install();
  const template = templateOf(version);
  if (existsSync(template)) return;
  using lock = await Deno.open(`${template}.lock`, { write: true, create: true });
  await lock.lock(true);
  if (existsSync(template)) return;
  await using directory = await TemporaryDirectory.create();
  await initialize(version, directory);
  cpSync(directory.join("data"), `${template}.partial`, { recursive: true });
  // Another user may run the tests with this cache.
  await mustRun(["chmod", "-R", "a+rX", `${template}.partial`]);
  await Deno.rename(`${template}.partial`, template);
}

export interface PostgresOptions {
  readonly version?: string;
  /** Server settings, such as `wal_sender_timeout`. */
  readonly settings?: Readonly<Record<string, string>>;
  /** Files to write into the data directory, such as `server.crt` or `pg_hba.conf`. */
  readonly files?: Readonly<Record<string, string>>;
}

export class PostgresServer implements AsyncDisposable {
  readonly host = "127.0.0.1";
  readonly user = SUPERUSER.user;
  readonly password = SUPERUSER.password;
  readonly port: number = freePort();
  private program: RunningProgram | null = null;

  private constructor(
    private readonly directory: TemporaryDirectory,
    private readonly options: PostgresOptions,
    private version: string = options.version ?? VERSION,
  ) {}

  static async start(options: PostgresOptions = {}): Promise<PostgresServer> {
    await installPostgres(options.version);
    const directory = await TemporaryDirectory.create();
    const server = new PostgresServer(directory, options);
    try {
      cpSync(templateOf(server.version), directory.path, { recursive: true });
      for (const [name, text] of Object.entries(options.files ?? {})) {
        await Deno.writeTextFile(directory.join(name), text, { mode: 0o600 });
      }
      await giveToServer(directory.path);
      await server.restart();
      return server;
    } catch (error) {
      await server[Symbol.asyncDispose]();
      throw error;
    }
  }

  /** Starts a standby that streams from a new physical slot, and can synchronize failover slots. */
  async startStandby(slot: string): Promise<PostgresServer> {
    const directory = await TemporaryDirectory.create();
    const source = `host=${this.host} port=${this.port} user=${this.user} dbname=postgres`;
    const settings = {
      primary_conninfo: `${source} password=${this.password}`,
      primary_slot_name: slot,
      hot_standby_feedback: "on",
      wal_retrieve_retry_interval: "50",
    };
    const standby = new PostgresServer(directory, { settings }, this.version);
    try {
      await giveToServer(directory.path);
      await run(this.version, "pg_basebackup", [
        ...[`--pgdata=${directory.path}`, `--dbname=${source}`, `--slot=${slot}`, "--create-slot"],
        ...["--write-recovery-conf", "--checkpoint=fast", "--no-sync"],
      ]);
      await standby.restart();
      return standby;
    } catch (error) {
      await standby[Symbol.asyncDispose]();
      throw error;
    }
  }

  /** Runs `pg_upgrade` on a stopped server. Its target is the latest version, even from that version. */
  async upgrade(): Promise<void> {
    await packageOf(LATEST_VERSION).install();
    await using work = await TemporaryDirectory.create();
    const target = work.join("data");
    // PostgreSQL 18 enables checksums by default, and both clusters must agree.
    const flags = parseInt(this.version) < 18 ? ["--no-data-checksums"] : [];
    await initialize(LATEST_VERSION, work, ...flags);
    const settings = "-c wal_level=logical -c fsync=off";
    await run(LATEST_VERSION, "pg_upgrade", [
      `--old-bindir=${dirname(packageOf(this.version).program("postgres"))}`,
      ...[`--old-datadir=${this.directory.path}`, `--new-datadir=${target}`],
      ...[`--old-options=${settings}`, `--new-options=${settings}`],
      ...[`--username=${this.user}`, "--no-sync"],
    ], work.path);
    await Deno.remove(this.directory.path, { recursive: true });
    await Deno.rename(target, this.directory.path);
    this.version = LATEST_VERSION;
  }

  /** Returns the number after the colon in the `NextXID` of `pg_controldata`. */
  async nextXid(): Promise<number> {
    const program = launch(this.version, "pg_controldata", [this.directory.path]);
    const line = await program.waitForLine(/NextXID/);
    await program.waitForExit();
    return Number(/(\d+)$/.exec(line)![1]);
  }

  /** Returns the superuser's settings for a database. */
  settings(database = "postgres"): ConnectionSettings {
    const { host, port } = this;
    return { host, port, ...SUPERUSER, database, sslMode: "disable", applicationName: "test" };
  }

  connect(database = "postgres"): Promise<PostgresConnection> {
    return PostgresConnection.open(this.settings(database), { clock: systemClock });
  }

  /** Shuts down with a checkpoint. It waits until replication clients have confirmed all WAL. */
  stop(): Promise<void> {
    return this.signal("SIGINT");
  }

  /** Exits without a checkpoint, so the next start recovers, and replication slots may move back. */
  crash(): Promise<void> {
    return this.signal("SIGQUIT");
  }

  /** Copies the data directory of a stopped server, as a disk snapshot does. */
  async backUp(): Promise<TemporaryDirectory> {
    const backup = await TemporaryDirectory.create();
    await mustRun(["cp", "-a", `${this.directory.path}/.`, backup.path]);
    return backup;
  }

  /** Replaces the data directory of a stopped server. */
  async restore(backup: TemporaryDirectory): Promise<void> {
    await Deno.remove(this.directory.path, { recursive: true });
    await mustRun(["cp", "-a", backup.path, this.directory.path]);
  }

  /** Makes the next start an archive recovery, which ends on a new timeline as a promotion does. */
  async requestNewTimeline(): Promise<void> {
    const { directory } = this;
    await Deno.writeTextFile(directory.join("recovery.signal"), "");
    await Deno.writeTextFile(directory.join("postgresql.auto.conf"), "restore_command = 'exit 1'");
    await giveToServer(directory.path);
  }

  /** Starts again after `stop` or `crash`, on the same port and with the same data. */
  async restart(): Promise<void> {
    const settings = { ...DEFAULT_SETTINGS, port: this.port, ...this.options.settings };
    const flags = Object.entries(settings).map(([name, value]) => `--${name}=${value}`);
    this.program = launch(this.version, "postgres", ["-D", this.directory.path, ...flags]);
    await this.waitUntilReady();
  }

  /**
   * Waits for the next time that the server becomes ready, such as after crash recovery. A primary
   * in archive recovery first accepts read-only connections, and is not ready then.
   */
  async waitUntilReady(): Promise<void> {
    const isStandby = existsSync(this.directory.join("standby.signal"));
    await this.program!.waitForLine(
      isStandby ? /ready to accept read-only connections/ : /ready to accept connections/,
    );
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.crash();
    await this.directory[Symbol.asyncDispose]();
  }

  private async signal(signal: Deno.Signal): Promise<void> {
    await this.program?.terminate(signal);
  }
}

if (import.meta.main) await installPostgres();
