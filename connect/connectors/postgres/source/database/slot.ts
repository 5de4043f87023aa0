/** Inspects and creates replication slots. */
import { type Clock, sleep } from "../../../../../lib/async/clock.ts";
import { FatalError, RetriableError } from "../../../../data/errors.ts";
import { type PostgresConnection, quoteIdentifier } from "../../connection.ts";
import type { SourceConfig } from "../config/source_config.ts";
import { queryJson } from "./catalog.ts";
import type { Database } from "./database.ts";
import { parseLsn } from "./lsn.ts";

/** The server releases a slot shortly after its previous connection closes. */
const RELEASE_TIMEOUT_MS = 5_000;
const RELEASE_POLL_MS = 20;

export interface Slot {
  readonly activePid: number | null;
  /** Whether the server has removed WAL or rows that the slot needs. */
  readonly isInvalidated: boolean;
  /** Undefined before PostgreSQL 17. */
  readonly isFailover?: boolean;
  /** Whether the server is a standby that copies the slot from its primary, and so cannot stream it. */
  readonly awaitsPromotion: boolean;
  readonly confirmedLsn: bigint;
  readonly restartLsn: bigint | null;
  /** The end of the server's WAL, which a standby may have yet to replay. */
  readonly serverLsn: bigint;
}

/** The columns of `pg_replication_slots`, some of which older versions lack. */
interface SlotRow {
  readonly plugin: string | null;
  readonly database: string | null;
  readonly active_pid: number | null;
  readonly confirmed_flush_lsn: string | null;
  readonly restart_lsn: string | null;
  readonly wal_status?: string | null;
  readonly conflicting?: boolean | null;
  readonly invalidation_reason?: string | null;
  readonly failover?: boolean;
  readonly synced?: boolean;
  readonly is_standby: boolean;
  readonly server_lsn: string;
}

/** Returns null if there is no such slot. Throws `FatalError` if it serves another purpose. */
export async function findSlot(
  connection: PostgresConnection,
  config: SourceConfig,
): Promise<Slot | null> {
  const name = config["slot.name"];
  const sql = `
    SELECT *, CASE WHEN pg_is_in_recovery()
      THEN greatest(pg_last_wal_replay_lsn(), pg_last_wal_receive_lsn())
      ELSE pg_current_wal_flush_lsn() END AS server_lsn, pg_is_in_recovery() AS is_standby
    FROM pg_replication_slots WHERE slot_name = $1`;
  const [row] = await queryJson<SlotRow>(connection, sql, name);
  if (row === undefined) return null;
  if (row.plugin !== "pgoutput" || row.database !== config["database.dbname"]) {
    const purpose = row.plugin === null
      ? "is a physical slot"
      : `uses the plugin ${row.plugin} in the database ${row.database}`;
    throw new FatalError(`the replication slot ${name} ${purpose}; set another slot.name`);
  }
  return {
    activePid: row.active_pid,
    isInvalidated: row.wal_status === "lost" || Boolean(row.conflicting || row.invalidation_reason),
    isFailover: row.failover,
    awaitsPromotion: row.is_standby && row.synced === true,
    confirmedLsn: parseLsn(row.confirmed_flush_lsn ?? "0/0"),
    restartLsn: row.restart_lsn === null ? null : parseLsn(row.restart_lsn),
    serverLsn: parseLsn(row.server_lsn),
  };
}

/** Like `findSlot`, but waits until the slot is not in use. Throws `RetriableError` if it is unavailable. */
export async function findIdleSlot(
  connection: PostgresConnection,
  config: SourceConfig,
  clock: Clock,
): Promise<Slot | null> {
  const deadline = clock.monotonic() + RELEASE_TIMEOUT_MS;
  for (;;) {
    const slot = await findSlot(connection, config);
    // The server's own error is SQLSTATE 55000, which it also uses for an invalidated slot.
    if (slot?.awaitsPromotion && !slot.isInvalidated) {
      throw new RetriableError(
        `the server is a standby that synchronizes the replication slot ${config["slot.name"]}; ` +
          "the task continues once it is promoted, or database.hostname leads to the primary",
      );
    }
    if (slot === null || slot.activePid === null) return slot;
    if (clock.monotonic() >= deadline) {
      throw new RetriableError(
        `the replication slot ${config["slot.name"]} is in use by the server process ` +
          `${slot.activePid}; each connector needs its own slot.name`,
      );
    }
    await sleep(clock, RELEASE_POLL_MS);
  }
}

/** A snapshot that has exactly the transactions that committed before `lsn`. */
export interface ExportedSnapshot {
  readonly lsn: bigint;
  /** It can be imported until the next command on the exporting connection. */
  readonly name: string;
}

/** Creation waits for the transactions that are in progress. */
async function create(replication: PostgresConnection, command: string): Promise<ExportedSnapshot> {
  const { rows: [row] } = await replication.query(`CREATE_REPLICATION_SLOT ${command}`);
  return { lsn: parseLsn(row.consistent_point!), name: row.snapshot_name! };
}

export function createSlot(
  replication: PostgresConnection,
  config: SourceConfig,
): Promise<ExportedSnapshot> {
  const options = config["slot.failover"] ? "(SNAPSHOT 'export', FAILOVER)" : "EXPORT_SNAPSHOT";
  return create(replication, `${quoteIdentifier(config["slot.name"])} LOGICAL pgoutput ${options}`);
}

/** Applies `slot.failover` to an idle slot. It never disables failover, which an administrator may have set. */
export async function enableFailover(
  { config, database }: { readonly config: SourceConfig; readonly database: Database },
  slot: Slot | null,
): Promise<void> {
  if (!config["slot.failover"] || slot?.isFailover !== false) return;
  await using replication = await database.connectReader("replication");
  await replication.query(
    `ALTER_REPLICATION_SLOT ${quoteIdentifier(config["slot.name"])} (FAILOVER)`,
  );
}

/** Only a new slot can export a snapshot. The server drops this one when the connection closes. */
export function createTemporarySlot(replication: PostgresConnection): Promise<ExportedSnapshot> {
  const name = `takhin_snapshot_${crypto.randomUUID().replaceAll("-", "")}`;
  return create(replication, `${name} TEMPORARY LOGICAL pgoutput EXPORT_SNAPSHOT`);
}

export async function dropSlot(
  connection: PostgresConnection,
  config: SourceConfig,
): Promise<void> {
  await connection.query("SELECT pg_drop_replication_slot($1)", [config["slot.name"]]);
}
