/** Both implementations must accept the same input and return the same output (ADR 3). */
import { constants, zstdCompressSync } from "node:zlib";
import { assert, assertEquals } from "../../../lib/testing/assert.ts";
import { concatenate, plainBytes } from "../../../lib/bytes.ts";
import type { Implementation } from "../../../lib/compression/implementation.ts";
import { fc } from "../../../lib/testing/fast_check.ts";
import { scaled } from "../../../lib/testing/runs.ts";
import { SeededRandom } from "../../../lib/testing/seeded_random.ts";
import {
  compress,
  Compression,
  type CompressionId,
  compressionName,
  decompress,
  DecompressError,
  DecompressLimitError,
} from "./compression.ts";
import { decompressProduced } from "./testing/decompress_produced.ts";

const { GZIP, LZ4, ZSTD } = Compression;
const LIMIT_BYTES = 1 << 20;

function json(length: number): Uint8Array {
  const random = new SeededRandom(length);
  let text = "";
  while (text.length < length) text += `{"id":${Math.floor(random.fraction() * 1e4)},"ok":true}`;
  return new TextEncoder().encode(text.slice(0, length));
}

const INPUTS = [json(0), json(40), json(700), json(20_000), new SeededRandom(1).bytes(300)];

/** Compresses without declaring the content size, like Kafka's Java client. */
function zstdStream(bytes: Uint8Array, checksum: number): Uint8Array {
  const params = {
    [constants.ZSTD_c_contentSizeFlag]: 0,
    [constants.ZSTD_c_checksumFlag]: checksum,
  };
  const frame = plainBytes(zstdCompressSync(bytes, { params }));
  return frame.with(5, 0x58); // A window of 2 MiB.
}

function samplesOf(id: CompressionId): Uint8Array[] {
  const single = INPUTS.map((input) => compress(id, input));
  if (id === ZSTD) single.push(...INPUTS.map((input, i) => zstdStream(input, i % 2)));
  const samples = [...single, concatenate([single[2], single[1]])];
  if (id !== LZ4) return samples;
  const blocks = single.slice(1).map((frame) => frame.subarray(7, -4));
  return [...samples, concatenate([single[1].subarray(0, 7), ...blocks, new Uint8Array(4)])];
}

/** Returns the output as hex, or null if the input is rejected. */
function outcome(run: () => Uint8Array): string | null {
  try {
    return run().toHex();
  } catch (error) {
    if (!(error instanceof DecompressError)) throw error;
    return null;
  }
}

/** Compares the implementations, and returns whether they accept `bytes` from a producer. */
function compare(id: CompressionId, bytes: Uint8Array, bytesMax = LIMIT_BYTES): boolean {
  const outcomes = (implementation: Implementation) =>
    [decompressProduced, decompress].map((read) =>
      outcome(() => read(id, bytes, bytesMax, implementation))
    );
  const expected = outcomes("fallback");
  assertEquals(outcomes("fastest"), expected);
  return expected[0] !== null;
}

for (const id of [GZIP, LZ4, ZSTD]) {
  const name = compressionName(id);
  const samples = samplesOf(id);

  Deno.test(`${name}: the implementations agree on corrupt, truncated and padded input`, () => {
    // Headers and trailers have most of the rules, so half of the changes go there.
    const position = fc.oneof(fc.nat(1 << 16), fc.integer({ min: -12, max: 16 }));
    const value = fc.oneof(fc.nat(255), fc.constant(0));
    const changes = fc.array(fc.tuple(position, value), { maxLength: 3 });
    const resize = fc.oneof(fc.constant(0), fc.integer({ min: -12, max: 24 }));
    const limit = fc.constantFrom(LIMIT_BYTES, LIMIT_BYTES, 700, 40);
    const verdicts = new Set<boolean>();
    fc.assert(
      fc.property(fc.nat(samples.length - 1), changes, resize, limit, (i, edits, extra, max) => {
        const bytes = new Uint8Array(Math.max(1, samples[i].length + extra));
        bytes.set(samples[i].subarray(0, bytes.length));
        for (const [at, byte] of edits) bytes[(at + 12 * bytes.length) % bytes.length] = byte;
        verdicts.add(compare(id, bytes, max));
      }),
      { numRuns: scaled(1000), seed: 3 },
    );
    assertEquals(verdicts.size, 2);
  });

  Deno.test(`${name}: a limit error is told apart from corruption, and the next call succeeds`, () => {
    for (const implementation of ["fastest", "fallback"] as const) {
      const errorOf = (bytes: Uint8Array, bytesMax: number): unknown => {
        try {
          return decompressProduced(id, bytes, bytesMax, implementation);
        } catch (error) {
          return error;
        }
      };
      for (const bytes of samples) {
        const expected = decompress(id, bytes, LIMIT_BYTES, "fallback");
        if (expected.length === 0) continue;
        for (const bytesMax of [0, expected.length >> 1, expected.length - 1]) {
          assert(errorOf(bytes, bytesMax) instanceof DecompressLimitError);
          const output = decompressProduced(id, bytes, expected.length, implementation);
          assertEquals(output.toHex(), expected.toHex());
        }
      }
      const error = errorOf(samples[2].subarray(0, -5), LIMIT_BYTES);
      assert(error instanceof DecompressError && !(error instanceof DecompressLimitError));
    }
  });

  Deno.test(`${name}: input can be in shared memory`, () => {
    const shared = new Uint8Array(new SharedArrayBuffer(samples[2].length + 3), 3);
    shared.set(samples[2]);
    assert(compare(id, shared));
  });
}

Deno.test("zstd: the window of an earlier frame does not make an invalid frame readable", () => {
  const noise = new SeededRandom(2).bytes(400_000);
  const farMatch = zstdStream(concatenate([noise, noise.subarray(0, 1000)]), 1);
  assert(compare(ZSTD, farMatch));
  assert(!compare(ZSTD, farMatch.with(5, 0x38))); // A window of 128 KiB.
});

Deno.test("zstd: content beyond the declared size is rejected even if the last block is empty", () => {
  const block = "02800161"; // 12,288 times "a"
  const frame = (size: string) => Uint8Array.fromHex(`28b52ffd4058${size}${block.repeat(3)}010000`);
  assert(compare(ZSTD, zstdStream(json(700), 0)));
  assert(compare(ZSTD, frame("008f")));
  assert(!compare(ZSTD, frame("0080")));
});

Deno.test("lz4: a match with offset 0 is rejected, although liblz4 accepts it", () => {
  const frame = (offset: string) =>
    Uint8Array.fromHex(`04224d186040820f0000006368656c6c6f20${offset}50656c6c6f0a00000000`);
  assert(compare(LZ4, frame("0600")));
  assert(!compare(LZ4, frame("0000")));
});
