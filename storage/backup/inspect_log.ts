/** Reading a segment of a snapshot from end to end: its checksum, its records, and what is wrong. */
import { crc32cAppend } from "../../lib/crypto/crc32c.ts";
import type { FileHandle, FileSystem } from "../../lib/fs/files.ts";
import { checkBatches, describeFault } from "../recovery/batch_check.ts";
import type { BatchBytes } from "../segment/segment_scan.ts";

/** How much is read at once where batches do not count, in bytes. */
const READ_BYTES = 1024 * 1024;

/** Which offsets a segment may hold: from its base offset on, and none at or beyond the end. */
export interface OffsetBounds {
  readonly baseOffset: number;
  readonly endOffset: number;
}

export interface InspectedLog {
  readonly length: number;
  readonly crc32c: string;
  /** Records of all batches but control batches. */
  readonly records: number;
  /** The largest producer id of a batch, or -1. */
  readonly producerIdMax: number;
  readonly problems: readonly string[];
}

/** An open file that is read from front to back, and the checksum of what was read of it. */
class ChecksummedFile implements BatchBytes {
  readonly size: number;
  private crc = 0;
  /** Up to where the checksum reaches: what is read again counts once. */
  private summedTo = 0;

  constructor(private readonly file: FileHandle) {
    this.size = file.size();
  }

  readInto(target: Uint8Array, position: number): number {
    const read = this.file.readAt(target, position);
    if (position <= this.summedTo && position + read > this.summedTo) {
      this.crc = crc32cAppend(this.crc, target.subarray(this.summedTo - position, read));
      this.summedTo = position + read;
    }
    return read;
  }

  /** The checksum of the whole file. */
  checksum(): string {
    const buffer = new Uint8Array(READ_BYTES);
    while (this.summedTo < this.size && this.readInto(buffer, this.summedTo) > 0);
    return this.crc.toString(16).padStart(8, "0");
  }
}

/** Inspects a segment's log file. Nothing of it is unpacked: a batch's own checksum covers it. */
export function inspectLog(files: FileSystem, path: string, bounds: OffsetBounds): InspectedLog {
  const handle = files.openRead(path);
  try {
    const file = new ChecksummedFile(handle);
    return { length: file.size, ...inspectBatches(file, bounds), crc32c: file.checksum() };
  } finally {
    handle.close();
  }
}

/** Checks all batches; behind one that is wrong it goes on where the next one must be. */
function inspectBatches(file: BatchBytes, { baseOffset, endOffset }: OffsetBounds) {
  const problems: string[] = [];
  let records = 0;
  let producerIdMax = -1;
  let position: number | null = 0;
  let nextOffset = baseOffset;
  while (position !== null) {
    const start = { position, nextOffset, offsetLimit: endOffset };
    const checked = checkBatches(file, start, (batch) => {
      if (!batch.isControl) records += batch.recordCount;
      producerIdMax = Math.max(producerIdMax, batch.producerId);
    });
    const { fault } = checked;
    if (fault === null) break;
    problems.push(`the batch at byte ${fault.position} ${describeFault(fault.kind)}`);
    position = fault.end;
    nextOffset = checked.nextOffset;
  }
  return { problems, records, producerIdMax };
}

/** The checksum of a file that holds no batches. */
export function checksumOf(files: FileSystem, path: string): string {
  const handle = files.openRead(path);
  try {
    return new ChecksummedFile(handle).checksum();
  } finally {
    handle.close();
  }
}
