/** Builds the metadata image from the metadata log of a stopped node. */
import type { MetadataImage } from "../../../cluster/image/metadata_image.ts";
import { MetadataLoader } from "../../../cluster/metadata/metadata_loader.ts";
import { joinPath, systemFiles } from "../../../lib/fs/files.ts";
import { batchesOf, readRecords } from "../../../protocol/records/read.ts";
import { listSnapshots, readSnapshot, snapshotPath } from "../../../raft/log/snapshot.ts";

export const METADATA_LOG_NAME = "__cluster_metadata-0";

/**
 * Replays the snapshot and log in a directory. Throws if a record is not a valid Kafka metadata
 * record.
 */
export function loadMetadataImage(directory: string): MetadataImage {
  const loader = new MetadataLoader();
  const snapshot = listSnapshots(systemFiles, directory).at(-1);
  if (snapshot !== undefined) {
    const { values } = readSnapshot(systemFiles, snapshotPath(directory, snapshot));
    loader.handleSnapshot(snapshot, values);
  }
  const logs = systemFiles.list(directory).filter(({ name }) => name.endsWith(".log"));
  for (const { name } of logs.sort((a, b) => a.name < b.name ? -1 : 1)) {
    for (const batch of batchesOf(systemFiles.readFile(joinPath(directory, name)))) {
      if (batch.isControl || batch.baseOffset < (snapshot?.endOffset ?? 0)) continue;
      loader.handleCommit({
        values: readRecords(batch).map(({ value }) => value!),
        baseOffset: batch.baseOffset,
        lastOffset: batch.lastOffset,
        epoch: batch.leaderEpoch,
        sizeBytes: batch.size,
        timestampMs: batch.maxTimestamp,
      });
    }
  }
  return loader.image;
}
