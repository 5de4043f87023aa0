/**
 * Reuses the native context of a `node:zlib` stream for many inputs. The public synchronous
 * functions create a stream, a context and output chunks per call, which is most of the cost of a
 * small batch (ADR 3).
 *
 * This needs the stream's `_handle` and `_writeState`, which are undocumented. `canReuseContexts`
 * therefore tests them on first use. The garbage collector frees the contexts of a worker that ends.
 */
// Node.js 20 has no Zstandard functions, so importing them by name would fail there.
import zlib, { constants, createInflateRaw } from "node:zlib";
import { OutputBuffer, withOutputBuffer } from "./output_buffer.ts";

/** The runtime's default output chunk size. */
const CHUNK_BYTES_MIN = 16 * 1024;

/** The largest input that is compressed with a reused context. Larger inputs gain nothing. */
export const REUSED_COMPRESSION_BYTES_MAX = 32 * 1024;

interface Stream {
  /** The unused output space and the unread input after a write, in bytes. */
  readonly _writeState: Uint32Array;
  readonly _handle: {
    onerror: (message: string) => void;
    reset(): void;
    writeSync(
      flush: number,
      input: Uint8Array,
      inputStart: number,
      inputLength: number,
      output: Uint8Array,
      outputStart: number,
      outputLength: number,
    ): void;
  };
  close(): void;
}

/**
 * Returns how much output to request at a time. Compressed output always fits in one chunk, so the
 * compressor is never called again after the end of its stream.
 */
export function chunkBytesFor(input: Uint8Array): number {
  return Math.max(CHUNK_BYTES_MIN, 2 * input.length);
}

export class ReusedContext {
  private stream: Stream | null = null;
  private failure: string | null = null;

  /** `create` returns a `node:zlib` stream, and is called on first use and after an error. */
  constructor(
    private readonly library: "zlib" | "zstd",
    private readonly create: () => { close(): void },
  ) {}

  /**
   * Processes one complete stream or frame, and returns the number of input bytes consumed. Throws
   * if the input is corrupt, or `OutputLimitError`. The caller must check that a zstd frame is not
   * truncated. `chunkBytes` is how much output to request at a time.
   */
  run(input: Uint8Array, output: OutputBuffer, chunkBytes = chunkBytesFor(input)): number {
    try {
      return this.write(this.stream ??= this.open(), input, output, chunkBytes);
    } catch (error) {
      this.close(); // The context is in the middle of a stream.
      throw error;
    }
  }

  /** Compresses `input` into memory that the caller may keep. */
  compress(input: Uint8Array): Uint8Array {
    return withOutputBuffer(Infinity, (output) => {
      this.run(input, output);
      return output.toOwned();
    });
  }

  /** Frees the context. The next run creates another. */
  close(): void {
    this.stream?.close();
    this.stream = null;
  }

  private open(): Stream {
    const stream = this.create() as Stream;
    this.failure = null;
    stream._handle.onerror = (message) => this.failure = message;
    return stream;
  }

  private write(
    stream: Stream,
    input: Uint8Array,
    output: OutputBuffer,
    chunkBytes: number,
  ): number {
    const { _handle: handle, _writeState: state } = stream;
    const isZlib = this.library === "zlib";
    const finish = isZlib ? constants.Z_FINISH : constants.ZSTD_e_end;
    // A zstd context resets itself at the end of a frame.
    if (isZlib) handle.reset();
    for (let at = 0;;) {
      // One byte more than the limit shows whether the output exceeds it.
      const space = Math.min(chunkBytes, output.remaining + 1);
      output.reserve(space);
      handle.writeSync(finish, input, at, input.length - at, output.bytes, output.length, space);
      if (this.failure !== null) throw new Error(this.failure);
      output.advance(space - state[0]);
      at = input.length - state[1];
      if (state[0] > 0) return at;
    }
  }
}

/** Holds a compression context for the most recent level. */
export class ReusedCompressor {
  private context: ReusedContext | null = null;
  private level = 0;

  constructor(private readonly create: (level: number) => ReusedContext) {}

  compress(input: Uint8Array, level: number): Uint8Array {
    if (this.context === null || this.level !== level) {
      this.context?.close();
      this.context = this.create(level);
      this.level = level;
    }
    return this.context.compress(input);
  }
}

let isSupported: boolean | undefined;

/** Whether this runtime's streams behave as `ReusedContext` expects. Only Deno's are tried. */
export function canReuseContexts(): boolean {
  return isSupported ??= typeof Deno !== "undefined" &&
    passesSelfTest(new ReusedContext("zlib", createInflateRaw), "4b0400", "4b04") &&
    passesSelfTest(
      new ReusedContext("zstd", zlib.createZstdDecompress),
      "28b52ffd200109000061",
      "ffffffffffff",
    );
}

/** Checks that `valid` decompresses to "a" twice, and that `invalid` is rejected. Both are hex. */
function passesSelfTest(context: ReusedContext, valid: string, invalid: string): boolean {
  const decode = (hex: string): string | null => {
    const input = Uint8Array.fromHex(hex);
    const output = new OutputBuffer(new Uint8Array(0), input.length);
    try {
      return context.run(input, output) === input.length ? output.view().toHex() : "";
    } catch {
      return null;
    }
  };
  // The last run fails, which closes the context.
  return decode(valid) === "61" && decode(valid) === "61" && decode(invalid) === null;
}
