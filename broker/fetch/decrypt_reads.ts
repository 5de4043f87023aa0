/** Decrypts the records of topics that are encrypted at rest, for consumers. */
import { CorruptBatchError } from "../../protocol/records/batch.ts";
import { codeOf, ErrorCode } from "../../protocol/errors.ts";
import { type BatchCipher, KEYLESS } from "../../storage/encryption/batch_cipher.ts";
import { DecryptedSlice } from "../../storage/encryption/decrypted_slice.ts";
import type { PartitionRead } from "./read_partitions.ts";

/** The maximum size of the decrypted records in one response, unless a single batch is larger. */
const DECRYPTED_BYTES_MAX = 8 * 1024 * 1024;

/**
 * Returns the reads with their records decrypted. Partitions beyond the memory limit get no
 * records, and are read first next time. A partition that cannot be decrypted gets an error.
 */
export function decryptReads(
  reads: readonly PartitionRead[],
  cipher: BatchCipher = KEYLESS,
): readonly PartitionRead[] {
  if (!reads.some(({ info }) => info?.slice?.isEncrypted)) return reads;
  let remainingBytes = DECRYPTED_BYTES_MAX;
  return reads.map((read) => {
    const { info } = read;
    if (!info?.slice?.isEncrypted) return read;
    try {
      const slice = remainingBytes > 0
        ? DecryptedSlice.of(info.slice, cipher, remainingBytes)
        : null;
      remainingBytes -= slice?.byteLength ?? 0;
      return { ...read, info: { ...info, slice } };
    } catch (error) {
      const errorCode = error instanceof CorruptBatchError
        ? ErrorCode.CORRUPT_MESSAGE
        : codeOf(error);
      return { ...read, info: null, source: null, errorCode };
    }
  });
}
