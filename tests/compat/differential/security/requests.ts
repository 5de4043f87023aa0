/** A few requests per API that access resources protected by ACLs. */
import { someBatch } from "../batches.ts";
import type { TopicIds } from "../groups/requests.ts";
import { UNKNOWN_ID } from "../target.ts";
import { BUSY_SHARE_GROUP, SHARE_GROUP, TOPICS } from "./resources.ts";

const ABSENT = "absent";
const TIMEOUT_MS = 3_000;

export type Body = Readonly<Record<string, unknown>>;
type Requests = Readonly<Record<string, readonly Body[]>>;

const named = (names: readonly string[]) => names.map((name) => ({ name }));
const resources = (...list: readonly (readonly [type: number, name: string])[]) =>
  list.map(([resourceType, resourceName]) => ({
    resourceType,
    resourceName,
    configurationKeys: ["retention.ms"],
    configs: [],
  }));

/**
 * Returns requests by API name, given the ids of `TOPICS`. A request may contain fields of several
 * versions; the encoder omits those that a version lacks.
 */
export function requestsWith(ids: TopicIds): Requests {
  const topics = [...TOPICS, ABSENT].map((name) => topicEntry(name, ids));
  return {
    ...topicRequests(topics, ids),
    ...groupRequests(topics),
    ...shareRequests(topics),
    ...transactionRequests(topics),
    ...adminRequests(),
  };
}

/** Returns a topic entry with the fields of every API that takes one. */
function topicEntry(name: string, ids: TopicIds) {
  const partition = {
    partitionIndex: 0,
    partition: 0,
    index: 0,
    records: someBatch(1),
    offset: 0,
    count: 3,
    committedOffset: 0,
    committedMetadata: "",
    timestamp: -1,
    leaderEpoch: 0,
  };
  const partitions = [partition];
  return {
    name,
    topic: name,
    topicName: name,
    topicId: ids.get(name) ?? UNKNOWN_ID,
    partitions,
    partitionData: partitions,
    partitionIndexes: [0],
    numPartitions: 1,
    replicationFactor: 1,
    count: 3,
    assignments: [],
  };
}

function topicRequests(topics: readonly Body[], ids: TopicIds): Requests {
  const topic = (name: string) => topicEntry(name, ids);
  const fetchTopics = TOPICS.map(topic).map((each) => ({
    ...each,
    partitions: [{ partition: 0, fetchOffset: 0, partitionMaxBytes: 1_000_000 }],
  }));
  return {
    Produce: [{ acks: 1, timeoutMs: TIMEOUT_MS, topicData: topics }],
    Fetch: [{ sessionEpoch: -1, replicaId: -1, maxBytes: 1_000_000, topics: fetchTopics }],
    ListOffsets: [{ replicaId: -1, topics }],
    Metadata: [
      { topics: null, includeTopicAuthorizedOperations: true },
      { topics: null, includeClusterAuthorizedOperations: true },
      { topics: named([...TOPICS, ABSENT, "s-absent"]), allowAutoTopicCreation: false },
      {
        topics: [...TOPICS, ABSENT].map((name) => ({ name: null, topicId: topic(name).topicId })),
        allowAutoTopicCreation: false,
        includeTopicAuthorizedOperations: true,
      },
    ],
    CreateTopics: [{
      topics: ["own1", "other"].map(topic),
      timeoutMs: TIMEOUT_MS,
      validateOnly: true,
    }],
    DeleteTopics: [
      {
        topicNames: [...TOPICS, ABSENT],
        topics: named([...TOPICS, ABSENT]),
        timeoutMs: TIMEOUT_MS,
      },
      {
        topics: TOPICS.map((name) => ({ name: null, topicId: ids.get(name) })),
        timeoutMs: TIMEOUT_MS,
      },
    ],
    DeleteRecords: [{ topics, timeoutMs: TIMEOUT_MS }],
    OffsetForLeaderEpoch: [{ replicaId: -1, topics }],
    CreatePartitions: [{ topics: TOPICS.map(topic), timeoutMs: TIMEOUT_MS, validateOnly: true }],
    DescribeTopicPartitions: [{ topics: [] }, { topics: named([...TOPICS, ABSENT]) }],
  };
}

