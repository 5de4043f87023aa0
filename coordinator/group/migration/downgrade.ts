/**
 * Downgrades a consumer group to a classic group when its last consumer protocol member leaves and
 * classic members remain (KIP-848).
 */
import { DecodeError } from "../../../protocol/codec/reader.ts";
import { KafkaError } from "../../../protocol/errors.ts";
import type { GroupRecord } from "../../../protocol/group_records/mod.ts";
import { ClassicGroup } from "../classic/classic_group.ts";
import type { ClassicGroups } from "../classic/classic_groups.ts";
import { ClassicMember } from "../classic/classic_member.ts";
import { CONSUMER_PROTOCOL_TYPE } from "../classic/subscription.ts";
import { NO_TARGET } from "../modern/assignment.ts";
import type { ConsumerGroup } from "../consumer/consumer_group.ts";
import type { ConsumerMember } from "../consumer/member.ts";
import { consumerGroupTombstones } from "../consumer/records.ts";
import { writeAssignment } from "../embedded_protocol.ts";
import type { GroupEnvironment } from "../group_store.ts";
import { listTopicNames } from "./topic_names.ts";

/** A member of the downgraded group, and the ID of the member whose target assignment it gets. */
interface RemainingMember {
  readonly member: ConsumerMember;
  readonly targetOf: string;
}

export class Downgrades {
  constructor(
    private readonly env: GroupEnvironment,
    private readonly classic: ClassicGroups,
  ) {}

  /** See `ProtocolMigration.downgrade`. The remaining members rebalance. */
  downgradeAfterLeave(
    group: ConsumerGroup,
    leaving: readonly ConsumerMember[],
  ): GroupRecord[] | null {
    const leavingIds = new Set(leaving.map(({ memberId }) => memberId));
    const staying = [...group.members.values()].filter(({ memberId }) => !leavingIds.has(memberId));
    if (staying.length === 0 || !this.canDowngrade(staying)) return null;
    const remaining = staying.map((member) => ({ member, targetOf: member.memberId }));
    return this.convert(
      group,
      [...group.members.keys()],
      remaining,
      "the last consumer protocol member left",
    );
  }

  /** Whether replacing `replaced` with a classic member downgrades the group. */
  shouldDowngradeOnReplace(group: ConsumerGroup, replaced: ConsumerMember): boolean {
    if (replaced.classic !== null) return false;
    const members = [...group.members.values()];
    return this.canDowngrade(members, replaced);
  }

  private canDowngrade(members: readonly ConsumerMember[], except?: ConsumerMember): boolean {
    const { settings, context: { logger } } = this.env;
    if (members.some((member) => member.classic === null && member !== except)) return false;
    if (settings.migrationPolicy.downgrade && members.length <= settings.classicSizeMax) {
      return true;
    }
    logger.info(
      "cannot downgrade consumer group because of the migration policy or group.max.size",
      {
        policy: settings.migrationPolicy,
        members: members.length,
      },
    );
    return false;
  }

  /**
   * Returns the records of a downgrade in which `member` replaces `replaced`. They must follow the
   * records of the replacement in the consumer group. The group rebalances unless `reason` is null.
   * Throws GROUP_ID_NOT_FOUND if a subscription is malformed.
   */
  downgradeAfterReplace(
    group: ConsumerGroup,
    replaced: ConsumerMember,
    member: ConsumerMember,
    reason: string | null,
  ): GroupRecord[] {
    const memberIds: string[] = [];
    const remaining: RemainingMember[] = [];
    for (const other of group.members.values()) {
      const isReplaced = other.memberId === replaced.memberId;
      memberIds.push(isReplaced ? member.memberId : other.memberId);
      if (!isReplaced) remaining.push({ member: other, targetOf: other.memberId });
    }
    remaining.push({ member, targetOf: replaced.memberId });
    return this.convert(group, memberIds, remaining, reason);
  }

  private convert(
    group: ConsumerGroup,
    memberIds: readonly string[],
    remaining: readonly RemainingMember[],
    reason: string | null,
  ): GroupRecord[] {
    const { context } = this.env;
    const { groupId, groupEpoch } = group;
    const classic = ClassicGroup.fromMembers(
      groupId,
      CONSUMER_PROTOCOL_TYPE,
      groupEpoch,
      remaining.map(({ member }) => classicMember(member)),
      context.now(),
    );
    classic.setAssignments(this.assignments(group, classic, remaining));
    const records = [...consumerGroupTombstones(group, memberIds), this.classic.adopt(classic)];
    context.logger.info("downgrading consumer group to classic group", {
      groupId,
      members: classic.memberCount,
    });
    if (reason !== null) records.push(...this.classic.rebalance(classic, reason).records);
    return records;
  }

  private assignments(
    group: ConsumerGroup,
    classic: ClassicGroup,
    remaining: readonly RemainingMember[],
  ): Map<string, Uint8Array> {
    const image = this.env.context.image();
    try {
      return new Map(remaining.map(({ member: { memberId }, targetOf }) => {
        const subscription = classic.members.get(memberId)!.metadataOf(classic.protocolName);
        const named = listTopicNames(group.targetOf(targetOf) ?? NO_TARGET, image);
        return [memberId, writeAssignment(named, subscription)];
      }));
    } catch (error) {
      if (!(error instanceof DecodeError)) throw error;
      throw new KafkaError(
        "GROUP_ID_NOT_FOUND",
        `Cannot downgrade the classic group ${group.groupId}: ${error.message}.`,
      );
    }
  }
}

function classicMember(member: ConsumerMember): ClassicMember {
  const { memberId, instanceId, clientId, clientHost, rebalanceTimeoutMs, classic } = member;
  return new ClassicMember({
    memberId,
    instanceId,
    clientId,
    clientHost,
    rebalanceTimeoutMs,
    sessionTimeoutMs: classic!.sessionTimeoutMs,
    protocols: classic!.supportedProtocols,
  });
}
