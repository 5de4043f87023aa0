/**
 * Gzip (RFC 1952) with an output limit. It accepts the same input as Java's `GZIPInputStream`,
 * because Java consumers must be able to read it: consecutive members are concatenated, and
 * trailing bytes are ignored.
 */
import {
  constants,
  crc32,
  createGzip,
  createInflateRaw,
  gzipSync,
  inflateRawSync,
} from "node:zlib";
import { plainBytes } from "../bytes.ts";
import type { Implementation } from "./implementation.ts";
import { appendOneShot, type OutputBuffer, OutputCounter } from "./output_buffer.ts";
import {
  canReuseContexts,
  REUSED_COMPRESSION_BYTES_MAX,
  ReusedCompressor,
  ReusedContext,
} from "./reused_context.ts";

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

const compressor = new ReusedCompressor((level) =>
  new ReusedContext("zlib", () => createGzip({ level }))
);
const inflater = new ReusedContext("zlib", createInflateRaw);
const countingInflater = new ReusedContext("zlib", createInflateRaw);

/** Compresses; `level` is 1 to 9, or -1 for the default. */
export function gzip(bytes: Uint8Array, level = GZIP_DEFAULT_LEVEL): Uint8Array {
  if (bytes.length <= REUSED_COMPRESSION_BYTES_MAX && canReuseContexts()) {
    return compressor.compress(bytes, level);
  }
  return plainBytes(gzipSync(bytes, { level }));
}

/** Appends the decompressed data to `output`. Throws if it is corrupt, or `OutputLimitError`. */
export function gunzipInto(
  bytes: Uint8Array,
  output: OutputBuffer,
  implementation: Implementation,
): void {
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength);
  let start = headerEnd(bytes);
  if (start < 0) throw new Error("not in gzip format");
  const isStored = !(output instanceof OutputCounter);
  if (isStored && canReuseContexts()) output.measure = (to) => gunzipInto(bytes, to, "fastest");
  for (;;) {
    const outputStart = output.length;
    const trailer = start + inflate(bytes.subarray(start), output, implementation);
    const data = output.view(outputStart);
    if (trailer + TRAILER_BYTES > bytes.length) throw new Error("unexpected end of gzip data");
    if (isStored && view.getUint32(trailer, true) !== crc32(data)) {
      throw new Error("corrupt gzip trailer: checksum mismatch");
    }
    if (isStored && view.getUint32(trailer + 4, true) !== data.length) {
      throw new Error("corrupt gzip trailer: length mismatch");
    }
    const end = trailer + TRAILER_BYTES;
    const next = bytes.length - end > TRAILING_BYTES_MAX ? headerEnd(bytes.subarray(end)) : -1;
    if (next < 0) return;
    start = end + next;
  }
}

/** Inflates one deflate stream, and returns the number of input bytes consumed. */
function inflate(bytes: Uint8Array, output: OutputBuffer, implementation: Implementation): number {
  if (output instanceof OutputCounter) return countingInflater.run(bytes, output);
  if (implementation === "fastest" && canReuseContexts()) return inflater.run(bytes, output);
  let consumed = 0;
  appendOneShot(output, (maxOutputLength) => {
    // With `info`, Node also returns the engine, which its type declarations omit.
    const result = inflateRawSync(bytes, { maxOutputLength, info: true }) as unknown as {
      buffer: Uint8Array;
      engine: { bytesWritten: number };
    };
    consumed = result.engine.bytesWritten;
    return result.buffer;
  });
  return consumed;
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
