/** The files that can be derived from the metadata log's segments are never trusted at startup. */
import { type FileSystem, joinPath } from "../../lib/fs/files.ts";
import { tryReadFile } from "../../storage/checked_file.ts";
import {
  type EpochEntry,
  LEADER_EPOCH_CHECKPOINT,
  leaderEpochBytes,
  PARTITION_METADATA,
} from "../../storage/text_formats.ts";
import { DERIVED_NAME, namesIn } from "./quarantine.ts";

/** The topic id of the metadata log (`Uuid.METADATA_TOPIC_ID`). */
export const METADATA_TOPIC_ID = "AAAAAAAAAAAAAAAAAAAAAQ";

export function isPartitionMetadata(bytes: Uint8Array | null): boolean {
  return bytes !== null &&
    new TextDecoder().decode(bytes).trim() === `version: 0\ntopic_id: ${METADATA_TOPIC_ID}`;
}

/**
 * Removes the files that are unreadable or disagree with the segments. Loading the log then creates
 * them again, and rebuilds all indexes.
 */
export function removeInvalidDerivedFiles(
  files: FileSystem,
  directory: string,
  epochs: readonly EpochEntry[],
): void {
  const isValid = (name: string, bytes: Uint8Array | null): boolean => {
    if (name === PARTITION_METADATA) return isPartitionMetadata(bytes);
    if (name === LEADER_EPOCH_CHECKPOINT) {
      return bytes?.toHex() === leaderEpochBytes(epochs).toHex();
    }
    return bytes !== null;
  };
  for (const name of namesIn(files, directory).filter((name) => DERIVED_NAME.test(name))) {
    const path = joinPath(directory, name);
    if (!isValid(name, tryReadFile(files, path))) files.remove(path);
  }
}
