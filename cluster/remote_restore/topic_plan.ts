/** Plans the records and the retention of the selected topics. It only reads. */
import type { BrokerConfig } from "../../config/broker_config.ts";
import { findInternalTopic } from "../../config/internal_topics.ts";
import { TopicConfig } from "../../config/topic/topic_config.ts";
import { sumOf } from "../../lib/collections/sum.ts";
import { type LogConfig, logConfigOf, staysLocal } from "../../storage/log/log_config.ts";
import { partitionPrefix } from "../../storage/remote/layout.ts";
import { PartitionObjects } from "../../storage/remote/partition_objects.ts";
import {
  hasDeletePolicy,
  type LiftedRetention,
  limitsAtRisk,
  pinnedRetention,
  unlimitedConfigs,
} from "../backup/restored_retention.ts";
import {
  preservingConfigs,
  type TopicDefaults,
  topicDefaultsOf,
  unconfiguredDefaults,
} from "../backup/topic_defaults.ts";
import type { MetadataImage, TopicImage } from "../image/metadata_image.ts";
import { awaitsPromotion, mirrorTopicOf } from "../image/mirror_topics.ts";
import { TopicLogConfigs } from "../replicas/topic_log_configs.ts";
import { mapConcurrently } from "./concurrently.ts";
import type { ImageDraft } from "./image_draft.ts";
import { recoverPartition, type Recovery, type RecoveryOptions } from "./partition/recovery.ts";
import type { RestoredPlacement } from "./placement.ts";
import { limitsToLift, localLimitsFor, retainedUnitsOf } from "./retention.ts";
import { hasRecords } from "./selection.ts";
import type { PartitionWithManifest } from "./store_contents.ts";

/**
 * Elections cause no checkpoint, so the old cluster may have reached a higher epoch than any in the
 * store. Clients that are still running ignore metadata with an epoch below one that they have seen.
 */
const LEADER_EPOCH_GAP = 1_000_000;

export interface PlannedTopic {
  readonly id: string;
  readonly name: string;
  /** Tiered records stay in the store, compacted and internal ones are downloaded, and other topics are empty. */
  readonly records: "tiered" | "downloaded" | "none";
  readonly logBytes: number;
  readonly config: LogConfig;
  /** The topic configs that the restore adds to protect the records. */
  readonly addedConfigs: Readonly<Record<string, string>>;
  readonly liftedLimits: LiftedRetention["limits"];
  /** The encryption keys that its records require. */
  readonly keyIds: readonly string[];
  readonly partitions: readonly PlannedPartition[];
}

export interface PlannedPartition {
  readonly replicas: readonly number[];
  /** Higher than any epoch of the old cluster. */
  readonly leaderEpoch: number;
  readonly objects: PartitionObjects;
  /** Null if the partition has never been tiered. */
  readonly recovery: Recovery | null;
}

export interface TopicPlanOptions extends Omit<RecoveryOptions, "isCompacted" | "dropsStaleKeys"> {
  readonly draft: ImageDraft;
  readonly config: BrokerConfig;
  readonly placement: RestoredPlacement;
  readonly newestImage: MetadataImage;
  /** By topic ID. */
  readonly stored: ReadonlyMap<string, readonly PartitionWithManifest[]>;
  /** Returns the old broker's defaults, if the topic's checkpoint has them. */
  readonly recordedDefaults: (topicId: string) => TopicDefaults | undefined;
  readonly staleKeyTopics?: readonly string[];
  readonly isConfigUnknown?: boolean;
}

export class TopicPlanner {
  private readonly configs: TopicLogConfigs;
  /** The topics' configs before this planner changed them. */
  private readonly overrides = new Map<string, ReadonlyMap<string, string>>();
  /** By partition prefix. */
  private readonly recoveries = new Map<string, Recovery>();

  constructor(private readonly options: TopicPlanOptions) {
    this.configs = new TopicLogConfigs(options.config, () => options.draft.image);
  }

  async run(): Promise<PlannedTopic[]> {
    const { draft, config, stored, recordedDefaults } = this.options;
    const topics = [...draft.image.topicsById.values()].sort((a, b) => a.name < b.name ? -1 : 1);
    // The node may be started with the config of the restore, or without it.
    const own = topicDefaultsOf(config);
    const unconfigured = unconfiguredDefaults(config.dynamicDefaults);
    for (const { id, name } of topics) {
      if (this.configs.of(name).remote === null && stored.get(id)?.some(hasRecords)) {
        this.configure(name, { "remote.storage.enable": "true" });
        draft.warnings.push(
          `Topic ${name} gets remote.storage.enable=true, because it has stored records.`,
        );
      }
      const overrides = draft.configsOf(name);
      this.overrides.set(name, overrides);
      if (findInternalTopic(name, config) !== undefined && !this.configs.of(name).delete) continue;
      this.configure(
        name,
        preservingConfigs(overrides, recordedDefaults(id) ?? own, [own, unconfigured]),
      );
    }
    const all = topics.flatMap((topic) => topic.partitions.map((_, index) => ({ topic, index })));
    await mapConcurrently(all, ({ topic, index }) => this.recover(topic, index));
    return topics.map((topic) => this.plan(topic, this.keepRecords(topic)));
  }

