/**
 * Takhin must accept exactly the data that Kafka's Java client can read, because a Java consumer
 * cannot get past an unreadable batch. Each case was verified with Apache Kafka 4.3.1 and its
 * consumer.
 */
import { assertEquals, assertThrows } from "../../../lib/testing/assert.ts";
import { concatenate } from "../../../lib/bytes.ts";
import { snappyCompress } from "../../../lib/compression/snappy.ts";
import {
  compress,
  Compression,
  type CompressionId,
  decompress,
  DecompressError,
} from "./compression.ts";
import { decompressProduced } from "./testing/decompress_produced.ts";

const HELLO = "hello hello hello\n";
const hello = new TextEncoder().encode(HELLO);
const { GZIP, SNAPPY, LZ4, ZSTD } = Compression;

const IMPLEMENTATIONS = ["fastest", "fallback"] as const;

const hex = (text: string) => Uint8Array.fromHex(text);
const ascii = (text: string) => new TextEncoder().encode(text);

/** One LZ4 block. `lz4()` adds the frame header and the end mark. */
const BLOCK = "0f0000006368656c6c6f20060050656c6c6f0a";
const lz4 = (header: string, end = "00000000") => hex(`04224d18${header}${BLOCK}${end}`);

/** A frame whose block ends with one literal, where the format requires five. */
const SHORT_END = "04224d186040820b0000006768656c6c6f200600100a00000000";

const gzip = compress(GZIP, hello);
const snappy = compress(SNAPPY, hello);
const zstd = compress(ZSTD, hello);

/** The stream header of the xerial library, with the given versions. */
const xerial = (version: number, compatible: number) =>
  hex(`82534e41505059000000000${version}0000000${compatible}`);

const changed = (bytes: Uint8Array, at: number, value: number) => bytes.slice().with(at, value);

const ACCEPTED: [what: string, id: CompressionId, bytes: Uint8Array][] = [
  ["lz4, independent blocks", LZ4, lz4("604082")],
  ["lz4, content size and checksum", LZ4, lz4("6c4012000000000000001b", "00000000c659d85b")],
  [
    "lz4, invalid content size and checksum",
    LZ4,
    lz4("6c40630000000000000065", "0000000001020304"),
  ],
  ["lz4, end mark with the uncompressed bit set", LZ4, lz4("604082", "00000080")],
  ["lz4, a second frame", LZ4, concatenate([lz4("604082"), lz4("604082")])],
  ["lz4, padding", LZ4, concatenate([lz4("604082"), new Uint8Array(9)])],
  [
    "gzip, all optional header fields",
    GZIP,
    hex(
      "1f8b081e0000000000ff020061626e616d6500636f6d6d656e740063fbcb48cdc9c957c840905c003b7c8a" +
        "df12000000",
    ),
  ],
  ["gzip, reserved flags", GZIP, changed(gzip, 3, 0x20)],
  ["gzip, padding", GZIP, concatenate([gzip, new Uint8Array(40)])],
  ["gzip, trailing text", GZIP, concatenate([gzip, ascii("text that is no other member")])],
  ["gzip, truncated second member", GZIP, concatenate([gzip, gzip.subarray(0, 15)])],
  ["gzip, an empty member first", GZIP, concatenate([compress(GZIP, new Uint8Array()), gzip])],
  ["snappy without framing", SNAPPY, snappyCompress(hello)],
  ["snappy, newer version", SNAPPY, concatenate([xerial(2, 2), snappy.subarray(16)])],
  ["snappy, three trailing bytes", SNAPPY, concatenate([snappy, new Uint8Array(3)])],
  ["zstd, the largest window", ZSTD, hex("28b52ffd00886d00003868656c6c6f200a0100314a11")],
  ["zstd, an empty frame", ZSTD, concatenate([zstd, compress(ZSTD, new Uint8Array())])],
];

for (const [name, id, bytes] of ACCEPTED) {
  Deno.test(`accepts data that Java can read: ${name}`, () => {
    for (const implementation of IMPLEMENTATIONS) {
      assertEquals(decompressProduced(id, bytes, 1000, implementation), hello);
    }
  });
}

const REJECTED: [what: string, id: CompressionId, bytes: Uint8Array, why: string][] = [
  ["lz4, dependent blocks", LZ4, lz4("4040c0"), "block_linked=False"],
  ["lz4, reserved flag", LZ4, lz4("6240f0"), "reserved bits"],
  ["lz4, reserved bits of the block size", LZ4, lz4("6041bd"), "reserved bits"],
  ["lz4, highest bit of the block size", LZ4, lz4("60c02a"), "reserved bits"],
  ["lz4, dictionary", LZ4, lz4("6140a1"), "dictionary"],
  ["lz4, version 0", LZ4, lz4("204003"), "version 0"],
  ["lz4, version 2", LZ4, lz4("a0400f"), "version 2"],
  ["lz4, block size ID 3", LZ4, lz4("6030d4"), "invalid block size ID 3"],
  ["lz4, invalid header checksum", LZ4, lz4("604083"), "header checksum mismatch"],
  ["lz4, a match too close to the end of a block", LZ4, hex(SHORT_END), "corrupt"],
  ["lz4, no end mark", LZ4, lz4("604082", ""), "truncated"],
  [
    "lz4, truncated content checksum",
    LZ4,
    lz4("6c4012000000000000001b", "00000000c659"),
    "truncated",
  ],
  [
    "lz4, a skippable frame first",
    LZ4,
    concatenate([hex("502a4d1800000000"), lz4("604082")]),
    "frame",
  ],
  ["gzip, invalid checksum", GZIP, changed(gzip, gzip.length - 5, 1), "checksum"],
  ["gzip, invalid length", GZIP, changed(gzip, gzip.length - 1, 1), "length"],
  ["gzip, invalid header checksum", GZIP, changed(gzip, 3, 0x02), "not in gzip format"],
  ["snappy, version 0 in a later header", SNAPPY, concatenate([snappy, xerial(0, 0)]), "version 0"],
  ["snappy, missing block data", SNAPPY, concatenate([snappy, hex("00000005")]), "truncated"],
  ["zstd, window too large", ZSTD, hex("28b52ffd00906d00003868656c6c6f200a0100314a11"), "memory"],
  [
    "zstd, dictionary",
    ZSTD,
    hex("28b52ffd234b4efa2f12750000382068656c6c6f0a01006bc30001"),
    "ictionary",
  ],
  ["zstd, padding", ZSTD, concatenate([zstd, new Uint8Array(20)]), "invalid frame magic"],
];

for (const [name, id, bytes, message] of REJECTED) {
  Deno.test(`rejects data that Java cannot read: ${name}`, () => {
    for (const implementation of IMPLEMENTATIONS) {
      assertThrows(
        () => decompressProduced(id, bytes, 1000, implementation),
        DecompressError,
        message,
      );
    }
  });
}

Deno.test("lz4: dependent and nonconforming blocks that are already in a log can still be read", () => {
  for (const implementation of IMPLEMENTATIONS) {
    assertEquals(decompress(LZ4, lz4("4040c0"), 1000, implementation), hello);
    assertEquals(decompress(LZ4, hex(SHORT_END), 1000, implementation), hello);
  }
});
