/** Builds compressed data that expands to many MiB of zeros, without holding them. */
import { concatenate } from "../../../../lib/bytes.ts";
import { compress, Compression, type CompressionId } from "../compression.ts";

const MIB = 1024 * 1024;
const LZ4_HEADER_BYTES = 7;
const LZ4_END_BYTES = 4;

/** It declares no content size, and the largest window that decoders accept: 128 MiB. */
const ZSTD_HEADER = Uint8Array.fromHex("28b52ffd0088");
/** Eight run-length blocks of 128 KiB. */
const ZSTD_MIB = Uint8Array.fromHex("02001000".repeat(8));
const ZSTD_END = Uint8Array.fromHex("010000");

export function compressedZeros(id: CompressionId, mebibytes: number): Uint8Array {
  const repeat = (part: Uint8Array) => Array.from({ length: mebibytes }, () => part);
  if (id === Compression.ZSTD) return concatenate([ZSTD_HEADER, ...repeat(ZSTD_MIB), ZSTD_END]);
  const one = compress(id, new Uint8Array(MIB));
  if (id !== Compression.LZ4) return concatenate(repeat(one));
  const blocks = repeat(one.subarray(LZ4_HEADER_BYTES, -LZ4_END_BYTES));
  return concatenate([one.subarray(0, LZ4_HEADER_BYTES), ...blocks, one.subarray(-LZ4_END_BYTES)]);
}
