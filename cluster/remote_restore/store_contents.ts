/** Finds out what an object store contains, without a running cluster. It only reads. */
import { listPages, StoreError } from "../../lib/object_store/object_store.ts";
import { STORE_KEY, topicIdOfPrefix, TOPICS_PREFIX } from "../../storage/remote/layout.ts";
import type { Manifest } from "../../storage/remote/manifest.ts";
import { PartitionObjects } from "../../storage/remote/partition_objects.ts";
import type { MetadataStore } from "../../storage/remote/remote_io.ts";
import { readOwner, type StoreOwner } from "../../storage/remote/store_owner.ts";
import type { MetadataImage } from "../image/metadata_image.ts";
import { mapConcurrently } from "./concurrently.ts";
import { asLoss } from "./restore_error.ts";

/** The directory of a partition in the store. */
export interface StoredPartition {
  /** A very long name is truncated. */
  readonly topic: string;
  readonly topicId: string;
  readonly partition: number;
  readonly objects: PartitionObjects;
}

export interface PartitionWithManifest extends StoredPartition {
  readonly manifest: Manifest;
}

/** Throws `StoreError`, also if no cluster has used the store. */
export async function requireOwner(
  store: MetadataStore,
): Promise<{ owner: StoreOwner; tag: string }> {
  const stored = await readOwner(store);
  if (stored !== null) return stored;
  throw new StoreError(
    "misconfigured",
    `the object store has no ${STORE_KEY}, so no cluster has used it; check the URL and its prefix`,
  );
}

async function listDirectories(store: MetadataStore, prefix: string): Promise<string[]> {
  const directories: string[] = [];
  for await (const { prefixes } of listPages(store, prefix, true)) directories.push(...prefixes);
  return directories.sort();
}

/** Returns the partitions in the order of their topic names and numbers. */
export async function listPartitions(store: MetadataStore): Promise<StoredPartition[]> {
  const topics = await mapConcurrently(await listDirectories(store, TOPICS_PREFIX), async (at) => {
    const topicId = topicIdOfPrefix(at);
    if (topicId === null) return [];
    const topic = at.slice(TOPICS_PREFIX.length, -`.${topicId}/`.length);
    const directories = await listDirectories(store, at);
    return directories.filter((prefix) => /^\d+\/$/.test(prefix.slice(at.length))).map((prefix) => {
      const partition = Number(prefix.slice(at.length, -1));
      return { topic, topicId, partition, objects: new PartitionObjects(store, prefix) };
    }).sort((a, b) => a.partition - b.partition);
  });
  return topics.flat();
}

/** Omits directories without a manifest, which are left over from a deleted topic. */
export async function readManifests(store: MetadataStore): Promise<PartitionWithManifest[]> {
  const partitions = await mapConcurrently(await listPartitions(store), async (each) => {
    const { manifest, tag } = await each.objects.readManifest();
    return tag === null ? [] : [{ ...each, manifest }];
  });
  return partitions.flat();
}

/** Also omits corrupt manifests. A restore rebuilds those of the partitions that it needs. */
export async function readIntactManifests(
  directories: readonly StoredPartition[],
): Promise<PartitionWithManifest[]> {
  const partitions = await mapConcurrently(directories, async (each) => {
    const stored = await each.objects.readManifest().catch(asLoss);
    return stored instanceof StoreError || stored.tag === null
      ? []
      : [{ ...each, manifest: stored.manifest }];
  });
  return partitions.flat();
}

/** A partition is unknown if it is newer than the checkpoint, or is being deleted. */
export function isInImage(image: MetadataImage, { topicId, partition }: StoredPartition): boolean {
  return image.topicsById.get(topicId)?.partitions[partition] !== undefined;
}
