/**
 * The size-limited buffer that codecs write to. Each thread reuses one, because allocating and
 * collecting a buffer per batch costs about as much as decompressing LZ4.
 */

/** The largest buffer that a thread retains between uses, by default. */
export const RETAINED_BYTES_MAX = 4 * 1024 * 1024;

/** Larger output is measured before it is stored, so that exceeding the limit takes little memory. */
export const UNMEASURED_BYTES_MAX = 16 * 1024 * 1024;

/** The output would exceed its limit. The input may still be valid. */
export class OutputLimitError extends Error {
  override name = "OutputLimitError";
  constructor(length: number, bytesMax: number) {
    super(`the output has at least ${length} bytes, but the limit is ${bytesMax}`);
  }
}

export class OutputBuffer {
  /** The number of bytes written. The bytes after them are left over from earlier uses. */
  length = 0;
  /** Decodes the entire input again, into `counter`. It must not use a context that is running. */
  measure: ((counter: OutputCounter) => void) | null = null;

  /** `reserve` may replace `bytes`. */
  constructor(public bytes: Uint8Array<ArrayBuffer>, readonly bytesMax: number) {}

  /** How many more bytes the limit allows. */
  get remaining(): number {
    return this.bytesMax - this.length;
  }

  /** Throws `OutputLimitError` unless the limit allows `count` more bytes. */
  checkLimit(count: number): void {
    if (count > this.remaining) throw new OutputLimitError(this.length + count, this.bytesMax);
  }

  /** Makes space for `count` more bytes. The caller checks the limit first. Throws like `measure`. */
  reserve(count: number): void {
    const needed = this.length + count;
    let capacity: number | undefined;
    if (Math.min(needed, this.bytesMax) > UNMEASURED_BYTES_MAX && this.measure !== null) {
      const counter = new OutputCounter(EMPTY, this.bytesMax);
      this.measure(counter);
      this.measure = null;
      // A decoder reserves a whole chunk even for its last bytes.
      capacity = counter.total + counter.bytes.length;
    }
    if (Math.max(needed, capacity ?? 0) <= this.bytes.length) return;
    capacity ??= Math.min(2 ** Math.ceil(Math.log2(needed)), this.bytesMax);
    const grown = new Uint8Array(Math.max(needed, capacity));
    grown.set(this.view());
    this.bytes = grown;
  }

  /** Adds `count` bytes that were written into the reserved space. Throws `OutputLimitError`. */
  advance(count: number): void {
    this.checkLimit(count);
    this.length += count;
  }

  /** Throws `OutputLimitError`. */
  append(part: Uint8Array): void {
    this.checkLimit(part.length);
    this.reserve(part.length);
    this.bytes.set(part, this.length);
    this.length += part.length;
  }

  /** Returns the output from `start`, without copying. */
  view(start = 0): Uint8Array {
    return this.bytes.subarray(start, this.length);
  }

  /** Returns `data` in memory that the caller may keep, copying it if this buffer will be reused. */
  toOwned(data: Uint8Array = this.view()): Uint8Array {
    const isReused = data.buffer === this.bytes.buffer && this.bytes.length <= retainedBytesMax;
    return isReused ? data.slice() : data;
  }
}

/** Discards the output, and only enforces the limit. */
export class OutputCounter extends OutputBuffer {
  total = 0;

  override advance(count: number): void {
    this.checkLimit(this.total += count);
  }
}

const EMPTY = new Uint8Array(0);
let retained = EMPTY;
let retainedBytesMax = RETAINED_BYTES_MAX;

/** Lets this thread reject any input without leaving garbage. Unused pages take no memory. */
export function retainLargeOutputBuffer(): void {
  // From this size, glibc returns a freed buffer to the operating system.
  retainedBytesMax = 2 * UNMEASURED_BYTES_MAX;
  retained = new Uint8Array(retainedBytesMax);
}

/**
 * Lends an empty buffer to `use`, which must be synchronous. Views into the buffer are invalid once
 * it returns. A nested call gets a separate buffer.
 */
export function withOutputBuffer<T>(bytesMax: number, use: (output: OutputBuffer) => T): T {
  const borrowed = retained;
  retained = EMPTY;
  const output = new OutputBuffer(borrowed, bytesMax);
  try {
    return use(output);
  } catch (error) {
    if (output.length <= RETAINED_BYTES_MAX) throw error;
    // Detaching frees the memory before the next rejected batch needs more. Node.js 20 cannot.
    for (const used of new Set([borrowed, output.bytes])) {
      if (used !== EMPTY) used.buffer.transfer?.(0);
    }
    output.bytes = new Uint8Array(retainedBytesMax);
    throw error;
  } finally {
    retained = output.bytes.length <= retainedBytesMax ? output.bytes : borrowed;
  }
}

/**
 * Appends the result of a one-shot `node:zlib` function, to which `decompress` passes
 * `maxOutputLength`. Throws `OutputLimitError`.
 */
export function appendOneShot(
  output: OutputBuffer,
  decompress: (maxOutputLength: number) => Uint8Array,
): void {
  try {
    output.append(decompress(Math.max(1, output.remaining)));
  } catch (error) {
    if ((error as { code?: string }).code !== "ERR_BUFFER_TOO_LARGE") throw error;
    throw new OutputLimitError(output.bytesMax + 1, output.bytesMax);
  }
}
