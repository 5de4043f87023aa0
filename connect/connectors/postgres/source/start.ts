/** Decides where a run starts, and fails if changes after the stored offset are unavailable. */
import { resetCommands } from "../../../data/restore.ts";
import { TaskProblemError } from "../../../data/task_problem.ts";
import type { SourceBatch } from "../../../plugins/plugin.ts";
import { quoteLiteral } from "../sql.ts";
import { formatLsn } from "./database/lsn.ts";
import { dropSlot, findIdleSlot, type Slot } from "./database/slot.ts";
import { type Position, sourcePartition } from "./offset.ts";
import { findDivergence, readServerWal } from "./restore_check.ts";
import type { Session } from "./session.ts";
import { CHANGES_LOST } from "./tables/migrations.ts";
import { readCatalog } from "./tables/table_ledger.ts";
import { parseIdentity, withGap } from "./wal_identity.ts";

/** Where a run starts. If there is a position, there is a slot that has every later change. */
export interface Start {
  readonly slot: Slot | null;
  readonly position: Position | null;
}

/** Returns why the slot cannot deliver all changes after the stored position, or null if it can. */
function findGap(slot: Slot | null, stored: Position | null): string | null {
  if (slot?.isInvalidated) return "was invalidated by the server, and must be dropped";
  if (stored === null) return null;
  if (slot === null) return "does not exist";
  if (slot.confirmedLsn <= stored.lsn) return null;
  return `is at ${formatLsn(slot.confirmedLsn)}, ahead of the stored offset ${
    formatLsn(stored.lsn)
  }`;
}

function gapError(
  { config, context }: Session,
  slot: Slot | null,
  code: string,
  problem: string,
): TaskProblemError {
  const drop = !slot?.isInvalidated
    ? ""
    : `run \`SELECT pg_drop_replication_slot(${quoteLiteral(config["slot.name"])})\`, then `;
  return new TaskProblemError({
    code,
    table: null,
    cause: `${problem}, so changes may have been lost in every captured table`,
    remedy:
      `To start again with a new snapshot, ${drop}stop the connector and reset its offsets: ` +
      resetCommands(context.connectorName),
  });
}

/** Sets `session.walIdentity`. It yields only to store a gap. */
export async function* findStart(
  session: Session,
  stored: Position | null,
): AsyncGenerator<SourceBatch, Start> {
  const { catalog, config, context } = session;
  const partition = sourcePartition(config["topic.prefix"]);
  const offset = stored && context.offset(partition);
  const identity = offset && parseIdentity(offset);
  const slot = await findIdleSlot(catalog, config, context.clock);
  const wal = await readServerWal(session, identity);
  const divergence = offset && await findDivergence(session, wal, slot, offset);
  const gap = findGap(slot, stored);
  session.walIdentity = { systemId: wal.systemId, timeline: wal.timeline, readMicros: 0n };
  if (divergence === null && identity !== null && identity.systemId !== wal.systemId) {
    context.logger.info("continuing after pg_upgrade");
    session.ledger.onUpgrade(await readCatalog(session, catalog));
    return { slot, position: { ...stored!, lsn: slot!.confirmedLsn } };
  }
  if (divergence === null && gap === null) {
    session.observeServerTime(identity?.readMicros ?? 0n);
    return { slot, position: stored };
  }
  const problem = divergence === null
    ? `the replication slot ${config["slot.name"]} ${gap}`
    : `the database was restored or replaced: ${divergence.cause}`;
  const trustsSlot = ["trust_slot", "trust_greater_lsn"].includes(
    config["offset.mismatch.strategy"],
  );
  if (trustsSlot && divergence === null && stored !== null && slot?.isInvalidated === false) {
    context.logger.warn("skipping changes, as offset.mismatch.strategy allows", { problem });
    session.ledger.addGapToAll(CHANGES_LOST);
    return { slot, position: { ...stored, lsn: slot.confirmedLsn, partial: null } };
  }
  if (divergence?.mustStore) {
    // The runtime commits the batches that precede a failure.
    yield { records: [], offsets: [{ partition, offset: withGap(offset!, divergence.cause) }] };
  }
  if (config["snapshot.mode"] === "when_needed") {
    context.logger.warn("taking a new snapshot, as snapshot.mode allows", { problem });
    if (slot !== null) await dropSlot(catalog, config);
    return { slot: null, position: null };
  }
  throw gapError(session, slot, divergence === null ? "slot_gap" : "database_restored", problem);
}
