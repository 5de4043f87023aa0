/** Replaces the content of a local log with the state that the store has. */
import { endTxnMarkerBatch } from "../../protocol/records/end_txn_marker.ts";
import { BatchView } from "../../protocol/records/batch.ts";
import { KafkaError } from "../../protocol/errors.ts";
import type { PartitionLog } from "../log/log.ts";
import { staysLocal } from "../log/log_config.ts";
import { continuationOffset, type Entry, type Manifest } from "./manifest.ts";
import type { PartitionObjects } from "./partition_objects.ts";
import type { RemoteIo } from "./remote_io.ts";
import { isAbortedByRestore, restoreEditsOf } from "./restore_edits.ts";

export interface Rebuild {
  readonly log: PartitionLog;
  readonly manifest: Manifest;
  readonly objects: PartitionObjects;
  readonly io: Pick<RemoteIo, "readChunk" | "readFooter">;
  /** Empties the log at an offset, and lowers its checkpoints. */
  readonly truncateFully: (offset: number) => Promise<void>;
}

/**
 * Empties the log at the first object boundary at or after `offset`, with the leader epochs and
 * producer state that it had there. The earlier records stay in the store. The log is
 * modified within `exclusively`, after the last request.
 */
export async function restartFromStore(
  rebuild: Rebuild,
  offset: number,
  exclusively = (work: () => Promise<void>) => work(),
): Promise<void> {
  const { log, manifest, objects, io } = rebuild;
  const entry = await entryEndingAt(rebuild, Math.min(offset, manifest.endOffset));
  const footer = entry === undefined
    ? null
    : await io.readFooter(objects.prefix + entry.name, entry);
  requireInUse(log);
  const endOffset = entry?.nextOffset ?? continuationOffset(manifest);
  const startOffset = Math.min(Math.max(manifest.startOffset, log.logStartOffset), endOffset);
  await exclusively(async () => {
    await rebuild.truncateFully(startOffset);
    if (startOffset === endOffset) return;
    const snapshot = { offset: endOffset, entries: footer?.producers ?? [] };
    await log.restartAfterRemote(snapshot, manifest.epochs);
  });
}

async function entryEndingAt(
  { manifest, objects }: Rebuild,
  offset: number,
): Promise<Entry | undefined> {
  const page = manifest.pages.find(({ nextOffset }) => nextOffset >= offset);
  const entries = page === undefined ? manifest.entries : await objects.readPage(page);
  return entries.find(({ nextOffset }) => nextOffset >= offset);
}

/**
 * Rebuilds the log of a leader, which has no replica to copy from. A backed-up log is downloaded.
 * Transactions whose markers were not uploaded get new ones in `leaderEpoch`. The log is fsynced.
 */
export async function rebuildAsLeader(
  rebuild: Rebuild,
  leaderEpoch: number,
  nowMs: number,
): Promise<void> {
  const { log } = rebuild;
  if (staysLocal(log.config)) await download(rebuild);
  else await restartFromStore(rebuild, Infinity);
  await completeTransactions(rebuild, leaderEpoch, nowMs);
  await log.sync();
}

/**
 * Writes the markers of transactions that are open in the log, but start in the stored records.
 * Uploads end at the last stable offset, so their coordinators have completed them already.
 */
export async function completeTransactions(
  { log, manifest, objects, io }: Rebuild,
  leaderEpoch: number,
  nowMs: number,
): Promise<void> {
  // A local marker would take an offset of the source, which has the real one.
  if (log.config.isMirroring) return;
  const open = [...log.producerState.entries].filter(([, { currentTxnFirstOffset: first }]) =>
    first >= 0 && first < manifest.endOffset
  );
  if (open.length === 0) return;
  const last = manifest.entries.at(-1);
  const footer = last && await io.readFooter(objects.prefix + last.name, last);
  requireInUse(log);
  const { aborted } = restoreEditsOf(manifest);
  for (const [producerId, { epoch, coordinatorEpoch }] of open) {
    const committed = footer?.abortedProducers.includes(producerId) === false &&
      !isAbortedByRestore(aborted, producerId, manifest.endOffset - 1);
    const marker = { committed, coordinatorEpoch, timestamp: nowMs };
    log.appendAsLeader(endTxnMarkerBatch(marker, producerId, epoch), leaderEpoch, "coordinator");
  }
  log.flush(false);
  await log.sync();
}

async function download(rebuild: Rebuild): Promise<void> {
  const { log, manifest, objects, io } = rebuild;
  const endOffset = continuationOffset(manifest);
  await rebuild.truncateFully(manifest.startOffset);
  for await (const entry of objects.entries(manifest)) {
    for (const chunk of entry.chunks) {
      if (chunk.nextOffset <= manifest.startOffset) continue;
      const { batches } = await io.readChunk(objects.prefix + entry.name, chunk);
      requireInUse(log);
      // The start offset may be inside the first chunk.
      const { baseOffset } = new BatchView(batches);
      if (log.size === 0 && baseOffset < log.logEndOffset) await rebuild.truncateFully(baseOffset);
      log.purges.record(endOffset); // The store does not record what was purged.
      log.appendAssigned(batches);
      log.flush(false);
    }
  }
  requireInUse(log);
  log.purges.record(endOffset);
  if (log.logEndOffset < endOffset) log.skipTo(endOffset);
  log.raiseHighWatermark(endOffset);
  log.raiseLogStart(manifest.startOffset);
}

function requireInUse(log: PartitionLog): void {
  if (!log.isInUse) throw new KafkaError("KAFKA_STORAGE_ERROR", `${log.name} has been closed`);
}
