/** Decides what `snapshot restore` writes, and what the operator must know before starting the node. */
import { BrokerConfig } from "../../config/broker_config.ts";
import {
  CLEANUP_POLICY,
  CONNECT_CONFIGS_TOPIC,
  FIRST_SCHEMA_ID,
  SCHEMAS,
  SCHEMAS_TOPIC,
  TRANSACTION_STATE_TOPIC,
} from "../../config/internal_topics.ts";
import { isMirrorKey } from "../../config/mirror/keys.ts";
import { type FileSystem, joinPath } from "../../lib/fs/files.ts";
import type { Random } from "../../lib/random.ts";
import { pluralize } from "../../lib/text/pluralize.ts";
import { randomUuid } from "../../protocol/codec/uuid.ts";
import type { MetadataRecord } from "../../protocol/metadata_records/mod.ts";
import { includesGroups, SnapshotError } from "../../storage/backup/create.ts";
import type { SnapshotGroup, SnapshotTopic } from "../../storage/backup/manifest.ts";
import { hasRemoteStorage } from "../../storage/backup/tiered_topics.ts";
import type { VerifiedSnapshot } from "../../storage/backup/verify.ts";
import { KEYLESS } from "../../storage/encryption/batch_cipher.ts";
import { LOG_SUFFIX } from "../../storage/segment/file_names.ts";
import { ENCRYPTION, isEncryptedByDefault } from "../controller/topic_encryption.ts";
import { applyRecords } from "../image/apply.ts";
import {
  ConfigResourceType,
  configsOf,
  EMPTY_IMAGE,
  type MetadataImage,
} from "../image/metadata_image.ts";
import {
  contentsOf,
  HELD_CONNECTORS_WARNING,
  snapshotWarnings,
} from "./internal_topic_warnings.ts";
import { heldMirrorWarnings, highestOwnProducerId } from "./restored_mirror.ts";
import { PRODUCER_ID_GAP } from "./restored_records.ts";
import type { LiftedRetention } from "./restored_retention.ts";
import {
  OFFSETS_RETENTION,
  publicSettingsOf,
  restoredSettingsRecords,
} from "./restored_settings.ts";
import { firstSchemaIdAfter } from "./schema_ids.ts";
import { usesScram } from "./scram_users.ts";
import { isUnpromoted, mirrorSettingsRecords, withMirrorState } from "./snapshot_mirror.ts";
import { planRetention } from "./snapshot_retention.ts";
import { OMITTED_USERS, readSettings } from "./snapshot_settings.ts";
import { securedSourceRecord } from "./source_access.ts";
import { highestSchemaIdInFiles } from "./source_settings.ts";

export interface SnapshotPlanOptions {
  readonly files: FileSystem;
  readonly random: Random;
  readonly nowMs: number;
  readonly snapshotDirectory: string;
  readonly snapshot: VerifiedSnapshot;
  readonly selected: readonly SnapshotTopic[];
  /** The static configs of the restored node, as far as they are known. */
  readonly config: BrokerConfig;
  /** Whether the node may start with a config file that the restore does not have. */
  readonly isConfigUnknown: boolean;
  /** The credentials of `initial.users`, which apply if the snapshot has no users. */
  readonly initialUsers: readonly MetadataRecord[];
}

export class SnapshotPlan {
  readonly topics: readonly SnapshotTopic[];
  readonly groups: readonly SnapshotGroup[];
  readonly settings: readonly MetadataRecord[];
  readonly nextProducerId: number;
  /** Null if the source had no schemas. */
  readonly firstSchemaId: number | null;
  readonly liftedRetention: LiftedRetention[] = [];
  /** The configs that protect each topic's records, by topic name. */
  readonly addedConfigs = new Map<string, Readonly<Record<string, string>>>();
  /** Names the state that the source had, and that the snapshot lacks. */
  readonly omitted: string[] = [];
  readonly hasTransactionOutcomes: boolean;
  readonly warnings: string[] = [];
  /** The restored node's configs if it starts without a config file. */
  private readonly defaults = new BrokerConfig(new Map());

