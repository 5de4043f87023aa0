/**
 * Selects the topics and secrets of a restore. For each omission, the restored metadata gets a note with
 * the checkpoint that has the omitted part, so that a later restore can include it.
 */
import type { BrokerConfig } from "../../config/broker_config.ts";
import { findInternalTopic, SCHEMAS_TOPIC } from "../../config/internal_topics.ts";
import { StoreError } from "../../lib/object_store/object_store.ts";
import type { Random } from "../../lib/random.ts";
import { randomUuid } from "../../protocol/codec/uuid.ts";
import { extentsOf } from "../../storage/remote/manifest.ts";
import { restoreNoteRecord, restoreNotesOf } from "../backup/restored_settings.ts";
import { imageRecords } from "../image/image_records.ts";
import { ConfigResourceType, configsOf } from "../image/metadata_image.ts";
import { type Checkpoint, generationOfCheckpoint, isSecret } from "./checkpoint.ts";
import { ImageDraft } from "./image_draft.ts";
import { brokersOf } from "./placement.ts";
import { RestoreError } from "./restore_error.ts";
import { UNLIMITED_RETENTION } from "./retention.ts";
import { type SourceOptions, tryReadCheckpoint } from "./source.ts";
import type { PartitionWithManifest } from "./store_contents.ts";

const SECRETS_NOTE = "omitted.secrets";
/** Followed by the topic ID. */
const TOPIC_NOTE = "omitted.topic.";

const ADOPTED_REPLICAS_MAX = 3;

export interface SelectionOptions extends SourceOptions {
  readonly random: Random;
  readonly excludedTopics: readonly string[];
  /** Whether to continue without the secrets if their encryption key is missing. */
  readonly mayDropSecrets: boolean;
}

export class Selection {
  private readonly draft: ImageDraft;
  /** For a topic that is not in the selected checkpoint, the key of the one that it came from. */
  private readonly origins = new Map<string, Checkpoint>();

  /** @param stored The partitions in the store, by topic ID. */
  constructor(
    private readonly options: SelectionOptions,
    private readonly checkpoint: Checkpoint,
    private readonly stored: ReadonlyMap<string, readonly PartitionWithManifest[]>,
    private readonly config: BrokerConfig,
  ) {
    this.draft = new ImageDraft(checkpoint.image);
  }

  /** Returns the checkpoint that a selected topic comes from. */
  checkpointOf(topicId: string): Checkpoint {
    return this.origins.get(topicId) ?? this.checkpoint;
  }

  async run(): Promise<ImageDraft> {
    const { draft, options, checkpoint } = this;
    for (const [note, key] of restoreNotesOf(checkpoint.image)) {
      if (note !== SECRETS_NOTE && !note.startsWith(TOPIC_NOTE)) continue;
      const earlier = await tryReadCheckpoint(options, key);
      if (earlier instanceof StoreError) {
        draft.warnings.push(`An omission of an earlier restore is final: ${earlier.message}.`);
        draft.apply([restoreNoteRecord(note, null)]);
      } else if (note === SECRETS_NOTE) this.includeSecrets(earlier);
      else this.includeTopic(earlier, note.slice(TOPIC_NOTE.length));
    }
    for (const partitions of this.stored.values()) {
      if (partitions.some((each) => isNewer(each, checkpoint))) this.adopt(partitions);
    }
    for (const name of new Set(options.excludedTopics)) this.exclude(name);
    if (checkpoint.isKeyMissing) draft.apply([restoreNoteRecord(SECRETS_NOTE, checkpoint.key)]);
    return draft;
  }

  private includeSecrets({ key, image, isKeyMissing, secretsKeyId }: Checkpoint): void {
    const { draft } = this;
    if (this.options.mayDropSecrets) return;
    const subject = `An earlier restore omitted the users and passwords in ${key}.`;
    if (isKeyMissing) {
      draft.warnings.push(`${subject} To restore them, configure encryption key ${secretsKeyId}.`);
      return;
    }
    // The current secrets are applied last, so that a changed password stays changed.
    const secrets = [...imageRecords(image), ...imageRecords(draft.image)].filter(isSecret);
    draft.apply([...secrets, restoreNoteRecord(SECRETS_NOTE, null)]);
    draft.warnings.push(`${subject} They are included now, unless you add --without-secrets.`);
  }

