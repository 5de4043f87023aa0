/** The `compression` option of the libraries. */
import { Compression, type CompressionId } from "../../protocol/records/compression/codecs.ts";
import type { CompressionType } from "../connection.d.ts";

const IDS: Readonly<Record<CompressionType, CompressionId>> = {
  none: Compression.NONE,
  gzip: Compression.GZIP,
  snappy: Compression.SNAPPY,
  lz4: Compression.LZ4,
  zstd: Compression.ZSTD,
};

/** Throws `TypeError` for an unknown name. */
export function parseCompression(name: CompressionType = "none"): CompressionId {
  if (Object.hasOwn(IDS, name)) return IDS[name];
  throw new TypeError(`Invalid compression "${name}": use one of ${Object.keys(IDS).join(", ")}`);
}
