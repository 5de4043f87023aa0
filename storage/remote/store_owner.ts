/** `store.json`, which records the cluster that may write to a store. */
import { decodeDocument, encodeDocument } from "./document.ts";
import { STORE_KEY } from "./layout.ts";
import type { MetadataStore } from "./remote_io.ts";

/** See `Incarnation` for the lineage and the generation. */
export interface StoreOwner {
  readonly clusterId: string;
  readonly lineage: string;
  readonly generation: number;
}

/** Returns null if no cluster has used the store. Throws `StoreError`. */
export async function readOwner(
  store: MetadataStore,
): Promise<{ owner: StoreOwner; tag: string } | null> {
  const stored = await store.get(STORE_KEY);
  return stored && { owner: decodeDocument(STORE_KEY, stored.bytes), tag: stored.version };
}

/** Throws "conflict" unless `store.json` still has `tag`, or does not exist if that is null. */
export async function writeOwner(
  store: MetadataStore,
  owner: StoreOwner,
  tag: string | null,
): Promise<void> {
  await store.put(STORE_KEY, encodeDocument(owner), { condition: { version: tag } });
}
