/**
 * Computes a member's next step toward its target assignment (KIP-848). The member keeps its epoch
 * until it has revoked the partitions that are not in its target. It then moves to the target
 * epoch, receives the partitions that are free, and waits for the rest.
 */
import { KafkaError } from "../../../protocol/errors.ts";
import {
  addPartition,
  type Assignment,
  epochsOf,
  mayOwnAny,
  NO_ASSIGNMENT,
  splitAssignment,
  type Target,
  targetOf,
  type TopicPartitions,
} from "../modern/assignment.ts";
import { type ConsumerMember, MemberState } from "./member.ts";

/** The inputs of a reconciliation step. */
export interface Reconciliation {
  readonly targetEpoch: number;
  readonly target: Target;
  /** The partitions that the member reports owning, or null if it did not report them. */
  readonly owned: readonly TopicPartitions[] | null;
  /** Whether the subscription just changed. If so, unsubscribed topics are revoked immediately. */
  readonly subscriptionChanged: boolean;
  readonly subscribedTopicIds: ReadonlySet<string>;
  /** Whether the partition is assigned to a member or pending revocation. */
  readonly isOwned: (topicId: string, partition: number) => boolean;
}

/**
 * Returns the member after one step, or the same object if it cannot advance. If its state is
 * unknown to this version, throws FENCED_MEMBER_EPOCH until it owns nothing.
 */
export function reconcile(member: ConsumerMember, input: Reconciliation): ConsumerMember {
  switch (member.state) {
    case MemberState.STABLE:
      if (member.memberEpoch !== input.targetEpoch) return nextAssignment(member, input);
      return input.subscriptionChanged ? withoutUnsubscribed(member, input) : member;
    case MemberState.UNREVOKED_PARTITIONS:
      if (!mayOwnAny(input.owned, member.pendingRevocation)) return nextAssignment(member, input);
      return input.subscriptionChanged ? withoutUnsubscribed(member, input) : member;
    case MemberState.UNRELEASED_PARTITIONS:
      return nextAssignment(member, input);
    case MemberState.UNKNOWN:
      if (input.owned === null || input.owned.length > 0) {
        throw new KafkaError(
          "FENCED_MEMBER_EPOCH",
          "The consumer group member is in an unknown state. The member must abandon all its " +
            "partitions and rejoin.",
        );
      }
      return nextAssignment(member, input, input.targetEpoch);
  }
}

/** Revokes only the partitions of topics that the member no longer subscribes to. */
function withoutUnsubscribed(member: ConsumerMember, input: Reconciliation): ConsumerMember {
  const { retained, dropped } = splitAssignment(
    member.assigned,
    (topicId) => input.subscribedTopicIds.has(topicId),
  );
  if (dropped.size === 0) return member;
  const moved = { ...member, previousMemberEpoch: member.memberEpoch, assigned: retained };
  const pendingRevocation = union(member.pendingRevocation, dropped);
  if (!mayOwnAny(input.owned, pendingRevocation)) return moved; // Already revoked.
  return { ...moved, state: MemberState.UNREVOKED_PARTITIONS, pendingRevocation };
}

function union(a: Assignment, b: Assignment): Assignment {
  const both = new Map([...a].map(([topicId, epochs]) => [topicId, new Map(epochs)]));
  for (const [topicId, epochs] of b) {
    for (const [partition, epoch] of epochs) addPartition(both, topicId, partition, epoch);
  }
  return both;
}

/** `memberEpoch` is the epoch that the member stays at if it has partitions to revoke. */
function nextAssignment(
  member: ConsumerMember,
  input: Reconciliation,
  memberEpoch: number = member.memberEpoch,
): ConsumerMember {
  const isInTarget = (topicId: string, partition: number) =>
    input.subscribedTopicIds.has(topicId) && targetOf(input.target, topicId).has(partition);
  const { retained, dropped } = splitAssignment(member.assigned, isInTarget);
  const previousMemberEpoch = member.memberEpoch;
  if (dropped.size > 0 && mayOwnAny(input.owned, dropped)) {
    return {
      ...member,
      memberEpoch,
      previousMemberEpoch,
      state: MemberState.UNREVOKED_PARTITIONS,
      assigned: retained,
      pendingRevocation: dropped,
    };
  }
  const allReleased = assignReleased(member, input, retained);
  return {
    ...member,
    memberEpoch: input.targetEpoch,
    previousMemberEpoch,
    state: allReleased ? MemberState.STABLE : MemberState.UNRELEASED_PARTITIONS,
    assigned: retained,
    pendingRevocation: NO_ASSIGNMENT,
  };
}

/**
 * Adds the target partitions that no other member owns to `assigned`, and returns whether that
 * completes the target. Partitions that this member was revoking count as free.
 */
function assignReleased(
  member: ConsumerMember,
  input: Reconciliation,
  assigned: Map<string, Map<number, number>>,
): boolean {
  let allReleased = true;
  for (const [topicId, partitions] of input.target) {
    if (!input.subscribedTopicIds.has(topicId)) continue;
    const revoking = epochsOf(member.pendingRevocation, topicId);
    for (const partition of partitions) {
      if (assigned.get(topicId)?.has(partition)) continue;
      if (input.isOwned(topicId, partition) && !revoking.has(partition)) allReleased = false;
      else addPartition(assigned, topicId, partition, input.targetEpoch);
    }
  }
  return allReleased;
}
