/** Checks that the store is the one from which this cluster has imported its topics. */
import { StoreError } from "../../lib/object_store/object_store.ts";
import type { MetadataStore } from "../../storage/remote/remote_io.ts";
import { readOwner } from "../../storage/remote/store_owner.ts";
import type { MetadataImage } from "../image/metadata_image.ts";
import { importSourceOf } from "../image/read_only_mode.ts";

/** Returns the lineage of the cluster that owns the store. Throws `StoreError`. */
export async function readSourceLineage(
  store: MetadataStore,
  image: MetadataImage,
): Promise<string> {
  const stored = await readOwner(store);
  if (stored === null) {
    throw new StoreError(
      "misconfigured",
      "no cluster has written to the object store; set takhin.remote.url to the URL that the " +
        "source cluster uses",
    );
  }
  requireSameSource(stored.owner.lineage, image);
  return stored.owner.lineage;
}

/** Following another store would delete all imported topics, and their committed offsets. */
export function requireSameSource(lineage: string, image: MetadataImage): void {
  if ((importSourceOf(image)?.lineage ?? lineage) === lineage) return;
  throw new StoreError(
    "misconfigured",
    "the object store does not belong to the cluster whose topics were imported; restore " +
      "takhin.remote.url, or start with empty data directories to read another cluster",
  );
}
