/** The primitives of Avro's binary encoding. */
import { DataError } from "../../data/errors.ts";
import type { Output } from "../output.ts";
import { UTF_8 } from "../text_converters.ts";

/** Items such as empty records take no bytes, so a record may have this many more items than bytes. */
const EMPTY_ITEMS_MAX = 100_000;
const VARINT_BYTES_MAX = 10;
/** The zigzag encoding of a smaller integer is exact as a double. */
const ZIGZAG_LIMIT = 2 ** 52;

const scratch = new DataView(new ArrayBuffer(8));
const scratch64 = new Uint8Array(scratch.buffer);
const scratch32 = scratch64.subarray(0, 4);

/** Writes an int or a long whose magnitude is below 2^52. */
export function writeInt(output: Output, value: number): void {
  output.reserve(VARINT_BYTES_MAX);
  let rest = value >= 0 ? value * 2 : -value * 2 - 1;
  for (; rest >= 128; rest = Math.floor(rest / 128)) {
    output.bytes[output.position++] = rest & 127 | 128;
  }
  output.bytes[output.position++] = rest;
}

export function writeLong(output: Output, value: bigint): void {
  const number = Number(value);
  if (Math.abs(number) < ZIGZAG_LIMIT) return writeInt(output, number);
  let rest = value << 1n ^ value >> 63n;
  for (; rest >= 128n; rest >>= 7n) output.byte(Number(rest & 127n) | 128);
  output.byte(Number(rest));
}

export function writeFloat(output: Output, value: number): void {
  scratch.setFloat32(0, value, true);
  output.raw(scratch32);
}

export function writeDouble(output: Output, value: number): void {
  scratch.setFloat64(0, value, true);
  output.raw(scratch64);
}

export function writeBytes(output: Output, value: Uint8Array): void {
  writeInt(output, value.length);
  output.raw(value);
}

export function writeString(output: Output, value: string): void {
  for (let i = 0; i < value.length; i++) {
    if (value.charCodeAt(i) >= 0x80) return writeBytes(output, UTF_8.encode(value));
  }
  writeInt(output, value.length);
  output.ascii(value);
}

export const invalidData = (reason: string) => new DataError(`invalid Avro data: ${reason}`);

/** Its methods throw `DataError`. */
export class Input {
  private itemsLeft: number;

  constructor(private readonly source: Uint8Array, private position: number) {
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
    let zigzag = 0;
    for (let factor = 1; factor <= 2 ** 28; factor *= 128) {
      const byte = this.byte();
      zigzag += (byte & 127) * factor;
      if (byte < 128 && zigzag < 2 ** 32) return zigzag >>> 1 ^ -(zigzag & 1);
      if (byte < 128) break;
    }
    throw invalidData("an int has more than 32 bits");
  }

  long(): bigint {
    let [low, high] = [0, 0];
    for (let count = 0; count < VARINT_BYTES_MAX; count++) {
      const byte = this.byte();
      if (count < 7) low += (byte & 127) * 128 ** count;
      else high += (byte & 127) * 128 ** (count - 7);
      if (byte >= 128) continue;
      if (high === 0) return BigInt(low % 2 === 0 ? low / 2 : -(low + 1) / 2);
      if (high >= 2 ** 15) break;
      const zigzag = BigInt(high) << 49n | BigInt(low);
      return zigzag >> 1n ^ -(zigzag & 1n);
    }
    throw invalidData("a long has more than 64 bits");
  }

  float(): number {
    scratch32.set(this.view(4));
    return scratch.getFloat32(0, true);
  }

  double(): number {
    scratch64.set(this.view(8));
    return scratch.getFloat64(0, true);
  }

  /** Returns a copy. */
  bytes(length = this.int()): Uint8Array {
    return new Uint8Array(this.view(length));
  }

  string(): string {
    return UTF_8.decode(this.view(this.int()));
  }

  /** Reads the index of an enum's symbol or a union's member, and returns that choice. */
  choice<T>(choices: readonly T[]): T {
    const index = this.int();
    if (index >= 0 && index < choices.length) return choices[index];
    throw invalidData(`index ${index} is out of range for ${choices.length} choices`);
  }

  /** Reads the blocks of an array or a map. */
  items<T>(readItem: (input: Input) => T): T[] {
    const items: T[] = [];
    for (let count = this.int(); count !== 0; count = this.int()) {
      // A negative count is followed by the size of the block.
      if (count < 0) this.long();
      this.itemsLeft -= Math.abs(count);
      if (this.itemsLeft < 0) throw invalidData("it has more items than its size allows");
      for (let i = Math.abs(count); i > 0; i--) items.push(readItem(this));
    }
    return items;
  }

  private byte(): number {
    if (this.position >= this.source.length) throw invalidData("it is truncated");
    return this.source[this.position++];
  }

  private view(length: number): Uint8Array {
    if (length < 0 || length > this.remaining) throw invalidData("it is truncated");
    return this.source.subarray(this.position, this.position += length);
  }
}
