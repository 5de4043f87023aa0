/**
 * Takes an object store over from the cluster that wrote it. That cluster may still be running, but
 * its writes are conditional, and it stops at a generation above its own.
 */
import { isStoreError, StoreError } from "../../lib/object_store/object_store.ts";
import type { Random } from "../../lib/random.ts";
import { decodeDocument } from "../../storage/remote/document.ts";
import { newObjectName, PAGE_SUFFIX, randomId, STORE_KEY } from "../../storage/remote/layout.ts";
import {
  type Manifest,
  PAGE_ENTRIES,
  summarize,
  TAIL_ENTRIES,
  withPage,
} from "../../storage/remote/manifest.ts";
import type { PartitionObjects } from "../../storage/remote/partition_objects.ts";
import type { MetadataStore } from "../../storage/remote/remote_io.ts";
import { type StoreOwner, writeOwner } from "../../storage/remote/store_owner.ts";
import { generationOfCheckpoint, storeIdOf } from "./checkpoint.ts";
import type { Recovery } from "./partition/recovery.ts";
import type { RestorePlan } from "./plan.ts";
import { lastOffsetIn } from "./rehearsal.ts";
import { asLoss } from "./restore_error.ts";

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

/** An incremental copy may not replace `store.json`, so only this shows that the original has continued. */
async function originalOf(
  store: MetadataStore,
  plan: RestorePlan,
): Promise<StoreOwner["original"]> {
  const { newest, checkpoint, owner, rehearsalKey } = plan;
  if (rehearsalKey === undefined && newest.origin?.storeId === storeIdOf(plan.config)) {
    return owner.original;
  }
  const generation = generationOfCheckpoint(newest.key);
  const isAbandoned = rehearsalKey !== undefined && checkpoint.key <= newest.key;
  const rehearsedGeneration = isAbandoned ? plan.maxGeneration : generation;
  return { generation, offset: await lastOffsetIn(store, generation), rehearsedGeneration };
}

/** Every run takes a new generation, so it also fences the result of an earlier run. */
export function fenceStore(
  store: MetadataStore,
  clusterId: string,
  plan: RestorePlan,
): Promise<StoreOwner> {
  return retryConflicts(STORE_KEY, async () => {
    const stored = await store.get(STORE_KEY);
    const current = stored &&
      await Promise.try(() => decodeDocument<StoreOwner>(STORE_KEY, stored.bytes)).catch(asLoss);
    const { lineage, generation } = current === null || current instanceof StoreError
      ? plan.owner
      : current;
    const next = { clusterId, lineage, generation: Math.max(generation, plan.maxGeneration) + 1 };
    await writeOwner(
      store,
      { ...next, original: await originalOf(store, plan) },
      stored?.version ?? null,
    );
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
    return (await objects.writeManifest(fenced(manifest, generation, random), tag)).manifest;
  });
}

function fenced(manifest: Manifest, generation: number, random: Random): Manifest {
  if (manifest.writer.generation > generation) {
    throw new StoreError("misconfigured", "a later restore has taken the object store over");
  }
  return {
    ...manifest,
    version: manifest.version + 1,
    writer: { generation, leaderEpoch: manifest.writer.leaderEpoch },
    writeId: randomId(random),
    // The restored metadata log starts again at offset 0, and brokers start after it has the topic.
    metadataOffset: 0,
  };
}

/** Stores a recovered manifest and returns it. The objects that it no longer lists are not retired. */
export async function writeRecovery(
  { io, random }: { readonly io: MetadataStore; readonly random: Random },
  objects: PartitionObjects,
  recovery: Recovery,
  generation: number,
): Promise<Manifest> {
  if (!recovery.isEdited && recovery.manifest.writer.generation === generation) {
    return recovery.manifest;
  }
  let manifest = fenced(recovery.manifest, generation, random);
  for (const { entry, bytes } of recovery.fillers) await io.put(objects.prefix + entry.name, bytes);
  while (manifest.entries.length >= PAGE_ENTRIES + TAIL_ENTRIES) {
    const entries = manifest.entries.slice(0, PAGE_ENTRIES);
    const name = newObjectName(
      entries[0].baseOffset,
      manifest.writer.leaderEpoch,
      PAGE_SUFFIX,
      random,
    );
    await objects.writePage(name, entries);
    manifest = withPage(manifest, summarize(name, entries));
  }
  try {
    await objects.writeManifest(manifest, recovery.tag);
  } catch (error) {
    if (!isStoreError(error, "conflict")) throw error;
    // A write whose response was lost conflicts with its own retry.
    if ((await objects.readManifest()).manifest.writeId === manifest.writeId) return manifest;
    throw new StoreError(
      "conflict",
      `${objects.prefix} has changed; stop the old cluster and try again`,
    );
  }
  return manifest;
}
