/**
 * Trims a partition's pinned files to the snapshot's offset range, and lists them for the manifest.
 */
import type { FileSystem } from "../../lib/fs/files.ts";
import { readTransactionIndex, transactionIndexBytes } from "../segment/transaction_index.ts";
import { batchesInFile } from "../segment/batches_in_file.ts";
import { copyBytes, syncFile } from "./copy_file.ts";
import { computeChecksum, inspectSegmentFile } from "./inspect_segment_file.ts";
import type { SnapshotFile } from "./manifest.ts";
import type { PinnedFile, PinnedPartition } from "./pinned_partition.ts";

/** The source log is corrupt, so it cannot be included in a snapshot. */
export class CorruptPartitionError extends Error {
  override name = "CorruptPartitionError";
}

/** A partition's files and totals in the snapshot. */
export interface TrimmedPartition {
  readonly files: readonly SnapshotFile[];
  readonly records: number;
  /** How many bytes were hard-linked and how many were copied. */
  readonly linkedBytes: number;
  readonly copiedBytes: number;
}

/**
 * Keeps the offsets in `[startOffset, endOffset)`, which the pinned files must cover, and fsyncs
 * the result. Throws `CorruptPartitionError`.
 */
export function trimPartition(
  files: FileSystem,
  partition: PinnedPartition,
  startOffset: number,
  endOffset: number,
): TrimmedPartition {
  return new PartitionTrimmer(files, partition, endOffset).from(startOffset);
}

class PartitionTrimmer {
  private readonly listed: SnapshotFile[] = [];
  private records = 0;
  private linkedBytes = 0;
  private copiedBytes = 0;

  constructor(
    private readonly files: FileSystem,
    private readonly partition: PinnedPartition,
    private readonly endOffset: number,
  ) {}

  from(startOffset: number): TrimmedPartition {
    const { logs } = this.partition;
    const nextBase = logs.map((_, i) => logs[i + 1]?.found.baseOffset ?? Infinity);
    const isIncluded = (i: number) =>
      startOffset < this.endOffset && logs[i].found.baseOffset < this.endOffset &&
      nextBase[i] > startOffset;
    const first = logs.find((_, i) => isIncluded(i));
    if (first !== undefined && first.found.baseOffset > startOffset) {
      const { baseOffset } = first.found;
      throw new CorruptPartitionError(
        `${this.partition.name} has no segment for its log start offset ${startOffset}; the ` +
          `first segment starts at ${baseOffset}`,
      );
    }
    this.partition.release((pinned) => isIncluded(logs.indexOf(pinned)));
    logs.forEach((log, i) => {
      if (isIncluded(i)) this.addSegment(log, nextBase[i]);
    });
    const { listed, records, linkedBytes, copiedBytes } = this;
    return { files: listed, records, linkedBytes, copiedBytes };
  }

  /** Adds a segment to the snapshot. `nextBase` is the base offset of the next segment. */
  private addSegment(log: PinnedFile, nextBase: number): void {
    const { files, partition } = this;
    // A segment that has a successor is closed and no longer written.
    const isFullyIncluded = nextBase <= this.endOffset;
    if (!isFullyIncluded) this.truncate(log);
    const isCopy = !isFullyIncluded || !log.isLinked;
    if (isCopy) files.setModified(log.path, log.found.modifiedMs);
    syncFile(files, log.path);
    const { name, baseOffset } = log.found;
    const endOffset = Math.min(nextBase, this.endOffset);
    const { length, crc32c, records, problems } = inspectSegmentFile(files, log.path, {
      baseOffset,
      endOffset,
    });
    if (problems.length > 0) {
      throw new CorruptPartitionError(
        `${partition.name}/${name} is corrupt: ${problems.join("; ")}`,
      );
    }
    this.listed.push({ name, length, crc32c });
    this.records += records;
    if (isCopy) this.copiedBytes += length;
    else this.linkedBytes += length;
    this.addTransactionIndex(log);
  }

  /** Reduces a segment to the batches below the end offset. A hard link is replaced with a copy. */
  private truncate({ path, isLinked }: PinnedFile): void {
    const { files } = this;
    const length = this.lengthOf(path);
    if (isLinked) {
      const copy = `${path}.copy`;
      copyBytes(files, path, copy, 0, length);
      return files.rename(copy, path);
    }
    const file = files.openExisting(path);
    try {
      file.truncate(length);
    } finally {
      file.close();
    }
  }

  private lengthOf(path: string): number {
    let length = 0;
    for (const { batch, position } of batchesInFile(this.files, path)) {
      if (batch.lastOffset >= this.endOffset) break;
      length = position + batch.size;
    }
    return length;
  }

  /**
   * Adds the segment's transaction index, with only the transactions aborted below the end offset.
   */
  private addTransactionIndex(log: PinnedFile): void {
    const { files, partition, endOffset } = this;
    const pinned = partition.transactionIndexOf(log);
    if (pinned === undefined) return;
    const entries = readTransactionIndex(files, pinned.path)
      .filter(({ lastOffset }) => lastOffset < endOffset);
    // The file may be a hard link to the broker's, so replace it instead of writing to it.
    const bytes = transactionIndexBytes(entries);
    files.writeFileAtomic(pinned.path, bytes, true);
    this.listed.push({
      name: pinned.found.name,
      length: bytes.length,
      crc32c: computeChecksum(files, pinned.path),
    });
  }
}
