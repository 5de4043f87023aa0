/** The schema ID header of an input key or value. It is not a parameter of `decode`, which a user's codec may wrap. */
import type { Codec } from "../../codecs.d.ts";

/** Each library has its own copy of this module, and must be able to use the codecs of the other. */
const SHARED = Symbol.for("takhin.schemaIdHeaders");

type Headers = WeakMap<Uint8Array, Uint8Array>;

export const schemaIdHeaders: Headers = (globalThis as { [SHARED]?: Headers })[SHARED] ??=
  new WeakMap();

/** A wrapper of a registry codec may have any format, but it needs `load`. */
export function usesSchemaIds({ format, load }: Codec<unknown>): boolean {
  return load !== undefined || format.startsWith("registry-");
}
