/** Describes streams groups (KIP-1071). Their offsets are ordinary committed offsets. */
import { StreamsGroupDescribe } from "../../protocol/messages/89_streams_group_describe.ts";
import type { Decoded } from "../../protocol/schema/schema.ts";
import { type ClusterClient, type Node, requireNoError } from "../cluster.ts";
import {
  type Assignment,
  type GroupDescription,
  type StreamsTasks,
  type Subtopology,
  toAssignment,
} from "./groups.ts";

type DescribedGroup = Decoded<typeof StreamsGroupDescribe.response>["groups"][number];
type DescribedTasks = DescribedGroup["members"][number]["assignment"];

function toSubtopologies({ topology }: DescribedGroup): Subtopology[] {
  const names = (topics: readonly { readonly name: string }[]) => topics.map(({ name }) => name);
  return (topology?.subtopologies ?? []).map((each) => ({
    id: each.subtopologyId,
    sourceTopics: each.sourceTopics,
    repartitionSourceTopics: names(each.repartitionSourceTopics),
    repartitionSinkTopics: each.repartitionSinkTopics,
    changelogTopics: names(each.stateChangelogTopics),
  })).sort((a, b) => a.id.localeCompare(b.id, "en", { numeric: true }));
}

/** Names the tasks as Kafka Streams does: `0_1` is partition 1 of subtopology 0. */
function taskIds(tasks: DescribedTasks["activeTasks"]): string[] {
  return tasks.flatMap(({ subtopologyId, partitions }) =>
    partitions.map((partition) => `${subtopologyId}_${partition}`)
  ).sort((a, b) => a.localeCompare(b, "en", { numeric: true }));
}

function toTasks({ activeTasks, standbyTasks, warmupTasks }: DescribedTasks): StreamsTasks {
  return {
    active: taskIds(activeTasks),
    standby: taskIds(standbyTasks),
    warmup: taskIds(warmupTasks),
  };
}

/** The input topics of each subtopology, with their partition counts. */
type Inputs = ReadonlyMap<string, readonly { readonly name: string; readonly count: number }[]>;

async function findInputs(
  cluster: ClusterClient,
  subtopologies: readonly Subtopology[],
): Promise<Inputs> {
  const inputsOf = (each: Subtopology) => [...each.sourceTopics, ...each.repartitionSourceTopics];
  const { topics } = await cluster.metadata([...new Set(subtopologies.flatMap(inputsOf))]);
  const counts = new Map(topics.map(({ name, partitions }) => [name, partitions.length]));
  return new Map(subtopologies.map((each) => [
    each.id,
    inputsOf(each).map((name) => ({ name, count: counts.get(name) ?? 0 })),
  ]));
}

/** A subtopology has as many tasks as its largest input, so a task may skip a smaller topic. */
function consumedPartitions({ activeTasks }: DescribedTasks, inputs: Inputs): Assignment {
  return toAssignment(
    activeTasks.flatMap(({ subtopologyId, partitions }) =>
      (inputs.get(subtopologyId) ?? []).map(({ name, count }) => ({
        topicName: name,
        partitions: partitions.filter((partition) => partition < count),
      }))
    ).filter(({ partitions }) => partitions.length > 0),
  );
}

export async function streamsGroupsOn(cluster: ClusterClient, node: Node, groupIds: string[]) {
  return (await cluster.sendToNode(node, StreamsGroupDescribe, { groupIds })).groups;
}

/** Throws `KafkaError`: GROUP_ID_NOT_FOUND if the group does not exist or has another type. */
export async function describeStreamsGroup(
  cluster: ClusterClient,
  groupId: string,
): Promise<GroupDescription> {
  const coordinator = await cluster.coordinator(groupId);
  const [group] = await streamsGroupsOn(cluster, coordinator, [groupId]);
  requireNoError(group.errorCode, group.errorMessage);
  const subtopologies = toSubtopologies(group);
  const inputs = group.members.length === 0 ? new Map() : await findInputs(cluster, subtopologies);
  return {
    groupId,
    type: "Streams",
    state: group.groupState,
    protocolType: "streams",
    assignor: "",
    coordinator,
    groupEpoch: group.groupEpoch,
    assignmentEpoch: group.assignmentEpoch,
    ...group.topology && { topology: { epoch: group.topology.epoch, subtopologies } },
    members: group.members.map((member) => ({
      memberId: member.memberId,
      groupInstanceId: member.instanceId,
      clientId: member.clientId,
      clientHost: member.clientHost,
      assignment: consumedPartitions(member.assignment, inputs),
      rackId: member.rackId,
      memberEpoch: member.memberEpoch,
      targetAssignment: consumedPartitions(member.targetAssignment, inputs),
      memberType: null,
      subscribedTopicNames: null,
      subscribedTopicRegex: null,
      streams: {
        processId: member.processId,
        topologyEpoch: member.topologyEpoch,
        endpoint: member.userEndpoint,
        tasks: toTasks(member.assignment),
        targetTasks: toTasks(member.targetAssignment),
      },
    })),
  };
}
