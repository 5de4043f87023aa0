/**
 * Record batch compression: Kafka's codec IDs and names, compression, and size-limited
 * decompression.
 */
import { gunzip, gzip, GZIP_DEFAULT_LEVEL } from "../../../lib/compression/gzip.ts";
import { DecompressError } from "./error.ts";
import { lz4CompressFrame, lz4DecompressFrame, requireIndependentBlocks } from "./lz4_frames.ts";
import { snappyCompressXerial, snappyDecompress } from "./snappy_xerial.ts";
import { zstdDecompressFrames, zstdDecompressFramesAsync } from "./zstd_frames.ts";
import { zstdCompress } from "../../../lib/compression/zstd.ts";

export { DecompressError };

/** The codec IDs stored in a batch's attributes. */
export const Compression = { NONE: 0, GZIP: 1, SNAPPY: 2, LZ4: 3, ZSTD: 4 } as const;

export type CompressionId = (typeof Compression)[keyof typeof Compression];

const NAMES = ["none", "gzip", "snappy", "lz4", "zstd"] as const;

export type CompressionName = (typeof NAMES)[number];

/** The largest valid codec ID. */
export const MAX_COMPRESSION_ID = NAMES.length - 1;

/** Returns the codec's name, as used in configs and tools. */
export function compressionName(id: number): CompressionName {
  return NAMES[id] ?? NAMES[0];
}

/** Returns the ID of a codec name, or undefined. */
export function compressionId(name: string): CompressionId | undefined {
  const id = NAMES.indexOf(name as CompressionName);
  return id < 0 ? undefined : id as CompressionId;
}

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
 * Decompresses the records of a batch. Throws `DecompressError` if the data is corrupt or the
 * output would exceed `bytesMax`.
 */
export function decompress(id: CompressionId, bytes: Uint8Array, bytesMax: number): Uint8Array {
  try {
    switch (id) {
      case Compression.NONE:
        return bytes;
      case Compression.GZIP:
        return gunzip(bytes, bytesMax);
      case Compression.SNAPPY:
        return snappyDecompress(bytes, bytesMax);
      case Compression.LZ4:
        return lz4DecompressFrame(bytes, bytesMax);
      case Compression.ZSTD:
        return zstdDecompressFrames(bytes, bytesMax);
    }
  } catch (error) {
    throw asDecompressError(id, error);
  }
}

/**
 * Like `decompress`, but also rejects data that some consumers cannot read. Use it for produced
 * batches. A log may already contain such data, so use `decompress` to read logs.
 */
export function decompressProduced(
  id: CompressionId,
  bytes: Uint8Array,
  bytesMax: number,
): Uint8Array {
  if (id === Compression.LZ4) requireIndependentBlocks(bytes);
  return decompress(id, bytes, bytesMax);
}

/** Like `decompress`, but runs off the event loop if the codec supports it. For clients. */
export async function decompressAsync(
  id: CompressionId,
  bytes: Uint8Array,
  bytesMax: number,
): Promise<Uint8Array> {
  if (id !== Compression.ZSTD) return decompress(id, bytes, bytesMax);
  try {
    return await zstdDecompressFramesAsync(bytes, bytesMax);
  } catch (error) {
    throw asDecompressError(id, error);
  }
}

function asDecompressError(id: CompressionId, error: unknown): DecompressError {
  if (error instanceof DecompressError) return error;
  const reason = (error as Error).message;
  return new DecompressError(`Cannot decompress ${compressionName(id)}: ${reason}`);
}
