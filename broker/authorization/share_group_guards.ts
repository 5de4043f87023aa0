/** Authorizes the APIs of the group coordinator for share groups: 76, 77 and 90-92. */
import { isValidMemberId } from "../../coordinator/group/share/member.ts";
import type { DescribedShareGroup } from "../../coordinator/group/share/share_groups.ts";
import { filterInSteps, forEachInSteps, type Steps } from "../../lib/async/steps.ts";
import { ErrorCode } from "../../protocol/errors.ts";
import { ShareGroupHeartbeat } from "../../protocol/messages/76_share_group_heartbeat.ts";
import { ShareGroupDescribe } from "../../protocol/messages/77_share_group_describe.ts";
import {
  DescribeShareGroupOffsets,
  type DescribeShareGroupOffsetsRequest,
  type DescribeShareGroupOffsetsResponse,
} from "../../protocol/messages/90_describe_share_group_offsets.ts";
import { AlterShareGroupOffsets } from "../../protocol/messages/91_alter_share_group_offsets.ts";
import { DeleteShareGroupOffsets } from "../../protocol/messages/92_delete_share_group_offsets.ts";
import { errorFields, requireShareGroups } from "../handlers/shared/share_group_errors.ts";
import type { Access } from "./access.ts";
import { authorizeDescribed, deniedGroup } from "./group_guards.ts";
import { authorizeEach, type Guard, guard, withDenied } from "./guard.ts";

const TOPIC_DENIED = errorFields(ErrorCode.TOPIC_AUTHORIZATION_FAILED);

const heartbeat = guard(ShareGroupHeartbeat, function* (request, access) {
  requireShareGroups(access.context);
  access.require("READ", "GROUP", request.groupId);
  // The handler rejects an invalid member ID, which takes precedence over the topics.
  if (!isValidMemberId(request.memberId)) return { request };
  yield* forEachInSteps(
    request.subscribedTopicNames ?? [],
    (topic) => access.require("DESCRIBE", "TOPIC", topic),
  );
  return { request };
});

function* mayDescribeTopicsOf(group: DescribedShareGroup, access: Access): Steps<boolean> {
  for (const { assignment } of group.members ?? []) {
    for (const { topicName = "" } of assignment?.topicPartitions ?? []) {
      if (!access.permitsQuietly("DESCRIBE", "TOPIC", topicName)) return false;
      yield;
    }
  }
  return true;
}

const describe = guard(ShareGroupDescribe, function* (request, access) {
  requireShareGroups(access.context);
  const [groupIds, denied] = yield* authorizeEach(
    request.groupIds,
    (group) => access.permits("DESCRIBE", "GROUP", group),
    deniedGroup,
  );
  return {
    request: { ...request, groupIds },
    *complete(response) {
      const groups = yield* authorizeDescribed(response.groups, access, mayDescribeTopicsOf);
      return { ...response, groups: [...denied, ...groups] };
    },
  };
});

type RequestedOffsets = DescribeShareGroupOffsetsRequest["groups"][number];
type GroupOffsets = NonNullable<DescribeShareGroupOffsetsResponse["groups"]>[number];
type TopicOffsets = NonNullable<GroupOffsets["topics"]>[number];

const describeOffsets = guard(DescribeShareGroupOffsets, function* (request, access) {
  requireShareGroups(access.context);
  const allowed: RequestedOffsets[] = [];
  /** The denied topics of each requested group, or null if the group is denied. */
  const denials: (TopicOffsets[] | null)[] = [];
  for (const { groupId, topics: requested } of request.groups) {
    yield;
    if (!access.permits("DESCRIBE", "GROUP", groupId)) {
      denials.push(null);
      continue;
    }
    const [topics, denied] = yield* authorizeEach(
      requested ?? [],
      ({ topicName }) => access.permits("DESCRIBE", "TOPIC", topicName),
      ({ topicName, partitions }) => ({
        topicName,
        partitions: partitions.map((partitionIndex) => ({
          partitionIndex,
          startOffset: -1,
          ...TOPIC_DENIED,
        })),
      }),
    );
    allowed.push({ groupId, topics: requested && topics });
    denials.push(denied);
  }
  return {
    request: { groups: allowed },
    *complete(response) {
      // The handler responds to each group in order.
      const handled = (response.groups ?? []).values();
      const groups: GroupOffsets[] = [];
      for (const [i, denied] of denials.entries()) {
        yield;
        const group: GroupOffsets = denied === null
          ? deniedGroup(request.groups[i].groupId)
          : handled.next().value!;
        const visible = yield* filterInSteps(
          group.topics ?? [],
          ({ topicName = "" }) => access.permitsQuietly("DESCRIBE", "TOPIC", topicName),
        );
        groups.push(group.errorCode ? group : { ...group, topics: visible.concat(denied ?? []) });
      }
      return { ...response, groups };
    },
  };
});

const alterOffsets = guard(AlterShareGroupOffsets, function* (request, access) {
  requireShareGroups(access.context);
  access.require("READ", "GROUP", request.groupId);
  const { topicsByName } = access.context.services.image;
  const [topics, denied] = yield* authorizeEach(
    request.topics,
    ({ topicName }) => access.permits("READ", "TOPIC", topicName),
    ({ topicName, partitions }) => ({
      topicName,
      // Kafka always returns the ID, which reveals that the topic exists.
      ...access.permitsQuietly("DESCRIBE", "TOPIC", topicName) &&
        { topicId: topicsByName.get(topicName)?.id },
      partitions: partitions.map(({ partitionIndex }) => ({ partitionIndex, ...TOPIC_DENIED })),
    }),
  );
  return { request: { ...request, topics }, complete: withDenied("responses", denied, "first") };
});

const deleteOffsets = guard(DeleteShareGroupOffsets, function* (request, access) {
  requireShareGroups(access.context);
  access.require("DELETE", "GROUP", request.groupId);
  const [topics, denied] = yield* authorizeEach(
    request.topics,
    ({ topicName }) => access.permits("READ", "TOPIC", topicName),
    ({ topicName }) => ({ topicName, ...TOPIC_DENIED }),
  );
  return { request: { ...request, topics }, complete: withDenied("responses", denied, "first") };
});

export const SHARE_GROUP_GUARDS: readonly Guard[] = [
  heartbeat,
  describe,
  describeOffsets,
  alterOffsets,
  deleteOffsets,
];
