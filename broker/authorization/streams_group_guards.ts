/** Authorizes the streams group APIs. The heartbeat's handler authorizes the topics that it creates. */
import { checkedTopicNames } from "../../coordinator/group/streams/topology/topology_check.ts";
import { forEachInSteps, type Steps } from "../../lib/async/steps.ts";
import { StreamsGroupHeartbeat } from "../../protocol/messages/88_streams_group_heartbeat.ts";
import {
  StreamsGroupDescribe,
  type StreamsGroupDescribeResponse,
} from "../../protocol/messages/89_streams_group_describe.ts";
import { StreamsGroupTopologyDescriptionUpdate } from "../../protocol/messages/93_streams_group_topology_description_update.ts";
import type { Access } from "./access.ts";
import { authorizeDescribed, deniedGroup } from "./group_guards.ts";
import { authorizeEach, type Guard, guard, onResource } from "./guard.ts";

/** Only a join has a topology, so the topics are not authorized again in later heartbeats. */
const streamsGroupHeartbeat = guard(StreamsGroupHeartbeat, function* (request, access) {
  access.require("READ", "GROUP", request.groupId);
  yield* forEachInSteps(
    request.topology === null ? [] : checkedTopicNames(request.topology),
    (topic) => access.require("DESCRIBE", "TOPIC", topic),
  );
  return { request };
});

type DescribedGroup = NonNullable<StreamsGroupDescribeResponse["groups"]>[number];

function* mayDescribeTopicsOf({ topology }: DescribedGroup, access: Access): Steps<boolean> {
  for (const each of topology?.subtopologies ?? []) {
    const { sourceTopics = [], repartitionSinkTopics = [] } = each;
    const { repartitionSourceTopics = [], stateChangelogTopics = [] } = each;
    const internal = repartitionSourceTopics.concat(stateChangelogTopics).map(({ name }) => name!);
    for (const topic of sourceTopics.concat(repartitionSinkTopics, internal)) {
      if (!access.permitsQuietly("DESCRIBE", "TOPIC", topic)) return false;
      yield;
    }
  }
  return true;
}

const streamsGroupDescribe = guard(StreamsGroupDescribe, function* (request, access) {
  const [groupIds, denied] = yield* authorizeEach(
    request.groupIds,
    (group) => access.permits("DESCRIBE", "GROUP", group),
    deniedGroup,
  );
  return {
    request: { ...request, groupIds },
    *complete(response) {
      const groups = yield* authorizeDescribed(
        response.groups,
        access,
        mayDescribeTopicsOf,
        "The described group uses topics that the client is not authorized to describe.",
      );
      return { ...response, groups: [...denied, ...groups] };
    },
  };
});

export const STREAMS_GROUP_GUARDS: readonly Guard[] = [
  streamsGroupHeartbeat,
  streamsGroupDescribe,
  onResource(StreamsGroupTopologyDescriptionUpdate, "READ", "GROUP", ({ groupId }) => groupId),
];
