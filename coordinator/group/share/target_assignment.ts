/**
 * Computes the target assignment of a share group. Members share partitions, so any mix of old and
 * new targets is valid while a large assignment is being stored.
 */
import { type GroupRecord, groupRecords } from "../../../protocol/group_records/mod.ts";
import type { GroupEnvironment } from "../group_store.ts";
import { listPartitions, NO_TARGET, sameTarget, type Target } from "../modern/assignment.ts";
import type { TargetFormat } from "../modern/epochs.ts";
import type { Subscriptions } from "../modern/subscriptions.ts";
import { type AssignorRun, TargetAssignments } from "../modern/target_assignments.ts";
import type { ShareMember } from "./member.ts";
import { ShareGroup } from "./share_group.ts";
import { assignSimple } from "./simple_assignor.ts";
import { assignableTopics } from "./state_partitions.ts";

/** The most members, partitions and different subscriptions that a heartbeat assigns itself. */
const FOREGROUND_SIZE_MAX = 5000;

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

export class ShareTargetAssignments extends TargetAssignments<ShareGroup, Target> {
  constructor(env: GroupEnvironment) {
    super(env, ShareGroup, TARGET_FORMAT);
  }

  /** Returns the new targets, or null if none are due or they are computed in the background. */
  update(update: Update, groupEpoch: number): ReadonlyMap<string, Target> | null {
    const { group, member, subscriptions, records } = update;
    if (!this.isDue(group, groupEpoch)) return null;
    const members = new Map(group.members).set(member.memberId, member);
    return this.assign(group, groupEpoch, this.runOf(group, members, subscriptions), records);
  }

  protected intervalMs(groupId: string): number {
    return this.env.settings.shareAssignmentIntervalMs(groupId);
  }

  protected storedRun(group: ShareGroup): AssignorRun<Target> {
    return this.runOf(group, group.members, group.subscriptions);
  }

  private runOf(
    group: ShareGroup,
    members: ReadonlyMap<string, ShareMember>,
    subscriptions: Subscriptions,
  ): AssignorRun<Target> {
    const { statePartitions } = group;
    const specs = Array.from(members.values(), ({ memberId, subscribedTopicNames }) => ({
      memberId,
      subscribedTopicNames,
      assigned: group.targetOf(memberId) ?? NO_TARGET,
    }));
    const topics = assignableTopics(statePartitions, subscriptions, this.env.context.image());
    const isHomogeneous = subscriptions.type(members.size) === "homogeneous";
    let size = 0;
    for (const { partitions } of topics) size += partitions.size;
    for (const each of specs) size += isHomogeneous ? 1 : each.subscribedTopicNames.size;
    return {
      memberIds: [...members.keys()],
      // Members wait in the previous assignment epoch. An interrupted deletion leaves no valid one.
      isLarge: size > FOREGROUND_SIZE_MAX && group.assignmentEpoch > 0,
      steps: assignSimple(specs, topics, isHomogeneous),
      onStored: (groupEpoch) => group.markAssigned(statePartitions, groupEpoch),
    };
  }
}
