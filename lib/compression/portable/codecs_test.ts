import { zstdDecompressSync } from "node:zlib";
import { asBuffer, concatenate } from "../../bytes.ts";
import { assert, assertEquals, assertThrows } from "../../testing/assert.ts";
import { fc } from "../../testing/fast_check.ts";
import { scaled } from "../../testing/runs.ts";
import { lz4Compress, lz4Decompress } from "../lz4.ts";
import { OutputLimitError } from "../output_buffer.ts";
import { snappyCompress, snappyUncompress } from "../snappy.ts";
import { zstdCompress } from "../zstd.ts";
import { compressFrameSync, decompressFrameSync } from "./lz4.ts";
import { compressSync, uncompressSync } from "./snappy.ts";
import { WasmZstd } from "./zstd.ts";

type Convert = (bytes: Uint8Array) => Uint8Array;

const zstd = new WasmZstd(
  Deno.readFileSync(new URL("zstd.wasm", import.meta.resolve("@bokuweb/zstd-wasm"))),
);

/** Compression and decompression: first portable, then native. */
const CODECS: Record<string, [Convert, Convert, Convert, Convert]> = {
  lz4: [compressFrameSync, decompressFrameSync, lz4Compress, lz4Decompress],
  snappy: [compressSync, uncompressSync, snappyCompress, snappyUncompress],
  zstd: [
    (bytes) => zstd.compress(bytes, 3),
    (frame) => zstd.decompress(frame, Infinity),
    (bytes) => zstdCompress(bytes, 3),
    zstdDecompressSync,
  ],
};

/** Returns noise that repeats after `period` bytes. */
function repeating(seed: number, period: number, length: number): Uint8Array {
  const bytes = new Uint8Array(length);
  for (let at = 0; at < length; at++) {
    seed = Math.imul(seed, 1664525) + 1013904223;
    bytes[at] = at < period ? seed >>> 24 : bytes[at - period];
  }
  return bytes;
}

const size = fc.oneof(fc.nat(20), fc.nat(600), fc.integer({ min: 65_520, max: 65_550 }));
const inputs = fc.array(fc.tuple(fc.nat(3), size, size), { maxLength: 5 })
  .map((runs) => concatenate(runs.map((run) => repeating(...run))));

for (
  const [name, [compress, decompress, nativeCompress, nativeDecompress]] of Object.entries(CODECS)
) {
  Deno.test(`portable ${name}: it and the native codec read each other's output`, () => {
    fc.assert(
      fc.property(inputs, (bytes) => {
        assert(asBuffer(bytes).equals(nativeDecompress(compress(bytes))));
        assert(asBuffer(bytes).equals(decompress(nativeCompress(bytes))));
      }),
      { numRuns: scaled(200) },
    );
  });

  Deno.test(`portable ${name}: a large repetitive input shrinks and is restored`, () => {
    const bytes = repeating(1, 100, 5_000_000);
    const compressed = compress(bytes);
    assert(compressed.length < bytes.length / 15);
    assert(asBuffer(bytes).equals(decompress(compressed)));
  });
}

Deno.test("portable snappy: a changed byte has the same result as in the binding", () => {
  const resultOf = (decompress: Convert, bytes: Uint8Array): string => {
    try {
      return decompress(bytes).toHex();
    } catch {
      return "corrupt";
    }
  };
  fc.assert(
    fc.property(fc.nat(), fc.nat(255), (position, byte) => {
      const bytes = snappyCompress(concatenate([repeating(1, 3, 20), repeating(2, 5, 90)])).slice();
      bytes[position % bytes.length] = byte;
      assertEquals(resultOf(uncompressSync, bytes), resultOf(snappyUncompress, bytes));
    }),
    { numRuns: scaled(1000) },
  );
});

Deno.test("portable lz4: a match may reach into the previous block only if blocks are dependent", () => {
  const frame = (flags: string) =>
    Uint8Array.fromHex(`04224d18${flags}4000` + "020000806162" + "050000000002001063" + "00000000");
  assertEquals(new TextDecoder().decode(decompressFrameSync(frame("40"))), "abababc");
  assertThrows(() => decompressFrameSync(frame("60")), Error, "out of range");
});

Deno.test("portable zstd: it rejects oversized and truncated frames, and stays usable", () => {
  const frame = zstdCompress(repeating(1, 10, 1000), 3);
  assertThrows(() => zstd.decompress(frame, 999), OutputLimitError);
  assertThrows(() => zstd.decompress(frame.subarray(0, -1), 1000), Error, "libzstd error");
  assertEquals(zstd.decompress(frame, 1000).length, 1000);
});
