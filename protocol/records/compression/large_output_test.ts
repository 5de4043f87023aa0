import { asBuffer } from "../../../lib/bytes.ts";
import { gunzipInto } from "../../../lib/compression/gzip.ts";
import { OutputBuffer, OutputLimitError } from "../../../lib/compression/output_buffer.ts";
import { assert, assertThrows } from "../../../lib/testing/assert.ts";
import {
  compress,
  Compression,
  compressionName,
  decompress,
  DecompressError,
  DecompressLimitError,
} from "./compression.ts";
import { lz4DecompressFrame } from "./lz4_frames.ts";
import { snappyDecompress } from "./snappy_xerial.ts";
import { compressedZeros } from "./testing/zeros.ts";
import { zstdDecompressFrames } from "./zstd_frames.ts";

const MIB = 1024 * 1024;
const { GZIP, SNAPPY, LZ4, ZSTD } = Compression;
const lz4: typeof gunzipInto = (bytes, output) =>
  lz4DecompressFrame(bytes, output, true, "fastest");
const DECODERS = [[GZIP, gunzipInto], [SNAPPY, snappyDecompress], [LZ4, lz4], [
  ZSTD,
  zstdDecompressFrames,
]] as const;

for (const [id, decode] of DECODERS) {
  Deno.test(`${compressionName(id)}: at most 16 MiB of oversized output is stored`, () => {
    const output = new OutputBuffer(new Uint8Array(0), 40 * MIB);
    assertThrows(() => decode(compressedZeros(id, 41), output, "fastest"), OutputLimitError);
    assert(output.bytes.length <= 16 * MIB, `${output.bytes.length}`);
  });

  Deno.test(`${compressionName(id)}: large output is accepted up to exactly the limit`, () => {
    for (const size of [16 * MIB, 17 * MIB + 3]) {
      const data = asBuffer(new Uint8Array(size)).fill("a pattern of odd length");
      const bytes = compress(id, data);
      assertThrows(() => decompress(id, bytes, size - 1), DecompressLimitError);
      for (const limit of [size, 256 * MIB]) assert(data.equals(decompress(id, bytes, limit)));
    }
  });
}

Deno.test("gzip: the checksum of measured output is verified", () => {
  const bytes = compressedZeros(GZIP, 18);
  bytes[bytes.length - 8] ^= 1;
  assertThrows(() => decompress(GZIP, bytes, 256 * MIB), DecompressError, "checksum");
});
