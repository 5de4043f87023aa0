/** The controller operation that makes the imported topics match a checkpoint of the source cluster. */
import { findInternalTopic, SCHEMAS_TOPIC } from "../../config/internal_topics.ts";
import { withoutMirrorKeys } from "../../config/mirror/keys.ts";
import type { Steps } from "../../lib/async/steps.ts";
import { type MetadataRecord, metadataRecord } from "../../protocol/metadata_records/mod.ts";
import {
  type ControllerContext,
  type ControllerResult,
  RECORDS_PER_REQUEST_MAX,
} from "../controller/operation.ts";
import { placeReplicas } from "../controller/placement.ts";
import { REMOTE_STORAGE } from "../controller/topic_tiering.ts";
import { partitionRecord } from "../controller/topics.ts";
import {
  ConfigResourceType,
  configsOf,
  type ConfigsOfResource,
  type MetadataImage,
  type TopicImage,
} from "../image/metadata_image.ts";
import {
  IMPORTED_EPOCH_MIN,
  type ImportSource,
  importSourceOf,
  importSourceRecords,
  isImportedTopic,
} from "../image/read_only_mode.ts";
import { requireSameSource } from "./source_store.ts";

export interface SourceMetadata extends ImportSource {
  readonly image: MetadataImage;
}

export interface ImportResult {
  /** False if the operation must run again, because it has changed something. */
  readonly isComplete: boolean;
  /** The source's topics whose names belong to local topics. */
  readonly conflicts: readonly string[];
}

/** Throws `StoreError` for another cluster's checkpoint, and `KafkaError` if brokers are missing. */
export function* importTopics(
  source: SourceMetadata,
  context: ControllerContext,
): Steps<ControllerResult<ImportResult>> {
  const { image } = context;
  requireSameSource(source.lineage, image);
  const conflicts: string[] = [];
  // An earlier controller may have imported a checkpoint that was written after this one was read.
  if (source.checkpoint < (importSourceOf(image)?.checkpoint ?? "")) {
    return { records: [], response: { isComplete: true, conflicts } };
  }
  // Deletions get their own batch, so that a re-created topic finds its name unused.
  const records = yield* removalRecords(source.image, image);
  if (records.length === 0) {
    for (const topic of source.image.topicsByName.values()) {
      if (records.length >= RECORDS_PER_REQUEST_MAX) break;
      yield;
      if (!isStored(topic.name, source.image)) continue;
      if (isLocalName(topic.name, context)) conflicts.push(topic.name);
      else records.push(...yield* topicRecords(topic, source.image, context));
    }
  }
  const isComplete = records.length === 0;
  if (!isComplete) records.push(...importSourceRecords(source));
  return { records, response: { isComplete, conflicts } };
}

/** The source always uploads its schemas, although their topic is not tiered. */
function isStored(topic: string, source: MetadataImage): boolean {
  const value = configsOf(source, ConfigResourceType.TOPIC, topic).get(REMOTE_STORAGE);
  return topic === SCHEMAS_TOPIC || value?.trim().toLowerCase() === "true";
}

function isLocalName(topic: string, { image, config }: ControllerContext): boolean {
  if (image.topicsByName.has(topic)) return !isImportedTopic(image, topic);
  return topic !== SCHEMAS_TOPIC && findInternalTopic(topic, config) !== undefined;
}

function* removalRecords(source: MetadataImage, image: MetadataImage): Steps<MetadataRecord[]> {
  const records: MetadataRecord[] = [];
  for (const { id, name } of image.topicsByName.values()) {
    if (records.length >= RECORDS_PER_REQUEST_MAX) break;
    yield;
    const exists = source.topicsById.has(id) && isStored(name, source);
    if (exists || !isImportedTopic(image, name)) continue;
    records.push(metadataRecord("RemoveTopicRecord", 0, { topicId: id }));
  }
  return records;
}

function* topicRecords(
  { id, name, partitions }: TopicImage,
  source: MetadataImage,
  { image, config, random }: ControllerContext,
): Steps<MetadataRecord[]> {
  const existing = image.topicsByName.get(name);
  const wanted = withoutMirrorKeys(configsOf(source, ConfigResourceType.TOPIC, name));
  wanted.set(REMOTE_STORAGE, "true");
  const records = [
    ...existing === undefined ? [metadataRecord("TopicRecord", 0, { name, topicId: id })] : [],
    ...configRecords(name, wanted, configsOf(image, ConfigResourceType.TOPIC, name)),
  ];
  const first = existing?.partitions.length ?? 0;
  const count = Math.min(partitions.length - first, RECORDS_PER_REQUEST_MAX);
  if (count <= 0) return records;
  const factor = replicationFactor(image, config.number("default.replication.factor"));
  // Each election takes a record, so a topic that is imported again continues above its old epochs.
  const leaderEpoch = IMPORTED_EPOCH_MIN + Math.min(image.offset, IMPORTED_EPOCH_MIN);
  const placed = yield* placeReplicas(image, count, factor, random);
  return records.concat(
    placed.map((replicas, i) => partitionRecord(id, first + i, replicas, image, leaderEpoch)),
  );
}

/**
 * A stopped broker must not delay the import. In a new cluster, whose brokers are still registering,
 * the placement fails and is retried instead.
 */
function replicationFactor({ brokers }: MetadataImage, wanted: number): number {
  if (brokers.size < wanted) return wanted;
  const usable = [...brokers.values()].filter(({ inControlledShutdown }) => !inControlledShutdown);
  return Math.max(1, Math.min(wanted, usable.length));
}

export function configRecords(
  topic: string,
  wanted: ConfigsOfResource,
  current: ConfigsOfResource,
): MetadataRecord[] {
  const resource = { resourceType: ConfigResourceType.TOPIC, resourceName: topic };
  return [...new Set([...wanted.keys(), ...current.keys()])]
    .filter((name) => wanted.get(name) !== current.get(name))
    .map((name) =>
      metadataRecord("ConfigRecord", 0, { ...resource, name, value: wanted.get(name) ?? null })
    );
}
