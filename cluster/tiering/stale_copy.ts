/**
 * The copy of a compacted log is replaced only periodically, so it can have records that compaction
 * has removed. Once the policy changes, it must be replaced before any segment is evicted.
 */
import type { PartitionLog } from "../../storage/log/log.ts";
import type { LogManager } from "../../storage/manager/log_manager.ts";
import type { Manifest } from "../../storage/remote/manifest.ts";

/** The cleaner checkpoint retains this offset after the policy has changed. */
export function cleanedOffsetOf({ directories }: LogManager, log: PartitionLog): number {
  return directories.find(({ logs }) => logs.has(log))?.cleanedOffset(log) ?? 0;
}

/**
 * Returns the offset below which this replica's segments may differ from the copy: 0 if none does,
 * and Infinity if the copy is not final. A gap in the log is no evidence, because it may be a loss.
 */
export function staleEnd(logs: LogManager, log: PartitionLog, manifest: Manifest): number {
  const { rewrite } = manifest;
  const startOffset = Math.max(log.logStartOffset, log.localStartOffset);
  if (manifest.endOffset <= startOffset) return 0;
  const cleanedOffset = cleanedOffsetOf(logs, log);
  if (rewrite.isFinal) {
    return cleanedOffset > Math.max(startOffset, rewrite.cleanedOffset) ? cleanedOffset : 0;
  }
  const wasCompacted = rewrite.isFinal === false ||
    Math.max(cleanedOffset, rewrite.cleanedOffset) > startOffset;
  return wasCompacted ? Infinity : 0;
}
