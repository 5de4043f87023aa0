/**
 * Rewrites a segment with only its valid batches. The result is swapped in like a compacted
 * segment, so a crash leaves either the old or the new one.
 */
import type { FileSystem } from "../../lib/fs/files.ts";
import { CleanedSegment } from "../cleaner/cleaned_segment.ts";
import { DEFAULT_LOG_CONFIG } from "../log/log_config.ts";
import { CLEANED_SUFFIX, segmentPaths, SWAP_SUFFIX } from "../segment/file_names.ts";
import type { DamagedRange } from "../segment/segment_integrity.ts";
import { scanBatches } from "../segment/segment_scan.ts";
import type { AbortedTransaction } from "../segment/transaction_index.ts";

/** The size of the copy buffer. */
export const COPY_BYTES = 1024 * 1024;

export interface SegmentRewrite {
  /** The partition directory. */
  readonly directory: string;
  readonly baseOffset: number;
  /** In ascending order. */
  readonly omitted: readonly DamagedRange[];
  /** The entries of the new transaction index. */
  readonly transactions: readonly AbortedTransaction[];
  readonly nowMs: number;
  /** Called for each batch. May throw to abort. */
  readonly onBatch: () => void;
}

/** Rewrites a segment without the given ranges, and fsyncs it. */
export function rewriteSegment(files: FileSystem, segment: SegmentRewrite): void {
  const { directory, baseOffset, omitted, transactions, nowMs, onBatch } = segment;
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
    for (const [i, from] of [0, ...omitted.map(({ end }) => end)].entries()) {
      const to = omitted.at(i)?.position ?? source.size();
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
