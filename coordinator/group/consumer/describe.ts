/** Builds ConsumerGroupDescribe (69) responses. */
import type { MetadataImage } from "../../../cluster/image/metadata_image.ts";
import type { ConsumerGroupDescribeResponse } from "../../../protocol/messages/69_consumer_group_describe.ts";
import { listNamedPartitions, NO_TARGET, type Target } from "../modern/assignment.ts";
import type { ConsumerGroup } from "./consumer_group.ts";
import type { ConsumerMember } from "./member.ts";

export type DescribedGroup = NonNullable<ConsumerGroupDescribeResponse["groups"]>[number];
type DescribedMember = NonNullable<DescribedGroup["members"]>[number];

const MemberType = { CLASSIC: 0, CONSUMER: 1 } as const;

export function describeGroup(
  group: ConsumerGroup,
  defaultAssignor: string,
  image: MetadataImage,
): DescribedGroup {
  return {
    groupId: group.groupId,
    groupState: group.state,
    groupEpoch: group.groupEpoch,
    assignmentEpoch: group.assignmentEpoch,
    assignorName: group.preferredAssignor() ?? defaultAssignor,
    members: [...group.members.values()].map((member) =>
      describeMember(member, group.targetOf(member.memberId) ?? NO_TARGET, image)
    ),
  };
}

function describeMember(
  member: ConsumerMember,
  target: Target,
  image: MetadataImage,
): DescribedMember {
  return {
    memberId: member.memberId,
    instanceId: member.instanceId,
    rackId: member.rackId,
    memberEpoch: member.memberEpoch,
    clientId: member.clientId,
    clientHost: member.clientHost,
    subscribedTopicNames: [...member.subscribedTopicNames].sort(),
    subscribedTopicRegex: member.subscribedTopicRegex,
    // Partitions pending revocation still belong to the member.
    assignment: { topicPartitions: listNamedPartitions(ownedPartitions(member), image) },
    targetAssignment: { topicPartitions: listNamedPartitions(target, image) },
    memberType: member.classic === null ? MemberType.CONSUMER : MemberType.CLASSIC,
  };
}

function ownedPartitions({ assigned, pendingRevocation }: ConsumerMember): Target {
  const partitions = new Map<string, Set<number>>();
  for (const assignment of [assigned, pendingRevocation]) {
    for (const [topicId, epochs] of assignment) {
      const before = partitions.get(topicId) ?? [];
      partitions.set(topicId, new Set([...before, ...epochs.keys()]));
    }
  }
  return partitions;
}
