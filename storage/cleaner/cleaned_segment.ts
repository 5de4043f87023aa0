/** The output segment of compaction: the log and its indexes, written as `.cleaned` files. */
import type { FileSystem } from "../../lib/fs/files.ts";
import { BatchView } from "../../protocol/records/batch.ts";
import { OpenFiles } from "../segment/open_files.ts";
import { POSITION_MAX, Segment } from "../segment/segment.ts";
import { CLEANED_SUFFIX } from "../segment/file_names.ts";
import { TailCache } from "../segment/tail_cache.ts";
import { type AbortedTransaction, transactionIndexBytes } from "../segment/transaction_index.ts";

/**
 * The output is fsynced after this many bytes. More dirty pages could make the kernel throttle the
 * event loop's writes, and a larger fsync would delay those of the metadata log.
 */
export const UNSYNCED_BYTES_MAX = 8 * 1024 * 1024;

export interface CleanedSegmentOptions {
  readonly files: FileSystem;
  readonly nowMs: number;
  readonly directory: string;
  readonly baseOffset: number;
  readonly indexIntervalBytes: number;
  readonly segmentIndexBytes: number;
  /** The size of the write buffer. */
  readonly bufferBytes: number;
}

export class CleanedSegment {
  private readonly segment: Segment;
  private transactions: AbortedTransaction[] = [];
  private syncedSize = 0;

  constructor(private readonly options: CleanedSegmentOptions) {
    const { files, directory, baseOffset, bufferBytes } = options;
    this.segment = new Segment({
      files,
      openFiles: new OpenFiles(files, 1),
      tail: new TailCache(bufferBytes),
      directory,
      baseOffset,
      suffix: CLEANED_SUFFIX,
      indexIntervalBytes: options.indexIntervalBytes,
      indexBytesMax: options.segmentIndexBytes,
      rollJitterMs: 0,
      createdMs: options.nowMs,
    });
  }

  /** Creates the files. */
  create(): void {
    this.segment.create();
  }

  get size(): number {
    return this.segment.size;
  }

  append(bytes: Uint8Array): void {
    const { segment } = this;
    const batch = new BatchView(bytes);
    if (!segment.canHold(batch.lastOffset)) {
      throw new RangeError(
        `Offset ${batch.lastOffset} overflows the segment with base offset ${segment.baseOffset}`,
      );
    }
    if (segment.size > POSITION_MAX) {
      throw new RangeError(
        `Encryption has grown ${segment.logPath} beyond the largest position that an index ` +
          "can store",
      );
    }
    segment.indexBatch(batch, segment.size);
    segment.append(bytes);
    if (segment.size - segment.writtenSize >= this.options.bufferBytes) segment.flush();
    if (segment.size - this.syncedSize < UNSYNCED_BYTES_MAX) return;
    segment.syncNow();
    this.syncedSize = segment.size;
  }

  /** Adds aborted transactions to the index. They must be in marker order. */
  addTransactions(transactions: readonly AbortedTransaction[]): void {
    this.transactions.push(...transactions);
  }

  /** Fsyncs all files and sets their modification time to `modifiedMs`. */
  finish(modifiedMs: number): void {
    const { segment } = this;
    const { files } = this.options;
    segment.finalize();
    segment.close();
    const [, , , transactionIndex] = segment.paths;
    if (this.transactions.length > 0) {
      const file = files.openWrite(transactionIndex);
      try {
        file.writeAt(transactionIndexBytes(this.transactions), 0);
      } finally {
        file.close();
      }
    }
    for (const path of segment.paths) {
      if (!files.exists(path)) continue;
      const file = files.openExisting(path);
      try {
        file.sync();
      } finally {
        file.close();
      }
      files.setModified(path, modifiedMs);
    }
  }

  /** Closes and removes the files. */
  discard(): void {
    this.segment.close();
    for (const path of this.segment.paths) this.options.files.remove(path);
  }
}
