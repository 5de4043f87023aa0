/**
 * Reads LZ4 frames (LZ4 Frame Format 1.6.x) like Kafka's Java client (`Lz4BlockInputStream`): only
 * the first frame is read, and the content size and content checksum are ignored.
 *
 * Each block's sequences are scanned before it is decompressed. That gives the exact size, which
 * `lz4-napi` cannot limit, and finds the invalid blocks on which it and liblz4 disagree.
 */
import { concatenate } from "../../../lib/bytes.ts";
import type { Implementation } from "../../../lib/compression/implementation.ts";
import {
  LZ4_MATCH_MARGIN_BYTES,
  lz4BlockDecoder,
  lz4Compress,
  lz4Decompress,
} from "../../../lib/compression/lz4.ts";
import type { OutputBuffer } from "../../../lib/compression/output_buffer.ts";
import { DecompressError } from "./error.ts";

const MAGIC = 0x184d2204;
const MAGIC_BYTES = 4;
/** Magic, flags, block size and header checksum. */
const HEADER_BYTES = 7;
const CONTENT_SIZE_BYTES = 8;
const CHECKSUM_BYTES = 4;
const END_MARK = new Uint8Array(4);

const VERSION = 1;
const RESERVED = 0x02;
const DICTIONARY = 0x01;
const CONTENT_CHECKSUM = 0x04;
const CONTENT_SIZE = 0x08;
const BLOCK_CHECKSUM = 0x10;
const INDEPENDENT_BLOCKS = 0x20;

/** The maximum block size in bytes, by block size ID; 0 for invalid IDs. */
const BLOCK_SIZES = [0, 0, 0, 0, 64 << 10, 256 << 10, 1 << 20, 4 << 20];

const MATCH_BYTES_MIN = 4;
/** A block that has a match must end with this many literals. */
const LAST_LITERALS_MIN = 5;

export const lz4CompressFrame: (bytes: Uint8Array) => Uint8Array = lz4Compress;

interface Frame {
  /** The start of the first block and the end of the last one. */
  readonly blocksStart: number;
  readonly blocksEnd: number;
  readonly blocks: readonly Block[];
}

interface Block {
  readonly bytes: Uint8Array;
  readonly isCompressed: boolean;
  /** The decompressed length, or an upper bound if the block is not valid. */
  readonly length: number;
  /** Whether it is an independent block as the LZ4 Block Format specifies it. */
  readonly isValid: boolean;
}

/**
 * Returns a view of `output` or new memory. If `isProduced`, also rejects data that `lz4-napi` can read and a log may contain, but that
 * Kafka's Java consumer cannot get past.
 */
export function lz4DecompressFrame(
  bytes: Uint8Array,
  output: OutputBuffer,
  isProduced: boolean,
  implementation: Implementation,
): Uint8Array {
  const blocksStart = checkHeader(bytes);
  const flags = bytes[MAGIC_BYTES];
  if (isProduced && (flags & INDEPENDENT_BLOCKS) === 0) {
    reject(
      "the frame uses dependent blocks, which Kafka's Java client cannot read; compress with " +
        "independent blocks (block_linked=False in python-lz4)",
    );
  }
  const frame = walkBlocks(bytes, blocksStart, output);
  if (isProduced && !frame.blocks.every((block) => block.isValid)) reject("a block is corrupt");
  // Only `lz4-napi` verifies block checksums. Like the Java client, it stops at an empty block.
  const isPlain = (flags & BLOCK_CHECKSUM) === 0 &&
    frame.blocks.every((block) => block.isValid && block.length > 0);
  const decode = implementation === "fastest" && isPlain ? lz4BlockDecoder() : null;
  if (decode === null) return lz4Decompress(plainFrame(bytes, frame));
  output.reserve(frame.blocks.reduce((sum, { length }) => sum + length, LZ4_MATCH_MARGIN_BYTES));
  for (const block of frame.blocks) {
    if (block.isCompressed) decode(block.bytes, block.length, output);
    else output.append(block.bytes);
  }
  return output.view();
}

/** Returns a copy of the frame with its header checksum recomputed. */
export function withValidHeaderChecksum(bytes: Uint8Array): Uint8Array {
  const at = HEADER_BYTES - 1 +
    ((bytes[MAGIC_BYTES] & CONTENT_SIZE) === 0 ? 0 : CONTENT_SIZE_BYTES);
  return at < bytes.length ? bytes.with(at, headerChecksum(bytes, at)) : bytes;
}

function isFrame(bytes: Uint8Array): boolean {
  if (bytes.length < HEADER_BYTES) return false;
  return wordAt(bytes, 0) === MAGIC;
}

/** Reads a little-endian uint32. */
function wordAt(bytes: Uint8Array, at: number): number {
  return (bytes[at] | (bytes[at + 1] << 8) | (bytes[at + 2] << 16) | (bytes[at + 3] << 24)) >>> 0;
}

function reject(reason: string): never {
  throw new DecompressError(`Cannot decompress lz4: ${reason}`);
}

/** Validates the frame descriptor, and returns the position of the first block. */
function checkHeader(bytes: Uint8Array): number {
  if (!isFrame(bytes)) reject("invalid frame magic");
  const flags = bytes[MAGIC_BYTES];
  const blockSize = bytes[MAGIC_BYTES + 1];
  if (flags >> 6 !== VERSION) reject(`frame format version ${flags >> 6} is not supported`);
  if ((flags & DICTIONARY) !== 0) reject("the frame requires a dictionary");
  if ((flags & RESERVED) !== 0 || (blockSize & 0x8f) !== 0) reject("reserved bits are set");
  if (BLOCK_SIZES[blockSize >> 4] === 0) reject(`invalid block size ID ${blockSize >> 4}`);
  const end = HEADER_BYTES + ((flags & CONTENT_SIZE) === 0 ? 0 : CONTENT_SIZE_BYTES);
  if (bytes.length < end) reject("the frame is truncated");
  if (bytes[end - 1] !== headerChecksum(bytes, end - 1)) {
    reject("frame header checksum mismatch");
  }
  return end;
}

