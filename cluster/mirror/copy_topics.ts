/** The controller operation that creates mirror topics and updates their partitions and configs. It deletes no topic. */
import { SCHEMAS, SCHEMAS_TOPIC } from "../../config/internal_topics.ts";
import { isRetainedConfig } from "../../config/mirror/copied_configs.ts";
import { withoutMirrorKeys } from "../../config/mirror/keys.ts";
import type { MirrorChange } from "../../config/mirror/model.ts";
import { NameConflicts } from "../../config/mirror/name_conflicts.ts";
import { sourceOwnedSelector } from "../../config/mirror/topic_selection.ts";
import { checkTopicConfigs } from "../../config/topic/topic_config.ts";
import { forEachInSteps, type Steps } from "../../lib/async/steps.ts";
import { randomUuid } from "../../protocol/codec/uuid.ts";
import { KafkaError } from "../../protocol/errors.ts";
import { type MetadataRecord, metadataRecord } from "../../protocol/metadata_records/mod.ts";
import { topicNameProblem } from "../../storage/topic_partition.ts";
import {
  apiErrorOf,
  type ControllerContext,
  type ControllerResult,
  RECORDS_PER_REQUEST_MAX,
} from "../controller/operation.ts";
import { placeReplicas } from "../controller/placement.ts";
import {
  ENCRYPTION,
  encryptionProblem,
  isEncryptedByDefault,
} from "../controller/topic_encryption.ts";
import { isTieredByDefault, REMOTE_STORAGE } from "../controller/topic_tiering.ts";
import { partitionRecord } from "../controller/topics.ts";
import { ConfigResourceType, configsOf, type MetadataImage } from "../image/metadata_image.ts";
import { ownershipOf } from "../image/mirror_ownership.ts";
import { mirrorSettingsOf, mirrorTopicOf } from "../image/mirror_topics.ts";
import { configRecords } from "../read_only/import_topics.ts";
import { finalMetadataRecords, mirrorTopicRecords, newMirrorTopic } from "./state_records.ts";
import { mirrorChangeRecords } from "./transitions.ts";

/** Consumers ignore metadata with a lower epoch than they have seen (KIP-320), so the source must never reach ours. */
const EPOCH_GAP = 1_000_000;
const BASE_EPOCH_MAX = 2 ** 31 - EPOCH_GAP;

export interface TopicCopy {
  readonly name: string;
  /** The mirror topic's revision before the source was read, or null if it must be created. */
  readonly revision: number | null;
  readonly sourceTopicId: string | null;
  readonly partitionCount: number;
  readonly highestEpoch: number;
  /** Null if they were not read, which requires an existing topic. */
  readonly configs: ReadonlyMap<string, string> | null;
  /** Set if the configs and ACLs were read after the topic was sealed. */
  readonly isFinal: boolean;
}

export interface CopyResult {
  /** The topics that did not fit in this batch. */
  readonly remaining: readonly TopicCopy[];
  readonly problems: ReadonlyMap<string, string>;
}

/** Returns null unless the topic is a copy of the current source's. One from an earlier source is a local topic. */
export function revisionOf(image: MetadataImage, name: string): number | null {
  const topic = mirrorTopicOf(image, name);
  return topic?.sourceClusterId === mirrorSettingsOf(image)!.sourceClusterId
    ? topic.revision
    : null;
}

export function* copyTopics(
  topics: readonly TopicCopy[],
  context: ControllerContext,
): Steps<ControllerResult<CopyResult>> {
  const { image, config, ignoresCase } = context;
  const conflicts = new NameConflicts([], config.string("takhin.audit.topic"), ignoresCase);
  if (topics.some(({ revision }) => revision === null)) {
    yield* forEachInSteps(image.topicsByName.keys(), (name) => conflicts.add(name));
    // The cutover may have happened while the source was read.
    const isSourceOwned = sourceOwnedSelector(ownershipOf(image)!);
    topics = topics.filter(({ name, revision }) => revision !== null || isSourceOwned(name));
  }
  const records: MetadataRecord[] = [];
  const problems = new Map<string, string>();
  let done = 0;
  while (done < topics.length && records.length < RECORDS_PER_REQUEST_MAX) {
    yield;
    const topic = topics[done++];
    const revision = revisionOf(image, topic.name);
    // A response must not change a topic that was promoted or deleted while it was in flight.
    if (revision !== topic.revision) continue;
    try {
      if (revision === null) records.push(...yield* creationRecords(topic, conflicts, context));
      else yield* updateTopic(topic, records, context);
    } catch (error) {
      const action = revision === null ? "create" : "update";
      problems.set(
        topic.name,
        `cannot ${action} the mirror topic: ${apiErrorOf(error).errorMessage}`,
      );
    }
  }
  return { records, response: { remaining: topics.slice(done), problems } };
}

