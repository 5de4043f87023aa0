/** Decides what a restore does with the contents of an object store. It only reads. */
import type { BrokerConfig } from "../../config/broker_config.ts";
import { metadataRecord } from "../../protocol/metadata_records/mod.ts";
import type { BatchCipher } from "../../storage/encryption/batch_cipher.ts";
import { type LogConfig, staysLocal } from "../../storage/log/log_config.ts";
import { extentsOf, sumOf, totalsOf } from "../../storage/remote/manifest.ts";
import type { MetadataStore } from "../../storage/remote/remote_io.ts";
import type { StoreOwner } from "../../storage/remote/store_owner.ts";
import { applyRecords } from "../image/apply.ts";
import { incarnationOf } from "../image/incarnation.ts";
import {
  ConfigResourceType,
  type MetadataImage,
  type TopicImage,
} from "../image/metadata_image.ts";
import { TopicLogConfigs } from "../replicas/topic_log_configs.ts";
import { type Checkpoint, readLatestCheckpoint } from "./checkpoint.ts";
import { brokersOf, Placement } from "./placement.ts";
import {
  isInImage,
  type PartitionWithManifest,
  readManifests,
  requireOwner,
} from "./store_contents.ts";

/** The restore cannot start or continue. The message includes the remedy. */
export class RestoreError extends Error {
  override name = "RestoreError";
}

export interface PlanOptions {
  readonly io: MetadataStore;
  /** Returns the node's config with the dynamic configs of an image. It must have the store. */
  readonly configWith: (image: MetadataImage) => BrokerConfig;
  readonly cipher: BatchCipher;
  /** Returns the broker IDs of the restored cluster, given those of the old one. */
  readonly chooseBrokers: (old: readonly number[]) => readonly number[];
  readonly excludedTopics: readonly string[];
  /** Whether to continue without the secrets if their encryption key is missing. */
  readonly mayDropSecrets: boolean;
}

export interface PlannedTopic {
  readonly id: string;
  readonly name: string;
  /** Tiered records stay in the store, compacted and internal ones are downloaded, and other topics are empty. */
  readonly records: "tiered" | "downloaded" | "none";
  readonly logBytes: number;
  readonly config: LogConfig;
  readonly partitions: readonly PlannedPartition[];
}

export interface PlannedPartition {
  readonly replicas: readonly number[];
  /** The leader epoch in the checkpoint. */
  readonly leaderEpoch: number;
  readonly hasManifest: boolean;
}

export interface RestorePlan {
  readonly owner: StoreOwner;
  readonly checkpoint: Checkpoint;
  /** The checkpoint's image, with the topics and configs that are restored. */
  readonly image: MetadataImage;
  readonly oldBrokers: readonly number[];
  readonly brokers: readonly number[];
  readonly topics: readonly PlannedTopic[];
  /** Whether there are too few brokers for the replication factor of a topic. */
  readonly hasDroppedReplicas: boolean;
  /** Topics that are restored as tiered, because they were tiered after the checkpoint. */
  readonly newlyTiered: readonly string[];
  /** Directories that stay in the store, but are not restored. */
  readonly skippedDirectories: readonly string[];
  /** Encryption keys that restored records require, and that the node does not have. */
  readonly missingKeyIds: readonly string[];
  /** The highest producer ID in any manifest. */
  readonly maxProducerId: number;
}

