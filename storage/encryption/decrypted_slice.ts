/** A slice of an encrypted log that is decrypted in memory, to be sent to clients. */
import { CorruptBatchError } from "../../protocol/records/batch.ts";
import { LogSlice } from "../log/log_slice.ts";
import { scanBatches } from "../segment/segment_scan.ts";
import type { BatchCipher } from "./batch_cipher.ts";
import { MissingKeyError } from "./missing_key.ts";

/** The read size, which is small enough to stay in the CPU cache. */
const READ_BYTES = 256 * 1024;

export class DecryptedSlice extends LogSlice {
  private constructor(
    { segment, position, hasMore }: LogSlice,
    private readonly bytes: Uint8Array,
  ) {
    super(segment, position, bytes.length, hasMore, () => {});
  }

  /**
   * Decrypts as many complete batches as fit in `bytesMax`, but at least one. Returns null if the
   * log has since been truncated. Throws `MissingKeyError` or `CorruptBatchError` if the first
   * batch cannot be decrypted.
   */
  static of(slice: LogSlice, cipher: BatchCipher, bytesMax: number): DecryptedSlice | null {
    const stored = {
      size: slice.byteLength,
      readInto: (target: Uint8Array, from: number) => slice.copyTo(target, from),
    };
    let bytes: Uint8Array | null = null;
    let end = 0;
    try {
      for (const { batch } of scanBatches(stored, 0, READ_BYTES)) {
        bytes ??= new Uint8Array(Math.min(slice.byteLength, Math.max(bytesMax, batch.size)));
        if (end + batch.size > bytes.length) break;
        end = cipher.open(batch, bytes, end);
      }
    } catch (error) {
      const isDecryptionError = error instanceof MissingKeyError ||
        error instanceof CorruptBatchError;
      // Return the valid batches first. The next read will throw the error.
      if (!isDecryptionError || end === 0) throw error;
    }
    return bytes === null ? null : new DecryptedSlice(slice, bytes.subarray(0, end));
  }

  override copyTo(target: Uint8Array, from: number): number {
    const part = this.bytes.subarray(from, from + target.length);
    target.set(part);
    return part.length;
  }

  override subSlice(from: number, length: number): LogSlice {
    return new DecryptedSlice(this, this.bytes.subarray(from, from + length));
  }

  override isCached(): boolean {
    return true;
  }

  /** Decrypted bytes exist only in memory, so they cannot be sent from a file. */
  override sendTo(): number {
    return 0;
  }
}
