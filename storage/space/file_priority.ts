/** Decides which files get the last free blocks of a disk. */
import {
  CLEANER_CHECKPOINT,
  HIGH_WATERMARK_CHECKPOINT,
  RECOVERY_POINT_CHECKPOINT,
  TRAILER_PREFIX,
} from "../text_formats.ts";
import { CLUSTER_METADATA_TOPIC } from "../topic_partition.ts";

export type FilePriority =
  /** Needed to start a node and to delete a topic, so it may use all space. */
  | "essential"
  /** Records, which must leave space for essential files. */
  | "records"
  /** Startup rebuilds the file if it is missing, so it can stay in memory. */
  | "rebuildable"
  /** The writer retries later, so no space is released for it. */
  | "optional";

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

export function priorityOf(path: string): FilePriority {
  const name = nameOf(path);
  if (name.endsWith(".log")) return isInMetadataLog(path) ? "essential" : "records";
  if (/\.(index|timeindex|snapshot)$|^segments-\d+\.takhin\.deleted$/.test(name)) {
    return "rebuildable";
  }
  if (REBUILDABLE_CHECKPOINTS.includes(name)) return "rebuildable";
  if (/-checkpoint\.copy$|^scrub-cursor$/.test(name)) return "rebuildable";
  if (name.endsWith(".checkpoint.part")) return "records";
  return /\.cleaned$|\.log\.|index\.tmp$|^damaged-|\.takhin-backup$/.test(name)
    ? "optional"
    : "essential";
}
