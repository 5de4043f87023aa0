/**
 * The uniform assignor balances the total partition count per member across topics, and keeps
 * existing assignments as far as balance allows.
 *
 * This file handles homogeneous subscriptions, where counts differ by at most one and the minimum
 * number of partitions moves. Results match Kafka 4.3.1, which ignores racks.
 */
import type { AssignmentSpec, Assignor, GroupAssignment } from "./assignor.ts";
import { hashOfUuid, hashOrder } from "./hash_order.ts";
import { currentOwners, membersInOrder, UNASSIGNED } from "./ownership.ts";
import { assignHeterogeneous } from "./uniform_heterogeneous.ts";

export const uniformAssignor: Assignor = {
  name: "uniform",
  assign(spec) {
    if (spec.members.size === 0) return new Map();
    return spec.subscription === "homogeneous"
      ? assignHomogeneous(spec)
      : assignHeterogeneous(spec);
  },
};

interface TopicIdPartition {
  readonly topicId: string;
  readonly partition: number;
}

/** A member that is below its quota, and how many more partitions it needs. */
interface UnfilledMember {
  readonly memberId: string;
  readonly remainingQuota: number;
}

function assignHomogeneous(spec: AssignmentSpec): GroupAssignment {
  const members = membersInOrder(spec);
  const subscribed = members[0].subscribedTopicIds;
  const topicIds = hashOrder(subscribed, hashOfUuid, subscribed.size + 1);
  const owners = currentOwners(spec, members, topicIds);

  const unassigned: TopicIdPartition[] = [];
  let partitionCount = 0;
  for (const [topicId, topicOwners] of owners) {
    partitionCount += topicOwners.length;
    topicOwners.forEach((owner, partition) => {
      if (owner === UNASSIGNED) unassigned.push({ topicId, partition });
    });
  }

  const quotaMin = Math.floor(partitionCount / members.length);
  /** The number of members that must still get one extra partition. */
  let extras = partitionCount % members.length;
  const result = new Map<string, Map<string, Set<number>>>();
  const unfilled: UnfilledMember[] = [];
  members.forEach(({ memberId, assigned }, member) => {
    let remainingQuota = extras > 0 ? quotaMin + 1 : quotaMin;
    const retained = new Map<string, Set<number>>();
    for (const [topicId, partitions] of hashOrder(assigned, ([id]) => hashOfUuid(id))) {
      const topicOwners = owners.get(topicId);
      if (topicOwners === undefined) continue;
      const owned = inHashOrder(partitions).filter((partition) =>
        topicOwners[partition] === member
      );
      const retainedPartitions = owned.slice(0, remainingQuota);
      remainingQuota -= retainedPartitions.length;
      if (retainedPartitions.length > 0) retained.set(topicId, new Set(retainedPartitions));
      for (const partition of owned.slice(retainedPartitions.length)) {
        unassigned.push({ topicId, partition });
      }
    }
    if (extras > 0) {
      // A member below its quota leaves the extra partition to a later member that may already own
      // one, provided that enough members remain to take all the extras.
      const enoughMembersRemain = members.length - member > extras;
      if (remainingQuota > 0 && enoughMembersRemain) remainingQuota--;
      else extras--;
    }
    if (remainingQuota > 0) unfilled.push({ memberId, remainingQuota });
    result.set(memberId, retained);
  });

  fill(unfilled, unassigned, result);
  return result;
}

/** Fills each member's remaining quota from the unassigned partitions. */
function fill(
  unfilled: readonly UnfilledMember[],
  unassigned: readonly TopicIdPartition[],
  result: ReadonlyMap<string, Map<string, Set<number>>>,
): void {
  let next = 0;
  for (const { memberId, remainingQuota } of unfilled) {
    const assignment = result.get(memberId)!;
    for (const { topicId, partition } of unassigned.slice(next, next + remainingQuota)) {
      const partitions = assignment.get(topicId);
      if (partitions !== undefined) partitions.add(partition);
      else assignment.set(topicId, new Set([partition]));
    }
    next += remainingQuota;
  }
}

function inHashOrder(partitions: ReadonlySet<number>): number[] {
  return hashOrder(partitions, (partition) => partition, partitions.size + 1);
}
