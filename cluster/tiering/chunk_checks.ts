/** Verifies cached chunks as they are read, because the scrubber does not cover them. */
import { crc32cAppend } from "../../lib/crypto/crc32c.ts";
import { CorruptBatchError } from "../../protocol/records/batch.ts";
import type { CacheSlot } from "../../storage/remote/chunk_cache.ts";

const scratch = new Uint8Array(128 * 1024);

/** Verifies the indexed blocks that overlap a range. Throws `CorruptBatchError` or `UncachedError`. */
export function verifyChunk(
  { file, index }: NonNullable<CacheSlot["content"]>,
  from: number,
  to: number,
): void {
  const { positions, checksums } = index;
  const first = Math.max(0, positions.findLastIndex((position) => position <= from));
  const lastEnd = positions.find((position) => position >= to) ?? file.size;
  file.requireCached(positions[first], lastEnd - positions[first]);
  for (let block = first; positions[block] < to; block++) {
    const end = positions[block + 1] ?? file.size;
    let checksum = 0;
    for (let at = positions[block]; at < end; at += scratch.length) {
      const count = file.readInto(scratch.subarray(0, end - at), at);
      checksum = crc32cAppend(checksum, scratch.subarray(0, count));
    }
    if (checksum === checksums[block]) continue;
    throw new CorruptBatchError(`${file.logPath} is corrupt after position ${positions[block]}`);
  }
}
