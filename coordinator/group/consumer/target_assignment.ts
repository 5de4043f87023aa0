/** Computes a group's target assignment. */
import type { MetadataImage } from "../../../cluster/image/metadata_image.ts";
import { KafkaError } from "../../../protocol/errors.ts";
import type { GroupRecord } from "../../../protocol/group_records/mod.ts";
import { NO_TARGET, sameTarget, type Target } from "../modern/assignment.ts";
import {
  type AssignmentSpec,
  type Assignor,
  type GroupAssignment,
  type MemberSpec,
  PartitionAssignorError,
  type TopicDescriber,
} from "./assignors/mod.ts";
import type { ConsumerGroup } from "./consumer_group.ts";
import type { ConsumerMember } from "./member.ts";
import { targetRecord } from "./records.ts";
import { appendTargetRecords, type TargetFormat } from "../modern/epochs.ts";
import type { SubscriptionType } from "../modern/subscriptions.ts";
import { TopicIds } from "./topic_ids.ts";

const TARGET_FORMAT: TargetFormat<Target> = {
  empty: NO_TARGET,
  same: sameTarget,
  record: targetRecord,
};

/**
 * Builds the assignor input with `updated` added, or replacing the member with its member ID or
 * instance ID.
 */
function memberSpecs(
  group: ConsumerGroup,
  updated: ConsumerMember,
  image: MetadataImage,
): Map<string, MemberSpec> {
  const topicIds = new TopicIds(image, group.subscriptions.resolvedPatterns);
  const specOf = (member: ConsumerMember, assigned: Target): MemberSpec => ({
    instanceId: member.instanceId,
    subscribedTopicIds: topicIds.of(member),
    assigned,
  });
  const replaced = updated.instanceId === null ? undefined : group.staticMember(updated.instanceId);
  const specs = new Map<string, MemberSpec>();
  for (const member of group.members.values()) {
    if (member === replaced || member.memberId === updated.memberId) continue;
    specs.set(member.memberId, specOf(member, group.targetOf(member.memberId) ?? NO_TARGET));
  }
  const previousMemberId = replaced?.memberId ?? updated.memberId;
  specs.set(updated.memberId, specOf(updated, group.targetOf(previousMemberId) ?? NO_TARGET));
  return specs;
}

export interface TargetInput {
  readonly group: ConsumerGroup;
  readonly groupEpoch: number;
  readonly updated: ConsumerMember;
  readonly subscription: SubscriptionType;
  readonly assignor: Assignor;
  readonly image: MetadataImage;
  readonly nowMs: number;
}

/**
 * Runs the assignor, appends records for the targets that changed, and returns the target of
 * `updated`. Throws UNKNOWN_SERVER_ERROR if the assignor fails.
 */
export function computeTarget(input: TargetInput, records: GroupRecord[]): Target {
  const { group, groupEpoch, updated, subscription, assignor, image, nowMs } = input;
  const members = memberSpecs(group, updated, image);
  const assigned = assign(assignor, { members, subscription, topics: topicsOf(image) }, groupEpoch);
  const result = { groupEpoch, nowMs, memberIds: members.keys(), targets: assigned };
  appendTargetRecords(group, TARGET_FORMAT, result, records);
  return assigned.get(updated.memberId) ?? NO_TARGET;
}

function topicsOf({ topicsById }: MetadataImage): TopicDescriber {
  return { partitionCount: (topicId) => topicsById.get(topicId)?.partitions.length ?? -1 };
}

function assign(assignor: Assignor, spec: AssignmentSpec, groupEpoch: number): GroupAssignment {
  try {
    return assignor.assign(spec);
  } catch (error) {
    if (!(error instanceof PartitionAssignorError)) throw error;
    throw new KafkaError(
      "UNKNOWN_SERVER_ERROR",
      `Failed to compute a new target assignment for epoch ${groupEpoch}: ${error.message}`,
    );
  }
}