/** Locates and scans the blocks, and stops as soon as they exceed the limit of `output`. */
function walkBlocks(bytes: Uint8Array, blocksStart: number, output: OutputBuffer): Frame {
  const blockBytesMax = BLOCK_SIZES[bytes[MAGIC_BYTES + 1] >> 4];
  const flags = bytes[MAGIC_BYTES];
  const checksumBytes = (flags & BLOCK_CHECKSUM) === 0 ? 0 : CHECKSUM_BYTES;
  const blocks: Block[] = [];
  let total = 0;
  for (let at = blocksStart;;) {
    if (at + 4 > bytes.length) reject("the frame is truncated");
    const word = wordAt(bytes, at);
    const start = at + 4;
    const length = word & 0x7fffffff;
    if (length === 0) {
      const end = start + ((flags & CONTENT_CHECKSUM) === 0 ? 0 : CHECKSUM_BYTES);
      if (end > bytes.length) reject("the frame is truncated");
      return { blocksStart, blocksEnd: at, blocks };
    }
    if (length > blockBytesMax) {
      reject(`block size ${length} exceeds the maximum of ${blockBytesMax} bytes`);
    }
    at = start + length + checksumBytes;
    if (at > bytes.length) reject("the frame is truncated");
    const data = bytes.subarray(start, start + length);
    const block = word >= 0x80000000
      ? { bytes: data, isCompressed: false, length, isValid: true }
      : scanBlock(data, blockBytesMax);
    total += block.length;
    output.checkLimit(total);
    blocks.push(block);
  }
}

/**
 * Returns the frame without its content size and content checksum, which the library would verify.
 */
function plainFrame(bytes: Uint8Array, { blocksStart, blocksEnd }: Frame): Uint8Array {
  const flags = bytes[MAGIC_BYTES];
  const plainFlags = flags & ~(CONTENT_SIZE | CONTENT_CHECKSUM);
  const frameEnd = blocksEnd + END_MARK.length;
  // The highest bit of the end mark has no meaning, but the library fails if it is set.
  if (flags === plainFlags && bytes[frameEnd - 1] === 0) return bytes.subarray(0, frameEnd);
  const header = bytes.slice(0, HEADER_BYTES);
  header[MAGIC_BYTES] = plainFlags;
  header[HEADER_BYTES - 1] = headerChecksum(header, HEADER_BYTES - 1);
  return concatenate([header, bytes.subarray(blocksStart, blocksEnd), END_MARK]);
}

const PRIME_1 = 0x9e3779b1;
const PRIME_2 = 0x85ebca77;
const PRIME_3 = 0xc2b2ae3d;
const PRIME_4 = 0x27d4eb2f;
const PRIME_5 = 0x165667b1;

/**
 * Returns the second byte of the xxHash32 of the descriptor, which ends at `end`. Implements only
 * the case of inputs under 16 bytes.
 */
function headerChecksum(frame: Uint8Array, end: number): number {
  let hash = (PRIME_5 + end - MAGIC_BYTES) | 0;
  let at = MAGIC_BYTES;
  for (; at + 4 <= end; at += 4) {
    hash = Math.imul(rotate(hash + Math.imul(wordAt(frame, at), PRIME_3), 17), PRIME_4);
  }
  for (; at < end; at++) {
    hash = Math.imul(rotate(hash + Math.imul(frame[at], PRIME_5), 11), PRIME_1);
  }
  hash = Math.imul(hash ^ (hash >>> 15), PRIME_2);
  hash = Math.imul(hash ^ (hash >>> 13), PRIME_3);
  return ((hash ^ (hash >>> 16)) >>> 8) & 0xff;
}

function rotate(word: number, bits: number): number {
  return (word << bits) | (word >>> (32 - bits));
}

/** Reads a compressed block's sequences without copying their data (LZ4 Block Format). */
function scanBlock(bytes: Uint8Array, blockBytesMax: number): Block {
  const end = bytes.length;
  let at = 0;
  let length = 0;
  let lastMatchStart = -1;
  let hasValidOffsets = true;
  while (at < end) {
    const token = bytes[at++];
    let literals = token >> 4;
    if (literals === 15) {
      for (let byte = 255; byte === 255 && at < end;) literals += byte = bytes[at++];
    }
    at += literals;
    length += literals;
    if (at + 2 > end) {
      const hasValidEnd = lastMatchStart < 0 ||
        (literals >= LAST_LITERALS_MIN && lastMatchStart + LZ4_MATCH_MARGIN_BYTES <= blockBytesMax);
      const isValid = at === end && hasValidOffsets && hasValidEnd && length <= blockBytesMax;
      return { bytes, isCompressed: true, length, isValid };
    }
    const offset = bytes[at] | (bytes[at + 1] << 8);
    at += 2;
    if (offset === 0 || offset > length) hasValidOffsets = false;
    let match = token & 15;
    if (match === 15) {
      for (let byte = 255; byte === 255 && at < end;) match += byte = bytes[at++];
    }
    lastMatchStart = length;
    length += match + MATCH_BYTES_MIN;
  }
  return { bytes, isCompressed: true, length, isValid: false };
}
