/**
 * Upgrades a classic group to a consumer group when the first consumer protocol member joins
 * (KIP-848).
 */
import { DecodeError } from "../../../protocol/codec/reader.ts";
import { KafkaError } from "../../../protocol/errors.ts";
import type { GroupRecord } from "../../../protocol/group_records/mod.ts";
import { ClassicGroup } from "../classic/classic_group.ts";
import type { ClassicMember } from "../classic/classic_member.ts";
import { groupTombstone } from "../classic/group_record.ts";
import { atEpoch, NO_TARGET, type Target } from "../modern/assignment.ts";
import { ConsumerGroup } from "../consumer/consumer_group.ts";
import type { ConsumerGroups } from "../consumer/consumer_groups.ts";
import { type ConsumerMember, MemberState, newMember } from "../consumer/member.ts";
import { allRecords } from "../consumer/records.ts";
import { readAssignment, readSubscription } from "../embedded_protocol.ts";
import type { Group } from "../group.ts";
import type { GroupEnvironment } from "../group_store.ts";
import { listTopicIds } from "./topic_names.ts";

export class Upgrades {
  constructor(
    private readonly env: GroupEnvironment,
    private readonly consumer: ConsumerGroups,
  ) {}

  /**
   * Returns the converted group and appends its records. Pending requests fail with
   * REBALANCE_IN_PROGRESS, because the new member triggers a rebalance anyway. Throws
   * GROUP_ID_NOT_FOUND, or UNKNOWN_SERVER_ERROR if the group is in its initial rebalance.
   */
  upgrade(group: Group, records: GroupRecord[]): ConsumerGroup {
    const classic = this.requireUpgradable(group);
    classic.failPendingRequests("REBALANCE_IN_PROGRESS");
    const upgraded = this.convert(classic);
    records.push(groupTombstone(group.groupId), ...allRecords(upgraded));
    this.startSessions(upgraded);
    this.env.context.logger.info("upgrading classic group to consumer group", {
      groupId: group.groupId,
      members: upgraded.memberCount,
    });
    return upgraded;
  }

  private requireUpgradable(group: Group): ClassicGroup {
    const { settings } = this.env;
    if (!(group instanceof ClassicGroup)) throw cannotUpgrade(group, "it is not a classic group");
    if (!settings.migrationPolicy.upgrade) throw cannotUpgrade(group, "online upgrade is disabled");
    if (!group.usesConsumerProtocol) {
      throw cannotUpgrade(group, "the group does not use the consumer embedded protocol");
    }
    if (group.memberCount > settings.consumerSizeMax) {
      throw cannotUpgrade(group, "the group size exceeds the consumer group maximum size");
    }
    return group;
  }

  /** Builds the consumer group, with each member's current assignment as its target. */
  private convert(classic: ClassicGroup): ConsumerGroup {
    const { groupId, generation } = classic;
    const group = new ConsumerGroup(groupId);
    group.groupEpoch = generation;
    group.assignmentEpoch = generation;
    try {
      for (const member of classic.members.values()) {
        const target = this.assignedTo(classic, member);
        group.setMember(consumerMember(classic, member, target));
        group.setTarget(member.memberId, target);
      }
    } catch (error) {
      if (!(error instanceof DecodeError)) throw error;
      throw cannotUpgrade(classic, `the embedded consumer protocol is malformed: ${error.message}`);
    }
    group.metadataHash = this.consumer.hasher.hash(group.subscriptions.topicNames);
    return group;
  }

  /** Parses a member's assignment, which is empty if it has never synced. */
  private assignedTo(group: ClassicGroup, { assignment }: ClassicMember): Target {
    if (assignment.length === 0) return NO_TARGET;
    const { assignedPartitions, userData } = readAssignment(assignment);
    if (userData !== null && userData.length > 0) {
      throw cannotUpgrade(
        group,
        "an unsupported custom assignor is in use. Please refer to the documentation or switch " +
          "to a default assignor before re-attempting the upgrade",
      );
    }
    const topics = listTopicIds(assignedPartitions, this.env.context.image());
    return new Map(topics.map(({ topicId, partitions }) => [topicId, new Set(partitions)]));
  }

  private startSessions({ groupId, members }: ConsumerGroup): void {
    const { fencing } = this.consumer;
    for (const { memberId, classic } of members.values()) {
      // Cancel timers left over from before an earlier downgrade.
      fencing.timersOf(groupId).cancelAll(memberId);
      fencing.scheduleSessionTimeout(groupId, memberId, classic!.sessionTimeoutMs);
    }
  }
}

function cannotUpgrade({ groupId }: Group, reason: string): KafkaError {
  return new KafkaError(
    "GROUP_ID_NOT_FOUND",
    `Cannot upgrade classic group ${groupId} to consumer group because ${reason}.`,
  );
}

function consumerMember(
  { generation, protocolName }: ClassicGroup,
  member: ClassicMember,
  target: Target,
): ConsumerMember {
  if (protocolName === null) {
    throw new KafkaError(
      "UNKNOWN_SERVER_ERROR",
      "Cannot upgrade the group because it has not selected a protocol yet.",
    );
  }
  const subscription = readSubscription(member.metadataOf(protocolName));
  return {
    ...newMember(member.memberId),
    instanceId: member.instanceId,
    rackId: subscription.rackId || null,
    clientId: member.clientId,
    clientHost: member.clientHost,
    rebalanceTimeoutMs: member.rebalanceTimeoutMs,
    subscribedTopicNames: new Set(subscription.topics),
    classic: {
      sessionTimeoutMs: member.sessionTimeoutMs,
      supportedProtocols: member.protocols.map(({ name, metadata }) => ({ name, metadata })),
    },
    memberEpoch: generation,
    previousMemberEpoch: generation,
    state: MemberState.STABLE,
    assigned: atEpoch(target, generation),
  };
}
