/** What is held of a partition, cut to the offsets that a snapshot takes and listed for its manifest. */
import type { FileSystem } from "../../lib/fs/files.ts";
import { readTransactionIndex, transactionIndexBytes } from "../segment/transaction_index.ts";
import { batchesInFile } from "../segment/batches_in_file.ts";
import { copyBytes, syncFile } from "./copy_file.ts";
import { checksumOf, inspectLog } from "./inspect_log.ts";
import type { SnapshotFile } from "./manifest.ts";
import type { HeldFile, PinnedPartition } from "./pinned_partition.ts";

/** The log itself is damaged: there can be no snapshot of it. */
export class DamagedPartitionError extends Error {
  override name = "DamagedPartitionError";
}

/** What a partition comes to in the snapshot. */
export interface CutFiles {
  readonly files: readonly SnapshotFile[];
  readonly records: number;
  /** How much is the broker's own files, and how much was copied, in bytes. */
  readonly linkedBytes: number;
  readonly copiedBytes: number;
}

/**
 * Keeps what the log has from `startOffset` on and below `endOffset`, to which the partition must
 * reach. All of it is on the device afterwards. Throws `DamagedPartitionError`.
 */
export function cutPartition(
  files: FileSystem,
  partition: PinnedPartition,
  startOffset: number,
  endOffset: number,
): CutFiles {
  return new PartitionCut(files, partition, endOffset).from(startOffset);
}

class PartitionCut {
  private readonly listed: SnapshotFile[] = [];
  private records = 0;
  private linkedBytes = 0;
  private copiedBytes = 0;

  constructor(
    private readonly files: FileSystem,
    private readonly partition: PinnedPartition,
    private readonly endOffset: number,
  ) {}

  from(startOffset: number): CutFiles {
    const { logs } = this.partition;
    const nextBase = logs.map((_, i) => logs[i + 1]?.found.baseOffset ?? Infinity);
    const isWanted = (i: number) =>
      startOffset < this.endOffset && logs[i].found.baseOffset < this.endOffset &&
      nextBase[i] > startOffset;
    const first = logs.find((_, i) => isWanted(i));
    if (first !== undefined && first.found.baseOffset > startOffset) {
      const { baseOffset } = first.found;
      throw new DamagedPartitionError(
        `${this.partition.name} has no segment for offset ${startOffset}, where it begins, but ` +
          `only from ${baseOffset} on`,
      );
    }
    this.partition.release((held) => isWanted(logs.indexOf(held)));
    logs.forEach((log, i) => {
      if (isWanted(i)) this.take(log, nextBase[i]);
    });
    const { listed, records, linkedBytes, copiedBytes } = this;
    return { files: listed, records, linkedBytes, copiedBytes };
  }

  /** Takes a segment, which the one that begins at `nextBase` follows. */
  private take(log: HeldFile, nextBase: number): void {
    const { files, partition } = this;
    // A segment that another one follows is not written any more.
    const isWhole = nextBase <= this.endOffset;
    if (!isWhole) this.cut(log);
    const isCopy = !isWhole || !log.isLinked;
    if (isCopy) files.setModified(log.path, log.found.modifiedMs);
    syncFile(files, log.path);
    const { name, baseOffset } = log.found;
    const endOffset = Math.min(nextBase, this.endOffset);
    const { length, crc32c, records, problems } = inspectLog(files, log.path, {
      baseOffset,
      endOffset,
    });
    if (problems.length > 0) {
      throw new DamagedPartitionError(
        `${partition.name}/${name} is damaged: ${problems.join("; ")}`,
      );
    }
    this.listed.push({ name, length, crc32c });
    this.records += records;
    if (isCopy) this.copiedBytes += length;
    else this.linkedBytes += length;
    this.takeTransactionIndex(log);
  }

  /** Makes a file of its own of a segment, with the batches that end below the cut. */
  private cut({ path, isLinked }: HeldFile): void {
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

  /** Takes the aborted transactions of a segment that have their end below the cut. */
  private takeTransactionIndex(log: HeldFile): void {
    const { files, partition, endOffset } = this;
    const held = partition.transactionIndexOf(log);
    if (held === undefined) return;
    const entries = readTransactionIndex(files, held.path)
      .filter(({ lastOffset }) => lastOffset < endOffset);
    // The file may be the broker's own: what is written takes its place.
    const bytes = transactionIndexBytes(entries);
    files.writeFileAtomic(held.path, bytes, true);
    this.listed.push({
      name: held.found.name,
      length: bytes.length,
      crc32c: checksumOf(files, held.path),
    });
  }
}
