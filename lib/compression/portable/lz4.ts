/** LZ4 frames without native code, with the function names of the `lz4-napi` package. */
import { withOutputBuffer } from "../output_buffer.ts";
import {
  BLOCK_BYTES_MAX,
  copyLiterals,
  copyMatch,
  findMatches,
  int32At,
  MATCH_BYTES_MIN,
} from "./matches.ts";

/** The magic, independent blocks of 64 KiB, and the header checksum. */
const HEADER = [0x04, 0x22, 0x4d, 0x18, 0x60, 0x40, 0x82];
const BLOCK_CHECKSUM = 0x10;
const INDEPENDENT_BLOCKS = 0x20;
const UNCOMPRESSED = 0x80000000;
/** A token's length with this value continues in the following bytes. */
const LONG = 15;

export function compressFrameSync(bytes: Uint8Array): Uint8Array {
  const output = new Uint8Array(32 + bytes.length + Math.ceil(bytes.length / 128));
  const view = new DataView(output.buffer);
  output.set(HEADER);
  let at = HEADER.length;
  for (let start = 0; start < bytes.length; start += BLOCK_BYTES_MAX) {
    const block = bytes.subarray(start, start + BLOCK_BYTES_MAX);
    const length = compressBlock(block, output.subarray(at + 4));
    if (length >= block.length) output.set(block, at + 4);
    view.setUint32(at, length < block.length ? length : UNCOMPRESSED + block.length, true);
    at += 4 + Math.min(length, block.length);
  }
  view.setUint32(at, 0);
  return output.subarray(0, at + 4);
}

function compressBlock(block: Uint8Array, output: Uint8Array): number {
  let at = 0;
  const writeLength = (length: number): void => {
    for (let left = length - LONG; left >= 0; left -= 255) output[at++] = Math.min(left, 255);
  };
  const writeLiterals = (start: number, end: number, matchLength: number): void => {
    output[at++] = (Math.min(end - start, LONG) << 4) | Math.min(matchLength, LONG);
    writeLength(end - start);
    at = copyLiterals(block, start, end - start, output, at);
  };
  const tail = findMatches(block, (literalStart, start, offset, length) => {
    writeLiterals(literalStart, start, length - MATCH_BYTES_MIN);
    output[at++] = offset;
    output[at++] = offset >> 8;
    writeLength(length - MATCH_BYTES_MIN);
  });
  writeLiterals(tail, block.length, 0);
  return at;
}

/**
 * Throws if a block is corrupt. The caller must validate the framing, bound the size, and remove the
 * content size field. Block checksums are skipped, because the batch's CRC covers the same bytes.
 */
export function decompressFrameSync(frame: Uint8Array): Uint8Array {
  const flags = frame[4];
  const blockBytesMax = 1 << (8 + 2 * (frame[5] >> 4));
  return withOutputBuffer(Infinity, (output) => {
    for (let at = HEADER.length;;) {
      const word = int32At(frame, at);
      const block = frame.subarray(at + 4, at + 4 + (word & ~UNCOMPRESSED));
      const start = output.length;
      if ((word & UNCOMPRESSED) !== 0) output.append(block);
      else if (block.length > 0) {
        output.reserve(blockBytesMax);
        const windowStart = (flags & INDEPENDENT_BLOCKS) === 0 ? 0 : start;
        const window = output.bytes.subarray(windowStart, start + blockBytesMax);
        output.advance(decompressBlock(block, window, start - windowStart));
      }
      // Like the binding and the Java client, stop at any empty block.
      if (output.length === start) return output.toOwned();
      at += 4 + block.length + ((flags & BLOCK_CHECKSUM) === 0 ? 0 : 4);
    }
  });
}

/** Writes to `window` from `start`, and returns the decompressed length. */
function decompressBlock(block: Uint8Array, window: Uint8Array, start: number): number {
  let at = 0;
  const readByte = (): number => {
    if (at >= block.length) throw new Error("a block is truncated");
    return block[at++];
  };
  const readLength = (length: number): number => {
    if (length === LONG) { for (let byte = 255; byte === 255;) length += byte = readByte(); }
    return length;
  };
  for (let end = start;;) {
    const token = readByte();
    const literals = readLength(token >> 4);
    end = copyLiterals(block, at, literals, window, end);
    at += literals;
    if (at === block.length) return end - start;
    const offset = readByte() | (readByte() << 8);
    end = copyMatch(window, end, offset, readLength(token & LONG) + MATCH_BYTES_MIN);
  }
}
