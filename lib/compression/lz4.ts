/**
 * LZ4: frames with the `lz4-napi` binding, which only this file imports, and blocks with the
 * system's liblz4 if it is installed.
 */
import { compressFrameSync, decompressFrameSync } from "lz4-napi";
import { asBuffer, plainBytes } from "../bytes.ts";
import { type LibraryPaths, systemLibrary } from "../os/system_library.ts";
import type { OutputBuffer } from "./output_buffer.ts";

/** Compresses into one frame of independent blocks. */
export function lz4Compress(bytes: Uint8Array): Uint8Array {
  return plainBytes(compressFrameSync(asBuffer(bytes)));
}

/**
 * Decompresses exactly one frame. The binding has no output limit and stops after the first frame,
 * so the caller must bound the size and split the frames
 * (`protocol/records/compression/lz4_frames.ts`).
 */
export function lz4Decompress(frame: Uint8Array): Uint8Array {
  return plainBytes(decompressFrameSync(asBuffer(frame)));
}

const LIBRARIES: LibraryPaths = {
  linux: ["liblz4.so.1"],
  darwin: ["/opt/homebrew/opt/lz4/lib/liblz4.1.dylib", "/usr/local/opt/lz4/lib/liblz4.1.dylib"],
};

/** Version 1.9.3. Earlier versions have known faults in their bounds checks. */
const VERSION_MIN = 10903;

/** liblz4 rejects a match that starts within this distance of the end of its output buffer. */
export const LZ4_MATCH_MARGIN_BYTES = 12;

/** Appends a block that decompresses to `length` bytes. Throws if it does not. */
export type Lz4BlockDecoder = (block: Uint8Array, length: number, output: OutputBuffer) => void;

function load(path: string): Lz4BlockDecoder {
  const library = Deno.dlopen(path, {
    LZ4_versionNumber: { parameters: [], result: "i32" },
    /** Input, output, input length and output capacity. It needs no context. */
    LZ4_decompress_safe: { parameters: ["buffer", "buffer", "i32", "i32"], result: "i32" },
  });
  const { LZ4_versionNumber, LZ4_decompress_safe } = library.symbols;
  if (LZ4_versionNumber() < VERSION_MIN) {
    library.close();
    throw new Error(`${path} is too old`);
  }
  return (block, length, output) => {
    const capacity = length + LZ4_MATCH_MARGIN_BYTES;
    output.checkLimit(length);
    output.reserve(capacity);
    const target = output.bytes.subarray(output.length);
    const input = block as Uint8Array<ArrayBuffer>;
    if (LZ4_decompress_safe(input, target, block.length, capacity) !== length) {
      throw new Error("a block is corrupt");
    }
    output.advance(length);
  };
}

/** Returns liblz4's decoder, or null if the library is missing or too old. */
export const lz4BlockDecoder: () => Lz4BlockDecoder | null = systemLibrary(LIBRARIES, load);
