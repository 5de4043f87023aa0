/** Compressed data is corrupt, or its decompressed size exceeds the limit. */
export class DecompressError extends Error {
  override name = "DecompressError";
}

/** Rejects data whose declared or actual decompressed size exceeds the limit. */
export function rejectLength(codec: string, length: number, bytesMax: number): never {
  throw new DecompressError(
    `Cannot decompress ${codec}: the output has at least ${length} bytes, but the limit is ` +
      `${bytesMax}`,
  );
}
