/**
 * Writing a segment anew without what is no whole batch of it. It takes the place of the old one as a
 * compacted segment does, so that a kill leaves the one or the other.
 */
import type { FileSystem } from "../../lib/fs/files.ts";
import { CleanedSegment } from "../cleaner/cleaned_segment.ts";
import { DEFAULT_LOG_CONFIG } from "../log/log_config.ts";
import { CLEANED_SUFFIX, segmentPaths, SWAP_SUFFIX } from "../segment/file_names.ts";
import { scanBatches } from "../segment/segment_scan.ts";
import type { AbortedTransaction } from "../segment/transaction_index.ts";

/** How much is copied at once, in bytes. */
export const COPY_BYTES = 1024 * 1024;

/** From where to where a segment has whole batches, in bytes. */
export interface KeptRange {
  readonly from: number;
  readonly to: number;
}

export interface KeptBatches {
  /** The partition's folder. */
  readonly directory: string;
  readonly baseOffset: number;
  readonly kept: readonly KeptRange[];
  /** What the new index of aborted transactions holds. */
  readonly transactions: readonly AbortedTransaction[];
  readonly nowMs: number;
  /** Called for each batch; throws where nobody wants it any more. */
  readonly onBatch: () => void;
}

/** Keeps these ranges of a segment and nothing else. All of it is on the device then. */
export function keepBatches(files: FileSystem, segment: KeptBatches): void {
  const { directory, baseOffset, kept, transactions, nowMs, onBatch } = segment;
  const current = segmentPaths(directory, baseOffset);
  const cleaned = new CleanedSegment({
    files,
    nowMs,
    directory,
    baseOffset,
    indexIntervalBytes: DEFAULT_LOG_CONFIG.indexIntervalBytes,
    segmentIndexBytes: DEFAULT_LOG_CONFIG.segmentIndexBytes,
    bufferBytes: COPY_BYTES,
  });
  const source = files.openRead(current[0]);
  try {
    cleaned.create();
    for (const { from, to } of kept) {
      const readInto = (target: Uint8Array, at: number) =>
        source.readAt(target.subarray(0, Math.max(0, to - at)), at);
      for (const { batch } of scanBatches({ size: to, readInto }, from)) {
        onBatch();
        cleaned.append(batch.bytes.subarray(batch.at, batch.end));
      }
    }
    cleaned.addTransactions(transactions);
    cleaned.finish(files.status(current[0])?.modifiedMs ?? nowMs);
  } catch (error) {
    cleaned.discard();
    throw error;
  } finally {
    source.close();
  }
  const swap = segmentPaths(directory, baseOffset, SWAP_SUFFIX);
  const written = segmentPaths(directory, baseOffset, CLEANED_SUFFIX);
  for (const [i, from] of written.entries()) if (files.exists(from)) files.rename(from, swap[i]);
  for (const [i, from] of swap.entries()) if (files.exists(from)) files.rename(from, current[i]);
}
