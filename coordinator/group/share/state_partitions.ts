/**
 * Tracks which partitions of a share group have state in the share coordinator
 * (ShareGroupStatePartitionMetadata, record 15).
 */
import type { MetadataImage, TopicImage } from "../../../cluster/image/metadata_image.ts";
import {
  type GroupRecord,
  type GroupRecordOf,
  groupRecords,
} from "../../../protocol/group_records/mod.ts";
import type { Subscriptions } from "../modern/subscriptions.ts";
import type { AssignableTopic } from "./simple_assignor.ts";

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

export function union(a: TopicEntries, b: TopicEntries): TopicEntries {
  const entries = new Map(a);
  for (const [topicId, { name, partitions }] of b) {
    const all = a.get(topicId)?.partitions.union(partitions) ?? partitions;
    if (all.size > 0) entries.set(topicId, { name, partitions: all });
  }
  return entries;
}

export function subtract(a: TopicEntries, b: TopicEntries): TopicEntries {
  const entries = new Map<string, TopicEntry>();
  for (const [topicId, { name, partitions }] of a) {
    const rest = partitions.difference(b.get(topicId)?.partitions ?? new Set());
    if (rest.size > 0) entries.set(topicId, { name, partitions: rest });
  }
  return entries;
}

export function withoutTopics(
  state: StatePartitions,
  isRemoved: (topicId: string) => boolean,
): StatePartitions {
  const filter = <V>(topics: ReadonlyMap<string, V>) =>
    new Map(topics.entries().filter(([topicId]) => !isRemoved(topicId)));
  return {
    initializing: filter(state.initializing),
    initialized: filter(state.initialized),
    deleting: filter(state.deleting),
  };
}

/** Returns the names of the topics for which the share coordinator may have state, by ID. */
export function topicsWithState(state: StatePartitions): Map<string, string> {
  const names = new Map(state.deleting);
  for (const [id, { name }] of [...state.initialized, ...state.initializing]) names.set(id, name);
  return names;
}

/** Yields the subscribed topics that have partitions that are not initialized. */
export function* uninitializedTopics(
  { initialized }: StatePartitions,
  subscriptions: Subscriptions,
  image: MetadataImage,
): Generator<TopicImage, void> {
  for (const name of subscriptions.topicNames) {
    const topic = image.topicsByName.get(name);
    if (topic === undefined) continue;
    if ((initialized.get(topic.id)?.partitions.size ?? 0) < topic.partitions.length) yield topic;
  }
}

/** Returns the initialized partitions of the subscribed topics. */
export function assignableTopics(
  { initialized }: StatePartitions,
  subscriptions: Subscriptions,
  image: MetadataImage,
): AssignableTopic[] {
  return [...initialized]
    .filter(([id, { name }]) => subscriptions.hasTopic(name) && image.topicsById.has(id))
    .map(([id, entry]) => ({ id, ...entry }));
}
