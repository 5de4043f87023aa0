/** What clients get of an encrypted part of a log: its batches as they were sent, in memory. */
import { CorruptBatchError } from "../../protocol/records/batch.ts";
import { LogSlice } from "../log/log_slice.ts";
import { scanBatches } from "../segment/segment_scan.ts";
import type { BatchCipher } from "./batch_cipher.ts";
import { MissingKeyError } from "./missing_key.ts";

/** So much is read at once, in bytes: little enough to stay in the processor's cache. */
const STORED_BYTES = 256 * 1024;

export class OpenedSlice extends LogSlice {
  private constructor(
    { segment, position, continues }: LogSlice,
    private readonly bytes: Uint8Array,
  ) {
    super(segment, position, bytes.length, continues, () => {});
  }

  /**
   * Decrypts whole batches, as many as `bytesMax` has room for, but one at least; null where the log was cut
   * meanwhile. Throws `MissingKeyError` or `CorruptBatchError` where the first one cannot be read.
   */
  static of(slice: LogSlice, cipher: BatchCipher, bytesMax: number): OpenedSlice | null {
    const stored = {
      size: slice.byteLength,
      readInto: (target: Uint8Array, from: number) => slice.copyTo(target, from),
    };
    let bytes: Uint8Array | null = null;
    let end = 0;
    try {
      for (const { batch } of scanBatches(stored, 0, STORED_BYTES)) {
        bytes ??= new Uint8Array(Math.min(slice.byteLength, Math.max(bytesMax, batch.size)));
        if (end + batch.size > bytes.length) break;
        end = cipher.open(batch, bytes, end);
      }
    } catch (error) {
      const isTold = error instanceof MissingKeyError || error instanceof CorruptBatchError;
      // What comes before is right: the reader has it first.
      if (!isTold || end === 0) throw error;
    }
    return bytes === null ? null : new OpenedSlice(slice, bytes.subarray(0, end));
  }

  override copyTo(target: Uint8Array, from: number): number {
    const part = this.bytes.subarray(from, from + target.length);
    target.set(part);
    return part.length;
  }

  /** None of it lies in a file. */
  override sendTo(): number {
    return 0;
  }
}
