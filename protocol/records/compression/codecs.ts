/** Kafka's codec IDs and names. Unlike `compression.ts`, this module loads no native library. */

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
