/** The buffer into which converters encode. */

/** Records are carved from slabs, because allocating a buffer costs more than encoding a record. */
const SLAB_BYTES = 128 * 1024;

/** A slab is never overwritten, so a result stays valid. Encoding is synchronous, from `start` to `finish`. */
export class Output {
  bytes = new Uint8Array(0);
  position = 0;
  private first = 0;
  /** It is replaced instead of cleared, because V8 would retain its old entries until a full collection. */
  private states = new Map<() => unknown, unknown>();

  /** Starts a record, and discards an unfinished one. */
  start(): void {
    if (this.position === this.first) return;
    this.position = this.first;
    this.states = new Map();
  }

  /**
   * Returns the result of `create`, which is cached for as long as the positions in `bytes` stay valid.
   * The size of a slab therefore bounds the cache.
   */
  slabState<T>(create: () => T): T {
    let state = this.states.get(create);
    if (state === undefined) this.states.set(create, state = create());
    return state as T;
  }

  finish(): Uint8Array {
    const record = this.bytes.subarray(this.first, this.position);
    this.first = this.position;
    if (this.bytes.length > SLAB_BYTES) {
      this.bytes = new Uint8Array(0);
      this.first = this.position = 0;
      this.states = new Map();
    }
    return record;
  }

  /** Ensures capacity for `count` more bytes. It may change `bytes` and `position`. */
  reserve(count: number): void {
    if (this.position + count <= this.bytes.length) return;
    const written = this.bytes.subarray(this.first, this.position);
    this.bytes = new Uint8Array(Math.max(SLAB_BYTES, written.length * 2 + count));
    this.bytes.set(written);
    this.first = 0;
    this.position = written.length;
    this.states = new Map();
  }

  byte(byte: number): void {
    this.reserve(1);
    this.bytes[this.position++] = byte;
  }

  raw(source: Uint8Array): void {
    const { length } = source;
    this.reserve(length);
    const { bytes, position } = this;
    // A loop is faster than the call for a few bytes.
    if (length > 16) bytes.set(source, position);
    else for (let i = 0; i < length; i++) bytes[position + i] = source[i];
    this.position += length;
  }

  /** Appends a range of the current or an earlier slab. */
  repeat(slab: Uint8Array, start: number, end: number): void {
    this.reserve(end - start);
    if (slab === this.bytes) slab.copyWithin(this.position, start, end);
    else this.bytes.set(slab.subarray(start, end), this.position);
    this.position += end - start;
  }

  ascii(text: string): void {
    this.reserve(text.length);
    const { bytes, position } = this;
    for (let i = 0; i < text.length; i++) bytes[position + i] = text.charCodeAt(i);
    this.position += text.length;
  }
}
