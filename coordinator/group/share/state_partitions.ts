/**
 * Tracks which partitions of a share group have state in the share coordinator
 * (ShareGroupStatePartitionMetadata, record 15).
 */
import {
  type GroupRecord,
  type GroupRecordOf,
  groupRecords,
} from "../../../protocol/group_records/mod.ts";

export interface TopicEntry {
  readonly name: string;
  readonly partitions: ReadonlySet<number>;
}

/** Keyed by topic ID. */
export type TopicEntries = ReadonlyMap<string, TopicEntry>;

export interface StatePartitions {
  /** Recorded before the share coordinator is called, so that a deletion finds all state. */
  readonly initializing: TopicEntries;
  /** Only these partitions are assigned to members. */
  readonly initialized: TopicEntries;
  /** The names of the topics whose state is being deleted, by topic ID. */
  readonly deleting: ReadonlyMap<string, string>;
}

export const NO_STATE_PARTITIONS: StatePartitions = {
  initializing: new Map(),
  initialized: new Map(),
  deleting: new Map(),
};

type RecordValue = NonNullable<GroupRecordOf<"ShareGroupStatePartitionMetadata">["value"]>;
type ListedTopics = RecordValue["initializedTopics"];

function entriesOf(topics: ListedTopics): TopicEntries {
  return new Map(topics.map(({ topicId, topicName, partitions }) => [
    topicId,
    { name: topicName, partitions: new Set(partitions) },
  ]));
}

function listEntries(entries: TopicEntries): ListedTopics {
  return Array.from(entries, ([topicId, { name, partitions }]) => ({
    topicId,
    topicName: name,
    partitions: [...partitions],
  }));
}

export function statePartitionsFromRecord(value: RecordValue): StatePartitions {
  return {
    initializing: entriesOf(value.initializingTopics),
    initialized: entriesOf(value.initializedTopics),
    deleting: new Map(value.deletingTopics.map(({ topicId, topicName }) => [topicId, topicName])),
  };
}

export function statePartitionsRecord(groupId: string, state: StatePartitions): GroupRecord {
  return groupRecords.record("ShareGroupStatePartitionMetadata", { groupId }, {
    initializingTopics: listEntries(state.initializing),
    initializedTopics: listEntries(state.initialized),
    deletingTopics: Array.from(state.deleting, ([topicId, topicName]) => ({ topicId, topicName })),
  });
}
