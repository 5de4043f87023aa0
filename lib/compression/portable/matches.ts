/** Finds and copies the back-references (LZ77) that both LZ4 and Snappy encode. */

/** Blocks of this size need only 16-bit offsets. */
export const BLOCK_BYTES_MAX = 64 * 1024;
export const MATCH_BYTES_MIN = 4;

/** LZ4 requires these distances from the last match's start and end to the end of the block. */
const START_MARGIN_BYTES = 12;
const END_MARGIN_BYTES = 5;

const HASH_BITS = 13;
/** Up to this length, a loop is faster than a call into the runtime. */
const SHORT_COPY_BYTES = 48;

const positions = new Uint16Array(1 << HASH_BITS);

/** The literals from `literalStart` to `start` precede the match. */
type OnMatch = (literalStart: number, start: number, offset: number, length: number) => void;

export function int32At(bytes: Uint8Array, at: number): number {
  return bytes[at] | (bytes[at + 1] << 8) | (bytes[at + 2] << 16) | (bytes[at + 3] << 24);
}

/** Reports a block's matches in order, and returns the start of its last literals. */
export function findMatches(block: Uint8Array, onMatch: OnMatch): number {
  positions.fill(0);
  const endMax = block.length - END_MARGIN_BYTES;
  let literalStart = 0;
  for (let at = 1; at <= block.length - START_MARGIN_BYTES;) {
    const word = int32At(block, at);
    const hash = Math.imul(word, 0x9e3779b1) >>> (32 - HASH_BITS);
    const offset = at - positions[hash];
    positions[hash] = at;
    if (int32At(block, at - offset) !== word) {
      // The step grows in incompressible data.
      at += 1 + ((at - literalStart) >> 6);
      continue;
    }
    let end = at + MATCH_BYTES_MIN;
    while (end < endMax && block[end] === block[end - offset]) end++;
    onMatch(literalStart, at, offset, end - at);
    at = literalStart = end;
  }
  return literalStart;
}

/** Returns the position in `target` after the copy. Throws if either range is out of bounds. */
export function copyLiterals(
  source: Uint8Array,
  start: number,
  length: number,
  target: Uint8Array,
  at: number,
): number {
  if (start + length > source.length || at + length > target.length) {
    throw new Error("a literal exceeds its block");
  }
  if (length > SHORT_COPY_BYTES) target.set(source.subarray(start, start + length), at);
  else for (let i = 0; i < length; i++) target[at + i] = source[start + i];
  return at + length;
}

/** Returns the position after the match, which may overlap its source. Throws if it is out of bounds. */
export function copyMatch(bytes: Uint8Array, at: number, offset: number, length: number): number {
  const end = at + length;
  if (offset === 0 || offset > at || end > bytes.length) throw new Error("a match is out of range");
  if (length > SHORT_COPY_BYTES && offset >= length) {
    bytes.copyWithin(at, at - offset, end - offset);
  } else for (let i = at; i < end; i++) bytes[i] = bytes[i - offset];
  return end;
}
