/** Preserves the segments of a log that is about to be emptied. */
import { joinPath, parentPath } from "../../lib/fs/files.ts";
import type { PartitionLog } from "../log/log.ts";
import type { LogEnvironment } from "../log/log_environment.ts";
import { LOG_SUFFIX, offsetFileName } from "../segment/file_names.ts";
import { writePartitionMetadata } from "../text_formats.ts";
import { uniqueDirectoryName } from "../topic_partition.ts";

/** Hard-links the log files into a new stray directory, and returns its name. */
export function linkAsStray(log: PartitionLog, { files, random }: LogEnvironment): string {
  const name = uniqueDirectoryName(log.name, "stray", random);
  const path = joinPath(parentPath(log.directory), name);
  files.createDirectory(path);
  writePartitionMetadata(files, path, log.topicId);
  for (const { logPath, baseOffset } of [...log.segments.closed, log.segments.active]) {
    files.link(logPath, joinPath(path, offsetFileName(baseOffset, LOG_SUFFIX)));
  }
  return name;
}
