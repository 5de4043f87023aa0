/** CRC-64/NVME, the checksum of Azure Storage, computed 16 bytes at a time. */

/** The reflected polynomial. */
const POLYNOMIAL = 0x9a6c9329ac4bc9b5n;
const SLICES = 16;

/**
 * Sixteen tables of 256 entries, split into their lower and upper 32 bits. Table k advances a byte
 * over k further zero bytes.
 */
const LOW = new Int32Array(SLICES * 256);
const HIGH = new Int32Array(SLICES * 256);

for (let byte = 0; byte < 256; byte++) {
  let crc = BigInt(byte);
  for (let slice = 0; slice < SLICES; slice++) {
    for (let bit = 0; bit < 8; bit++) crc = crc & 1n ? (crc >> 1n) ^ POLYNOMIAL : crc >> 1n;
    LOW[slice * 256 + byte] = Number(BigInt.asIntN(32, crc));
    HIGH[slice * 256 + byte] = Number(BigInt.asIntN(32, crc >> 32n));
  }
}

/** Looks the four bytes of a word up in the four tables that start at entry `at`. */
function lookUp(table: Int32Array, at: number, word: number): number {
  return table[at + 0x300 + (word & 0xff)] ^ table[at + 0x200 + ((word >>> 8) & 0xff)] ^
    table[at + 0x100 + ((word >>> 16) & 0xff)] ^ table[at + (word >>> 24)];
}

export class Crc64 {
  private low = -1;
  private high = -1;

  update(bytes: Uint8Array): void {
    const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.length);
    let { low, high } = this;
    let i = 0;
    for (const last = bytes.length - SLICES; i <= last; i += SLICES) {
      const a = view.getInt32(i, true) ^ low;
      const b = view.getInt32(i + 4, true) ^ high;
      const c = view.getInt32(i + 8, true);
      const d = view.getInt32(i + 12, true);
      low = lookUp(LOW, 0, d) ^ lookUp(LOW, 0x400, c) ^
        lookUp(LOW, 0x800, b) ^ lookUp(LOW, 0xc00, a);
      high = lookUp(HIGH, 0, d) ^ lookUp(HIGH, 0x400, c) ^
        lookUp(HIGH, 0x800, b) ^ lookUp(HIGH, 0xc00, a);
    }
    for (; i < bytes.length; i++) {
      const entry = (low ^ bytes[i]) & 0xff;
      low = ((low >>> 8) | (high << 24)) ^ LOW[entry];
      high = (high >>> 8) ^ HIGH[entry];
    }
    this.low = low;
    this.high = high;
  }

  /** Returns the checksum in little-endian order. */
  digest(): Uint8Array {
    const view = new DataView(new ArrayBuffer(8));
    view.setInt32(0, ~this.low, true);
    view.setInt32(4, ~this.high, true);
    return new Uint8Array(view.buffer);
  }
}
