/**
 * Gzip (RFC 1952), bounded: read as Java's `GZIPInputStream` reads it, since what its readers cannot
 * read is of no use to them. Members in a row are one text, and what follows the last is passed over.
 */
import { constants, crc32, gzipSync, inflateRawSync } from "node:zlib";
import { concatenate, plainBytes } from "../bytes.ts";

/** The level that stands for zlib's own default. */
export const GZIP_DEFAULT_LEVEL: number = constants.Z_DEFAULT_COMPRESSION;

const HEADER_BYTES = 10;
const TRAILER_BYTES = 8;
/** No more than this behind a member is no other member. */
const REST_BYTES_MAX = HEADER_BYTES + TRAILER_BYTES;

const DEFLATE = 8;
const HEADER_CHECKSUM = 0x02;
const EXTRA = 0x04;
const NAME = 0x08;
const COMMENT = 0x10;

/** Compresses; `level` is 1 to 9, or -1 for the default. */
export function gzip(bytes: Uint8Array, level = GZIP_DEFAULT_LEVEL): Uint8Array {
  return plainBytes(gzipSync(bytes, { level }));
}

/** Decompresses at most `bytesMax` bytes. Throws where the data is damaged or longer. */
export function gunzip(bytes: Uint8Array, bytesMax: number): Uint8Array {
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength);
  const parts: Uint8Array[] = [];
  let left = bytesMax;
  let start = headerEnd(bytes);
  if (start < 0) throw new Error("not in gzip format");
  for (;;) {
    const { data, length } = inflate(bytes.subarray(start), left);
    const trailer = start + length;
    if (trailer + TRAILER_BYTES > bytes.length) throw new Error("the data ends early");
    if (view.getUint32(trailer, true) !== crc32(data)) throw new Error("the checksum is wrong");
    if (view.getUint32(trailer + 4, true) !== data.length) throw new Error("the length is wrong");
    parts.push(data);
    left -= data.length;
    const end = trailer + TRAILER_BYTES;
    const next = bytes.length - end > REST_BYTES_MAX ? headerEnd(bytes.subarray(end)) : -1;
    if (next < 0) return concatenate(parts);
    start = end + next;
  }
}

/** Inflates one deflate stream; `length` is how many bytes it took. */
function inflate(bytes: Uint8Array, bytesMax: number): { data: Uint8Array; length: number } {
  const options = { maxOutputLength: Math.max(1, bytesMax), info: true };
  // With `info`, Node answers with the engine as well, which its types do not say.
  const { buffer, engine } = inflateRawSync(bytes, options) as unknown as {
    buffer: Uint8Array;
    engine: { bytesWritten: number };
  };
  if (buffer.length > bytesMax) throw new Error("the data is longer than allowed");
  return { data: plainBytes(buffer), length: engine.bytesWritten };
}

/** Where the header at the beginning ends, or -1 where there is none. */
function headerEnd(bytes: Uint8Array): number {
  if (bytes[0] !== 0x1f || bytes[1] !== 0x8b || bytes[2] !== DEFLATE) return -1;
  const flags = bytes[3];
  let at = HEADER_BYTES;
  if ((flags & EXTRA) !== 0) at += 2 + (bytes[at] | (bytes[at + 1] << 8));
  for (const text of [NAME, COMMENT]) {
    if ((flags & text) === 0) continue;
    const end = bytes.indexOf(0, at);
    if (end < 0) return -1;
    at = end + 1;
  }
  if ((flags & HEADER_CHECKSUM) !== 0) {
    const checksum = bytes[at] | (bytes[at + 1] << 8);
    if (checksum !== (crc32(bytes.subarray(0, at)) & 0xffff)) return -1;
    at += 2;
  }
  return at < bytes.length ? at : -1;
}
