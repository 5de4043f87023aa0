/** Decides which files get the last free blocks of a disk. */
import { FILE_KINDS, type FilePriority, globPattern } from "../file_kinds.ts";
import {
  CLEANER_CHECKPOINT,
  HIGH_WATERMARK_CHECKPOINT,
  RECOVERY_POINT_CHECKPOINT,
  TRAILER_PREFIX,
} from "../text_formats.ts";
import { CLUSTER_METADATA_TOPIC } from "../topic_partition.ts";

export type { FilePriority };

/** The most valuable one is last: without recovery points, a crash causes a scan of all logs. */
export const REBUILDABLE_CHECKPOINTS: readonly string[] = [
  CLEANER_CHECKPOINT,
  HIGH_WATERMARK_CHECKPOINT,
  RECOVERY_POINT_CHECKPOINT,
];

const EMPTY_CHECKPOINT_BYTES_MAX = 128;

/** Whether an offset checkpoint lists no partition, which means the same as a missing file. */
export function isEmptyCheckpoint(content: Uint8Array): boolean {
  if (content.length > EMPTY_CHECKPOINT_BYTES_MAX) return false;
  const entries = new TextDecoder().decode(content).trimEnd().split("\n").slice(2);
  return entries.every((entry) => entry.startsWith(TRAILER_PREFIX));
}

export function nameOf(path: string): string {
  return path.slice(path.lastIndexOf("/") + 1);
}

export function isInMetadataLog(path: string): boolean {
  return path.includes(`/${CLUSTER_METADATA_TOPIC}-0/`);
}

function namesWith(priority: FilePriority): RegExp {
  const names = Object.values(FILE_KINDS).flatMap((kind) => Object.entries(kind.names));
  return globPattern(names.filter(([, each]) => each === priority).map(([glob]) => glob));
}

const REBUILDABLE = namesWith("rebuildable");
const RECORDS = namesWith("records");
const OPTIONAL = namesWith("optional");

/** Unlike `kindOf`, this is on the write path, so it tests one expression per priority. */
export function priorityOf(path: string): FilePriority {
  if (path.endsWith(".log")) {
    return (isInMetadataLog(path) ? FILE_KINDS.metadataSegment : FILE_KINDS.segment).names["*.log"];
  }
  const name = nameOf(path);
  if (REBUILDABLE.test(name)) return "rebuildable";
  if (RECORDS.test(name)) return "records";
  return OPTIONAL.test(name) ? "optional" : "essential";
}
