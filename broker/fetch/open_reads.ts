/** What consumers get of topics that are encrypted on disk. */
import { CorruptBatchError } from "../../protocol/records/batch.ts";
import { codeOf, ErrorCode } from "../../protocol/errors.ts";
import { type BatchCipher, KEYLESS } from "../../storage/encryption/batch_cipher.ts";
import { OpenedSlice } from "../../storage/encryption/opened_slice.ts";
import type { PartitionRead } from "./read_partitions.ts";

/** How much one answer holds decrypted in memory, in bytes, unless a single batch is larger. */
const OPENED_BYTES_MAX = 8 * 1024 * 1024;

/**
 * The same reads with records that anybody understands. Partitions for which there is no room come without
 * records, and first the next time. What cannot be decrypted is told as an error.
 */
export function openReads(
  reads: readonly PartitionRead[],
  cipher: BatchCipher = KEYLESS,
): readonly PartitionRead[] {
  if (!reads.some(({ info }) => info?.slice?.isSealed)) return reads;
  let left = OPENED_BYTES_MAX;
  return reads.map((read) => {
    const { info } = read;
    if (!info?.slice?.isSealed) return read;
    try {
      const slice = left > 0 ? OpenedSlice.of(info.slice, cipher, left) : null;
      left -= slice?.byteLength ?? 0;
      return { ...read, info: { ...info, slice } };
    } catch (error) {
      const errorCode = error instanceof CorruptBatchError
        ? ErrorCode.CORRUPT_MESSAGE
        : codeOf(error);
      return { ...read, info: null, source: null, errorCode };
    }
  });
}
