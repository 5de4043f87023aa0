/**
 * Snappy as Kafka's clients send it: either raw, or in the framing of the xerial Java library
 * (`SnappyOutputStream`). That framing is an 8-byte magic and two int32 versions, followed by
 * blocks that each have an int32 length and raw Snappy data. Streams can be concatenated, each with
 * its own header.
 */
import type { OutputBuffer } from "../../../lib/compression/output_buffer.ts";
import { snappyCompress, snappyLength, snappyUncompress } from "../../../lib/compression/snappy.ts";
import { DecompressError } from "./error.ts";

const MAGIC = new Uint8Array([0x82, 0x53, 0x4e, 0x41, 0x50, 0x50, 0x59, 0x00]);
const HEADER_BYTES = 16;
const VERSION = 1;

/** The block size of the Java library. */
const BLOCK_BYTES = 32 * 1024;

export function snappyCompressXerial(bytes: Uint8Array): Uint8Array {
  const blocks: Uint8Array[] = [];
  for (let at = 0; at < bytes.length; at += BLOCK_BYTES) {
    blocks.push(snappyCompress(bytes.subarray(at, at + BLOCK_BYTES)));
  }
  const size = blocks.reduce((sum, block) => sum + 4 + block.length, HEADER_BYTES);
  const framed = new Uint8Array(size);
  const view = new DataView(framed.buffer);
  framed.set(MAGIC);
  view.setInt32(8, VERSION);
  view.setInt32(12, VERSION);
  let at = HEADER_BYTES;
  for (const block of blocks) {
    view.setInt32(at, block.length);
    framed.set(block, at + 4);
    at += 4 + block.length;
  }
  return framed;
}

/** Returns a view of `output` or new memory. */
export function snappyDecompress(bytes: Uint8Array, output: OutputBuffer): Uint8Array {
  if (!hasMagic(bytes, 0)) {
    output.checkLimit(lengthOf(bytes));
    return snappyUncompress(bytes);
  }
  let total = 0;
  forEachBlock(bytes, (block) => output.checkLimit(total += lengthOf(block)));
  output.reserve(total);
  forEachBlock(bytes, (block) => output.append(snappyUncompress(block)));
  return output.view();
}

function forEachBlock(bytes: Uint8Array, visit: (block: Uint8Array) => void): void {
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength);
  let at = HEADER_BYTES;
  // The Java library ignores trailing bytes that are too short for another block.
  while (at + 4 <= bytes.length) {
    if (hasMagic(bytes, at)) {
      const compatible = view.getInt32(at + 12);
      if (compatible < VERSION) {
        throw new DecompressError(
          `Cannot decompress snappy: version ${compatible} is not supported`,
        );
      }
      at += HEADER_BYTES;
      continue;
    }
    const length = view.getInt32(at);
    if (length < 0 || length > bytes.length - at - 4) {
      throw new DecompressError("Cannot decompress snappy: a block is truncated");
    }
    visit(bytes.subarray(at + 4, at + 4 + length));
    at += 4 + length;
  }
}

function hasMagic(bytes: Uint8Array, at: number): boolean {
  return bytes.length - at >= HEADER_BYTES && MAGIC.every((byte, i) => bytes[at + i] === byte);
}

function lengthOf(raw: Uint8Array): number {
  const length = snappyLength(raw);
  if (length < 0) throw new DecompressError("Cannot decompress snappy: invalid length prefix");
  return length;
}