  private includeTopic(earlier: Checkpoint, id: string): void {
    const { draft } = this;
    const topic = earlier.image.topicsById.get(id);
    if (topic === undefined) {
      const partitions = this.stored.get(id);
      if (partitions !== undefined) this.adopt(partitions);
      return;
    }
    const { name } = topic;
    const subject = `An earlier restore excluded topic ${name}.`;
    const successor = draft.image.topicsByName.get(name);
    if (successor !== undefined && this.stored.get(successor.id)?.some(hasRecords)) {
      draft.warnings.push(
        `${subject} A new topic has its name; to restore the old one, add --checkpoint ${earlier.key}.`,
      );
      return;
    }
    // A client or a coordinator may have created the topic again, but the store has nothing of that one.
    if (successor !== undefined && !this.stored.has(id)) return;
    if (successor !== undefined) draft.removeTopic(successor.id);
    draft.addPartitions(name, id, topic.partitions);
    draft.configure(
      name,
      Object.fromEntries(configsOf(earlier.image, ConfigResourceType.TOPIC, name)),
    );
    draft.apply([restoreNoteRecord(TOPIC_NOTE + id, null)]);
    this.origins.set(id, earlier);
    if (this.options.excludedTopics.includes(name)) return;
    draft.warnings.push(`${subject} It is included now, unless you add --exclude-topic ${name}.`);
  }

  /** Adds the stored partitions of a topic that the checkpoint lacks. */
  private adopt(stored: readonly PartitionWithManifest[]): void {
    const { draft } = this;
    const { topic: name, topicId, partition: last } = stored.at(-1)!;
    const known = draft.image.topicsById.get(topicId);
    // A coordinator finds its keys only if the partition count is right, which the store cannot prove.
    const isSharded = name !== SCHEMAS_TOPIC && findInternalTopic(name, this.config) !== undefined;
    if (known === undefined && (isSharded || draft.image.topicsByName.has(name))) return;
    const length = last + 1 - (known?.partitions.length ?? 0);
    if (length <= 0) return;
    const replicas = known?.partitions[0].replicas ??
      brokersOf(draft.image).slice(0, ADOPTED_REPLICAS_MAX);
    draft.addPartitions(
      name,
      topicId,
      Array.from({ length }, () => ({ replicas, leaderEpoch: 0 })),
    );
    draft.apply([restoreNoteRecord(TOPIC_NOTE + topicId, null)]);
    if (known !== undefined) {
      draft.warnings.push(`Topic ${name} gets ${last + 1} partitions, because the store has them.`);
      return;
    }
    const isEncrypted = stored.some(({ manifest }) =>
      extentsOf(manifest).some(({ keyIds }) => keyIds.length > 0)
    );
    draft.configure(name, {
      ...name === SCHEMAS_TOPIC
        ? { "cleanup.policy": "compact" }
        : { "cleanup.policy": "delete", ...UNLIMITED_RETENTION },
      ...isEncrypted && { "takhin.encryption": "true" },
    });
    draft.warnings.push(
      `Topic ${name} is newer than the checkpoint, so its configs are unknown. Its records do not ` +
        "expire; check its partition count, configs and ACLs.",
    );
  }

  private exclude(name: string): void {
    const { draft } = this;
    const topic = draft.image.topicsByName.get(name);
    if (topic === undefined) {
      throw new RestoreError(`--exclude-topic: topic ${name} not found in the checkpoint`);
    }
    const configs = Object.fromEntries(draft.configsOf(name));
    draft.removeTopic(topic.id);
    draft.apply([restoreNoteRecord(TOPIC_NOTE + topic.id, this.checkpointOf(topic.id).key)]);
    if (name !== SCHEMAS_TOPIC) return;
    // The lowest ID for new schemas is a config of this topic, so an empty one replaces it.
    draft.addPartitions(name, randomUuid(this.options.random), topic.partitions);
    draft.configure(name, configs);
  }
}

export function hasRecords({ manifest }: PartitionWithManifest): boolean {
  return extentsOf(manifest).length > 0;
}

/** A partition that existed after the checkpoint was written cannot have been deleted before it. */
function isNewer(partition: PartitionWithManifest, { key, image }: Checkpoint): boolean {
  const { writer, metadataOffset } = partition.manifest;
  const order = writer.generation - generationOfCheckpoint(key) || metadataOffset - image.offset;
  return order > 0 && hasRecords(partition);
}
