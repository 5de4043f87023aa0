/**
 * The memory that a connection reads its responses into. Allocating it for each one costs more than the
 * copy into it, in page faults and garbage collections.
 */

/** Up to this size, a buffer has room for a larger response. It is above the default `replica.fetch.response.max.bytes`. */
const PADDED_BYTES_MAX = 12 * 1024 * 1024;

/** A buffer is dropped after this many consecutive responses of under an eighth of its size. */
export const SMALL_USES_MAX = 64;

const owners = new WeakMap<ArrayBufferLike, ResponseBuffer>();

export class ResponseBuffer {
  /** The buffer that was released last. */
  private spare: ArrayBufferLike | null = null;
  private smallUses = 0;

  /** Lets a later response overwrite all of the response that has these records. Call it at most once per response. */
  static release({ buffer }: Uint8Array): void {
    const owner = owners.get(buffer);
    if (owner !== undefined) owner.spare = buffer;
  }

  /** Returns `size` bytes with unspecified contents. They stay valid until they are released, if they ever are. */
  take(size: number): Uint8Array {
    const { spare } = this;
    this.spare = null;
    if (spare !== null && size <= spare.byteLength) {
      this.smallUses = 8 * size < spare.byteLength ? this.smallUses + 1 : 0;
      if (this.smallUses <= SMALL_USES_MAX) return new Uint8Array(spare, 0, size);
    }
    this.smallUses = 0;
    const paddedBytes = spare === null ? 0 : Math.min(2 * size, PADDED_BYTES_MAX);
    const buffer = new ArrayBuffer(Math.max(size, paddedBytes));
    owners.set(buffer, this);
    return new Uint8Array(buffer, 0, size);
  }
}
