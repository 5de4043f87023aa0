/** Builds topologies and heartbeats for tests. */
import type { StreamsGroupHeartbeatRequest } from "../../../../protocol/messages/88_streams_group_heartbeat.ts";
import type { Subtopology, TopicInfo, TopologyValue } from "../topology/topology.ts";

export function topicInfo(name: string, rest: Partial<TopicInfo> = {}): TopicInfo {
  return { name, partitions: 0, replicationFactor: 0, topicConfigs: [], ...rest };
}

export function subtopology(subtopologyId: string, rest: Partial<Subtopology> = {}): Subtopology {
  return {
    subtopologyId,
    sourceTopics: [],
    sourceTopicRegex: [],
    stateChangelogTopics: [],
    repartitionSinkTopics: [],
    repartitionSourceTopics: [],
    copartitionGroups: [],
    ...rest,
  };
}

/** Returns a copartition group of these indexes into the source and repartition source topics. */
export function copartitioned(sourceTopics: number[], repartitionSourceTopics: number[] = []) {
  return { sourceTopics, sourceTopicRegex: [], repartitionSourceTopics };
}

/** Returns a topology whose subtopologies have the IDs 0, 1 and so on, unless they specify one. */
export function topologyOf(...parts: Partial<Subtopology>[]): TopologyValue {
  return { epoch: 0, subtopologies: parts.map((part, i) => subtopology(String(i), part)) };
}

export type HeartbeatFields = Partial<StreamsGroupHeartbeatRequest>;

/** The task lists of a member that runs nothing. */
export const NO_OWNED_TASKS = { activeTasks: [], standbyTasks: [], warmupTasks: [] };

/** Returns the fields of a join. The member is the only thread of its process. */
export function joinFields(memberId: string, topology: TopologyValue): HeartbeatFields {
  return {
    memberId,
    memberEpoch: 0,
    rebalanceTimeoutMs: 30_000,
    processId: `process-${memberId}`,
    topology,
    ...NO_OWNED_TASKS,
  };
}

/** Completes a heartbeat with the protocol's defaults. */
export function heartbeatOf(fields: HeartbeatFields): StreamsGroupHeartbeatRequest {
  return {
    groupId: "group",
    memberId: "a",
    memberEpoch: 0,
    endpointInformationEpoch: 0,
    instanceId: null,
    rackId: null,
    rebalanceTimeoutMs: -1,
    topology: null,
    activeTasks: null,
    standbyTasks: null,
    warmupTasks: null,
    processId: null,
    userEndpoint: null,
    clientTags: null,
    taskOffsets: null,
    taskEndOffsets: null,
    shutdownApplication: false,
    ...fields,
  };
}
