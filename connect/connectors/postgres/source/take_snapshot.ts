/** Places a snapshot in the stream: it follows all changes before its LSN, and precedes all later ones. */
import { every } from "../../../../lib/async/clock.ts";
import { FatalError, RetriableError } from "../../../data/errors.ts";
import type { SourceBatch } from "../../../plugins/plugin.ts";
import { type PostgresConnection, PostgresError } from "../connection.ts";
import { createSlot, createTemporarySlot, findIdleSlot, type Slot } from "./database/slot.ts";
import { type Position, positionAt } from "./offset.ts";
import type { Session } from "./session.ts";
import { beginTransaction, Snapshot, type SnapshotPoint } from "./snapshot.ts";
import { streamChanges } from "./stream/stream.ts";
import { CHANGES_LOST } from "./tables/migrations.ts";
import type { SnapshotScope } from "./tables/snapshot_scope.ts";
import { readCatalog } from "./tables/table_ledger.ts";

const NO_FREE_SLOT = "53400";
const WAITER_CHECK_INTERVAL_MS = 250;
const FIND_WAITER = `SELECT FROM pg_locks
  WHERE CASE WHEN locktype = 'relation' AND NOT granted THEN $1::int = ANY (pg_blocking_pids(pid)) END`;

/** Ends the snapshot if a migration waits for it, because the application's queries queue behind that. */
async function yieldToMigrations(
  { catalog, context }: Session,
  connection: PostgresConnection,
): Promise<Disposable> {
  const { rows: [{ pid }] } = await connection.query("SELECT pg_backend_pid() AS pid");
  const check = async (): Promise<void> => {
    if ((await catalog.query(FIND_WAITER, [pid])).rowCount === 0) return;
    throw new RetriableError("another session is waiting to lock one of the snapshot's tables");
  };
  let running: Promise<void> | null = null;
  const timer = every(context.clock, WAITER_CHECK_INTERVAL_MS, () => {
    running ??= check().catch((error) => connection.destroy(error)).finally(() => running = null);
  });
  return { [Symbol.dispose]: () => timer.cancel() };
}

async function begin(
  session: Session,
  connection: PostgresConnection,
  hasSlot: boolean,
): Promise<SnapshotPoint> {
  session.snapshotStep = "waiting for the server's open write transactions";
  await using replication = await session.database.connectReader("replication");
  const exported = hasSlot
    ? await createTemporarySlot(replication)
    : await createSlot(replication, session.config);
  return await beginTransaction(connection, exported);
}

/** A request that cannot be served fails, and the stream continues. Any other error is rethrown. */
function failRequests(
  session: Session,
  scope: SnapshotScope,
  position: Position | null,
  error: unknown,
): SourceBatch {
  const lacksSlot = error instanceof RetriableError && error.cause instanceof PostgresError &&
    error.cause.code === NO_FREE_SLOT;
  // The next catalog check repeats an automatic snapshot.
  const isPostponed = scope.isAutomatic && error instanceof RetriableError;
  if (scope.isFull || position === null) throw error;
  if (!(lacksSlot || isPostponed || error instanceof FatalError)) throw error;
  const message = error.message +
    (lacksSlot ? ". A snapshot needs a temporary slot; raise max_replication_slots" : "");
  session.context.logger.warn("failed to take a snapshot", { error: message });
  return { ...session.takeBatch(position), completedSnapshots: scope.results(message) };
}

/** After an offset reset, the slot still has the deletes of rows that earlier records contain. */
async function* streamDeletes(
  session: Session,
  scope: SnapshotScope,
  slot: Slot,
  untilLsn: bigint,
): AsyncGenerator<SourceBatch> {
  const start = { ...positionAt(slot.confirmedLsn), isSnapshotPending: true };
  try {
    // Without an offset, a restart repeats this instead of streaming the other changes too.
    for await (
      const batch of streamChanges(session, start, { untilLsn, scope, isDeletesOnly: true })
    ) {
      yield { records: batch.records, offsets: batch.offsets.slice(0, -1) };
    }
  } catch (error) {
    // The purpose of the reset may be to pass a change that cannot be decoded.
    if (!(error instanceof FatalError)) throw error;
    session.context.logger.warn("failed to read the deletes in the slot", { error: error.message });
    session.ledger.addGapToAll(CHANGES_LOST);
  }
}

/** Returns the position from which to stream. */
export async function* takeSnapshot(
  session: Session,
  scope: SnapshotScope,
  slot: Slot | null,
  start: Position | null,
): AsyncGenerator<SourceBatch, Position> {
  const { database, config, catalog, context, ledger } = session;
  await using connection = await database.connectReader("snapshot");
  let point: SnapshotPoint;
  try {
    point = await begin(session, connection, slot !== null || start !== null);
  } catch (error) {
    yield failRequests(session, scope, start, error);
    return start!;
  }
  session.snapshotStep = "waiting for the stream to reach it";
  const reading = await readCatalog(session, connection);
  await ledger.update(reading);
  let position = positionAt(point.lsn);
  // The tables are not locked yet: the stream's catalog queries would wait behind a migration that waits for the locks.
  if (start !== null) {
    position = yield* streamChanges(session, start, {
      untilLsn: point.lsn,
      scope,
      isDeletesOnly: false,
    });
  } else if (slot !== null) yield* streamDeletes(session, scope, slot, point.lsn);
  let snapshot: Snapshot | null = null;
  try {
    using _watch = scope.isAutomatic ? await yieldToMigrations(session, connection) : null;
    snapshot = await Snapshot.prepare(session, connection, point, scope, reading.shapes);
    position = yield* snapshot.read(position);
  } catch (error) {
    if (snapshot !== null) {
      if (!scope.isAutomatic || !(error instanceof RetriableError)) throw error;
      // The rows that were sent have already advanced the offset.
      position = { ...position, lsn: point.lsn, partial: null };
    }
    await connection.close();
    yield failRequests(session, scope, position, error);
  }
  await findIdleSlot(catalog, config, context.clock);
  return position;
}
