/**
 * Zstandard. The synchronous, size-limited functions use the runtime's zlib, and the asynchronous
 * ones use `@mongodb-js/zstd` if it loads. ADR 3 explains why the system's libzstd is not used.
 */
// Node.js 20 has no Zstandard functions, so importing them by name would fail there.
import zlib from "node:zlib";
import { asBuffer, plainBytes } from "../bytes.ts";
import type { Implementation } from "./implementation.ts";
import { appendOneShot, type OutputBuffer, RETAINED_BYTES_MAX } from "./output_buffer.ts";
import {
  canReuseContexts,
  chunkBytesFor,
  REUSED_COMPRESSION_BYTES_MAX,
  ReusedCompressor,
  ReusedContext,
} from "./reused_context.ts";

const {
  constants,
  createZstdCompress,
  createZstdDecompress,
  zstdCompressSync,
  zstdDecompressSync,
} = zlib;

/** The largest window that the reused decompression context may allocate, and so retain. */
const REUSED_WINDOW_BYTES_MAX = 8 * 1024 * 1024;

/**
 * The highest level whose compression context is retained. The runtime sizes the context by level
 * alone: a few MiB up to this level, but 64 MiB at level 15.
 */
const REUSED_LEVEL_MAX = 3;

const optionsFor = (level: number) => ({ params: { [constants.ZSTD_c_compressionLevel]: level } });

const compressor = new ReusedCompressor((level) =>
  new ReusedContext("zstd", () => createZstdCompress(optionsFor(level)))
);
const decompressor = new ReusedContext("zstd", createZstdDecompress);

/** Compresses into one frame; `level` is -131072 to 22. */
export function zstdCompress(bytes: Uint8Array, level: number): Uint8Array {
  const isSmall = bytes.length <= REUSED_COMPRESSION_BYTES_MAX;
  if (isSmall && level <= REUSED_LEVEL_MAX && canReuseContexts()) {
    return compressor.compress(bytes, level);
  }
  return plainBytes(zstdCompressSync(bytes, optionsFor(level)));
}

/**
 * Compresses and decompresses large frames in the caller's buffers. The one-shot functions leave
 * several times the input's size to the garbage collector, which frees it late.
 */
export class ZstdBulkCodec {
  private readonly compressor: ReusedContext;
  private readonly decompressor = new ReusedContext("zstd", createZstdDecompress);

  constructor(private readonly level: number) {
    this.compressor = new ReusedContext("zstd", () => createZstdCompress(optionsFor(level)));
  }

  /** Appends one frame. Throws `OutputLimitError`. */
  compress(bytes: Uint8Array, output: OutputBuffer): void {
    if (canReuseContexts()) this.compressor.run(bytes, output);
    else output.append(zstdCompress(bytes, this.level));
  }

  /**
   * Appends the content of a frame. The caller must have verified that it is an unchanged result of
   * `compress`, and `output` must have a finite limit. Throws `OutputLimitError`.
   */
  decompress(frame: Uint8Array, output: OutputBuffer): void {
    // With space for the entire content, libzstd does not copy it through a window.
    if (canReuseContexts()) this.decompressor.run(frame, output, Infinity);
    else appendOneShot(output, (maxOutputLength) => zstdDecompressSync(frame, { maxOutputLength }));
  }
}

/** One complete frame (RFC 8878, section 3.1.1). */
export interface ZstdFrame {
  readonly bytes: Uint8Array;
  readonly windowBytes: number;
  /** The decompressed size that the header declares, if any. */
  readonly contentBytes: number | null;
  /** An upper bound on the decompressed size, based on the number of blocks. */
  readonly bytesMax: number;
}

/** Appends the frame's content to `output`. Throws if it is corrupt, or `OutputLimitError`. */
export function zstdDecompressInto(
  frame: ZstdFrame,
  output: OutputBuffer,
  implementation: Implementation,
): void {
  const { bytes, contentBytes } = frame;
  output.checkLimit(contentBytes ?? 0);
  if (implementation === "fastest" && suitsReusedContext(frame) && canReuseContexts()) {
    const start = output.length;
    decompressor.run(bytes, output);
    if (contentBytes === null || output.length - start === contentBytes) return;
    // libzstd does not always verify the declared size, but a new context has no space for more.
    output.length = start;
  }
  const isLarge = output.length + frame.bytesMax > RETAINED_BYTES_MAX;
  if (implementation === "fastest" && isLarge && canReuseContexts()) {
    return zstdStreamInto([frame], output);
  }
  const chunkSize = chunkBytesFor(bytes);
  appendOneShot(
    output,
    (maxOutputLength) => zstdDecompressSync(bytes, { maxOutputLength, chunkSize }),
  );
}

/** Uses a new context, without the copies of the one-shot function. Requires `canReuseContexts`. */
export function zstdStreamInto(frames: readonly ZstdFrame[], output: OutputBuffer): void {
  const context = new ReusedContext("zstd", createZstdDecompress);
  for (const { bytes } of frames) context.run(bytes, output);
  context.close();
}

/**
 * A reused context may have a larger buffer than the frame's window. It would then accept a match
 * beyond the window, which a consumer's new context cannot resolve. Content that fits in the window
 * cannot have such a match.
 */
function suitsReusedContext({ windowBytes, contentBytes, bytesMax }: ZstdFrame): boolean {
  return windowBytes <= REUSED_WINDOW_BYTES_MAX && (contentBytes ?? bytesMax) <= windowBytes;
}

/** The default of libzstd and of the binding. */
const DEFAULT_LEVEL = 3;

let binding: Promise<typeof import("@mongodb-js/zstd") | null> | undefined;

/**
 * Loaded on first use, so that it does not slow down broker startup. Resolves to null if the package
 * has no binary for this platform, such as Windows on arm64.
 */
const loadBinding = () => binding ??= import("@mongodb-js/zstd").catch(() => null);

/** Compresses at the default level, on the thread pool if the binding is available. */
export async function zstdCompressAsync(bytes: Uint8Array): Promise<Uint8Array> {
  const native = await loadBinding();
  if (native === null) return zstdCompress(bytes, DEFAULT_LEVEL);
  return plainBytes(await native.compress(asBuffer(bytes)));
}

/**
 * Decompresses one frame on the thread pool. The binding has no output limit, so the caller must
 * bound the size. Returns null if the binding is unavailable.
 */
export async function zstdDecompressAsync(frame: Uint8Array): Promise<Uint8Array | null> {
  const native = await loadBinding();
  return native === null ? null : plainBytes(await native.decompress(asBuffer(frame)));
}
