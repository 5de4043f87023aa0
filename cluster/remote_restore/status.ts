/** Summarizes an object store for `takhin remote status`. The field names are those of its JSON. */
import { KEYLESS } from "../../storage/encryption/batch_cipher.ts";
import { continuationOffset, extentsOf, totalsOf } from "../../storage/remote/manifest.ts";
import type { MetadataStore } from "../../storage/remote/remote_io.ts";
import type { StoreOwner } from "../../storage/remote/store_owner.ts";
import { EMPTY_IMAGE, type MetadataImage } from "../image/metadata_image.ts";
import { type Checkpoint, readLatestCheckpoint } from "./checkpoint.ts";
import {
  isInImage,
  type PartitionWithManifest,
  readManifests,
  requireOwner,
} from "./store_contents.ts";

export interface PartitionStatus {
  readonly topic: string;
  readonly topicId: string;
  readonly partition: number;
  readonly startOffset: number;
  readonly endOffset: number;
  readonly objects: number;
  readonly logBytes: number;
  readonly storedBytes: number;
  /** Unix time in milliseconds, or null if the partition has no objects. */
  readonly lastUploadMs: number | null;
  readonly keyIds: readonly string[];
}

export interface StoreStatus extends StoreOwner {
  readonly checkpoint: Omit<Checkpoint, "image" | "isKeyMissing" | "origin"> | null;
  readonly partitions: readonly PartitionStatus[];
  /** The encryption keys that the records and the newest checkpoint require. */
  readonly keyIds: readonly string[];
  /** The directories of partitions that the checkpoint does not contain. */
  readonly unknownDirectories: readonly string[];
}

/** Throws `StoreError`. */
export async function readStatus(store: MetadataStore): Promise<StoreStatus> {
  const { owner } = await requireOwner(store);
  const checkpoint = await readLatestCheckpoint(store, KEYLESS);
  const image = checkpoint?.image ?? EMPTY_IMAGE;
  const stored = await readManifests(store);
  const partitions = stored.map((each) => partitionStatus(each, image));
  const keyIds = new Set(partitions.flatMap((each) => each.keyIds));
  if (checkpoint?.secretsKeyId) keyIds.add(checkpoint.secretsKeyId);
  return {
    ...owner,
    checkpoint: checkpoint && {
      key: checkpoint.key,
      createdMs: checkpoint.createdMs,
      omittedSecrets: checkpoint.omittedSecrets,
      secretsKeyId: checkpoint.secretsKeyId,
    },
    partitions,
    keyIds: [...keyIds].sort(),
    unknownDirectories: stored.filter((each) => !isInImage(image, each))
      .map(({ objects }) => objects.prefix),
  };
}

function partitionStatus(
  { topic, topicId, partition, manifest }: PartitionWithManifest,
  image: MetadataImage,
): PartitionStatus {
  const extents = extentsOf(manifest);
  return {
    topic: image.topicsById.get(topicId)?.name ?? topic,
    topicId,
    partition,
    startOffset: manifest.startOffset,
    endOffset: continuationOffset(manifest),
    ...totalsOf(manifest),
    lastUploadMs: extents.at(-1)?.uploadedMs ?? null,
    keyIds: [...new Set(extents.flatMap(({ keyIds }) => keyIds))].sort(),
  };
}
