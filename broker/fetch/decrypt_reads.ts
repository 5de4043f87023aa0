/** Decrypts the records of topics that are encrypted at rest, for consumers. */
import { CorruptBatchError } from "../../protocol/records/batch.ts";
import { codeOf, ErrorCode } from "../../protocol/errors.ts";
import { type BatchCipher, KEYLESS } from "../../storage/encryption/batch_cipher.ts";
import { DecryptedSlice } from "../../storage/encryption/decrypted_slice.ts";
import { UncachedError } from "../../storage/segment/nonblocking_read.ts";
import { DamagedReadError } from "../../storage/segment/segment_integrity.ts";
import type { PartitionRead } from "./read_partitions.ts";

/** The maximum size of the decrypted records in one response, unless a single batch is larger. */
const DECRYPTED_BYTES_MAX = 8 * 1024 * 1024;

/**
 * Returns the reads with their records decrypted. Partitions beyond the memory limit get no
 * records, and are read first next time. A partition that cannot be decrypted gets an error.
 * Returns a promise if records were evicted after the partitions were read.
 */
export function decryptReads(
  reads: readonly PartitionRead[],
  cipher: BatchCipher = KEYLESS,
): readonly PartitionRead[] | Promise<readonly PartitionRead[]> {
  const first = reads.find(({ info }) => info?.slice?.isEncrypted);
  if (first === undefined) return reads;
  return first.source!.log.newRead().run(() => decrypt(reads, cipher));
}

function decrypt(reads: readonly PartitionRead[], cipher: BatchCipher): PartitionRead[] {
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
      if (error instanceof UncachedError) throw error;
      const errorCode = errorCodeFor(read, error);
      return { ...read, info: null, source: null, errorCode };
    }
  });
}

/** Has the log verify a batch that failed to decrypt, which starts a repair if it is corrupt. */
function errorCodeFor({ source, info }: PartitionRead, error: unknown): number {
  if (error instanceof DamagedReadError) return ErrorCode.KAFKA_STORAGE_ERROR;
  try {
    source!.log.verify(info!.slice!);
  } catch (damage) {
    return codeOf(damage);
  }
  return error instanceof CorruptBatchError ? ErrorCode.CORRUPT_MESSAGE : codeOf(error);
}
