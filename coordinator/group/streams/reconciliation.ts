/**
 * Computes a member's next step toward its target tasks. As in a consumer group, it first revokes
 * the tasks that are not in its target, then moves to the target epoch and receives the free tasks.
 */
import { KafkaError } from "../../../protocol/errors.ts";
import { addPartition, splitAssignment, targetOf } from "../modern/assignment.ts";
import { isReconciledTo, MemberState, type StreamsMember } from "./member.ts";
import type { TaskOwners } from "./task_owners.ts";
import { mayOwnAnyTask, NO_TASKS, type OwnedTasks, ROLES, type TargetTasks } from "./tasks.ts";

export interface Reconciliation {
  readonly targetEpoch: number;
  readonly target: TargetTasks;
  readonly owned: OwnedTasks | null;
  readonly owners: TaskOwners;
}

/**
 * Returns the member after one step, or the same object if it cannot advance. If its state is
 * unknown to this version, throws FENCED_MEMBER_EPOCH until it owns nothing.
 */
export function reconcile(member: StreamsMember, input: Reconciliation): StreamsMember {
  const { owned, targetEpoch } = input;
  switch (member.state) {
    case MemberState.STABLE:
    case MemberState.UNRELEASED_TASKS:
      if (isReconciledTo(member, targetEpoch)) return member;
      return nextAssignment(member, input, member.memberEpoch);
    case MemberState.UNREVOKED_TASKS:
      if (mayOwnAnyTask(owned, member.pendingRevocation)) return member;
      return nextAssignment(member, input, member.memberEpoch + 1);
    default:
      if (owned === null || ROLES.some((role) => owned[role].length > 0)) {
        throw new KafkaError(
          "FENCED_MEMBER_EPOCH",
          "The streams group member is in an unknown state. The member must abandon all its " +
            "tasks and rejoin.",
        );
      }
      return nextAssignment(member, input, targetEpoch);
  }
}

/** `revokingEpoch` is the member's epoch if it has tasks to revoke. */
function nextAssignment(
  member: StreamsMember,
  { target, targetEpoch, owned, owners }: Reconciliation,
  revokingEpoch: number,
): StreamsMember {
  const [active, standby] = ROLES.map((role) =>
    splitAssignment(member.assigned[role], (id, task) => targetOf(target[role], id).has(task))
  );
  const assigned = { active: active.retained, standby: standby.retained };
  const dropped = { active: active.dropped, standby: standby.dropped };
  const moved = { ...member, previousMemberEpoch: member.memberEpoch, assigned };
  if (dropped.active.size + dropped.standby.size > 0 && mayOwnAnyTask(owned, dropped)) {
    const state = MemberState.UNREVOKED_TASKS;
    return { ...moved, memberEpoch: revokingEpoch, state, pendingRevocation: dropped };
  }
  let state: number = MemberState.STABLE;
  for (const role of ROLES) {
    for (const [id, partitions] of target[role]) {
      for (const partition of partitions) {
        if (assigned[role].get(id)?.has(partition)) continue;
        if (owners.isAvailable(role, member.metadata.processId, id, partition)) {
          addPartition(assigned[role], id, partition, role === "active" ? targetEpoch : 0);
        } else state = MemberState.UNRELEASED_TASKS;
      }
    }
  }
  return { ...moved, memberEpoch: targetEpoch, state, pendingRevocation: NO_TASKS };
}
