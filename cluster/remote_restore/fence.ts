/**
 * Takes an object store over from the cluster that wrote it. That cluster may still be running, but
 * its writes are conditional, and it stops at a generation above its own.
 */
import { isStoreError, StoreError } from "../../lib/object_store/object_store.ts";
import type { Random } from "../../lib/random.ts";
import { randomId, STORE_KEY } from "../../storage/remote/layout.ts";
import type { Manifest } from "../../storage/remote/manifest.ts";
import type { PartitionObjects } from "../../storage/remote/partition_objects.ts";
import type { MetadataStore } from "../../storage/remote/remote_io.ts";
import { type StoreOwner, writeOwner } from "../../storage/remote/store_owner.ts";
import { requireOwner } from "./store_contents.ts";

const CONFLICTS_MAX = 20;

async function retryConflicts<T>(key: string, swap: () => Promise<T>): Promise<T> {
  for (let conflicts = 0; conflicts < CONFLICTS_MAX; conflicts++) {
    try {
      return await swap();
    } catch (error) {
      if (!isStoreError(error, "conflict")) throw error;
    }
  }
  throw new StoreError("conflict", `${key} keeps changing; stop the old cluster and try again`);
}

/** Every run takes a new generation, so it also fences the result of an earlier run. */
export function fenceStore(store: MetadataStore, clusterId: string): Promise<StoreOwner> {
  return retryConflicts(STORE_KEY, async () => {
    const { owner, tag } = await requireOwner(store);
    const next = { clusterId, lineage: owner.lineage, generation: owner.generation + 1 };
    await writeOwner(store, next, tag);
    return next;
  });
}

/** Returns the final manifest. If there is none, creates it, so that the old leader cannot. */
export function fencePartition(
  objects: PartitionObjects,
  generation: number,
  random: Random,
): Promise<Manifest> {
  return retryConflicts(objects.prefix, async () => {
    const { manifest, tag } = await objects.readManifest();
    if (manifest.writer.generation > generation) {
      throw new StoreError("misconfigured", "a later restore has taken the object store over");
    }
    const fenced: Manifest = {
      ...manifest,
      version: manifest.version + 1,
      writer: { generation, leaderEpoch: manifest.writer.leaderEpoch },
      writeId: randomId(random),
      // The restored metadata log starts again at offset 0, and brokers start after it has the topic.
      metadataOffset: 0,
    };
    return (await objects.writeManifest(fenced, tag)).manifest;
  });
}
