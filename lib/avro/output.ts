/** Writes the primitives of Avro's binary encoding. */

/** Below this magnitude, zigzag arithmetic is exact in a double. */
const EXACT_MAGNITUDE = 2 ** 52;
const INITIAL_BYTES = 256;
const RETAINED_BYTES_MAX = 64 * 1024;

const scratch = new Uint8Array(8);
const scratchView = new DataView(scratch.buffer);

/** A growing buffer that is reused for each value. */
export class AvroOutput {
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
