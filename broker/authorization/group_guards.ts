/** Authorizes the consumer group APIs. */
import {
  filterInSteps,
  forEachInSteps,
  mapInSteps,
  setInSteps,
  type Steps,
} from "../../lib/async/steps.ts";
import { ErrorCode } from "../../protocol/errors.ts";
import { OffsetCommit } from "../../protocol/messages/08_offset_commit.ts";
import { JoinGroup } from "../../protocol/messages/11_join_group.ts";
import { Heartbeat } from "../../protocol/messages/12_heartbeat.ts";
import { LeaveGroup } from "../../protocol/messages/13_leave_group.ts";
import { SyncGroup } from "../../protocol/messages/14_sync_group.ts";
import { DescribeGroups } from "../../protocol/messages/15_describe_groups.ts";
import { ListGroups } from "../../protocol/messages/16_list_groups.ts";
import { DeleteGroups } from "../../protocol/messages/42_delete_groups.ts";
import { OffsetDelete } from "../../protocol/messages/47_offset_delete.ts";
import { ConsumerGroupHeartbeat } from "../../protocol/messages/68_consumer_group_heartbeat.ts";
import {
  ConsumerGroupDescribe,
  type ConsumerGroupDescribeResponse,
} from "../../protocol/messages/69_consumer_group_describe.ts";
import { AUTHORIZED_OPERATIONS_OMITTED } from "../handlers/shared/authorized_operations.ts";
import type { Access } from "./access.ts";
import { offsetFetch } from "./offset_fetch_guard.ts";
import { authorizeEach, deniedTopic, type Guard, guard, onResource, withDenied } from "./guard.ts";

const { GROUP_AUTHORIZATION_FAILED, TOPIC_AUTHORIZATION_FAILED, NONE } = ErrorCode;

/**
 * Limits `authorizedOperations` to the client's permissions, unless the group has an error or they
 * were not requested.
 */
function withAuthorizedOperations<
  T extends { errorCode?: number; authorizedOperations?: number; groupId?: string },
>(group: T, access: Access): T {
  const { errorCode = NONE, authorizedOperations = AUTHORIZED_OPERATIONS_OMITTED, groupId = "" } =
    group;
  if (errorCode !== NONE || authorizedOperations === AUTHORIZED_OPERATIONS_OMITTED) return group;
  return {
    ...group,
    authorizedOperations: access.authorizedOperations(authorizedOperations, "GROUP", groupId),
  };
}

export const deniedGroup = (groupId: string) => ({
  groupId,
  errorCode: GROUP_AUTHORIZATION_FAILED,
});

const offsetCommit = guard(OffsetCommit, function* (request, access) {
  access.require("READ", "GROUP", request.groupId);
  const [topics, denied] = yield* authorizeEach(request.topics, ({ name, topicId }) => {
    const topic = access.topicName(name, topicId);
    return topic === undefined || access.permits("READ", "TOPIC", topic);
  }, deniedTopic);
  if (topics.length === 0) return { response: { topics: denied } };
  return { request: { ...request, topics }, complete: withDenied("topics", denied, "first") };
});

const describeGroups = guard(DescribeGroups, function* (request, access) {
  const [groups, denied] = yield* authorizeEach(
    request.groups,
    (group) => access.permits("DESCRIBE", "GROUP", group),
    deniedGroup,
  );
  return {
    request: { ...request, groups },
    *complete(response) {
      const described = yield* mapInSteps(
        response.groups ?? [],
        (each) => withAuthorizedOperations(each, access),
      );
      return { ...response, groups: [...denied, ...described] };
    },
  };
});

const listGroups = guard(ListGroups, (request, access) => {
  if (access.permitsQuietly("DESCRIBE", "CLUSTER")) return { request };
  return {
    request,
    *complete(response) {
      const groups = yield* filterInSteps(
        response.groups ?? [],
        ({ groupId }) => access.permitsQuietly("DESCRIBE", "GROUP", groupId),
      );
      return { ...response, groups };
    },
  };
});