function groupRequests(topics: readonly Body[]): Requests {
  return {
    OffsetCommit: [{ groupId: "g", topics }, { groupId: "other", topics }],
    OffsetFetch: [
      { groupId: "g", topics, groups: [{ groupId: "g", topics }, { groupId: "other" }] },
      { groupId: "other", topics: null, groups: [{ groupId: "g", topics: null }] },
    ],
    FindCoordinator: [
      { key: "other", coordinatorKeys: ["other", "another"], keyType: 0 },
      { key: "y", coordinatorKeys: ["y"], keyType: 1 },
      { key: `g:${UNKNOWN_ID}:0`, coordinatorKeys: [`g:${UNKNOWN_ID}:0`], keyType: 2 },
    ],
    JoinGroup: [{ groupId: "other", protocolType: "consumer", protocols: named(["range"]) }],
    Heartbeat: [{ groupId: "other" }, { groupId: "g" }],
    LeaveGroup: [{ groupId: "other" }],
    SyncGroup: [{ groupId: "other", protocolType: "consumer", protocolName: "range" }],
    DescribeGroups: [{ groups: ["g", "other"], includeAuthorizedOperations: true }],
    ListGroups: [{}],
    StreamsGroupTopologyDescriptionUpdate: ["g", "other"].map((groupId) => ({
      groupId,
      memberId: "a",
    })),
    DeleteGroups: [{ groupsNames: ["other", "d"] }],
    OffsetDelete: [{ groupId: "g", topics }],
    ConsumerGroupHeartbeat: [{ groupId: "other" }],
    ConsumerGroupDescribe: [{ groupIds: ["other"] }],
    StreamsGroupHeartbeat: [{ groupId: "other" }],
    StreamsGroupDescribe: [{ groupIds: ["other"] }],
  };
}

/** The share group `SHARE_GROUP` has state for all of `TOPICS`, and no members. */
function shareRequests(all: readonly Body[]): Requests {
  const groupId = SHARE_GROUP;
  const topics = all.slice(0, TOPICS.length);
  const withPartitions = (list: readonly Body[], partitions: readonly unknown[]) =>
    list.map((topic) => ({ ...topic, partitions }));
  const acknowledgementBatches = [{ firstOffset: 1, lastOffset: 0, acknowledgeTypes: [1] }];
  const malformed = withPartitions(topics.slice(0, 1), [{ acknowledgementBatches }]);
  const state = [{ groupId: "none", topics: withPartitions(topics, [{ partition: 9 }]) }];
  const join = { groupId: "g", memberId: "m", subscribedTopicNames: ["seen"] };
  const session = { groupId, memberId: "m" };
  return {
    ShareGroupHeartbeat: [
      join,
      { ...join, subscribedTopicNames: ["seen", "hidden"] },
      { ...join, subscribedTopicNames: ["hidden"], memberId: "" },
      { ...join, groupId: "other", memberId: "" },
    ],
    ShareGroupDescribe: [{
      groupIds: [groupId, BUSY_SHARE_GROUP, "other"],
      includeAuthorizedOperations: true,
    }],
    ShareFetch: [
      { groupId: null, memberId: "" },
      { groupId: "other", memberId: "" },
      { ...session, maxRecords: 1, topics: withPartitions(topics, [{ partitionIndex: 9 }]) },
    ],
    ShareAcknowledge: [
      { groupId: "other", memberId: "" },
      { ...session, shareSessionEpoch: 1, topics: [...malformed, ...topics.slice(1)] },
    ],
    InitializeShareGroupState: state,
    ReadShareGroupState: state,
    WriteShareGroupState: state,
    DeleteShareGroupState: state,
    ReadShareGroupStateSummary: state,
    DescribeShareGroupOffsets: [
      { groups: [{ groupId, topics: null }, { groupId: "other", topics: null }] },
      { groups: [{ groupId, topics: withPartitions(all, [0]) }] },
    ],
    AlterShareGroupOffsets: [{ groupId, topics: all }, { groupId: "other", topics: all }],
    DeleteShareGroupOffsets: [
      { groupId, topics: [{ topicName: ABSENT }, { topicName: "s-absent" }] },
      { groupId: "d", topics: all },
    ],
  };
}

