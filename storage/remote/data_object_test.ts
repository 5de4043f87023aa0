/** Tests the compression of chunks, whose buffers and zstd contexts are reused. */
import { concatenate } from "../../lib/bytes.ts";
import { crc32c } from "../../lib/crypto/crc32c.ts";
import { StoreError } from "../../lib/object_store/object_store.ts";
import { assert, assertEquals, assertThrows } from "../../lib/testing/assert.ts";
import { SeededRandom } from "../../lib/testing/seeded_random.ts";
import { CHUNK_BYTES, compressBatches, decodeChunk, encodeChunkHeader } from "./data_object.ts";

function roundTrip(bytes: Uint8Array, logBytes = bytes.length): Uint8Array {
  const stored = concatenate([encodeChunkHeader(true, []), compressBatches(bytes)!]);
  const sizes = { position: 0, storedBytes: stored.length, logBytes };
  const chunk = { ...sizes, nextOffset: 1, maxTimestamp: 0, crc32c: crc32c(stored) };
  return decodeChunk("a.data", chunk, stored).batches;
}

Deno.test("data object: chunks of any size are restored, also after an incompressible one", () => {
  for (const size of [100, CHUNK_BYTES + 1, 3 * CHUNK_BYTES, 1000]) {
    assertEquals(compressBatches(new SeededRandom(size).bytes(10_000)), null);
    const bytes = new Uint8Array(size).fill(1, size >> 1);
    const restored = roundTrip(bytes);
    assert(restored.length === size && crc32c(restored) === crc32c(bytes), `${size} bytes`);
  }
});

Deno.test("data object: a chunk that is shorter than its manifest entry is corrupt", () => {
  assertThrows(() => roundTrip(new Uint8Array(100), 101), StoreError, "has only 100 bytes");
});
