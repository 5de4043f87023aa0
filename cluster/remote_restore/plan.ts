/** Decides what a restore does with the contents of an object store. It only reads. */
import type { BrokerConfig } from "../../config/broker_config.ts";
import {
  FIRST_SCHEMA_ID,
  GROUP_METADATA_TOPIC,
  SCHEMAS_TOPIC,
} from "../../config/internal_topics.ts";
import type { Clock } from "../../lib/async/clock.ts";
import { sumOf } from "../../lib/collections/sum.ts";
import { highestSchemaIdIn } from "../../protocol/records/schema_ids.ts";
import { totalsOf } from "../../storage/remote/manifest.ts";
import type { RemoteIo } from "../../storage/remote/remote_io.ts";
import {
  heldMirrorWarnings,
  highestOwnProducerId,
  restoredMirrorTopic,
} from "../backup/restored_mirror.ts";
import { OFFSETS_RETENTION, restoredSettingsRecords } from "../backup/restored_settings.ts";
import type { MetadataImage } from "../image/metadata_image.ts";
import type { BatchCipher } from "../../storage/encryption/batch_cipher.ts";
import { batchesIn } from "../../storage/remote/object_builder.ts";
import { firstSchemaIdAfter } from "../backup/schema_ids.ts";
import { isSecuredCluster, securedSourceRecord } from "../backup/source_access.ts";
import { awaitsPromotion, mirrorTopicOf } from "../image/mirror_topics.ts";
import { reservedSchemaIdOf } from "../image/used_schema_ids.ts";
import { mirrorTopicRecords } from "../mirror/state_records.ts";
import { type Checkpoint, generationOfCheckpoint } from "./checkpoint.ts";
import type { ImageDraft } from "./image_draft.ts";
import { CheckedObjects, recoverPartition, type RecoveryOptions } from "./partition/recovery.ts";
import { brokersOf, RestoredPlacement } from "./placement.ts";
import { RestoreError } from "./restore_error.ts";
import { Selection, type SelectionOptions } from "./selection.ts";
import { readSource, type RestoreSource } from "./source.ts";
import {
  isInImage,
  listPartitions,
  readIntactManifests,
  type StoredPartition,
} from "./store_contents.ts";
import { type PlannedTopic, TopicPlanner } from "./topic_plan.ts";

interface SchemaIdOptions extends Pick<RecoveryOptions, "io" | "clock" | "random" | "checked"> {
  readonly cipher: BatchCipher;
}

/** The checksums of tiered records are checked by default only if the store is at most this large. */
const CHECKED_BYTES_MAX = 1024 ** 3;

export interface PlanOptions extends SelectionOptions {
  readonly io: RemoteIo;
  readonly clock: Clock;
  /** Returns the node's config with the dynamic configs of an image. It must have the store. */
  readonly configWith: (image: MetadataImage) => BrokerConfig;
  /** Returns the broker IDs of the restored cluster, given those of the old one. */
  readonly chooseBrokers: (old: readonly number[]) => readonly number[];
  /** Whether to check all checksums, however large the store is. */
  readonly readsData?: boolean;
  /** Compacted topics that also lose the records before a lost object. */
  readonly staleKeyTopics?: readonly string[];
  /** Whether the node may start with a config file that the restore does not have. */
  readonly isConfigUnknown?: boolean;
  readonly checked?: CheckedObjects;
}

export interface RestorePlan extends RestoreSource {
  /** The checkpoint's image, with the topics and configs that are restored. */
  readonly image: MetadataImage;
  /** The config of the restored node. */
  readonly config: BrokerConfig;
  readonly oldBrokers: readonly number[];
  readonly brokers: readonly number[];
  readonly topics: readonly PlannedTopic[];
  /** Whether there are too few brokers for the replication factor of a topic. */
  readonly hasDroppedReplicas: boolean;
  /** Whether the checksums of all restored objects were checked. */
  readonly hasReadData: boolean;
  /** The differences between the checkpoint and the restored metadata. */
  readonly metadataWarnings: readonly string[];
  /** Directories that stay in the store, but are not restored. */
  readonly skippedDirectories: readonly string[];
  /** Encryption keys that restored records require, and that the node does not have. */
  readonly missingKeyIds: readonly string[];
  /** The highest producer ID and generation in any checkpoint or manifest. */
  readonly maxProducerId: number;
  readonly maxGeneration: number;
  /** The ID of the next new schema, or null if the cluster has no `_schemas` topic. */
  readonly firstSchemaId: number | null;
}

