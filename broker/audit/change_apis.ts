/**
 * Classifies every API as audited or not, and defines how to pair the items of a request with their
 * results.
 */
import { ZERO_UUID } from "../../protocol/codec/uuid.ts";

/** A structure of a request or a response. */
export type Struct = Readonly<Record<string, unknown>>;

/** One thing that a request changes, and the name of the list that contains it. */
export type Item = readonly [list: string, item: Struct];

export interface ChangeApi {
  items(request: Struct, response: Struct): Iterable<Item>;
  results(response: Struct): Iterable<Struct>;
  /** The keys that pair an item with its result. Without it, they are paired by position. */
  keys?(itemOrResult: Struct): string[];
  /** If set, the request is not recorded when another node sends it. */
  readonly isRoutineBetweenNodes?: true;
}

/** The elements of a list, which may be null or absent. */
const listField = <T = Struct>(struct: Struct, name: string) =>
  (struct[name] ?? []) as readonly T[];

/** Items from the given lists of a request. A plain string becomes the item's name. */
const itemsFromLists = (...lists: string[]) =>
  function* (request: Struct): Iterable<Item> {
    for (const list of lists) {
      for (const each of listField<Struct | string>(request, list)) {
        yield [list, typeof each === "string" ? { name: each } : each];
      }
    }
  };

function* partitionsOf(topics: readonly Struct[]): Iterable<Struct> {
  for (const topic of topics) {
    const name = topic.name ?? topic.topic ?? topic.topicName;
    const list = ["partitionResult", "partitionIndexes"].find((key) => key in topic) ??
      "partitions";
    for (const each of listField<Struct | number>(topic, list)) {
      const partition = typeof each === "number" ? { partitionIndex: each } : each;
      yield { name, partitionIndex: (partition as Struct).partitionId, ...partition };
    }
  }
}

function* partitionItems(topics: readonly Struct[], shared: Struct = {}): Iterable<Item> {
  for (const partition of partitionsOf(topics)) yield ["topics", { ...partition, ...shared }];
}

const byPosition = (list: string, results: string): ChangeApi => ({
  items: itemsFromLists(list),
  results: (response) => listField(response, results),
});

const byName = (lists: string[], results: string): ChangeApi => ({
  items: itemsFromLists(...lists),
  results: (response) => listField(response, results),
  keys: ({ name, user, groupId, feature, topicId = ZERO_UUID }) => {
    const named = name ?? user ?? groupId ?? feature ?? null;
    return [...topicId === ZERO_UUID ? [] : [`id ${topicId}`], `name ${named}`];
  },
});

const byPartition = (results: string, items?: ChangeApi["items"]): ChangeApi => ({
  items: items ?? ((request) => partitionItems(listField(request, "topics"))),
  results: (response) => partitionsOf(listField(response, results)),
  keys: ({ name, partitionIndex }) => [`${partitionIndex} ${name}`],
});

const CONFIGS: ChangeApi = {
  ...byPosition("resources", "responses"),
  keys: ({ resourceType, resourceName }) => [`${resourceType} ${resourceName}`],
};

function* markerPartitions(struct: Struct): Iterable<Struct> {
  for (const { producerId, transactionResult, topics } of listField(struct, "markers")) {
    for (const partition of partitionsOf(topics as Struct[])) {
      yield { ...partition, producerId, transactionResult };
    }
  }
}

/** A request that is a single change. */
const SINGLE_CHANGE: ChangeApi | null = null;

/** An entity is valid with at most a user and a client id, so more parts need not be compared. */
const ENTITY_PARTS_MAX = 3;

