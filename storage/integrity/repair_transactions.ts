/** Rebuilds the transaction indexes and producer state of an open log by replaying its batches. */
import { joinPath } from "../../lib/fs/files.ts";
import type { PartitionLog } from "../log/log.ts";
import type { OpenLogState } from "../log/open_log_state.ts";
import { writeProducerSnapshot } from "../producer/producer_snapshot.ts";
import { ProducerState } from "../producer/producer_state.ts";
import { offsetFileName, PRODUCER_SNAPSHOT_SUFFIX } from "../segment/file_names.ts";
import type { Segment } from "../segment/segment.ts";
import type { AbortedTransaction } from "../segment/transaction_index.ts";
import { type Pause } from "../log/segment_reader.ts";

/** Stops at a damaged segment. Throws `JobAbortedError` if the log changes meanwhile. */
export async function repairTransactions(log: PartitionLog, pause: Pause): Promise<void> {
  const integrity = log.integrity!;
  const { staleProducersFrom } = integrity;
  const { parts } = integrity.readerOf(log.segments.active, pause);
  const { segments, environment: { files } } = parts;
  const staleBase = staleProducersFrom === null
    ? Infinity
    : segments.locate(staleProducersFrom).segment.baseOffset;
  const isRebuilt = (each: Segment) =>
    each.integrity.needsTransactions || each.baseOffset >= staleBase;
  const rebuilt = [...segments].filter(isRebuilt);
  if (rebuilt.length === 0) return;
  const producers = producersBefore(log, parts, rebuilt[0].baseOffset, staleBase < Infinity);
  const lastBase = staleBase < Infinity ? Infinity : rebuilt.at(-1)!.baseOffset;
  for (let offset = producers.endOffset;;) {
    const { segment } = segments.locate(offset);
    if (segment.integrity.isDamaged || segment.integrity.needsCopy) return;
    const reader = integrity.readerOf(segment, pause);
    const aborted: AbortedTransaction[] = [];
    for (let position = 0; position < segment.size;) {
      await reader.scanIntact(position, position = segment.size, (batch) => {
        const ended = batch.lastOffset < producers.endOffset ? null : producers.update(batch);
        if (ended?.isAborted) aborted.push(producers.abortedTransaction(ended));
        producers.commit(log.highWatermark);
      });
    }
    // Nothing is awaited from the last batch until the state is replaced, so no append is missed.
    reader.requireCurrent();
    if (isRebuilt(segment)) segment.transactionIndex.rewrite(aborted);
    segment.integrity.setNeedsTransactions(false);
    const { nextBaseOffset } = segments.locate(offset);
    if (staleBase < Infinity && nextBaseOffset === undefined) adoptProducers(parts, producers);
    else if (segment.baseOffset >= staleBase) {
      const name = offsetFileName(nextBaseOffset!, PRODUCER_SNAPSHOT_SUFFIX);
      writeProducerSnapshot(files, joinPath(log.directory, name), producers.snapshotEntries);
    }
    segment.markIndexesUnsynced();
    await segment.syncData();
    reader.requireCurrent();
    if (nextBaseOffset === undefined || nextBaseOffset > lastBase) return;
    offset = nextBaseOffset;
  }
}

/** Returns the producer state from which a replay reaches `offset`. */
function producersBefore(
  log: PartitionLog,
  { segments, environment }: OpenLogState,
  offset: number,
  needsAllProducers: boolean,
): ProducerState {
  const producers = new ProducerState(environment.files, log.directory, log.name);
  // A snapshot may list a transaction as open whose marker compaction has removed.
  const isCompacted = log.config.compact && offset < segments.contiguousFrom;
  const usesSnapshot = !isCompacted || needsAllProducers || log.isTiered;
  producers.loadBefore(usesSnapshot ? offset : 0, Math.min(log.logStartOffset, offset));
  return producers;
}

function adoptProducers(parts: OpenLogState, replayed: ProducerState): void {
  const { producerState, offsets: { logStartOffset, logEndOffset }, segments } = parts;
  if (parts.hasStaleProducers) return; // A truncation is rebuilding the state.
  // Reloading deletes the snapshots within the active segment, and restoring restarts the journal.
  producerState.reload(logStartOffset, segments.active.baseOffset, 0, Infinity);
  producerState.restore({ offset: logEndOffset, entries: [] });
  replayed.endOffset = logEndOffset;
  producerState.copyFrom(replayed);
  parts.integrity!.onProducersRebuilt();
}