/** Throws `RestoreError` or `StoreError`. See `obstaclesOf` for whether the plan may be applied. */
export async function planRestore(given: PlanOptions): Promise<RestorePlan> {
  const options = { checked: new CheckedObjects(), ...given };
  const source = await readSource(options);
  const { checkpoint, newest: { image: newestImage } } = source;
  requireSecrets(checkpoint, options);
  const oldBrokers = brokersOf(checkpoint.image);
  const brokers = options.chooseBrokers(oldBrokers);
  const placement = new RestoredPlacement(checkpoint.image, brokers);
  const config = options.configWith(checkpoint.image);
  const directories = await listPartitions(options.io);
  const partitions = await readIntactManifests(directories);
  const manifests = partitions.map(({ manifest }) => manifest);
  const stored = Map.groupBy(partitions, ({ topicId }) => topicId);
  const selection = new Selection(options, checkpoint, stored, config);
  const draft = await selection.run();
  const readsData = options.readsData ||
    sumOf(manifests, (each) => totalsOf(each).storedBytes) <= CHECKED_BYTES_MAX;
  const recordedDefaults = (id: string) => selection.checkpointOf(id).origin?.topicDefaults;
  const inputs = { draft, config, placement, newestImage, stored, readsData, recordedDefaults };
  const topics = await new TopicPlanner({ ...options, ...inputs }).run();
  requireCompacted(topics, options.staleKeyTopics ?? []);
  const firstSchemaId = draft.image.topicsByName.has(SCHEMAS_TOPIC)
    ? await findFirstSchemaId(options, directories, [draft.image, newestImage])
    : null;
  if (firstSchemaId !== null) {
    draft.configure(SCHEMAS_TOPIC, { [FIRST_SCHEMA_ID]: `${firstSchemaId}` });
  }
  preserveSettings(draft, checkpoint, config);
  const isSecured = isSecuredCluster(checkpoint.image, checkpoint.origin?.settings ?? {});
  draft.apply([securedSourceRecord(isSecured)]);
  adaptMirrorTopics(draft, topics);
  const recovered = topics.flatMap((topic) => topic.partitions).flatMap(({ recovery }) =>
    recovery?.manifest ?? []
  );
  const keyIds = new Set(topics.flatMap((topic) => topic.keyIds));
  return {
    ...source,
    image: draft.image,
    config,
    oldBrokers,
    brokers,
    topics,
    hasDroppedReplicas: placement.hasDroppedReplicas,
    hasReadData: readsData,
    metadataWarnings: draft.warnings,
    skippedDirectories: partitions.filter((each) => !isInImage(draft.image, each))
      .map(({ objects }) => objects.prefix),
    missingKeyIds: [...keyIds].filter((id) => !options.cipher.keysInUse.byId.has(id)),
    maxProducerId: highestOwnProducerId(
      newestImage.nextProducerId,
      [...manifests, ...recovered].reduce((max, each) => Math.max(max, each.maxProducerId), 0),
      options.random,
    ),
    maxGeneration: manifests.reduce(
      (max, { writer }) => Math.max(max, writer.generation),
      generationOfCheckpoint(source.checkpointKeys.at(-1)!),
    ),
    firstSchemaId,
  };
}

function adaptMirrorTopics(draft: ImageDraft, topics: readonly PlannedTopic[]): void {
  const { image } = draft;
  draft.apply(topics.flatMap(({ name, config, partitions }) => {
    const topic = mirrorTopicOf(image, name);
    const restored = topic && restoredMirrorTopic(topic, {
      endOffsets: partitions.map(({ recovery }) => recovery?.manifest.endOffset ?? 0),
      isCompacted: config.compact,
      hasGaps: partitions.some(({ recovery }) =>
        recovery?.losses.some((each) => !each.isTruncated)
      ),
    });
    return mirrorTopicRecords(image, name, restored);
  }));
  const unpromoted = topics.filter(({ name }) => awaitsPromotion(mirrorTopicOf(image, name)));
  draft.warnings.push(...heldMirrorWarnings(unpromoted.length));
}

function requireSecrets(checkpoint: Checkpoint, { mayDropSecrets }: PlanOptions): void {
  if (!checkpoint.isKeyMissing || mayDropSecrets) return;
  throw new RestoreError(
    `the checkpoint's users and passwords are encrypted with key ${checkpoint.secretsKeyId}; ` +
      "add the key to takhin.encryption.keys.file, or omit them with --without-secrets",
  );
}

function requireCompacted(topics: readonly PlannedTopic[], names: readonly string[]): void {
  for (const name of names) {
    if (topics.some((topic) => topic.name === name && topic.config.compact)) continue;
    throw new RestoreError(`--drop-stale-keys: ${name} is not a compacted topic of this restore`);
  }
}

function preserveSettings(draft: ImageDraft, { origin }: Checkpoint, config: BrokerConfig): void {
  if (origin !== undefined) return draft.apply(restoredSettingsRecords(origin.settings));
  if (config.staticConfigs.has(OFFSETS_RETENTION)) {
    return draft.apply(restoredSettingsRecords(Object.fromEntries(config.staticConfigs)));
  }
  if (!draft.image.topicsByName.has(GROUP_METADATA_TOPIC)) return;
  draft.apply(restoredSettingsRecords(null));
  draft.warnings.push(
    `The old ${OFFSETS_RETENTION} is unknown. Group offsets are kept until you set it on the brokers.`,
  );
}

/**
 * Finds the lowest ID for new schemas in the store, so that excluded and lost schemas count too.
 * @param images The metadata that may have the lowest ID of an earlier restore.
 */
async function findFirstSchemaId(
  options: SchemaIdOptions,
  directories: readonly StoredPartition[],
  images: readonly MetadataImage[],
): Promise<number> {
  const { io, cipher } = options;
  const reading = { ...options, isCompacted: true, readsData: true, dropsStaleKeys: false };
  let highest = Math.max(...images.map(reservedSchemaIdOf));
  let unread = 0;
  for (const { objects } of directories.filter(({ topic }) => topic === SCHEMAS_TOPIC)) {
    const { entries, fillers, losses } = await recoverPartition(reading, objects);
    unread += sumOf(losses, ({ baseOffset, nextOffset }) => nextOffset - baseOffset);
    for (const entry of entries) {
      if (fillers.some((filler) => filler.entry === entry)) continue;
      if (entry.keyIds.some((id) => !cipher.keysInUse.byId.has(id))) {
        unread += entry.nextOffset - entry.baseOffset;
        continue;
      }
      for (const chunk of entry.chunks) {
        const { batches } = await io.readChunk(objects.prefix + entry.name, chunk);
        const decrypted = batchesIn(batches).map((batch) => cipher.decrypted(batch));
        highest = Math.max(highest, highestSchemaIdIn(decrypted));
      }
    }
  }
  return firstSchemaIdAfter(highest, unread);
}
