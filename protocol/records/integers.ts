/**
 * Big-endian signed integers in a byte array, without the two runtime calls that creating a
 * `DataView` takes. Like its methods, these throw `RangeError` outside the array.
 */

const TWO_32 = 4294967296;

/** The high word of the first integer that is not safe. */
const UNSAFE_HIGH = 2097152;

function throwOutOfBounds(bytes: Uint8Array, at: number): never {
  throw new RangeError(
    `The integer at offset ${at} is outside the bounds of ${bytes.length} bytes`,
  );
}

export function readInt8(bytes: Uint8Array, at: number): number {
  if (at < 0 || at >= bytes.length) throwOutOfBounds(bytes, at);
  return (bytes[at] << 24) >> 24;
}

export function readInt16(bytes: Uint8Array, at: number): number {
  if (at < 0 || at + 2 > bytes.length) throwOutOfBounds(bytes, at);
  return ((bytes[at] << 24) >> 16) | bytes[at + 1];
}

export function readInt32(bytes: Uint8Array, at: number): number {
  if (at < 0 || at + 4 > bytes.length) throwOutOfBounds(bytes, at);
  return (bytes[at] << 24) | (bytes[at + 1] << 16) | (bytes[at + 2] << 8) | bytes[at + 3];
}

/** Values outside the safe integer range become Infinity or -Infinity. */
export function readInt64(bytes: Uint8Array, at: number): number {
  const high = readInt32(bytes, at);
  if (high >= UNSAFE_HIGH) return Infinity;
  if (high < -UNSAFE_HIGH) return -Infinity;
  return high * TWO_32 + (readInt32(bytes, at + 4) >>> 0);
}

export function writeInt32(bytes: Uint8Array, at: number, value: number): void {
  if (at < 0 || at + 4 > bytes.length) throwOutOfBounds(bytes, at);
  bytes[at] = value >> 24;
  bytes[at + 1] = value >> 16;
  bytes[at + 2] = value >> 8;
  bytes[at + 3] = value;
}

/** Infinity and -Infinity become the largest and the smallest int64. */
export function writeInt64(bytes: Uint8Array, at: number, value: number): void {
  const high = value === -Infinity ? -0x80000000 : Math.floor(value / TWO_32);
  writeInt32(bytes, at, value === Infinity ? 0x7fffffff : high);
  writeInt32(bytes, at + 4, value === Infinity ? -1 : value);
}