export const CHANGE_APIS: Readonly<Record<string, ChangeApi | null>> = {
  CreateTopics: byName(["topics"], "topics"),
  DeleteTopics: byName(["topics", "topicNames"], "responses"),
  CreatePartitions: byName(["topics"], "results"),
  DeleteGroups: byName(["groupsNames"], "results"),
  AlterUserScramCredentials: byName(["deletions", "upsertions"], "results"),
  UpdateFeatures: byName(["featureUpdates"], "results"),
  DeleteRecords: byPartition("topics"),
  OffsetDelete: byPartition("topics"),
  AlterShareGroupOffsets: byPartition("responses"),
  DeleteShareGroupOffsets: {
    ...byPosition("topics", "responses"),
    keys: ({ topicName }) => [`${topicName}`],
  },
  AlterPartitionReassignments: byPartition("responses"),
  AlterReplicaLogDirs: byPartition("results", function* (request) {
    for (const dir of listField(request, "dirs")) {
      yield* partitionItems(listField(dir, "topics"), { path: dir.path });
    }
  }),
  // A request without partitions elects all of them, and only the response names them.
  ElectLeaders: byPartition("replicaElectionResults", (request, response) =>
    partitionItems(
      request.topicPartitions === null
        ? listField(response, "replicaElectionResults")
        : listField(request, "topicPartitions"),
    )),
  AlterConfigs: CONFIGS,
  IncrementalAlterConfigs: CONFIGS,
  CreateAcls: byPosition("creations", "results"),
  DeleteAcls: byPosition("filters", "filterResults"),
  AlterClientQuotas: {
    ...byPosition("entries", "entries"),
    keys: (entry) => [
      listField(entry, "entity").slice(0, ENTITY_PARTS_MAX)
        .map(({ entityType, entityName }) => JSON.stringify([entityType, entityName ?? null]))
        .sort().join(),
    ],
  },
  // Tools abort a hanging transaction with this request (KIP-664).
  WriteTxnMarkers: {
    isRoutineBetweenNodes: true,
    *items(request) {
      for (const partition of markerPartitions(request)) yield ["topics", partition];
    },
    results: markerPartitions,
    keys: ({ producerId, partitionIndex, name }) => [`${producerId} ${partitionIndex} ${name}`],
  },
  CreateDelegationToken: SINGLE_CHANGE,
  RenewDelegationToken: SINGLE_CHANGE,
  ExpireDelegationToken: SINGLE_CHANGE,
  UnregisterBroker: SINGLE_CHANGE,
  UnregisterController: SINGLE_CHANGE,
  AddRaftVoter: SINGLE_CHANGE,
  RemoveRaftVoter: SINGLE_CHANGE,
};

/** The APIs that are not audited as changes, by reason. Their authorization failures are still logged. */
export const UNAUDITED_APIS: Readonly<Record<string, string>> = {
  "reads only": `Fetch ListOffsets OffsetFetch FindCoordinator DescribeGroups ListGroups ApiVersions
    OffsetForLeaderEpoch DescribeAcls DescribeConfigs DescribeLogDirs DescribeDelegationToken
    ListPartitionReassignments DescribeClientQuotas DescribeUserScramCredentials DescribeQuorum
    DescribeCluster DescribeProducers DescribeTransactions ListTransactions ConsumerGroupDescribe
    ShareGroupDescribe DescribeShareGroupOffsets StreamsGroupDescribe
    ListConfigResources DescribeTopicPartitions GetTelemetrySubscriptions`,
  "routine traffic of producers and consumers": `Produce OffsetCommit JoinGroup Heartbeat LeaveGroup
    SyncGroup InitProducerId AddPartitionsToTxn AddOffsetsToTxn EndTxn TxnOffsetCommit
    ConsumerGroupHeartbeat ShareGroupHeartbeat PushTelemetry ShareFetch ShareAcknowledge`,
  "routine traffic between nodes": `Vote BeginQuorumEpoch EndQuorumEpoch AlterPartition
    FetchSnapshot BrokerRegistration BrokerHeartbeat AllocateProducerIds ControllerRegistration
    AssignReplicasToDirs UpdateRaftVoter InitializeShareGroupState ReadShareGroupState
    WriteShareGroupState DeleteShareGroupState ReadShareGroupStateSummary`,
  "audited as authentication": "SaslHandshake SaslAuthenticate",
  "it is always rejected": "StreamsGroupTopologyDescriptionUpdate",
  "the request that it causes or contains is audited": "Metadata Envelope StreamsGroupHeartbeat",
};
