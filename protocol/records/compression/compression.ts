/** Record batch compression and size-limited decompression. */
import { gunzipInto, gzip, GZIP_DEFAULT_LEVEL } from "../../../lib/compression/gzip.ts";
import type { Implementation } from "../../../lib/compression/implementation.ts";
import {
  type OutputBuffer,
  OutputLimitError,
  withOutputBuffer,
} from "../../../lib/compression/output_buffer.ts";
import { zstdCompress } from "../../../lib/compression/zstd.ts";
import { Compression, type CompressionId, compressionName } from "./codecs.ts";
import { DecompressError, DecompressLimitError } from "./error.ts";
import { lz4CompressFrame, lz4DecompressFrame } from "./lz4_frames.ts";
import { snappyCompressXerial, snappyDecompress } from "./snappy_xerial.ts";
import { zstdDecompressFrames, zstdDecompressFramesAsync } from "./zstd_frames.ts";

export * from "./codecs.ts";
export { DecompressError, DecompressLimitError };

/** Compression levels by codec, from topic configs such as `compression.gzip.level`. */
export interface CompressionLevels {
  readonly gzip: number;
  readonly zstd: number;
}

/** Kafka's default levels. */
export const DEFAULT_LEVELS: CompressionLevels = { gzip: GZIP_DEFAULT_LEVEL, zstd: 3 };

/** Compresses the records part of a batch. */
export function compress(
  id: CompressionId,
  bytes: Uint8Array,
  levels: CompressionLevels = DEFAULT_LEVELS,
): Uint8Array {
  switch (id) {
    case Compression.NONE:
      return bytes;
    case Compression.GZIP:
      return gzip(bytes, levels.gzip);
    case Compression.SNAPPY:
      return snappyCompressXerial(bytes);
    case Compression.LZ4:
      return lz4CompressFrame(bytes);
    case Compression.ZSTD:
      return zstdCompress(bytes, levels.zstd);
  }
}

/**
 * Decompresses the records of a batch. Throws `DecompressError` if the data is corrupt, or its
 * subclass `DecompressLimitError` if the output would exceed `bytesMax`.
 */
export function decompress(
  id: CompressionId,
  bytes: Uint8Array,
  bytesMax: number,
  implementation: Implementation = "fastest",
): Uint8Array {
  if (id === Compression.NONE) return bytes;
  return withOutputBuffer(
    bytesMax,
    (output) => output.toOwned(decode(id, bytes, output, false, implementation)),
  );
}

/**
 * Like `decompress`, but also rejects data that some consumers cannot read, and lends the records
 * to `use` instead of allocating a copy. `data` is overwritten after `use` returns, so `use` must be
 * synchronous and keep no view into it. A log may already contain such data, so do not use this to
 * read logs.
 */
export function withProducedRecords<T>(
  id: CompressionId,
  bytes: Uint8Array,
  bytesMax: number,
  use: (data: Uint8Array) => T,
  implementation: Implementation = "fastest",
): T {
  if (id === Compression.NONE) return use(bytes);
  return withOutputBuffer(
    bytesMax,
    (output) => use(decode(id, bytes, output, true, implementation)),
  );
}

/** Like `withProducedRecords`, but accepts what `decompress` does. */
export function withStoredRecords<T>(
  id: CompressionId,
  bytes: Uint8Array,
  bytesMax: number,
  use: (data: Uint8Array) => T,
): T {
  return withOutputBuffer(bytesMax, (output) => use(decode(id, bytes, output, false, "fastest")));
}

/** Returns a view of `output`, or new memory if the library allocates its own. */
function decode(
  id: CompressionId,
  bytes: Uint8Array,
  output: OutputBuffer,
  isProduced: boolean,
  implementation: Implementation,
): Uint8Array {
  try {
    switch (id) {
      case Compression.GZIP:
        gunzipInto(bytes, output, implementation);
        return output.view();
      case Compression.SNAPPY:
        return snappyDecompress(bytes, output);
      case Compression.LZ4:
        return lz4DecompressFrame(bytes, output, isProduced, implementation);
      case Compression.ZSTD:
        zstdDecompressFrames(bytes, output, implementation, isProduced);
        return output.view();
      default:
        throw new DecompressError(`Cannot decompress: unknown compression codec ID ${id}`);
    }
  } catch (error) {
    throw asDecompressError(id, error);
  }
}

/** Like `decompress`, but runs off the event loop if the codec supports it. For clients. */
export async function decompressAsync(
  id: CompressionId,
  bytes: Uint8Array,
  bytesMax: number,
): Promise<Uint8Array> {
  if (id !== Compression.ZSTD) return decompress(id, bytes, bytesMax);
  try {
    return await zstdDecompressFramesAsync(bytes, bytesMax) ?? decompress(id, bytes, bytesMax);
  } catch (error) {
    throw asDecompressError(id, error);
  }
}

function asDecompressError(id: CompressionId, error: unknown): DecompressError {
  if (error instanceof DecompressError) return error;
  const message = `Cannot decompress ${compressionName(id)}: ${(error as Error).message}`;
  const isLimit = error instanceof OutputLimitError;
  return isLimit ? new DecompressLimitError(message) : new DecompressError(message);
}
