/** Replaces the native packages in the client libraries. Each function uses its binding if that loads. */
import * as portableLz4 from "../../lib/compression/portable/lz4.ts";
import * as portableSnappy from "../../lib/compression/portable/snappy.ts";
import { crc32cSliced } from "../../lib/crypto/crc32c.ts";
import { requireDependency } from "../installation.js";
import zlib from "./zlib.js";

/** Callers bound the size of valid frames. This bounds the memory for corrupt ones. */
const ZSTD_OUTPUT_BYTES_MAX = 1024 * 1024 * 1024;

function nativeOr(name, portable) {
  let loaded;
  return () => {
    try {
      return loaded ??= requireDependency(name);
    } catch {
      // Bundles, unsupported platforms and installations without optional packages have no binding.
      return loaded = portable;
    }
  };
}

const crc = nativeOr("@node-rs/crc32", {
  crc32c: (bytes, initial) => crc32cSliced(bytes, 0, bytes.length, initial),
});
export const crc32c = (bytes, initial) => crc().crc32c(bytes, initial);

const lz4 = nativeOr("lz4-napi", portableLz4);
export const compressFrameSync = (bytes) => lz4().compressFrameSync(bytes);
export const decompressFrameSync = (frame) => lz4().decompressFrameSync(frame);

const snappy = nativeOr("snappy", portableSnappy);
export const compressSync = (bytes) => snappy().compressSync(bytes);
export const uncompressSync = (bytes) => snappy().uncompressSync(bytes);

const zstd = nativeOr("@mongodb-js/zstd", {
  compress: (bytes) => zlib.zstdCompressSync(bytes),
  decompress: (frame) => zlib.zstdDecompressSync(frame, { maxOutputLength: ZSTD_OUTPUT_BYTES_MAX }),
});
export const compress = (bytes) => zstd().compress(bytes);
export const decompress = (frame) => zstd().decompress(frame);