function transactionRequests(topics: readonly Body[]): Requests {
  return {
    InitProducerId: [{ transactionalId: "y", transactionTimeoutMs: 1_000 }],
    AddPartitionsToTxn: [
      { v3AndBelowTransactionalId: "y", v3AndBelowTopics: topics },
      { v3AndBelowTransactionalId: "x", v3AndBelowTopics: topics },
    ],
    AddOffsetsToTxn: [{ transactionalId: "y", groupId: "g" }, {
      transactionalId: "x",
      groupId: "other",
    }],
    EndTxn: [{ transactionalId: "y" }],
    WriteTxnMarkers: [{
      markers: [{ producerId: 1, topics: [{ name: "seen", partitionIndexes: [0] }] }],
    }],
    TxnOffsetCommit: [
      { transactionalId: "y", groupId: "g", topics },
      { transactionalId: "x", groupId: "other", topics },
    ],
    DescribeProducers: [{ topics: topics.slice(0, 1) }],
    DescribeTransactions: [{ transactionalIds: ["x", "y"] }],
    ListTransactions: [{}],
  };
}

function adminRequests(): Requests {
  return {
    DescribeAcls: [{
      resourceTypeFilter: 1,
      patternTypeFilter: 1,
      operation: 1,
      permissionType: 1,
    }],
    CreateAcls: [{
      creations: [{ resourceType: 2, resourcePatternType: 3, operation: 3, permissionType: 3 }],
    }],
    DeleteAcls: [{
      filters: [{ resourceTypeFilter: 1, patternTypeFilter: 1, operation: 1, permissionType: 1 }],
    }],
    DescribeConfigs: [{
      resources: resources([2, "hidden"], [2, "seen"], [2, ABSENT], [4, "1"], [8, "1"], [32, "g"]),
    }],
    AlterConfigs: [{ resources: resources([2, "hidden"], [4, "1"]), validateOnly: true }],
    IncrementalAlterConfigs: [{
      resources: resources([2, "hidden"], [2, "seen"], [2, ABSENT], [4, "1"], [8, "1"], [32, "g"]),
      validateOnly: true,
    }],
    AlterReplicaLogDirs: [{ dirs: [{ path: "/d", topics: [{ name: "seen", partitions: [0] }] }] }],
    DescribeLogDirs: [{ topics: null }],
    ElectLeaders: [{
      topicPartitions: [{ topic: "seen", partitions: [0] }],
      timeoutMs: TIMEOUT_MS,
    }],
    AlterPartitionReassignments: [{
      topics: [{ name: "seen", partitions: [{ partitionIndex: 0, replicas: null }] }],
    }],
    ListPartitionReassignments: [{ topics: null }],
    DescribeClientQuotas: [{ components: [] }],
    AlterClientQuotas: [{
      entries: [{ entity: [{ entityType: "user", entityName: "a" }], ops: [] }],
      validateOnly: true,
    }],
    DescribeUserScramCredentials: [{ users: named(["alice"]) }],
    AlterUserScramCredentials: [{ deletions: [{ name: "nobody", mechanism: 1 }] }],
    DescribeQuorum: [{
      topics: [{ topicName: "__cluster_metadata", partitions: [{ partitionIndex: 0 }] }],
    }],
    UpdateFeatures: [{ validateOnly: true }],
    DescribeCluster: [{ includeClusterAuthorizedOperations: true }],
    UnregisterBroker: [{ brokerId: 99 }],
    UnregisterController: [{ controllerId: 99 }],
    ListConfigResources: [{}],
  };
}
