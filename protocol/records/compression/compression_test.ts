import { runText } from "../../../tests/support/processes/run.ts";
import { assert, assertEquals, assertRejects, assertThrows } from "../../../lib/testing/assert.ts";
import { concatenate } from "../../../lib/bytes.ts";
import { fc } from "../../../lib/testing/fast_check.ts";
import { scaled } from "../../../lib/testing/runs.ts";
import { RETAINED_BYTES_MAX } from "../../../lib/compression/output_buffer.ts";
import { snappyCompress } from "../../../lib/compression/snappy.ts";
import { zstdCompressAsync } from "../../../lib/compression/zstd.ts";
import {
  compress,
  Compression,
  type CompressionId,
  compressionId,
  compressionName,
  decompress,
  decompressAsync,
  DecompressError,
  DecompressLimitError,
  withProducedRecords,
} from "./compression.ts";

const CODECS = [Compression.GZIP, Compression.SNAPPY, Compression.LZ4, Compression.ZSTD] as const;

const CASES = CODECS.flatMap((id) => [[id, "fastest"], [id, "fallback"]] as const);

const text = (length: number) => Uint8Array.from({ length }, (_, i) => 65 + (i * i) % 23);

for (const [id, implementation] of CASES) {
  const name = `${compressionName(id)} (${implementation})`;
  const read = (bytes: Uint8Array, bytesMax: number) =>
    decompress(id, bytes, bytesMax, implementation);

  Deno.test(`${name}: compressed data round-trips`, () => {
    for (const length of [0, 1, 100, 70_000, 300_000]) {
      assertEquals(read(compress(id, text(length)), 300_000), text(length));
    }
  });

  Deno.test(`${name}: concatenated streams decompress as in Kafka's Java client`, () => {
    const bytes = concatenate([compress(id, text(50_000)), compress(id, text(30))]);
    const expected = id === Compression.LZ4 ? text(50_000) : concatenate([text(50_000), text(30)]);
    assertEquals(read(bytes, 100_000), expected);
  });

  Deno.test(`${name}: output above the limit is rejected before it is allocated`, () => {
    const zeros = compress(id, new Uint8Array(32 << 20));
    const before = Deno.memoryUsage().external;
    assertThrows(() => read(zeros, 1 << 20), DecompressLimitError);
    assert(Deno.memoryUsage().external - before < 16 << 20);
    if (id === Compression.LZ4) return; // Only the first of several LZ4 frames is read.
    const concatenated = concatenate([compress(id, text(700)), compress(id, text(700))]);
    assertThrows(() => read(concatenated, 1000), DecompressLimitError);
    assertEquals(read(concatenated, 1400).length, 1400);
  });

  Deno.test(`${name}: truncated or corrupt data is rejected`, () => {
    const intact = compress(id, text(5000));
    for (const length of [1, 5, 12, intact.length >> 1, intact.length - 1]) {
      assertThrows(() => read(intact.subarray(0, length), 5000), DecompressError);
    }
    assertThrows(() => read(new Uint8Array(40).fill(0xff), 5000), DecompressError);
  });

  Deno.test(`${name}: random corruption is either rejected or decompressed within the limit`, () => {
    const intact = concatenate([compress(id, text(3000)), compress(id, text(200))]);
    const byte = fc.tuple(fc.nat(intact.length - 1), fc.nat(255));
    fc.assert(
      fc.property(fc.array(byte, { maxLength: 4 }), fc.nat(intact.length), (changes, length) => {
        const corrupt = intact.slice();
        for (const [at, value] of changes) corrupt[at] = value;
        try {
          assert(read(corrupt.subarray(0, length), 5000).length <= 5000);
        } catch (error) {
          if (!(error instanceof DecompressError)) throw error;
        }
      }),
      { numRuns: scaled(500), seed: 6 },
    );
  });
}

Deno.test("snappy: decompresses raw data without framing", () => {
  assertEquals(decompress(Compression.SNAPPY, snappyCompress(text(9000)), 9000), text(9000));
});

Deno.test("lz4: the limit applies to the actual size of a frame with many short blocks", () => {
  // 200 blocks with a maximum size of 64 KiB hold 100 bytes each: 20,000 bytes, not 12.5 MiB.
  const block = text(100);
  const stored = new Uint8Array(4 + block.length);
  new DataView(stored.buffer).setUint32(0, (0x80000000 | block.length) >>> 0, true);
  stored.set(block, 4);
  const header = compress(Compression.LZ4, new Uint8Array(0)).slice(0, 7);
  const frame = concatenate([header, ...Array(200).fill(stored), new Uint8Array(4)]);
  assertEquals(decompress(Compression.LZ4, frame, 20_000).length, 20_000);
  assertThrows(() => decompress(Compression.LZ4, frame, 19_999), DecompressError, "20000 bytes");
});

