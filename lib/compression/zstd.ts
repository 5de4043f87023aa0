/**
 * Zstandard. The synchronous, size-limited functions use the runtime's zlib, and the asynchronous
 * ones use `@mongodb-js/zstd`. See docs/adr/0003-zstd.md for measurements.
 */
import { constants, zstdCompressSync, zstdDecompressSync } from "node:zlib";
import { asBuffer, plainBytes } from "../bytes.ts";

/** Compresses into one frame; `level` is -131072 to 22. */
export function zstdCompress(bytes: Uint8Array, level: number): Uint8Array {
  const params = { [constants.ZSTD_c_compressionLevel]: level };
  return plainBytes(zstdCompressSync(bytes, { params }));
}

/** The runtime's default output chunk size. */
const CHUNK_BYTES_MIN = 16 * 1024;

/**
 * Decompresses one frame. Throws if it is corrupt or decompresses to more than `bytesMax` bytes.
 */
export function zstdDecompress(frame: Uint8Array, bytesMax: number): Uint8Array {
  // Output that fits in one chunk needs no concatenation, which is a third of the time for a
  // typical batch.
  const chunkSize = Math.max(CHUNK_BYTES_MIN, 2 * frame.length);
  return plainBytes(zstdDecompressSync(frame, { maxOutputLength: bytesMax, chunkSize }));
}

/** Loaded on first use, so that it does not slow down broker startup. */
const loadBinding = () => import("@mongodb-js/zstd");

/** Compresses on the thread pool, at the binding's default level. */
export async function zstdCompressAsync(bytes: Uint8Array): Promise<Uint8Array> {
  const { compress } = await loadBinding();
  return plainBytes(await compress(asBuffer(bytes)));
}

/**
 * Decompresses one frame on the thread pool. The binding has no output limit, so the caller must
 * bound the size.
 */
export async function zstdDecompressAsync(frame: Uint8Array): Promise<Uint8Array> {
  const { decompress } = await loadBinding();
  return plainBytes(await decompress(asBuffer(frame)));
}
