/** Continues an empty log after the records that are in the object store (KIP-405). */
import { joinPath } from "../../lib/fs/files.ts";
import { KafkaError } from "../../protocol/errors.ts";
import type { ProducerSnapshot } from "../producer/producer_snapshots.ts";
import { offsetFileName, PRODUCER_SNAPSHOT_SUFFIX } from "../segment/file_names.ts";
import { syncFile } from "../segment/sync_file.ts";
import type { EpochEntry } from "../text_formats.ts";
import type { OpenLogState } from "./open_log_state.ts";

/** Fsyncs the producer snapshot at `offset`, if there is one. */
export function syncSnapshot(
  { segments, environment }: OpenLogState,
  offset: number,
): Promise<void> {
  const name = offsetFileName(offset, PRODUCER_SNAPSHOT_SUFFIX);
  return syncFile(environment.files, joinPath(segments.directory, name));
}

/**
 * The producer snapshot and the leader epochs are fsynced before the log moves, because they could
 * not be recovered from its batches. Until it has moved, a restart discards them.
 */
export async function restartAfterRemote(
  parts: OpenLogState,
  snapshot: ProducerSnapshot,
  epochs: readonly EpochEntry[],
): Promise<void> {
  const { segments, producerState, leaderEpochs, offsets, syncs, environment: { files } } = parts;
  const { logStartOffset } = offsets;
  try {
    producerState.restore(snapshot);
    producerState.takeSnapshot();
    leaderEpochs.prepend(epochs.filter(({ startOffset }) => startOffset < snapshot.offset));
    leaderEpochs.truncateFromStart(logStartOffset);
    await syncSnapshot(parts, snapshot.offset);
    await files.syncDirectoryInBackground(segments.directory);
    await syncs.leaderEpochs();
    if (!parts.isInUse || !parts.isTiered) {
      throw new KafkaError("KAFKA_STORAGE_ERROR", "The log is closed or no longer tiered");
    }
    segments.restartAt(snapshot.offset);
  } catch (error) {
    leaderEpochs.truncateFromEnd(0);
    if (parts.isInUse) producerState.restartAt(logStartOffset);
    throw error;
  }
  offsets.resetTo(snapshot.offset);
  offsets.extendStart(logStartOffset);
  parts.progress.recordTruncation(parts.extent);
  await syncs.syncActiveSegment();
}
