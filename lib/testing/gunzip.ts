import { gunzipInto } from "../compression/gzip.ts";
import { withOutputBuffer } from "../compression/output_buffer.ts";

/** Throws if the data is corrupt or decompresses to more than `bytesMax` bytes. */
export function gunzip(bytes: Uint8Array, bytesMax: number): Uint8Array {
  return withOutputBuffer(bytesMax, (output) => {
    gunzipInto(bytes, output, "fastest");
    return output.toOwned();
  });
}
