/** The primitives of Avro's binary encoding. */
import { decodeUtf8 } from "../utf8.ts";

/** The maximum nesting of records. It is the same in both directions, so that whatever is read can be stored. */
export const DEPTH_MAX = 500;

/** Items such as nulls take no bytes, so a value may have this many more items than bytes. */
const EMPTY_ITEMS_MAX = 100_000;
const VARINT_BYTES_MAX = 10;
/** Up to this many bytes of a varint, or below this magnitude, zigzag arithmetic is exact in a double. */
const EXACT_VARINT_BYTES_MAX = 7;
const EXACT_MAGNITUDE = 2 ** 52;
const INITIAL_BYTES = 1024;
const RETAINED_BYTES_MAX = 64 * 1024;

const scratch = new Uint8Array(8);
const scratchView = new DataView(scratch.buffer);

export const invalidData = (reason: string): Error =>
  new RangeError(`Invalid Avro data: ${reason}`);

/** Checks every length, so that corrupt bytes cannot exhaust time or memory. */
export class Input {
  /** The number of records that are being read. */
  depth = 0;
  private position = 0;
  private itemsLeft: number;

  constructor(private readonly source: Uint8Array) {
    this.itemsLeft = source.length + EMPTY_ITEMS_MAX;
  }

  get remaining(): number {
    return this.source.length - this.position;
  }

  boolean(): boolean {
    const byte = this.byte();
    if (byte > 1) throw invalidData("a boolean is neither 0 nor 1");
    return byte === 1;
  }

  int(): number {
    const value = this.long();
    if (typeof value === "number" && (value | 0) === value) return value;
    throw invalidData("an int has more than 32 bits");
  }

  /** Returns a bigint only if the value is not a safe integer. */
  long(): number | bigint {
    let low = 0;
    for (let count = 0, factor = 1; count < EXACT_VARINT_BYTES_MAX; count++, factor *= 128) {
      const byte = this.byte();
      low += (byte & 127) * factor;
      if (byte < 128) return low % 2 === 0 ? low / 2 : -(low + 1) / 2;
    }
    let zigzag = BigInt(low);
    for (let count = EXACT_VARINT_BYTES_MAX; count < VARINT_BYTES_MAX; count++) {
      const byte = this.byte();
      zigzag |= BigInt(byte & 127) << BigInt(7 * count);
      if (byte >= 128) continue;
      if (zigzag >> 64n !== 0n) break;
      const value = zigzag >> 1n ^ -(zigzag & 1n);
      return Number.isSafeInteger(Number(value)) ? Number(value) : value;
    }
    throw invalidData("a long has more than 64 bits");
  }

  float(): number {
    for (let i = 0; i < 4; i++) scratch[i] = this.byte();
    return scratchView.getFloat32(0, true);
  }

  double(): number {
    for (let i = 0; i < 8; i++) scratch[i] = this.byte();
    return scratchView.getFloat64(0, true);
  }

  string(): string {
    return decodeUtf8(this.view(this.int()));
  }

  view(length: number): Uint8Array {
    if (length < 0 || length > this.remaining) throw invalidData("it is truncated");
    return this.source.subarray(this.position, this.position += length);
  }

  /** Reads the index of an enum's symbol or a union's branch, and returns that choice. */
  choice<T>(choices: readonly T[]): T {
    const index = this.int();
    if (index >= 0 && index < choices.length) return choices[index];
    throw invalidData(`index ${index} is out of range for ${choices.length} choices`);
  }

  /** Returns the number of items in the next block of an array or a map. The last block has none. */
  block(): number {
    const count = this.int();
    // A negative count is followed by the size of the block.
    if (count < 0) this.long();
    this.itemsLeft -= Math.abs(count);
    if (this.itemsLeft < 0) throw invalidData("it has more items than its size allows");
    return Math.abs(count);
  }

  private byte(): number {
    if (this.position >= this.source.length) throw invalidData("it is truncated");
    return this.source[this.position++];
  }
}

/** A growing buffer that is reused for each value. */
export class Output {
  /** The number of records that are being written. */
  depth = 0;
  private buffer = new Uint8Array(INITIAL_BYTES);
  private position = 0;

  reset(): void {
    if (this.buffer.length > RETAINED_BYTES_MAX) this.buffer = new Uint8Array(INITIAL_BYTES);
    this.position = this.depth = 0;
  }

  copy(): Uint8Array {
    return this.buffer.slice(0, this.position);
  }

  byte(value: number): void {
    this.reserve(1);
    this.buffer[this.position++] = value;
  }

  long(value: number | bigint): void {
    if (typeof value === "number" && Math.abs(value) < EXACT_MAGNITUDE) {
      let rest = value >= 0 ? value * 2 : -value * 2 - 1;
      for (; rest >= 128; rest = Math.floor(rest / 128)) this.byte(rest & 127 | 128);
      return this.byte(rest);
    }
    let rest = BigInt(value) << 1n ^ BigInt(value) >> 63n;
    for (; rest >= 128n; rest >>= 7n) this.byte(Number(rest & 127n) | 128);
    this.byte(Number(rest));
  }

  float(value: number): void {
    scratchView.setFloat32(0, value, true);
    for (let i = 0; i < 4; i++) this.byte(scratch[i]);
  }

  double(value: number): void {
    scratchView.setFloat64(0, value, true);
    this.raw(scratch);
  }

  bytes(value: Uint8Array): void {
    this.long(value.length);
    this.raw(value);
  }

  raw(value: Uint8Array): void {
    this.reserve(value.length);
    this.buffer.set(value, this.position);
    this.position += value.length;
  }

  private reserve(length: number): void {
    if (this.position + length <= this.buffer.length) return;
    const larger = new Uint8Array(2 * (this.position + length));
    larger.set(this.buffer);
    this.buffer = larger;
  }
}
