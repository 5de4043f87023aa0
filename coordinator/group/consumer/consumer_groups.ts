/**
 * Manages the consumer groups of one shard (KIP-848): handles ConsumerGroupHeartbeat and
 * ConsumerGroupDescribe, and replays their records.
 */
import type { ImageChanges } from "../../../cluster/image/apply.ts";
import type { MetadataImage } from "../../../cluster/image/metadata_image.ts";
import { codeOf, KafkaError } from "../../../protocol/errors.ts";
import type { GroupRecord } from "../../../protocol/group_records/mod.ts";
import type { ConsumerGroupHeartbeatRequest } from "../../../protocol/messages/68_consumer_group_heartbeat.ts";
import type { CoordinatorResult } from "../../runtime/shard.ts";
import type { RequestOrigin } from "../group.ts";
import type { GroupEnvironment } from "../group_store.ts";
import { ConsumerGroup } from "./consumer_group.ts";
import { type DescribedGroup, describeGroup } from "./describe.ts";
import { Fencing } from "./fencing.ts";
import { HeartbeatHandler, type HeartbeatResponse } from "./heartbeat.ts";
import { MemberState } from "./member.ts";
import { requestMetadataRefreshes } from "../modern/metadata_changes.ts";
import { MetadataHasher } from "../modern/metadata_hash.ts";
import { Patterns } from "./patterns.ts";
import type { ProtocolMigration } from "./protocol_migration.ts";
import { Rebalancing } from "./rebalancing.ts";
import { type ConsumerGroupRecord, ConsumerReplay } from "./replay.ts";

export class ConsumerGroups {
  /** If null, non-empty groups cannot change protocol. */
  migration: ProtocolMigration | null = null;
  readonly hasher: MetadataHasher;
  readonly patterns: Patterns;
  readonly fencing: Fencing;
  readonly rebalancing: Rebalancing;
  private readonly heartbeats: HeartbeatHandler;
  private readonly replayer: ConsumerReplay;
  /** The previous metadata image, used to detect new topics. */
  private image: MetadataImage | null = null;

  constructor(private readonly env: GroupEnvironment) {
    const migration = () => this.migration;
    this.hasher = new MetadataHasher(env.context.image);
    this.patterns = new Patterns(env, this.hasher);
    this.fencing = new Fencing(env, this.hasher, migration);
    this.rebalancing = new Rebalancing(env, this.hasher, this.fencing);
    this.heartbeats = new HeartbeatHandler(env, this, migration);
    this.replayer = new ConsumerReplay(env);
  }

  /** See `HeartbeatHandler.handle` for the errors. */
  heartbeat(
    origin: RequestOrigin,
    request: ConsumerGroupHeartbeatRequest,
  ): CoordinatorResult<GroupRecord, HeartbeatResponse> {
    return this.heartbeats.handle(origin, request);
  }

  /** Describes a group. The result has GROUP_ID_NOT_FOUND if there is no such consumer group. */
  describe(groupId: string): DescribedGroup {
    const { groups, settings, context } = this.env;
    try {
      const group = groups.require(groupId);
      if (group instanceof ConsumerGroup) {
        return describeGroup(group, settings.consumerAssignors[0], context.image());
      }
      throw new KafkaError("GROUP_ID_NOT_FOUND", `Group ${groupId} is not a consumer group.`);
    } catch (error) {
      if (!(error instanceof KafkaError)) throw error;
      return { groupId, errorCode: codeOf(error), errorMessage: error.message };
    }
  }

  replay(record: ConsumerGroupRecord): void {
    this.replayer.apply(record);
  }

  /** Starts every member's session and rebalance timeouts from zero once replay is complete. */
  onLoaded(): void {
    const { groups, settings, context } = this.env;
    this.image = context.image();
    this.patterns.lastChangeOffset = this.image.offset;
    for (const group of groups.ofType(ConsumerGroup)) {
      const { groupId } = group;
      const sessionTimeoutMs = settings.consumerSessionTimeoutMs(groupId);
      for (const member of group.members.values()) {
        this.fencing.scheduleSessionTimeout(groupId, member.memberId, sessionTimeoutMs);
        if (member.state === MemberState.UNREVOKED_PARTITIONS) {
          this.fencing.scheduleRebalanceTimeout(groupId, member);
        }
      }
    }
  }

  onUnloaded(_error: KafkaError): void {
    // Nothing to fail: consumer groups hold no requests, other than writes waiting to be committed.
  }

  /** Marks groups whose topics changed, so that their next heartbeat refreshes the metadata. */
  onImage(image: MetadataImage, changes: ImageChanges): void {
    const { topics, acls } = changes;
    const before = this.image?.topicsById;
    this.image = image;
    if (acls.size > 0 || [...topics].some((id) => !before?.has(id))) {
      this.patterns.lastChangeOffset = image.offset;
    }
    requestMetadataRefreshes(this.env.groups.ofType(ConsumerGroup), image, changes);
  }
}