/** Applies the changes whose revisions are current. The response has those that did not fit in this batch. */
export function* changeTopics(
  changes: readonly MirrorChange[],
  { image }: ControllerContext,
): Steps<ControllerResult<MirrorChange[]>> {
  const records: MetadataRecord[] = [];
  let done = 0;
  while (done < changes.length && records.length < RECORDS_PER_REQUEST_MAX) {
    yield;
    const change = changes[done++];
    if (revisionOf(image, change.topic) !== change.revision) continue;
    for (const record of mirrorChangeRecords(image, change)) records.push(record);
  }
  return { records, response: changes.slice(done) };
}

function rejectIf(problem: string | null): void {
  if (problem !== null) throw new KafkaError("POLICY_VIOLATION", problem);
}

function* creationRecords(
  topic: TopicCopy,
  conflicts: NameConflicts,
  context: ControllerContext,
): Steps<MetadataRecord[]> {
  const { name, sourceTopicId } = topic;
  const { image, config, random } = context;
  rejectIf(topicNameProblem(name) ?? conflicts.problemOf(name));
  const configs = new Map(topic.configs);
  if (isEncryptedByDefault(name, context)) configs.set(ENCRYPTION, "true");
  if (configs.has(ENCRYPTION)) rejectIf(encryptionProblem(name, "true", config));
  if (isTieredByDefault(name, configs, config)) configs.set(REMOTE_STORAGE, "true");
  checkTopicConfigs(configs, new Map(), config);
  const baseEpoch = topic.highestEpoch + EPOCH_GAP;
  rejectIf(baseEpoch > BASE_EPOCH_MAX ? "its leader epoch is too high; use --exclude" : null);
  const id = randomUuid(random);
  const internal = name === SCHEMAS_TOPIC ? SCHEMAS.defaults(config).replicationFactor : 1;
  const factor = Math.max(
    config.number("default.replication.factor"),
    Math.min(internal, image.brokers.size),
  );
  const partitions = yield* partitionRecords({ id, first: 0, factor, baseEpoch }, topic, context);
  const { sourceClusterId } = mirrorSettingsOf(image)!;
  const state = newMirrorTopic(image, { sourceClusterId, sourceTopicId, baseEpoch });
  conflicts.add(name);
  return [
    metadataRecord("TopicRecord", 0, { name, topicId: id }),
    ...configRecords(name, configs, new Map()),
    ...mirrorTopicRecords(image, name, state),
    ...partitions,
  ];
}

/** The next poll adds the partitions that exceed one batch. */
function* partitionRecords(
  { id, first, factor, baseEpoch }: {
    id: string;
    first: number;
    factor: number;
    baseEpoch: number;
  },
  { partitionCount }: TopicCopy,
  { image, random }: ControllerContext,
): Steps<MetadataRecord[]> {
  const count = Math.min(partitionCount - first, RECORDS_PER_REQUEST_MAX);
  if (count <= 0) return [];
  const placed = yield* placeReplicas(image, count, factor, random);
  return placed.map((replicas, i) => partitionRecord(id, first + i, replicas, image, baseEpoch));
}

/** Appends to `records`. If it throws, the records of the earlier steps still apply. */
function* updateTopic(
  topic: TopicCopy,
  records: MetadataRecord[],
  context: ControllerContext,
): Steps<void> {
  const { name, configs } = topic;
  const { image, config } = context;
  const { state, baseEpoch, revision } = mirrorTopicOf(image, name)!;
  const current = withoutMirrorKeys(configsOf(image, ConfigResourceType.TOPIC, name));
  // Even without a key, so that the copy pauses instead of storing plaintext.
  if (configs?.has(ENCRYPTION) && current.get(ENCRYPTION) !== "true") {
    records.push(...configRecords(name, new Map([[ENCRYPTION, "true"]]), new Map()));
    current.set(ENCRYPTION, "true");
  }
  if (state === "mirroring") {
    const { id, partitions } = image.topicsByName.get(name)!;
    const { replicas, addingReplicas } = partitions[0];
    const factor = replicas.length - addingReplicas.length;
    records.push(
      ...yield* partitionRecords(
        { id, first: partitions.length, factor, baseEpoch },
        topic,
        context,
      ),
    );
  }
  if (configs === null) return;
  const wanted = new Map([
    ...current.entries().filter(([key]) => isRetainedConfig(key)),
    ...configs,
  ]);
  const changes = configRecords(name, wanted, current);
  if (changes.length > 0) checkTopicConfigs(wanted, current, config);
  records.push(...changes);
  if (configs.has(ENCRYPTION)) rejectIf(encryptionProblem(name, "true", config));
  if (topic.isFinal) records.push(...finalMetadataRecords(image, name, revision));
}
