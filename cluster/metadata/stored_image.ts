/** Reads the metadata image from a stopped node's directory without modifying it. */
import { type FileSystem, joinPath } from "../../lib/fs/files.ts";
import { segmentOffsets } from "../../raft/log/log_check.ts";
import { findStart } from "../../raft/log/log_start.ts";
import { committedBatch } from "../../raft/raft_listener.ts";
import { batchesInFile } from "../../storage/segment/batches_in_file.ts";
import { LOG_SUFFIX, offsetFileName } from "../../storage/segment/file_names.ts";
import type { MetadataImage } from "../image/metadata_image.ts";
import { MetadataLoader } from "./metadata_loader.ts";

/**
 * Replays the latest snapshot and the log after it. Treats every record as committed, as it is for
 * a single voter. Throws `MalformedFileError` if records are missing or corrupt.
 */
export function readStoredImage(files: FileSystem, metadataLog: string): MetadataImage {
  const loader = new MetadataLoader();
  const { snapshot } = findStart(files, metadataLog);
  if (snapshot !== null) loader.handleSnapshot(snapshot.id, snapshot.values);
  const start = snapshot?.id.endOffset ?? 0;
  for (const baseOffset of segmentOffsets(files, metadataLog)) {
    const path = joinPath(metadataLog, offsetFileName(baseOffset, LOG_SUFFIX));
    for (const { batch } of batchesInFile(files, path)) {
      if (batch.isControl || batch.baseOffset < start) continue;
      loader.handleCommit(committedBatch(batch));
    }
  }
  return loader.image;
}