  constructor(private readonly options: SnapshotPlanOptions) {
    const { files, random, snapshotDirectory, snapshot: { manifest, producerIdMax } } = options;
    const records = readSettings(files, snapshotDirectory, manifest);
    const { image } = applyRecords(EMPTY_IMAGE, records, 0, 0);
    const selected = options.selected.map((topic) => withMirrorState(topic, image));
    // No commit was in progress at the end offsets of a cluster snapshot.
    this.hasTransactionOutcomes = manifest.part !== undefined ||
      manifest.settings?.omittedTopics.includes(TRANSACTION_STATE_TOPIC) === false;
    this.warnOfOmissions();
    this.settings = [
      ...this.planSettings(records, image),
      ...this.planOffsetsRetention(),
      ...manifest.settings?.isSecured ? [securedSourceRecord(true)] : [],
      ...mirrorSettingsRecords(selected, image),
    ];
    this.warnings.push(...heldMirrorWarnings(selected.filter(isUnpromoted).length));
    if (selected.some(({ name }) => name === CONNECT_CONFIGS_TOPIC)) {
      this.warnings.push(HELD_CONNECTORS_WARNING);
    }
    this.groups = includesGroups(selected) ? manifest.groups ?? [] : [];
    this.nextProducerId = highestOwnProducerId(manifest.nextProducerId, producerIdMax + 1, random) +
      PRODUCER_ID_GAP;
    this.firstSchemaId = this.planSchemaId();
    this.topics = this.withSchemaId(selected.map((topic) => this.withRetention(topic)))
      .map((topic) => this.withEncryption(topic));
  }

  private warnOfOmissions(): void {
    const { warnings, options: { selected, config, snapshot: { manifest } } } = this;
    for (const { name } of selected.filter(({ configs }) => hasRemoteStorage(configs))) {
      warnings.push(`${name} was restored without its tiered storage configs.`);
    }
    if (includesGroups(selected) && manifest.groups === undefined) {
      warnings.push("The snapshot has no group configs; set them again with `takhin group alter`.");
    }
    const unknown = selected.filter(({ configs, inheritedConfigs }) =>
      !(CLEANUP_POLICY in { ...inheritedConfigs, ...configs })
    );
    if (unknown.length > 0) {
      warnings.push(
        `The inherited cleanup policy of ${
          pluralize(unknown.length, "topic")
        } is unknown. If the ` +
          "source set log.cleanup.policy, start the node with that value.",
      );
    }
    const included = new Set(selected);
    const skipped = manifest.topics.filter((topic) => !included.has(topic));
    warnings.push(...snapshotWarnings(skipped.map(({ name }) => name), config));
    if (manifest.settings === undefined) {
      warnings.push(
        "This snapshot is from an earlier release, and has no users, ACLs, quotas or broker configs. " +
          "If the node requires SCRAM, restore with TAKHIN_INITIAL_USERS set.",
      );
      return;
    }
    const { omitted, omittedTopics } = manifest.settings;
    this.omitted.push(...omitted, ...contentsOf(omittedTopics, config));
  }

  private planSettings(saved: readonly MetadataRecord[], image: MetadataImage): MetadataRecord[] {
    const { snapshot: { manifest }, config, initialUsers } = this.options;
    const records = saved.filter(({ type, data }) =>
      type !== "ConfigRecord" || !isMirrorKey(data.name)
    );
    this.defaults.setDynamic(configsOf(image, ConfigResourceType.BROKER, ""), new Map());
    if (image.acls.size > 0) {
      this.warnings.push(
        `Restored ${pluralize(image.acls.size, "ACL")}. To enforce ACLs, start the node with the ` +
          "source's listener and authorizer configs.",
      );
    }
    if (image.scramCredentials.size > 0) return records;
    if (initialUsers.length > 0) this.warnings.push("Created the users in initial.users.");
    else if (usesScram(image, null, publicSettingsOf(config))) {
      throw new SnapshotError(
        "the configuration enables SCRAM, but the snapshot has no users; set " +
          "TAKHIN_INITIAL_USERS=NAME:PASSWORD and run the command again",
      );
    } else if (manifest.settings?.omitted.includes(OMITTED_USERS)) {
      this.warnings.push(
        "No client can authenticate with SCRAM. To create users, restore to a new directory " +
          "with TAKHIN_INITIAL_USERS=NAME:PASSWORD; it has no effect when the node starts.",
      );
    }
    return [...records, ...initialUsers];
  }

