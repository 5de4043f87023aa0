/**
 * Gzip (RFC 1952) with an output limit. It accepts the same input as Java's `GZIPInputStream`,
 * because Java consumers must be able to read it: consecutive members are concatenated, and
 * trailing bytes are ignored.
 */
import { constants, crc32, gzipSync, inflateRawSync } from "node:zlib";
import { concatenate, plainBytes } from "../bytes.ts";

/** Selects zlib's default level. */
export const GZIP_DEFAULT_LEVEL: number = constants.Z_DEFAULT_COMPRESSION;

const HEADER_BYTES = 10;
const TRAILER_BYTES = 8;
/** Trailing data up to this length cannot be another member. */
const TRAILING_BYTES_MAX = HEADER_BYTES + TRAILER_BYTES;

const DEFLATE = 8;
const HEADER_CHECKSUM = 0x02;
const EXTRA = 0x04;
const NAME = 0x08;
const COMMENT = 0x10;

/** Compresses; `level` is 1 to 9, or -1 for the default. */
export function gzip(bytes: Uint8Array, level = GZIP_DEFAULT_LEVEL): Uint8Array {
  return plainBytes(gzipSync(bytes, { level }));
}

/** Throws if the data is corrupt or decompresses to more than `bytesMax` bytes. */
export function gunzip(bytes: Uint8Array, bytesMax: number): Uint8Array {
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength);
  const parts: Uint8Array[] = [];
  let remaining = bytesMax;
  let start = headerEnd(bytes);
  if (start < 0) throw new Error("not in gzip format");
  for (;;) {
    const { data, length } = inflate(bytes.subarray(start), remaining);
    const trailer = start + length;
    if (trailer + TRAILER_BYTES > bytes.length) throw new Error("unexpected end of gzip data");
    if (view.getUint32(trailer, true) !== crc32(data)) {
      throw new Error("corrupt gzip trailer: checksum mismatch");
    }
    if (view.getUint32(trailer + 4, true) !== data.length) {
      throw new Error("corrupt gzip trailer: length mismatch");
    }
    parts.push(data);
    remaining -= data.length;
    const end = trailer + TRAILER_BYTES;
    const next = bytes.length - end > TRAILING_BYTES_MAX ? headerEnd(bytes.subarray(end)) : -1;
    if (next < 0) return concatenate(parts);
    start = end + next;
  }
}

/** Inflates one deflate stream. `length` is the number of input bytes consumed. */
function inflate(bytes: Uint8Array, bytesMax: number): { data: Uint8Array; length: number } {
  const options = { maxOutputLength: Math.max(1, bytesMax), info: true };
  // With `info`, Node also returns the engine, which its type declarations omit.
  const { buffer, engine } = inflateRawSync(bytes, options) as unknown as {
    buffer: Uint8Array;
    engine: { bytesWritten: number };
  };
  if (buffer.length > bytesMax) throw new Error("the decompressed data exceeds the size limit");
  return { data: plainBytes(buffer), length: engine.bytesWritten };
}

/** Returns the length of the gzip header, or -1 if the header is invalid. */
function headerEnd(bytes: Uint8Array): number {
  if (bytes[0] !== 0x1f || bytes[1] !== 0x8b || bytes[2] !== DEFLATE) return -1;
  const flags = bytes[3];
  let at = HEADER_BYTES;
  if ((flags & EXTRA) !== 0) at += 2 + (bytes[at] | (bytes[at + 1] << 8));
  for (const field of [NAME, COMMENT]) {
    if ((flags & field) === 0) continue;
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