  private configure(topic: string, configs: Readonly<Record<string, string>>): void {
    this.options.draft.configure(topic, configs);
    this.configs.clear();
  }

  private async recover({ id, name }: TopicImage, index: number): Promise<void> {
    const { options, options: { io, stored, staleKeyTopics = [] } } = this;
    const config = this.configs.of(name);
    // After tiering was disabled, the log must still continue after the offsets in its manifest.
    if (config.remote === null && !stored.get(id)?.some((each) => each.partition === index)) return;
    const objects = new PartitionObjects(io, partitionPrefix(name, id, index));
    const recovery = await recoverPartition({
      ...options,
      isCompacted: config.compact,
      isMirror: awaitsPromotion(mirrorTopicOf(options.draft.image, name)),
      readsData: options.readsData || staysLocal(config),
      dropsStaleKeys: config.compact && staleKeyTopics.includes(name),
    }, objects);
    this.recoveries.set(objects.prefix, recovery);
  }

  private recoveriesOf({ id, name, partitions }: TopicImage): Recovery[] {
    return partitions.flatMap((_, i) => this.recoveries.get(partitionPrefix(name, id, i)) ?? []);
  }

  /** Returns the limits that it has lifted. */
  private keepRecords(topic: TopicImage): LiftedRetention["limits"] {
    const { draft, config, clock, isConfigUnknown, recordedDefaults } = this.options;
    const { id, name } = topic;
    const recoveries = this.recoveriesOf(topic);
    if (recoveries.every(({ entries }) => entries.length === 0)) return {};
    const recorded = recordedDefaults(id);
    const overrides = this.overrides.get(name)!;
    if (isConfigUnknown) this.configure(name, pinnedRetention(overrides, recorded ?? {}));
    // Unlike its log's config, this has the retention that a mirror topic gets when it is promoted.
    const topicConfig = new TopicConfig(draft.configsOf(name), config);
    if (!hasDeletePolicy(topicConfig)) return {};
    const atRisk = limitsAtRisk(recoveries.map(retainedUnitsOf), topicConfig, clock.now());
    const wouldExpire = Object.keys(atRisk).length > 0;
    const wasCompacted = recoveries.some(({ manifest }) => manifest.rewrite.timeMs > 0);
    const lifted = {
      ...atRisk,
      ...recorded === undefined && limitsToLift({ overrides, wouldExpire, wasCompacted }, config),
    };
    const local = localLimitsFor(lifted, logConfigOf(topicConfig, config));
    this.configure(name, { ...unlimitedConfigs(lifted), ...local });
    return lifted;
  }

  private plan(topic: TopicImage, liftedLimits: LiftedRetention["limits"]): PlannedTopic {
    const { io, draft, placement, newestImage } = this.options;
    const { id, name } = topic;
    const config = this.configs.of(name);
    const entries = this.recoveriesOf(topic).flatMap((each) => each.entries);
    const partitions = topic.partitions.map((partition, index): PlannedPartition => {
      const objects = new PartitionObjects(io, partitionPrefix(name, id, index));
      const recovery = this.recoveries.get(objects.prefix) ?? null;
      const leaderEpoch = LEADER_EPOCH_GAP + Math.max(
        partition.leaderEpoch,
        newestImage.topicsById.get(id)?.partitions[index]?.leaderEpoch ?? 0,
        recovery?.manifest.writer.leaderEpoch ?? 0,
        recovery?.manifest.epochs.at(-1)?.epoch ?? 0,
      );
      return { replicas: placement.replicasOf(partition), leaderEpoch, objects, recovery };
    });
    const overrides = this.overrides.get(name)!;
    return {
      id,
      name,
      config,
      addedConfigs: Object.fromEntries(
        [...draft.configsOf(name)].filter(([key, value]) => overrides.get(key) !== value),
      ),
      liftedLimits,
      records: config.remote === null ? "none" : staysLocal(config) ? "downloaded" : "tiered",
      logBytes: sumOf(entries, ({ logBytes }) => logBytes),
      keyIds: [...new Set(entries.flatMap(({ keyIds }) => keyIds))],
      partitions,
    };
  }
}