/** Throws `RestoreError` or `StoreError`. */
export async function planRestore(options: PlanOptions): Promise<RestorePlan> {
  const { io, cipher } = options;
  const { owner } = await requireOwner(io);
  const checkpoint = await readUsableCheckpoint(options, owner);
  const stored = await readManifests(io);
  const included = withoutTopics(checkpoint.image, options.excludedTopics);
  const restored = stored.filter((each) => isInImage(included, each));
  const byTopic = Map.groupBy(restored, ({ topicId }) => topicId);
  const config = options.configWith(included);
  const includedConfigs = new TopicLogConfigs(config, () => included);
  const newlyTiered = [...included.topicsById.values()].filter(({ id, name }) =>
    includedConfigs.of(name).remote === null &&
    byTopic.get(id)?.some(({ manifest }) => extentsOf(manifest).length > 0)
  ).map(({ name }) => name);
  const image = newlyTiered.reduce(
    (image, topic) => withTopicConfig(image, topic, "remote.storage.enable", "true"),
    included,
  );
  const oldBrokers = brokersOf(checkpoint.image);
  const brokers = options.chooseBrokers(oldBrokers);
  const placement = new Placement(checkpoint.image, brokers);
  const configs = new TopicLogConfigs(config, () => image);
  const topics = [...image.topicsById.values()].sort((a, b) => a.name < b.name ? -1 : 1).map((
    topic,
  ) => planTopic(topic, configs.of(topic.name), byTopic.get(topic.id) ?? [], placement));
  const keyIds = restored.flatMap(({ manifest }) => extentsOf(manifest).flatMap((x) => x.keyIds));
  return {
    owner,
    checkpoint,
    image,
    oldBrokers,
    brokers,
    topics,
    hasDroppedReplicas: placement.hasDroppedReplicas,
    newlyTiered,
    skippedDirectories: stored.filter((each) => !isInImage(image, each))
      .map(({ objects }) => objects.prefix),
    missingKeyIds: [...new Set(keyIds)].filter((id) => !cipher.keysInUse.byId.has(id)),
    maxProducerId: stored.reduce((max, { manifest }) => Math.max(max, manifest.maxProducerId), -1),
  };
}

async function readUsableCheckpoint(
  { io, cipher, mayDropSecrets }: PlanOptions,
  owner: StoreOwner,
): Promise<Checkpoint> {
  const checkpoint = await readLatestCheckpoint(io, cipher);
  if (checkpoint === null) {
    throw new RestoreError("the object store has no cluster checkpoint to restore from");
  }
  if (incarnationOf(checkpoint.image)?.lineage !== owner.lineage) {
    throw new RestoreError(
      `${checkpoint.key} belongs to another cluster than store.json; move it out of the store`,
    );
  }
  if (checkpoint.isKeyMissing && !mayDropSecrets) {
    throw new RestoreError(
      `the checkpoint's users and passwords are encrypted with key ${checkpoint.secretsKeyId}; ` +
        "add the key to takhin.encryption.keys.file, or discard them with --without-secrets",
    );
  }
  return checkpoint;
}

function withoutTopics(image: MetadataImage, names: readonly string[]): MetadataImage {
  const records = [...new Set(names)].map((name) => {
    const topicId = image.topicsByName.get(name)?.id;
    if (topicId !== undefined) return metadataRecord("RemoveTopicRecord", 0, { topicId });
    throw new RestoreError(`--exclude-topic: topic ${name} not found in the checkpoint`);
  });
  return applyRecords(image, records, image.offset, image.epoch).image;
}

export function withTopicConfig(
  image: MetadataImage,
  resourceName: string,
  name: string,
  value: string,
): MetadataImage {
  const fields = { resourceType: ConfigResourceType.TOPIC, resourceName, name, value };
  const records = [metadataRecord("ConfigRecord", 0, fields)];
  return applyRecords(image, records, image.offset, image.epoch).image;
}

function planTopic(
  { id, name, partitions }: TopicImage,
  config: LogConfig,
  stored: readonly PartitionWithManifest[],
  placement: Placement,
): PlannedTopic {
  const withManifest = new Set(stored.map(({ partition }) => partition));
  return {
    id,
    name,
    config,
    records: config.remote === null ? "none" : staysLocal(config) ? "downloaded" : "tiered",
    logBytes: sumOf(stored, ({ manifest }) => totalsOf(manifest).logBytes),
    partitions: partitions.map((partition, index) => ({
      replicas: placement.replicasOf(partition),
      leaderEpoch: partition.leaderEpoch,
      hasManifest: withManifest.has(index),
    })),
  };
}