const deleteGroups = guard(DeleteGroups, function* (request, access) {
  const [groupsNames, denied] = yield* authorizeEach(
    yield* setInSteps(request.groupsNames),
    (group) => access.permits("DELETE", "GROUP", group),
    deniedGroup,
  );
  if (groupsNames.length === 0) return { response: { results: denied } };
  return { request: { ...request, groupsNames }, complete: withDenied("results", denied) };
});

const offsetDelete = guard(OffsetDelete, function* (request, access) {
  access.require("DELETE", "GROUP", request.groupId);
  const [topics, denied] = yield* authorizeEach(
    request.topics,
    ({ name }) => access.permits("READ", "TOPIC", name),
    deniedTopic,
  );
  return {
    request: { ...request, topics },
    complete(response) {
      // A group error takes precedence over topic errors.
      if ((response.errorCode ?? NONE) !== NONE) return response;
      return { ...response, topics: [...denied, ...response.topics ?? []] };
    },
  };
});

/** The coordinator authorizes the topics that match a regular expression: see `RequestOrigin.topicAccess`. */
const consumerGroupHeartbeat = guard(ConsumerGroupHeartbeat, function* (request, access) {
  access.require("READ", "GROUP", request.groupId);
  yield* forEachInSteps(
    request.subscribedTopicNames ?? [],
    (topic) => access.require("DESCRIBE", "TOPIC", topic),
  );
  return { request };
});

type DescribedGroup = NonNullable<ConsumerGroupDescribeResponse["groups"]>[number];

function* mayDescribeTopicsOf({ members = [] }: DescribedGroup, access: Access): Steps<boolean> {
  for (const { subscribedTopicNames = [], assignment, targetAssignment } of members) {
    const assigned = [assignment, targetAssignment]
      .flatMap((each) => each?.topicPartitions ?? []).map(({ topicName }) => topicName ?? "");
    for (const topic of subscribedTopicNames.concat(assigned)) {
      if (!access.permitsQuietly("DESCRIBE", "TOPIC", topic)) return false;
      yield;
    }
  }
  return true;
}

interface HiddenGroup {
  readonly groupId?: string;
  readonly errorCode: number;
  readonly errorMessage: string;
  readonly members: never[];
}

const HIDDEN_TOPICS_MESSAGE =
  "The group has described topic(s) that the client is not authorized to describe.";

/** Replaces each described group that uses a topic that the client may not describe with an error. */
export function* authorizeDescribed<
  G extends { errorCode?: number; authorizedOperations?: number; groupId?: string },
>(
  described: readonly G[] | undefined,
  access: Access,
  mayDescribeTopics: (group: G, access: Access) => Steps<boolean>,
  errorMessage = HIDDEN_TOPICS_MESSAGE,
): Steps<(G | HiddenGroup)[]> {
  const groups: (G | HiddenGroup)[] = [];
  for (const group of described ?? []) {
    groups.push(
      (yield* mayDescribeTopics(group, access)) ? withAuthorizedOperations(group, access) : {
        groupId: group.groupId,
        errorCode: TOPIC_AUTHORIZATION_FAILED,
        errorMessage,
        members: [],
      },
    );
    yield;
  }
  return groups;
}

const consumerGroupDescribe = guard(ConsumerGroupDescribe, function* (request, access) {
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

export const GROUP_GUARDS: readonly Guard[] = [
  offsetCommit,
  offsetFetch,
  onResource(JoinGroup, "READ", "GROUP", ({ groupId }) => groupId),
  onResource(Heartbeat, "READ", "GROUP", ({ groupId }) => groupId),
  onResource(LeaveGroup, "READ", "GROUP", ({ groupId }) => groupId),
  onResource(SyncGroup, "READ", "GROUP", ({ groupId }) => groupId),
  describeGroups,
  listGroups,
  deleteGroups,
  offsetDelete,
  consumerGroupHeartbeat,
  consumerGroupDescribe,
];
