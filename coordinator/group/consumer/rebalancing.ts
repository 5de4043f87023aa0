/**
 * The three steps of a rebalance (KIP-848): bump the group epoch, compute the target assignment for
 * it, and reconcile the member with that target.
 */
import { invariant } from "../../../lib/invariant.ts";
import { KafkaError } from "../../../protocol/errors.ts";
import type { GroupRecord } from "../../../protocol/group_records/mod.ts";
import type { GroupEnvironment } from "../group_store.ts";
import { epochsOf, gainsAny, type Target, type TopicPartitions } from "../modern/assignment.ts";
import { updateGroupEpoch } from "../modern/epochs.ts";
import { findAssignor } from "./assignors/mod.ts";
import type { ConsumerGroup } from "./consumer_group.ts";
import type { Fencing } from "./fencing.ts";
import { type ConsumerMember, isReconciledTo, MemberState, sameAssignmentState } from "./member.ts";
import type { MetadataHasher } from "../modern/metadata_hash.ts";
import { reconcile } from "./reconciliation.ts";
import { assignmentRecord, epochRecord, partitionMetadataTombstone } from "./records.ts";
import type { Subscriptions } from "../modern/subscriptions.ts";
import { computeTarget } from "./target_assignment.ts";
import { TopicIds } from "./topic_ids.ts";

/** A member's state before and after it joined or changed. */
export interface MemberChange {
  readonly group: ConsumerGroup;
  readonly before: ConsumerMember;
  readonly after: ConsumerMember;
}

/** A member's target assignment and its epoch. */
export interface TargetWithEpoch {
  readonly targetEpoch: number;
  readonly target: Target;
}

export class Rebalancing {
  constructor(
    private readonly env: GroupEnvironment,
    private readonly hasher: MetadataHasher,
    private readonly fencing: Fencing,
  ) {}

  /**
   * Bumps the group epoch if `bump` is set or the subscribed topics' metadata has changed. Returns
   * the resulting epoch.
   */
  updateSubscription(change: MemberChange, bump: boolean, records: GroupRecord[]): number {
    const { group } = change;
    const { groupId } = group;
    const nowMs = this.env.context.now();
    const refreshes = bump || group.needsMetadataRefresh(nowMs);
    const groupEpoch = updateGroupEpoch(group, {
      bump,
      nowMs,
      metadataHash: () => this.hasher.hash(subscriptionsAfter(change).topicNames),
      epochRecord: (epoch, metadataHash) => epochRecord(groupId, epoch, metadataHash),
    }, records);
    if (refreshes && group.hasPartitionMetadataRecord) {
      records.push(partitionMetadataTombstone(groupId));
    }
    return groupEpoch;
  }

  /** Whether the member's change makes the group use another assignor. */
  changesAssignor({ group, before, after }: MemberChange): boolean {
    if (before.serverAssignor === after.serverAssignor) return false;
    const [fallback] = this.env.settings.consumerAssignors;
    return (group.preferredAssignor() ?? fallback) !==
      (group.preferredAssignor(before, after) ?? fallback);
  }

  /**
   * Computes the target assignment for the group epoch if needed, at most once per assignment
   * interval.
   */
  updateTarget(
    change: MemberChange,
    groupEpoch: number,
    records: GroupRecord[],
  ): TargetWithEpoch {
    const { group, before, after } = change;
    const { context, settings } = this.env;
    const { groupId, assignmentEpoch } = group;
    const nowMs = context.now();
    const intervalMs = settings.consumerAssignmentIntervalMs(groupId);
    if (assignmentEpoch >= groupEpoch || !group.mayAssign(intervalMs, nowMs)) {
      return { targetEpoch: assignmentEpoch, target: group.targetFor(after) };
    }
    const name = group.preferredAssignor(before, after) ?? settings.consumerAssignors[0];
    const assignor = findAssignor(name);
    if (assignor === undefined) {
      throw new KafkaError("UNKNOWN_SERVER_ERROR", `Assignor ${name} not found.`);
    }
    const image = context.image();
    const subscription = subscriptionsAfter(change).type(memberCountAfter(change));
    const input = { group, groupEpoch, updated: after, subscription, assignor, image, nowMs };
    return { targetEpoch: groupEpoch, target: computeTarget(input, records) };
  }

  /**
   * Advances a member toward its target. Throws FENCED_MEMBER_EPOCH if its state is unknown to this
   * version.
   */
  reconcile(
    group: ConsumerGroup,
    member: ConsumerMember,
    { targetEpoch, target }: TargetWithEpoch,
    subscriptionChanged: boolean,
    owned: readonly TopicPartitions[] | null,
    records: GroupRecord[],
  ): ConsumerMember {
    if (!subscriptionChanged && isReconciledTo(member, targetEpoch)) return member;
    const { resolvedPatterns } = group.subscriptions;
    const next = reconcile(member, {
      targetEpoch,
      target,
      owned,
      subscriptionChanged,
      subscribedTopicIds: new TopicIds(this.env.context.image(), resolvedPatterns).of(member),
      isOwned: (topicId, partition) => group.isOwned(topicId, partition),
    });
    if (sameAssignmentState(next, member)) return member;
    const isTaken = (topicId: string, partition: number) =>
      group.isOwned(topicId, partition) &&
      !epochsOf(member.pendingRevocation, topicId).has(partition);
    invariant(!gainsAny(member.assigned, next.assigned, isTaken), "a partition has one owner");
    const advances = next.memberEpoch !== member.memberEpoch &&
      member.state !== MemberState.UNKNOWN;
    invariant(!advances || next.pendingRevocation.size === 0, "a revoking member keeps its epoch");
    records.push(assignmentRecord(group.groupId, next));
    // Classic members use join and sync timeouts instead.
    if (next.classic !== null) return next;
    if (next.state === MemberState.UNREVOKED_PARTITIONS) {
      this.fencing.scheduleRebalanceTimeout(group.groupId, next);
    } else {
      this.fencing.timersOf(group.groupId).cancel("rebalance", next.memberId);
    }
    return next;
  }
}

/** Returns the group's subscriptions with the change applied. */
function subscriptionsAfter({ group, before, after }: MemberChange): Subscriptions {
  const subscriptions = group.subscriptions.copy();
  subscriptions.replace(before, after);
  const pattern = before.subscribedTopicRegex;
  if (pattern !== "" && subscriptions.subscriberCount(pattern) === 0) {
    subscriptions.setResolved(pattern, null);
  }
  return subscriptions;
}

function memberCountAfter({ group, after: { memberId, instanceId } }: MemberChange): number {
  const isKnown = group.hasMember(memberId) ||
    (instanceId !== null && group.staticMember(instanceId) !== undefined);
  return group.memberCount + (isKnown ? 0 : 1);
}
