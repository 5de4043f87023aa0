/** Leaves evidence of partition directories that were deleted while their logs were open. */
import { type FileSystem, joinPath, parentPath } from "../../lib/fs/files.ts";
import type { PartitionLog } from "../log/log.ts";
import { UNVERIFIED_MARKER } from "../log/remote_markers.ts";
import { writeExpectedEnd } from "../recovery/expected_end.ts";
import { writePartitionMetadata } from "../text_formats.ts";
import { META_PROPERTIES } from "./meta_properties.ts";

/** The checkpoints lag behind, so the next start would not know of the last records otherwise. */
export function recordVanishedLogs(files: FileSystem, logs: Iterable<PartitionLog>): void {
  for (const { directory, topicId, logEndOffset, config } of logs) {
    if (logEndOffset === 0 || files.exists(directory)) continue;
    // An unmounted disk leaves an empty mount point, to which nothing must be written.
    if (!files.exists(joinPath(parentPath(directory), META_PROPERTIES.name))) return;
    files.createDirectory(directory);
    writeExpectedEnd(files, directory, logEndOffset);
    if (config.remote) files.writeFile(joinPath(directory, UNVERIFIED_MARKER), new Uint8Array(0));
    writePartitionMetadata(files, directory, topicId);
  }
}
