/** Partition ownership tables, shared by both variants of the uniform assignor. */
import { type AssignmentSpec, type MemberSpec, partitionCountOf } from "./assignor.ts";
import { hashOfString, hashOrder } from "./hash_order.ts";

export interface Member extends MemberSpec {
  readonly memberId: string;
}

/** Marks a partition without an owner. */
export const UNASSIGNED = -1;

/** Maps each partition of a topic to the index of its owner, or `UNASSIGNED`. */
export type Owners = Int32Array;

/** Returns the members in Java hash order. The assignors identify members by their index in it. */
export function membersInOrder({ members }: AssignmentSpec): Member[] {
  return hashOrder(members, ([memberId]) => hashOfString(memberId))
    .map(([memberId, member]) => ({ ...member, memberId }));
}

/**
 * Returns the current owner of each partition. Ignores unsubscribed topics and nonexistent
 * partitions, and keeps one owner if several claim a partition. These cases arise because a group
 * upgraded from the classic protocol starts with client-computed assignments. Throws
 * `PartitionAssignorError`.
 */
export function currentOwners(
  spec: AssignmentSpec,
  members: readonly Member[],
  topicIds: Iterable<string>,
): Map<string, Owners> {
  const owners = new Map<string, Owners>();
  for (const topicId of topicIds) {
    owners.set(topicId, new Int32Array(partitionCountOf(spec.topics, topicId)).fill(UNASSIGNED));
  }
  members.forEach(({ assigned, subscribedTopicIds }, member) => {
    for (const [topicId, partitions] of assigned) {
      if (!subscribedTopicIds.has(topicId)) continue;
      const topicOwners = owners.get(topicId)!;
      for (const partition of partitions) topicOwners[partition] = member;
    }
  });
  return owners;
}
