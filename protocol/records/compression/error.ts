/** Compressed data is corrupt, or its decompressed size exceeds the limit. */
export class DecompressError extends Error {
  override name = "DecompressError";
}

/** The decompressed size exceeds the limit. The data may be valid with a larger limit. */
export class DecompressLimitError extends DecompressError {}
