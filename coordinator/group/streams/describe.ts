/** Builds the StreamsGroupDescribe (89) response for one group. */
import { mapInSteps, type Steps } from "../../../lib/async/pacer.ts";
import type { StreamsGroupDescribeResponse } from "../../../protocol/messages/89_streams_group_describe.ts";
import type { StreamsGroup } from "./streams_group.ts";
import { listTasks, NO_TARGET_TASKS } from "./tasks.ts";
import type { TopicInfo } from "./topology/topology.ts";

export type DescribedGroup = NonNullable<StreamsGroupDescribeResponse["groups"]>[number];

export function* describeGroup(group: StreamsGroup): Steps<DescribedGroup> {
  const { groupId, groupEpoch, assignmentEpoch, stateName: groupState } = group;
  // Read before the first yield: the topology is used to authorize the response.
  const topology = describeTopology(group);
  const members = yield* mapInSteps([...group.members.values()], (member) => ({
    ...member.metadata,
    memberId: member.memberId,
    memberEpoch: member.memberEpoch,
    assignment: listTasks(member.assigned),
    targetAssignment: listTasks(group.targetOf(member.memberId) ?? NO_TARGET_TASKS),
  }));
  return { groupId, groupState, groupEpoch, assignmentEpoch, topology, members };
}

/** Internal topics have their derived partition counts once the topology is ready. */
function describeTopology({ topology, configured }: StreamsGroup): DescribedGroup["topology"] {
  if (topology === null) return null;
  const describeTopics = (topics: readonly TopicInfo[]) =>
    topics.map((topic) => configured?.internalTopics.get(topic.name) ?? topic)
      .sort((a, b) => a.name < b.name ? -1 : 1);
  const subtopologies = [...topology.subtopologies.keys()].sort().map((subtopologyId) => {
    const each = topology.subtopologies.get(subtopologyId)!;
    return {
      subtopologyId,
      sourceTopics: [...new Set(each.sourceTopics)].sort(),
      repartitionSinkTopics: [...new Set(each.repartitionSinkTopics)].sort(),
      stateChangelogTopics: describeTopics(each.stateChangelogTopics),
      repartitionSourceTopics: describeTopics(each.repartitionSourceTopics),
    };
  });
  return { epoch: topology.epoch, subtopologies };
}