  private planOffsetsRetention(): MetadataRecord[] {
    const { selected, snapshot: { manifest: { settings } } } = this.options;
    const minutes = settings?.offsetsRetentionMinutes;
    if (!includesGroups(selected) || minutes === this.defaults.number(OFFSETS_RETENTION)) return [];
    if (minutes !== undefined) {
      return restoredSettingsRecords({ [OFFSETS_RETENTION]: String(minutes) });
    }
    this.warnings.push(
      `Committed offsets do not expire until you set ${OFFSETS_RETENTION}, because its old value is unknown.`,
    );
    return restoredSettingsRecords(null);
  }

  private withRetention(topic: SnapshotTopic): SnapshotTopic {
    const { snapshot: { segments }, config } = this.options;
    const configured = new BrokerConfig(config.staticConfigs);
    configured.setDynamic(this.defaults.dynamicDefaults, new Map());
    const possible = [this.defaults, configured];
    const { added, lifted } = planRetention(topic, { ...this.options, segments, possible });
    if (Object.keys(added).length > 0) this.addedConfigs.set(topic.name, added);
    if (Object.keys(lifted).length > 0) {
      this.liftedRetention.push({ topic: topic.name, limits: lifted });
    }
    return { ...topic, configs: { ...topic.configs, ...added } };
  }

  private withEncryption(topic: SnapshotTopic): SnapshotTopic {
    const { name, configs, partitions } = topic;
    const target = { image: EMPTY_IMAGE, config: this.options.config };
    if (ENCRYPTION in configs || !isEncryptedByDefault(name, target)) return topic;
    if (partitions.some(({ records }) => records > 0)) {
      this.warnings.push(`${name} encrypts new records, but its restored records stay plaintext.`);
    }
    return { ...topic, configs: { ...configs, [ENCRYPTION]: "true" } };
  }

  private planSchemaId(): number | null {
    const { files, snapshotDirectory, snapshot: { manifest: { topics, settings } } } = this.options;
    if (settings?.highestSchemaId !== undefined) {
      return firstSchemaIdAfter(settings.highestSchemaId);
    }
    const topic = topics.find(({ name }) => name === SCHEMAS_TOPIC);
    if (topic === undefined || topic.partitions.length === 0) {
      if (topic === undefined && !settings?.omittedTopics.includes(SCHEMAS_TOPIC)) return null;
      this.warnings.push(
        `The source's highest schema ID is unknown. ${SCHEMAS.completeLog.remedy}`,
      );
      return firstSchemaIdAfter(0);
    }
    const [partition] = topic.partitions;
    const directory = partition.directory ?? joinPath(snapshotDirectory, `${SCHEMAS_TOPIC}-0`);
    const paths = partition.files.filter(({ name }) => name.endsWith(LOG_SUFFIX))
      .map(({ name }) => joinPath(directory, name));
    const firstId = Number(topic.configs[FIRST_SCHEMA_ID] ?? 0);
    return firstSchemaIdAfter(highestSchemaIdInFiles(files, paths, firstId, () => KEYLESS));
  }

  /** Restored records refer to schema IDs even if the schemas are omitted, so an empty topic reserves them. */
  private withSchemaId(topics: SnapshotTopic[]): SnapshotTopic[] {
    if (this.firstSchemaId === null) return topics;
    const schemas: SnapshotTopic = topics.find(({ name }) => name === SCHEMAS_TOPIC) ?? {
      name: SCHEMAS_TOPIC,
      id: randomUuid(this.options.random),
      configs: { [CLEANUP_POLICY]: SCHEMAS.cleanupPolicy },
      partitions: [{
        partition: 0,
        leaderEpoch: 0,
        startOffset: 0,
        endOffset: 0,
        records: 0,
        files: [],
      }],
    };
    const configs = { ...schemas.configs, [FIRST_SCHEMA_ID]: String(this.firstSchemaId) };
    return [...topics.filter((topic) => topic !== schemas), { ...schemas, configs }];
  }
}
