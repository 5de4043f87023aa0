/** Unseeded 64-bit XXH3. Only this file imports `@node-rs/xxhash`. */
import { xxh3 } from "@node-rs/xxhash";

/** Returns the hash as a signed 64-bit integer. */
export function xxh3Hash64(bytes: Uint8Array): bigint {
  return BigInt.asIntN(64, xxh3.xxh64(bytes));
}
