/**
 * Buffers for encrypted records, shared by a thread's connections. Allocating and collecting one per
 * write costs as much as the encryption (ADR 28).
 */

/** The maximum payload of a TLS record. */
export const RECORD_BYTES = 16 * 1024;
/**
 * The maximum overhead per record. Clients may negotiate shorter records (RFC 6066), which adds
 * more.
 */
export const RECORD_OVERHEAD_BYTES = 256;

/** The most plaintext that one buffer is taken for. */
export const PLAINTEXT_BYTES_MAX = 256 * 1024;

/** Shorter plaintext gets a buffer of matching size, so that a stalled connection holds little. */
const POOLED_PLAINTEXT_BYTES_MIN = RECORD_BYTES / 2;

/** The most free buffers of each size. With the five sizes, that is 2 MiB in total. */
const FREE_BUFFERS_MAX = 4;

/** By their length, which holds a power of two of records. */
const free = new Map<number, Uint8Array<ArrayBuffer>[]>();

/** Returns a buffer with unspecified contents, for the records of that much plaintext. */
export function takeCiphertextBuffer(plaintextBytes: number): Uint8Array<ArrayBuffer> {
  if (plaintextBytes < POOLED_PLAINTEXT_BYTES_MIN) {
    return new Uint8Array(plaintextBytes + RECORD_OVERHEAD_BYTES);
  }
  const records = 2 ** Math.ceil(Math.log2(Math.ceil(plaintextBytes / RECORD_BYTES)));
  const length = records * (RECORD_BYTES + RECORD_OVERHEAD_BYTES);
  if (!free.has(length)) free.set(length, []);
  return free.get(length)!.pop() ?? new Uint8Array(length);
}

/** Offers a buffer for reuse. No socket operation may still be using it. */
export function releaseCiphertextBuffer(buffer: Uint8Array<ArrayBuffer>): void {
  const buffers = free.get(buffer.length);
  if (buffers !== undefined && buffers.length < FREE_BUFFERS_MAX) buffers.push(buffer);
}
