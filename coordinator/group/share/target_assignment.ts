/**
 * Computes the target assignment of a share group. A small one is part of a heartbeat's records. A
 * large one would block the event loop and exceed a batch, so it is computed and stored in the
 * background. That is safe because members share partitions: any mix of old and new targets is
 * valid, and the assignment epoch is stored last.
 */
import { runToCompletion, type Steps } from "../../../lib/async/pacer.ts";
import { type GroupRecord, groupRecords } from "../../../protocol/group_records/mod.ts";
import type { GroupEnvironment } from "../group_store.ts";
import { listPartitions, NO_TARGET, sameTarget, type Target } from "../modern/assignment.ts";
import { appendTargetRecords, changedTargetRecord, type TargetFormat } from "../modern/epochs.ts";
import { targetMetadataRecord } from "../modern/records.ts";
import type { Subscriptions } from "../modern/subscriptions.ts";
import type { ShareMember } from "./member.ts";
import { ShareGroup } from "./share_group.ts";
import { type AssignableTopic, type AssignorMember, assignSimple } from "./simple_assignor.ts";
import { assignableTopics } from "./state_partitions.ts";

/** The most members, partitions and different subscriptions that a heartbeat assigns itself. */
const FOREGROUND_SIZE_MAX = 5000;

const NO_RECORDS: readonly GroupRecord[] = [];

const TARGET_FORMAT: TargetFormat<Target> = {
  empty: NO_TARGET,
  same: sameTarget,
  record: (groupId, memberId, target) =>
    groupRecords.record("ShareGroupTargetAssignmentMember", { groupId, memberId }, {
      topicPartitions: listPartitions(target),
    }),
};

/** A heartbeat's view of its group, with the member's changes applied. */
export interface Update {
  readonly group: ShareGroup;
  readonly member: ShareMember;
  readonly subscriptions: Subscriptions;
  readonly records: GroupRecord[];
}

/** An immutable snapshot of a group. */
interface AssignorInput {
  readonly members: readonly AssignorMember[];
  readonly topics: readonly AssignableTopic[];
  readonly isHomogeneous: boolean;
}

function sizeOf({ members, topics, isHomogeneous }: AssignorInput): number {
  let size = 0;
  for (const { partitions } of topics) size += partitions.size;
  for (const each of members) size += isHomogeneous ? 1 : each.subscribedTopicNames.size;
  return size;
}

function assign({ members, topics, isHomogeneous }: AssignorInput): Steps<Map<string, Target>> {
  return assignSimple(members, topics, isHomogeneous);
}

export class TargetAssignments {
  constructor(private readonly env: GroupEnvironment) {}

  /** Returns the new targets, or null if none are due or they are computed in the background. */
  update(update: Update, groupEpoch: number): ReadonlyMap<string, Target> | null {
    const { group, member, subscriptions, records } = update;
    if (!this.isDue(group, groupEpoch)) return null;
    const members = new Map(group.members).set(member.memberId, member);
    const input = this.inputOf(group, members, subscriptions);
    // Members wait in the previous assignment epoch. An interrupted deletion leaves no valid one.
    if (sizeOf(input) > FOREGROUND_SIZE_MAX && group.assignmentEpoch > 0) {
      this.assignLater(group.groupId);
      return null;
    }
    const targets = runToCompletion(assign(input));
    const nowMs = this.env.context.now();
    const result = { groupEpoch, nowMs, memberIds: members.keys(), targets };
    appendTargetRecords(group, TARGET_FORMAT, result, records);
    return targets;
  }

  private isDue(group: ShareGroup, groupEpoch: number): boolean {
    const { context, settings } = this.env;
    return group.assignmentEpoch < groupEpoch && !group.isAssigning &&
      group.mayAssign(settings.shareAssignmentIntervalMs(group.groupId), context.now());
  }

  private inputOf(
    group: ShareGroup,
    members: ReadonlyMap<string, ShareMember>,
    subscriptions: Subscriptions,
  ): AssignorInput {
    return {
      members: Array.from(members.values(), ({ memberId, subscribedTopicNames }) => ({
        memberId,
        subscribedTopicNames,
        assigned: group.targetOf(memberId) ?? NO_TARGET,
      })),
      topics: assignableTopics(group.statePartitions, subscriptions, this.env.context.image()),
      isHomogeneous: subscriptions.type(members.size) === "homogeneous",
    };
  }

  /** The timer runs after the heartbeat's records have been replayed. */
  private assignLater(groupId: string): void {
    const { context } = this.env;
    context.timers.scheduleIfAbsent(`assign share group ${groupId}`, 0, () => {
      context.writeInBackground(this.assignInBackground(groupId));
      return { records: [], response: undefined, ephemeral: true };
    });
  }

  /** If a write fails, the assignment epoch stays behind, so the next heartbeat starts again. */
  private *assignInBackground(groupId: string): Generator<readonly GroupRecord[], void> {
    const { groups, context } = this.env;
    const group = groups.findOfType(ShareGroup, groupId);
    if (group === undefined || !this.isDue(group, group.groupEpoch)) return;
    const { groupEpoch, statePartitions } = group;
    const input = this.inputOf(group, group.members, group.subscriptions);
    group.isAssigning = true;
    try {
      const steps = assign(input);
      let step = steps.next();
      for (; step.done !== true; step = steps.next()) yield NO_RECORDS;
      for (const { memberId } of input.members) {
        // Nothing would delete the target of a member that has left.
        if (!group.hasMember(memberId)) continue;
        const record = changedTargetRecord(group, TARGET_FORMAT, memberId, step.value);
        yield record === null ? NO_RECORDS : [record];
      }
      if (groups.find(groupId) !== group) return;
      group.markAssigned(statePartitions, groupEpoch);
      yield [targetMetadataRecord(group, groupEpoch, context.now())];
    } finally {
      group.isAssigning = false;
    }
  }
}
