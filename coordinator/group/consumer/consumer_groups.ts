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
import { requestMetadataRefreshes } from "../modern/metadata_changes.ts";
import { MetadataHasher } from "../modern/metadata_hash.ts";
import type { ConsumerGroupDescribeResponse } from "../../../protocol/messages/69_consumer_group_describe.ts";
import { listNamedPartitions, NO_TARGET, type Target } from "../modern/assignment.ts";
import { ConsumerGroup } from "./consumer_group.ts";
import { Fencing } from "./fencing.ts";
import { HeartbeatHandler, type HeartbeatResponse } from "./heartbeat.ts";
import { type ConsumerMember, MemberState } from "./member.ts";
import { Patterns } from "./patterns.ts";
import type { ProtocolMigration } from "./protocol_migration.ts";
import { Rebalancing } from "./rebalancing.ts";
import { type ConsumerGroupRecord, ConsumerReplay } from "./replay.ts";

type DescribedGroup = NonNullable<ConsumerGroupDescribeResponse["groups"]>[number];
type DescribedMember = NonNullable<DescribedGroup["members"]>[number];

const MemberType = { CLASSIC: 0, CONSUMER: 1 } as const;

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

/** Builds ConsumerGroupDescribe (69) responses. */
function describeGroup(
  group: ConsumerGroup,
  defaultAssignor: string,
  image: MetadataImage,
): DescribedGroup {
  return {
    groupId: group.groupId,
    groupState: group.state,
    groupEpoch: group.groupEpoch,
    assignmentEpoch: group.assignmentEpoch,
    assignorName: group.preferredAssignor() ?? defaultAssignor,
    members: [...group.members.values()].map((member) =>
      describeMember(member, group.targetOf(member.memberId) ?? NO_TARGET, image)
    ),
  };
}

function describeMember(
  member: ConsumerMember,
  target: Target,
  image: MetadataImage,
): DescribedMember {
  return {
    memberId: member.memberId,
    instanceId: member.instanceId,
    rackId: member.rackId,
    memberEpoch: member.memberEpoch,
    clientId: member.clientId,
    clientHost: member.clientHost,
    subscribedTopicNames: [...member.subscribedTopicNames].sort(),
    subscribedTopicRegex: member.subscribedTopicRegex,
    // Partitions pending revocation still belong to the member.
    assignment: { topicPartitions: listNamedPartitions(ownedPartitions(member), image) },
    targetAssignment: { topicPartitions: listNamedPartitions(target, image) },
    memberType: member.classic === null ? MemberType.CONSUMER : MemberType.CLASSIC,
  };
}

function ownedPartitions({ assigned, pendingRevocation }: ConsumerMember): Target {
  const partitions = new Map<string, Set<number>>();
  for (const assignment of [assigned, pendingRevocation]) {
    for (const [topicId, epochs] of assignment) {
      const before = partitions.get(topicId) ?? [];
      partitions.set(topicId, new Set([...before, ...epochs.keys()]));
    }
  }
  return partitions;
}
