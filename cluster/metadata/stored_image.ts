/** Reads the metadata image from a stopped node's directory without modifying it. */
import { type FileSystem, parentPath } from "../../lib/fs/files.ts";
import { LogInspection } from "../../raft/log/log_start.ts";
import { committedBatch } from "../../raft/raft_listener.ts";
import { readMetaProperties } from "../../storage/manager/meta_properties.ts";
import type { MetadataImage } from "../image/metadata_image.ts";
import { MetadataLoader } from "./metadata_loader.ts";

/**
 * Replays the latest snapshot and the log after it. Treats every record as committed, as it is for
 * a single voter. Throws `MalformedFileError` if records are missing or corrupt.
 */
export function readStoredImage(files: FileSystem, metadataLog: string): MetadataImage {
  const directoryId = readMetaProperties(files, parentPath(metadataLog))?.directoryId ?? "";
  const found = new LogInspection({ files, directory: metadataLog, directoryId });
  found.requireComplete();
  return intactImage(found);
}

/** Replays the records up to the first missing one. */
export function intactImage(found: LogInspection): MetadataImage {
  const loader = new MetadataLoader();
  if (found.snapshot !== null) loader.handleSnapshot(found.snapshot.id, found.snapshot.values);
  for (const batch of found.batches()) {
    if (!batch.isControl) loader.handleCommit(committedBatch(batch));
  }
  return loader.image;
}
