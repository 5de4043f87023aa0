/** Runs the source: it checks the slot, takes a snapshot if one is due, and then streams. */
import type { RawConfig } from "../../../config/config_def.ts";
import { FatalError, RetriableError } from "../../../data/errors.ts";
import type { SourceBatch, SourceTaskContext } from "../../../plugins/plugin.ts";
import { parseSourceConfig } from "./config/source_config.ts";
import { listTables } from "./database/catalog.ts";
import { Database, readServerInfo } from "./database/database.ts";
import { parseLsn } from "./database/lsn.ts";
import {
  findPublication,
  publicationStatement,
  runPublicationStatement,
  setReplicaIdentities,
} from "./database/publication.ts";
import { createSlot, createTemporarySlot, findIdleSlot } from "./database/slot.ts";
import { parseOffset, type Position, positionAt, sourcePartition } from "./offset.ts";
import { Session } from "./session.ts";
import { SlotMonitor } from "./slot_monitor.ts";
import { Snapshot } from "./snapshot.ts";
import { findStart, type Start } from "./start.ts";
import { streamChanges } from "./stream/stream.ts";

const START_OVER = "To start again with a new snapshot, stop the connector and reset its offsets";

/** The publication must exist before the slot, because decoding sees the catalog as of each change. */
async function preparePublication(session: Session, isResuming: boolean): Promise<void> {
  const { catalog, config } = session;
  const publication = await findPublication(catalog, config);
  if (publication === null && isResuming) {
    throw new FatalError(
      `the publication ${config["publication.name"]} does not exist, so changes may have been ` +
        `lost. ${START_OVER}, and drop its slot`,
    );
  }
  const tables = await listTables(catalog);
  const statement = publicationStatement(config, publication, tables);
  await setReplicaIdentities(catalog, config, tables);
  if (statement !== null) await runPublicationStatement(catalog, statement);
}

/**
 * Reads the rows as of one LSN, and returns that position. If earlier records exist, it first streams
 * up to that LSN, because a snapshot cannot show that one of their rows has since been deleted.
 */
async function* takeSnapshot(
  session: Session,
  start: Start,
): AsyncGenerator<SourceBatch, Position> {
  const { database, config, catalog, context } = session;
  await using connection = await database.connectReader("snapshot");
  let snapshot: Snapshot;
  {
    await using replication = await database.connectReader("replication");
    const exported = start.slot === null
      ? await createSlot(replication, config)
      : await createTemporarySlot(replication);
    snapshot = await Snapshot.begin(session, connection, exported);
  }
  if (start.position === null) return yield* snapshot.read(positionAt(snapshot.lsn));
  const caughtUp = yield* streamChanges(session, start.position, snapshot.lsn);
  const position = yield* snapshot.read(caughtUp);
  await findIdleSlot(catalog, config, context.clock);
  return position;
}

async function* skipSnapshot(
  session: Session,
  start: Start,
): AsyncGenerator<SourceBatch, Position> {
  if (start.position !== null) return { ...start.position, isSnapshotPending: false };
  let lsn = start.slot?.confirmedLsn;
  if (lsn === undefined) {
    await using replication = await session.database.connectReader("replication");
    ({ lsn } = await createSlot(replication, session.config));
  }
  // The stored offset lets a later run detect that the slot was dropped.
  yield session.takeBatch(positionAt(lsn));
  return positionAt(lsn);
}

/** It creates no slot, which would retain WAL forever. */
async function* snapshotOnly(
  session: Session,
  stored: Position | null,
): AsyncGenerator<SourceBatch> {
  if (stored === null || stored.isSnapshotPending) {
    session.context.report({ phase: "snapshot" });
    await using connection = await session.database.connectReader("snapshot");
    const current = session.server.isStandby ? "pg_last_wal_replay_lsn" : "pg_current_wal_lsn";
    const lsn = parseLsn((await connection.query(`SELECT ${current}() AS lsn`)).rows[0].lsn!);
    const snapshot = await Snapshot.begin(session, connection, { name: null, lsn });
    yield* snapshot.read(positionAt(lsn));
  }
  session.context.report({ phase: "snapshot complete" });
}

async function* capture(session: Session, stored: Position | null): AsyncGenerator<SourceBatch> {
  const mode = session.config["snapshot.mode"];
  if (mode === "initial_only") return yield* snapshotOnly(session, stored);
  const start = yield* findStart(session, stored);
  await preparePublication(session, start.position !== null);
  session.committedLsn = start.position?.lsn ?? 0n;
  const isSnapshotDue = mode === "always" ||
    (mode !== "no_data" && mode !== "never" && (start.position?.isSnapshotPending ?? true));
  using monitor = new SlotMonitor(session);
  if (isSnapshotDue) monitor.setPhase("snapshot");
  const position = yield* (isSnapshotDue ? takeSnapshot : skipSnapshot)(session, start);
  monitor.setPhase("streaming");
  yield* streamChanges(session, position, null);
}

export async function* readChanges(
  raw: RawConfig,
  context: SourceTaskContext,
): AsyncGenerator<SourceBatch> {
  const config = parseSourceConfig(raw);
  const offset = context.offset(sourcePartition(config["topic.prefix"]));
  try {
    const database = await Database.of(config, context);
    await using catalog = await database.connect();
    const session = new Session(
      config,
      context,
      database,
      catalog,
      await readServerInfo(catalog),
    );
    yield* capture(session, offset && parseOffset(offset));
  } catch (error) {
    // Stopping closes the connections, which fails whatever was waiting for them.
    if (!context.signal.aborted || !(error instanceof RetriableError)) throw error;
  }
}
