/** The primitives of Avro's binary encoding. */
import { AvroInput, VARINT_BYTES_MAX } from "../../../lib/avro/input.ts";
import { DataError } from "../../data/errors.ts";
import type { Output } from "../output.ts";
import { UTF_8 } from "../text_converters.ts";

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
  const { length } = value;
  output.reserve(VARINT_BYTES_MAX + length);
  const start = output.position;
  writeInt(output, length);
  const { bytes, position } = output;
  for (let i = 0; i < length; i++) {
    const code = value.charCodeAt(i);
    if (code >= 0x80) {
      output.position = start;
      return writeBytes(output, UTF_8.encode(value));
    }
    bytes[position + i] = code;
  }
  output.position += length;
}

export const invalidData = (reason: string) => new DataError(`invalid Avro data: ${reason}`);

/** Its methods throw `DataError`. */
export class Input extends AvroInput {
  protected invalid(reason: string): Error {
    return invalidData(reason);
  }

  override long(): bigint {
    return BigInt(super.long());
  }

  string(): string {
    return UTF_8.decode(this.view(this.int()));
  }

  /** Reads the blocks of an array or a map. */
  items<T>(readItem: (input: Input) => T): T[] {
    const items: T[] = [];
    for (let count = this.block(); count > 0; count = this.block()) {
      while (count-- > 0) items.push(readItem(this));
    }
    return items;
  }
}
