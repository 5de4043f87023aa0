import { constants, gzipSync, zstdCompressSync } from "node:zlib";
import { assert, assertEquals, assertLess, assertThrows } from "../testing/assert.ts";
import { asBuffer, plainBytes } from "../bytes.ts";
import { SeededRandom } from "../testing/seeded_random.ts";
import { gzip } from "./gzip.ts";
import { gunzip } from "../testing/gunzip.ts";
import { lz4Compress, lz4Decompress } from "./lz4.ts";
import { snappyCompress, snappyLength, snappyUncompress } from "./snappy.ts";
import { withOutputBuffer } from "./output_buffer.ts";
import { canReuseContexts, REUSED_COMPRESSION_BYTES_MAX } from "./reused_context.ts";
import {
  zstdCompress,
  zstdCompressAsync,
  zstdDecompressAsync,
  zstdDecompressInto,
} from "./zstd.ts";

function zstdDecompress(bytes: Uint8Array, bytesMax: number): Uint8Array {
  return withOutputBuffer(bytesMax, (output) => {
    const frame = { bytes, windowBytes: bytesMax, contentBytes: null, bytesMax };
    zstdDecompressInto(frame, output, "fastest");
    return output.toOwned();
  });
}

/**
 * Compressed below by gzip 1.12, lz4 1.9.4 and zstd 1.5.4, and by hand from the snappy
 * specification.
 */
const HELLO = "hello hello hello\n";
const THIRD_PARTY: [name: string, hex: string, decompress: (bytes: Uint8Array) => Uint8Array][] = [
  [
    "gzip",
    "1f8b0800000000000003cb48cdc9c957c840905c003b7c8adf12000000",
    (bytes) => gunzip(bytes, 18),
  ],
  [
    "lz4",
    "04224d186440a70f0000006368656c6c6f20060050656c6c6f0a00000000c659d85b",
    lz4Decompress,
  ],
  [
    "lz4 with content size and block checksums",
    "04224d187c401200000000000000ce0f0000006368656c6c6f20060050656c6c6f0a04704dc700000000c659d85b",
    lz4Decompress,
  ],
  [
    "zstd",
    "28b52ffd24126d00003868656c6c6f200a0100314a11a3aa74ce",
    (bytes) => zstdDecompress(bytes, 18),
  ],
  ["snappy", "121468656c6c6f202a0600000a", snappyUncompress],
];

for (const [name, hex, decompress] of THIRD_PARTY) {
  Deno.test(`${name}: decompresses the output of another implementation`, () => {
    assertEquals(new TextDecoder().decode(decompress(Uint8Array.fromHex(hex))), HELLO);
  });
}

/** Text without long repeats, so that higher levels compress it better. */
const words = Uint8Array.from({ length: 60_000 }, (_, i) => 97 + ((i * i) >> 7) % 17);

const CODECS: [name: string, (b: Uint8Array) => Uint8Array, (b: Uint8Array) => Uint8Array][] = [
  ["gzip", gzip, (bytes) => gunzip(bytes, words.length)],
  ["lz4", lz4Compress, lz4Decompress],
  ["snappy", snappyCompress, snappyUncompress],
  ["zstd", (bytes) => zstdCompress(bytes, 3), (bytes) => zstdDecompress(bytes, words.length)],
];

for (const [name, compress, decompress] of CODECS) {
  Deno.test(`${name}: shrinks and round-trips data, including subarrays`, () => {
    const compressed = compress(words);
    assertLess(compressed.length, words.length);
    assertEquals(decompress(compressed), words);
    const part = words.subarray(1000, 1500);
    assertEquals(decompress(compress(part)), part.slice());
    const padded = new Uint8Array(compressed.length + 20);
    padded.set(compressed, 7);
    assertEquals(decompress(padded.subarray(7, 7 + compressed.length)), words);
  });

  Deno.test(`${name}: throws on corrupt data`, () => {
    const corrupt = compress(words).slice(0, 100);
    corrupt.fill(0xff, 2);
    assertThrows(() => decompress(corrupt));
  });
}

Deno.test("gzip and zstd: honor the compression level and the decompression limit", () => {
  assertLess(gzip(words, 9).length, gzip(words, 1).length);
  assertLess(zstdCompress(words, 19).length, zstdCompress(words, -50).length);
  assertThrows(() => gunzip(gzip(words), words.length - 1));
  assertThrows(() => zstdDecompress(zstdCompress(words, 3), words.length - 1));
});

Deno.test("canReuseContexts(): this runtime's streams pass the self-test", () => {
  assert(canReuseContexts());
});

Deno.test("gzip and zstd: a reused context compresses like a new one, at each level", () => {
  const noise = new SeededRandom(1).bytes(REUSED_COMPRESSION_BYTES_MAX);
  const inputs = [words.subarray(0, 9000), noise.subarray(0, 8192), new Uint8Array(0)];
  for (const level of [1, 9, 3, 1]) {
    const params = { [constants.ZSTD_c_compressionLevel]: level };
    for (const input of [...inputs, ...inputs]) {
      assertEquals(gzip(input, level).toHex(), gzipSync(input, { level }).toHex());
      assertEquals(zstdCompress(input, level).toHex(), zstdCompressSync(input, { params }).toHex());
    }
    assertEquals(gunzip(gzip(noise, level), noise.length).toHex(), noise.toHex());
    assertEquals(zstdDecompress(zstdCompress(noise, level), noise.length).toHex(), noise.toHex());
  }
});

Deno.test("snappyLength() reads the length prefix, or returns -1 if it is invalid", () => {
  assertEquals(snappyLength(snappyCompress(new Uint8Array(300))), 300);
  assertEquals(snappyLength(new Uint8Array([0xff, 0xff, 0xff, 0xff, 0x0f])), 2 ** 32 - 1);
  for (const bytes of [[], [0x80], [0xff, 0xff, 0xff, 0xff, 0xff, 0x01]]) {
    assertEquals(snappyLength(new Uint8Array(bytes)), -1);
  }
});

Deno.test("zstd: the asynchronous and synchronous codecs are interoperable", async () => {
  const frame = await zstdCompressAsync(words);
  assertEquals(zstdDecompress(frame, words.length), words);
  const hasBinding = Deno.build.target !== "aarch64-pc-windows-msvc";
  assertEquals(await zstdDecompressAsync(zstdCompress(words, 3)), hasBinding ? words : null);
});

Deno.test("asBuffer() and plainBytes() do not copy", () => {
  const bytes = Uint8Array.of(1, 2, 3, 4);
  const buffer = asBuffer(bytes.subarray(1, 3));
  buffer[0] = 9;
  assertEquals(bytes[1], 9);
  const plain = plainBytes(buffer);
  assertEquals([...plain], [9, 3]);
  assert(plain.constructor === Uint8Array && plain.buffer === bytes.buffer);
});
