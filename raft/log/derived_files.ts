/** The files that can be derived from the metadata log's segments are never trusted at startup. */
import { type FileSystem, joinPath } from "../../lib/fs/files.ts";
import { crc32c } from "../../lib/crypto/crc32c.ts";
import { PRODUCER_SNAPSHOT_SUFFIX } from "../../storage/segment/file_names.ts";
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

/** A producer snapshot starts with a version, which is 1, and the CRC of the rest. */
const PRODUCER_HEADER_BYTES = 6;

/** Checks a derived file as far as that is possible without the segments. Null means unreadable. */
export function isWellFormed(name: string, bytes: Uint8Array | null): boolean {
  if (bytes === null) return false;
  const text = (): string => new TextDecoder().decode(bytes);
  if (name === PARTITION_METADATA) {
    return text().trim() === `version: 0\ntopic_id: ${METADATA_TOPIC_ID}`;
  }
  if (name === LEADER_EPOCH_CHECKPOINT) {
    const match = /^0\n(\d+)\n(?:\d+ \d+\n)*$/.exec(text());
    return bytes.length === 0 || Number(match?.[1]) === text().split(" ").length - 1;
  }
  if (!name.endsWith(PRODUCER_SNAPSHOT_SUFFIX)) return true;
  const view = new DataView(bytes.buffer, bytes.byteOffset);
  return bytes.length > PRODUCER_HEADER_BYTES && view.getInt16(0) === 1 &&
    view.getUint32(2) === crc32c(bytes, PRODUCER_HEADER_BYTES);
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
    if (name === LEADER_EPOCH_CHECKPOINT) {
      return bytes?.toHex() === leaderEpochBytes(epochs).toHex();
    }
    return isWellFormed(name, bytes);
  };
  for (const name of namesIn(files, directory).filter((name) => DERIVED_NAME.test(name))) {
    const path = joinPath(directory, name);
    if (!isValid(name, tryReadFile(files, path))) files.remove(path);
  }
}
