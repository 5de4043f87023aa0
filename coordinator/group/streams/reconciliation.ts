/**
 * Computes a member's next step toward its target tasks. As in a consumer group, it first revokes
 * the tasks that are not in its target, then moves to the target epoch and receives the free tasks.
 * A task that only changes its role stays with the member, so that its state stores stay open.
 */
import { KafkaError } from "../../../protocol/errors.ts";
import {
  addPartition,
  type Assignment,
  mayOwnAny,
  splitAssignment,
  targetOf,
} from "../modern/assignment.ts";
import { isReconciledTo, MemberState, type StreamsMember } from "./member.ts";
import type { TaskOwners } from "./task_owners.ts";
import {
  mayOwnAnyTask,
  NO_TASKS,
  type OwnedTasks,
  ROLES,
  type TargetTasks,
  type Tasks,
} from "./tasks.ts";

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
      if (mayRunAny(owned, member.pendingRevocation, member.assigned)) return member;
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

function without(tasks: Assignment, excluded: Assignment) {
  return splitAssignment(tasks, (id, task) => !excluded.get(id)?.has(task)).retained;
}

/** A member that has not applied a promotion yet still reports that active task as a standby. */
function mayRunAny(owned: OwnedTasks | null, revoked: Tasks, retained: Tasks): boolean {
  return owned === null || mayOwnAnyTask(owned, revoked) ||
    mayOwnAny(owned.standby, without(revoked.active, retained.standby));
}

/** `revokingEpoch` is the member's epoch if it has tasks to revoke. */
function nextAssignment(
  member: StreamsMember,
  { target, targetEpoch, owned, owners }: Reconciliation,
  revokingEpoch: number,
): StreamsMember {
  const isTarget = (role: keyof TargetTasks, id: string, task: number) =>
    targetOf(target[role], id).has(task);
  const active = splitAssignment(
    member.assigned.active,
    (id, task) => isTarget("active", id, task),
  );
  // A standby task keeps running until it can be promoted.
  const standby = splitAssignment(
    member.assigned.standby,
    (id, task) => isTarget("standby", id, task) || isTarget("active", id, task),
  );
  for (const [id, tasks] of active.dropped) {
    for (const task of tasks.keys()) {
      if (isTarget("standby", id, task)) addPartition(standby.retained, id, task, 0);
    }
  }
  const assigned = { active: active.retained, standby: standby.retained };
  const dropped = { active: active.dropped, standby: standby.dropped };
  const moved = { ...member, previousMemberEpoch: member.memberEpoch, assigned };
  if (dropped.active.size + dropped.standby.size > 0 && mayRunAny(owned, dropped, assigned)) {
    const state = MemberState.UNREVOKED_TASKS;
    return { ...moved, memberEpoch: revokingEpoch, state, pendingRevocation: dropped };
  }
  let state: number = MemberState.STABLE;
  for (const role of ROLES) {
    for (const [id, partitions] of target[role]) {
      for (const partition of partitions) {
        if (assigned[role].get(id)?.has(partition)) continue;
        const isPromotion = assigned.standby.get(id)?.has(partition) === true;
        const isFree = isPromotion
          ? !owners.hasActiveOwner(id, partition)
          : owners.isAvailable(role, member.metadata.processId, id, partition);
        if (isFree) {
          addPartition(assigned[role], id, partition, role === "active" ? targetEpoch : 0);
        } else state = MemberState.UNRELEASED_TASKS;
      }
    }
  }
  assigned.standby = without(assigned.standby, assigned.active);
  return { ...moved, memberEpoch: targetEpoch, state, pendingRevocation: NO_TASKS };
}
