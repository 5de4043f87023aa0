/** Group coordinator settings: broker configs, with per-group overrides. */
import {
  ConfigResourceType,
  configsOf,
  type MetadataImage,
} from "../../cluster/image/metadata_image.ts";
import type { BrokerConfig } from "../../config/broker_config.ts";
import { groupConfigText } from "../../config/group_config.ts";
import type { GroupConfigName } from "../../config/group_configs.ts";
import { listOf, numberOf } from "../../config/parse.ts";

const MINUTE_MS = 60_000;

/** The protocol migrations allowed for non-empty groups (`group.consumer.migration.policy`). */
export interface MigrationPolicy {
  readonly upgrade: boolean;
  readonly downgrade: boolean;
}

/** Reads each value on access, because many can change at runtime. */
export class GroupSettings {
  constructor(
    private readonly config: BrokerConfig,
    private readonly image: () => MetadataImage,
  ) {}

  get initialRebalanceDelayMs(): number {
    return this.config.number("group.initial.rebalance.delay.ms");
  }

  get minSessionTimeoutMs(): number {
    return this.config.number("group.min.session.timeout.ms");
  }

  get maxSessionTimeoutMs(): number {
    return this.config.number("group.max.session.timeout.ms");
  }

  /** The maximum number of members in a classic group. */
  get classicSizeMax(): number {
    return this.config.number("group.max.size");
  }

  /** The maximum number of members in a consumer group. */
  get consumerSizeMax(): number {
    return this.config.number("group.consumer.max.size");
  }

  /** The enabled assignors. The first is the default. */
  get consumerAssignors(): readonly string[] {
    return this.config.list("group.consumer.assignors");
  }

  get migrationPolicy(): MigrationPolicy {
    const policy = this.config.text("group.consumer.migration.policy")!.toUpperCase();
    return {
      upgrade: policy === "UPGRADE" || policy === "BIDIRECTIONAL",
      downgrade: policy === "DOWNGRADE" || policy === "BIDIRECTIONAL",
    };
  }

  /** The interval at which subscription patterns are resolved again. */
  get regexRefreshIntervalMs(): number {
    return this.config.number("group.consumer.regex.refresh.interval.ms");
  }

  consumerSessionTimeoutMs(groupId: string): number {
    return this.groupConfig(groupId, "consumer.session.timeout.ms");
  }

  consumerHeartbeatIntervalMs(groupId: string): number {
    return this.groupConfig(groupId, "consumer.heartbeat.interval.ms");
  }

  consumerAssignmentIntervalMs(groupId: string): number {
    return this.groupConfig(groupId, "consumer.assignment.interval.ms");
  }

  /** The maximum number of members in a share group. */
  get shareSizeMax(): number {
    return this.config.number("group.share.max.size");
  }

  /** The minimum time between the start of a failed initialization of share state and its retry. */
  get shareInitializeRetryIntervalMs(): number {
    return Math.max(
      this.config.number("group.share.initialize.retry.interval.ms"),
      this.config.number("offsets.commit.timeout.ms"),
    );
  }

  shareSessionTimeoutMs(groupId: string): number {
    return this.groupConfig(groupId, "share.session.timeout.ms");
  }

  shareHeartbeatIntervalMs(groupId: string): number {
    return this.groupConfig(groupId, "share.heartbeat.interval.ms");
  }

  shareAssignmentIntervalMs(groupId: string): number {
    return this.groupConfig(groupId, "share.assignment.interval.ms");
  }

  /** The maximum number of members in a streams group. */
  get streamsSizeMax(): number {
    return this.config.number("group.streams.max.size");
  }

  streamsSessionTimeoutMs(groupId: string): number {
    return this.groupConfig(groupId, "streams.session.timeout.ms");
  }

  streamsHeartbeatIntervalMs(groupId: string): number {
    return this.groupConfig(groupId, "streams.heartbeat.interval.ms");
  }

  streamsAssignmentIntervalMs(groupId: string): number {
    return this.groupConfig(groupId, "streams.assignment.interval.ms");
  }

  streamsInitialRebalanceDelayMs(groupId: string): number {
    return this.groupConfig(groupId, "streams.initial.rebalance.delay.ms");
  }

  streamsStandbyReplicas(groupId: string): number {
    return this.groupConfig(groupId, "streams.num.standby.replicas");
  }

  streamsTaskOffsetIntervalMs(groupId: string): number {
    return this.groupConfig(groupId, "streams.task.offset.interval.ms");
  }

  streamsAcceptableRecoveryLag(groupId: string): number {
    return this.groupConfig(groupId, "streams.acceptable.recovery.lag");
  }

  streamsRackAwareTags(groupId: string): readonly string[] {
    return listOf(this.groupText(groupId, "streams.rack.aware.assignment.tags"));
  }

  private groupConfig(groupId: string, name: GroupConfigName): number {
    return numberOf(this.groupText(groupId, name));
  }

  private groupText(groupId: string, name: GroupConfigName): string {
    const overrides = configsOf(this.image(), ConfigResourceType.GROUP, groupId);
    return groupConfigText(name, overrides, this.config)!;
  }

  get offsetMetadataBytesMax(): number {
    return this.config.number("offset.metadata.max.bytes");
  }

  get offsetsRetentionMs(): number {
    return this.config.number("offsets.retention.minutes") * MINUTE_MS;
  }

  get offsetsRetentionCheckIntervalMs(): number {
    return this.config.number("offsets.retention.check.interval.ms");
  }
}
