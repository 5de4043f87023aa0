/** The raw Snappy format without native code, with the function names of the `snappy` package. */
import { BLOCK_BYTES_MAX, copyLiterals, copyMatch, findMatches } from "./matches.ts";

/** The element types. The number is the size of the offset in bytes. */
const LITERAL = 0;
const COPY_1 = 1;
const COPY_2 = 2;

/** A longer literal has its length after the tag. */
const SHORT_LITERAL_BYTES_MAX = 60;
const COPY_BYTES_MAX = 64;

export function compressSync(bytes: Uint8Array): Uint8Array {
  const output = new Uint8Array(32 + bytes.length + Math.ceil(bytes.length / 6));
  let at = 0;
  let prefix = bytes.length;
  for (; prefix >= 0x80; prefix >>>= 7) output[at++] = prefix | 0x80;
  output[at++] = prefix;
  const writeElement = (tag: number, value: number): void => {
    output[at++] = tag;
    output[at++] = value;
    output[at++] = value >> 8;
  };
  const writeLiteral = (block: Uint8Array, start: number, end: number): void => {
    const length = end - start;
    if (length === 0) return;
    if (length <= SHORT_LITERAL_BYTES_MAX) output[at++] = (length - 1) << 2;
    else writeElement((SHORT_LITERAL_BYTES_MAX + 1) << 2, length - 1);
    at = copyLiterals(block, start, length, output, at);
  };
  for (let blockStart = 0; blockStart < bytes.length; blockStart += BLOCK_BYTES_MAX) {
    const block = bytes.subarray(blockStart, blockStart + BLOCK_BYTES_MAX);
    const tail = findMatches(block, (literalStart, start, offset, length) => {
      writeLiteral(block, literalStart, start);
      for (let left = length; left > 0; left -= COPY_BYTES_MAX) {
        writeElement(((Math.min(left, COPY_BYTES_MAX) - 1) << 2) | COPY_2, offset);
      }
    });
    writeLiteral(block, tail, block.length);
  }
  return output.subarray(0, at);
}

/** Throws if the data is corrupt. The caller must check the length prefix, which is allocated. */
export function uncompressSync(bytes: Uint8Array): Uint8Array {
  let at = 0;
  const read = (count: number): number => {
    if (at + count > bytes.length) throw new Error("a block is truncated");
    let value = 0;
    for (let i = 0; i < count; i++) value |= bytes[at++] << (8 * i);
    return value >>> 0;
  };
  let total = 0;
  for (let scale = 1, byte = 0x80; byte >= 0x80; scale *= 0x80) {
    byte = read(1);
    total += (byte & 0x7f) * scale;
  }
  const output = new Uint8Array(total);
  let end = 0;
  while (at < bytes.length) {
    const tag = bytes[at++];
    const type = tag & 3;
    let length = (tag >> 2) + 1;
    if (type === LITERAL) {
      if (length > SHORT_LITERAL_BYTES_MAX) length = read(length - SHORT_LITERAL_BYTES_MAX) + 1;
      end = copyLiterals(bytes, at, length, output, end);
      at += length;
    } else if (type === COPY_1) {
      end = copyMatch(output, end, ((tag >> 5) << 8) | read(1), ((tag >> 2) & 7) + 4);
    } else {
      end = copyMatch(output, end, read(type === COPY_2 ? 2 : 4), length);
    }
  }
  if (end !== total) throw new Error(`a block has ${end} bytes, but its prefix specifies ${total}`);
  return output;
}