Deno.test("zstd: skippable frames are skipped", () => {
  const skippable = new Uint8Array([0x50, 0x2a, 0x4d, 0x18, 2, 0, 0, 0, 9, 9]);
  const bytes = concatenate([skippable, compress(Compression.ZSTD, text(10)), skippable]);
  assertEquals(decompress(Compression.ZSTD, bytes, 10), text(10));
});

Deno.test("zstd: the asynchronous and synchronous codecs are compatible", async () => {
  const intact = await zstdCompressAsync(text(4000));
  assertEquals(decompress(Compression.ZSTD, intact, 4000), text(4000));
  const two = concatenate([intact, compress(Compression.ZSTD, text(10))]);
  const both = await decompressAsync(Compression.ZSTD, two, 1 << 20);
  assertEquals(both.length, 4010);
  await assertRejects(() => decompressAsync(Compression.ZSTD, two, 4000), DecompressError);
});

/** The package selects its binary by `process.arch`, and has none for this one. */
const WITHOUT_ZSTD_BINDING = `
  import process from "node:process";
  import * as zstd from "${import.meta.resolve("../../../lib/compression/zstd.ts")}";
  import { decompressAsync } from "${import.meta.resolve("./compression.ts")}";
  Object.defineProperty(process, "arch", { value: "mips" });
  const frame = await zstd.zstdCompressAsync(new Uint8Array(4000));
  const corrupt = frame.with(4, frame[4] | 8); // Sets the reserved bit of the header.
  console.log(String(await zstd.zstdDecompressAsync(frame)));
  for (const [bytes, max] of [[frame, 1e6], [frame, 3999], [frame.slice(0, -1), 1e6], [corrupt, 1e6]]) {
    const outcome = decompressAsync(${Compression.ZSTD}, bytes, max);
    console.log(await outcome.then(({ length }) => String(length), (error) => error.constructor.name));
  }
`;

Deno.test("zstd: without a native binding, the asynchronous codec has the same limits and errors", async () => {
  const { stdout, stderr } = await runText([Deno.execPath(), "eval", WITHOUT_ZSTD_BINDING]);
  const expected = ["null", "4000", "DecompressLimitError", "DecompressError", "DecompressError"];
  assertEquals(stdout.trim().split("\n"), expected, stderr);
});

Deno.test("compression: compressionId() is the inverse of compressionName()", () => {
  for (const id of [0, 1, 2, 3, 4]) assertEquals(compressionId(compressionName(id)), id as 0);
  assertEquals(compressionId("brotli"), undefined);
});

Deno.test("withProducedRecords() reuses its buffer, and calls within it do not overwrite the data", () => {
  const bufferOf = (id: CompressionId) =>
    withProducedRecords(id, compress(id, text(900)), 1 << 20, (data) => {
      const other = new Uint8Array(900).fill(7);
      assertEquals(decompress(id, compress(id, other), 900), other);
      assertEquals(data, text(900));
      return data.buffer;
    });
  for (const id of [Compression.GZIP, Compression.ZSTD]) assert(bufferOf(id) === bufferOf(id));
});

Deno.test("decompress() returns data that later calls do not overwrite", () => {
  for (const length of [900, RETAINED_BYTES_MAX + 1]) {
    const [ones, twos] = [1, 2].map((value) =>
      decompress(
        Compression.GZIP,
        compress(Compression.GZIP, new Uint8Array(length).fill(value)),
        1e7,
      )
    );
    assertEquals([ones.length, ones[0], twos[0]], [length, 1, 2]);
  }
});

Deno.test("withProducedRecords() does not retain a buffer above the bound", () => {
  const capacityFor = (length: number) => {
    const bytes = compress(Compression.GZIP, new Uint8Array(length));
    return withProducedRecords(Compression.GZIP, bytes, 1e7, (data) => data.buffer.byteLength);
  };
  assert(capacityFor(RETAINED_BYTES_MAX + 1) > RETAINED_BYTES_MAX);
  assert(capacityFor(10) <= RETAINED_BYTES_MAX);
});
