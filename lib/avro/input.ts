/** Reads the primitives of Avro's binary encoding. */

/** Items such as nulls take no bytes, so a value may have this many more items than bytes. */
const EMPTY_ITEMS_MAX = 100_000;
/** Records take no bytes either, and a short schema can nest billions of them in one value. */
const EMPTY_FIELDS_MAX = 250_000;
const FIELDS_PER_BYTE_MAX = 32;
export const VARINT_BYTES_MAX = 10;
/** Up to this many bytes of a varint, zigzag arithmetic is exact in a double. */
const EXACT_VARINT_BYTES_MAX = 7;

const scratch = new Uint8Array(8);
const scratchView = new DataView(scratch.buffer);

/** Checks every length, so that corrupt bytes cannot exhaust time or memory. */
export abstract class AvroInput {
  private itemsLeft: number;
  private fieldsLeft: number;

  constructor(protected readonly source: Uint8Array, protected position = 0) {
    this.itemsLeft = source.length + EMPTY_ITEMS_MAX;
    this.fieldsLeft = FIELDS_PER_BYTE_MAX * source.length + EMPTY_FIELDS_MAX;
  }

  /** Returns the error to throw for corrupt data. */
  protected abstract invalid(reason: string): Error;

  protected truncated(_length: number): Error {
    return this.invalid("it is truncated");
  }

  get remaining(): number {
    return this.source.length - this.position;
  }

  boolean(): boolean {
    const byte = this.byte();
    if (byte > 1) throw this.invalid("a boolean is neither 0 nor 1");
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
    throw this.invalid("an int has more than 32 bits");
  }

  /** Returns a bigint only if the value is not a safe integer. */
  long(): number | bigint {
    let low = 0;
    for (let count = 0, factor = 1; count < EXACT_VARINT_BYTES_MAX; count++, factor *= 128) {
      const byte = this.byte();
      low += (byte & 127) * factor;
      if (byte < 128) return low % 2 === 0 ? low / 2 : -(low + 1) / 2;
    }
    let high = 0;
    for (let count = EXACT_VARINT_BYTES_MAX; count < VARINT_BYTES_MAX; count++) {
      const byte = this.byte();
      high |= (byte & 127) << 7 * (count - EXACT_VARINT_BYTES_MAX);
      if (byte >= 128) continue;
      if (high >= 2 ** 15) break;
      // The low bytes hold the sign and 48 bits.
      const rest = Math.ceil(low / 2);
      const sum = high * 2 ** 48 + rest;
      const magnitude = Number.isSafeInteger(sum) ? sum : (BigInt(high) << 48n) + BigInt(rest);
      return low % 2 === 0 ? magnitude : -magnitude;
    }
    throw this.invalid("a long has more than 64 bits");
  }

  float(): number {
    for (let i = 0; i < 4; i++) scratch[i] = this.byte();
    return scratchView.getFloat32(0, true);
  }

  double(): number {
    for (let i = 0; i < 8; i++) scratch[i] = this.byte();
    return scratchView.getFloat64(0, true);
  }

  /** Returns a copy. */
  bytes(length = this.int()): Uint8Array {
    return new Uint8Array(this.view(length));
  }

  /** Like `bytes`, but without a copy. */
  view(length = this.int()): Uint8Array {
    if (length < 0 || length > this.remaining) throw this.truncated(length);
    return this.source.subarray(this.position, this.position += length);
  }

  /** Reads the index of an enum's symbol or a union's branch, and returns that choice. */
  choice<T>(choices: readonly T[]): T {
    const index = this.int();
    if (index >= 0 && index < choices.length) return choices[index];
    throw this.invalid(`index ${index} is out of range for ${choices.length} choices`);
  }

  /** Returns the number of items in the next block of an array or a map. The last block has none. */
  block(): number {
    const count = this.int();
    // A negative count is followed by the size of the block.
    if (count < 0) this.long();
    this.itemsLeft -= Math.abs(count);
    if (this.itemsLeft < 0) {
      throw this.invalid("it has more items than its size allows for zero-length elements");
    }
    return Math.abs(count);
  }

  /** Call it before reading a record. */
  countFields(count: number): void {
    this.fieldsLeft -= count;
    if (this.fieldsLeft < 0) throw this.invalid("it has more fields than its size allows");
  }

  private byte(): number {
    if (this.position >= this.source.length) throw this.truncated(1);
    return this.source[this.position++];
  }
}
