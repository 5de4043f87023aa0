/** `node:zlib` for `lib/compression/zstd.ts`, with the Zstandard functions that Node.js lacks before 22.15. */
import { Buffer } from "node:buffer";
import zlib from "node:zlib";
import { WasmZstd } from "../../lib/compression/portable/zstd.ts";

const DEFAULT_LEVEL = 3;

let loaded;

/** The build writes this file. It is JavaScript so that bundlers need no loader for it. */
const wasm = () => loaded ??= new WasmZstd(Buffer.from(require("./zstd_wasm.cjs"), "base64"));

const portable = {
  constants: { ZSTD_c_compressionLevel: "level" },
  zstdCompressSync: (bytes, options) =>
    wasm().compress(bytes, options?.params.level ?? DEFAULT_LEVEL),
  zstdDecompressSync: (frame, { maxOutputLength }) => wasm().decompress(frame, maxOutputLength),
};

export default zlib.zstdCompressSync === undefined ? portable : zlib;
