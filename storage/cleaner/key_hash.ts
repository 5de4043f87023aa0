/**
 * A keyed 128-bit hash: Chaskey with 12 rounds (Mouha et al., 2014; ISO/IEC 29192-6).
 *
 * The cleaner treats record keys with equal hashes as one key, so a collision loses a record. Kafka
 * uses MD5, for which collisions are easy to construct. Here that requires the secret, which is
 * never stored or sent. Chaskey is also faster: about 0.1 us for a 16-byte key, compared with 0.25
 * us for MD5 in TypeScript and several microseconds through the runtime's binding.
 */
import type { Random } from "../../lib/random.ts";

const ROUNDS = 12;
const BLOCK_BYTES = 16;

/** Derives a subkey by doubling in GF(2^128). */
function timesTwo([a, b, c, d]: readonly number[]): number[] {
  return [
    (a << 1) ^ (d < 0 ? 0x87 : 0),
    (b << 1) | (a >>> 31),
    (c << 1) | (b >>> 31),
    (d << 1) | (c >>> 31),
  ];
}

/** Reads `count` bytes as a little-endian int32. */
function int32At(bytes: Uint8Array, at: number, count: number): number {
  let word = 0;
  for (let i = 0; i < count; i++) word |= bytes[at + i] << (i << 3);
  return word;
}

export class KeyHash {
  /** The most recent hash, as four int32 words. */
  h0 = 0;
  h1 = 0;
  h2 = 0;
  h3 = 0;
  private readonly key: readonly number[];
  /**
   * The subkeys XORed before and after the last block: one for a full block, one for a padded
   * block.
   */
  private readonly fullBlockKey: readonly number[];
  private readonly paddedBlockKey: readonly number[];

  /** The secret must be 16 bytes long. */
  constructor(secret: Uint8Array) {
    this.key = [0, 4, 8, 12].map((at) => int32At(secret, at, 4));
    this.fullBlockKey = timesTwo(this.key);
    this.paddedBlockKey = timesTwo(this.fullBlockKey);
  }

  static withRandomSecret(random: Random): KeyHash {
    return new KeyHash(random.bytes(BLOCK_BYTES));
  }

  /** Hashes `length` bytes, starting at `start`. */
  hash(bytes: Uint8Array, start: number, length: number): void {
    const { key } = this;
    const end = start + length;
    let v0 = key[0];
    let v1 = key[1];
    let v2 = key[2];
    let v3 = key[3];
    for (let at = start;; at += BLOCK_BYTES) {
      const left = end - at;
      if (left >= BLOCK_BYTES) {
        v0 ^= bytes[at] | (bytes[at + 1] << 8) | (bytes[at + 2] << 16) | (bytes[at + 3] << 24);
        v1 ^= bytes[at + 4] | (bytes[at + 5] << 8) | (bytes[at + 6] << 16) | (bytes[at + 7] << 24);
        v2 ^= bytes[at + 8] | (bytes[at + 9] << 8) | (bytes[at + 10] << 16) |
          (bytes[at + 11] << 24);
        v3 ^= bytes[at + 12] | (bytes[at + 13] << 8) | (bytes[at + 14] << 16) |
          (bytes[at + 15] << 24);
      } else {
        const padding = 1 << ((left & 3) << 3);
        v0 ^= int32At(bytes, at, Math.min(left, 4)) | (left < 4 ? padding : 0);
        if (left >= 4) {
          v1 ^= int32At(bytes, at + 4, Math.min(left - 4, 4)) | (left < 8 ? padding : 0);
        }
        if (left >= 8) {
          v2 ^= int32At(bytes, at + 8, Math.min(left - 8, 4)) | (left < 12 ? padding : 0);
        }
        if (left >= 12) v3 ^= int32At(bytes, at + 12, left - 12) | padding;
      }
      const isLast = left <= BLOCK_BYTES;
      const lastKey = left === BLOCK_BYTES ? this.fullBlockKey : this.paddedBlockKey;
      if (isLast) {
        v0 ^= lastKey[0];
        v1 ^= lastKey[1];
        v2 ^= lastKey[2];
        v3 ^= lastKey[3];
      }
      for (let round = 0; round < ROUNDS; round++) {
        v0 = (v0 + v1) | 0;
        v1 = ((v1 << 5) | (v1 >>> 27)) ^ v0;
        v0 = (v0 << 16) | (v0 >>> 16);
        v2 = (v2 + v3) | 0;
        v3 = ((v3 << 8) | (v3 >>> 24)) ^ v2;
        v0 = (v0 + v3) | 0;
        v3 = ((v3 << 13) | (v3 >>> 19)) ^ v0;
        v2 = (v2 + v1) | 0;
        v1 = ((v1 << 7) | (v1 >>> 25)) ^ v2;
        v2 = (v2 << 16) | (v2 >>> 16);
      }
      if (!isLast) continue;
      this.h0 = v0 ^ lastKey[0];
      this.h1 = v1 ^ lastKey[1];
      this.h2 = v2 ^ lastKey[2];
      this.h3 = v3 ^ lastKey[3];
      return;
    }
  }
}
