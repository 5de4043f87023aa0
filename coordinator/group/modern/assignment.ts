/**
 * Current and target assignments, keyed by topic ID, and conversions to and from their record and
 * wire formats.
 */
import type { MetadataImage } from "../../../cluster/image/metadata_image.ts";

/** Maps each partition of a topic to the member epoch in which it was assigned (KIP-1251). */
export type PartitionEpochs = ReadonlyMap<number, number>;

/** A member's current assignment. */
export type Assignment = ReadonlyMap<string, PartitionEpochs>;

/** A member's target assignment. */
export type Target = ReadonlyMap<string, ReadonlySet<number>>;

/** The partitions of a topic, as listed in requests, responses and records. */
export interface TopicPartitions {
  readonly topicId: string;
  readonly partitions: readonly number[];
}

interface TopicPartitionEpochs extends TopicPartitions {
  readonly assignmentEpochs: readonly number[] | null;
}

export const NO_ASSIGNMENT: Assignment = new Map();
export const NO_TARGET: Target = new Map();

const NO_EPOCHS: PartitionEpochs = new Map();
const NO_PARTITIONS: ReadonlySet<number> = new Set();

export function epochsOf(assignment: Assignment, topicId: string): PartitionEpochs {
  return assignment.get(topicId) ?? NO_EPOCHS;
}

export function targetOf(target: Target, topicId: string): ReadonlySet<number> {
  return target.get(topicId) ?? NO_PARTITIONS;
}

/** Whether both have the same partitions with the same assignment epochs. */
export function sameAssignment(a: Assignment, b: Assignment): boolean {
  if (a === b) return true;
  if (a.size !== b.size) return false;
  for (const [topicId, epochs] of a) {
    const other = b.get(topicId);
    if (other === undefined || other.size !== epochs.size) return false;
    for (const [partition, epoch] of epochs) if (other.get(partition) !== epoch) return false;
  }
  return true;
}

export function sameTarget(a: Target, b: Target): boolean {
  if (a === b) return true;
  if (a.size !== b.size) return false;
  for (const [topicId, partitions] of a) {
    const other = b.get(topicId);
    if (other === undefined || other.size !== partitions.size) return false;
    for (const partition of partitions) if (!other.has(partition)) return false;
  }
  return true;
}

const ascending = (a: number, b: number) => a - b;

/** Lists the partitions in ascending order, without their epochs. */
export function listPartitions(
  assignment: Assignment | Target,
): { topicId: string; partitions: number[] }[] {
  return [...assignment].map(([topicId, partitions]) => ({
    topicId,
    partitions: [...partitions.keys()].sort(ascending),
  }));
}

/** Like `listPartitions`, with topic names. Omits deleted topics, because their names are unknown. */
export function listNamedPartitions(
  assignment: Assignment | Target,
  { topicsById }: MetadataImage,
): { topicId: string; topicName: string; partitions: number[] }[] {
  return listPartitions(assignment).flatMap(({ topicId, partitions }) => {
    const topic = topicsById.get(topicId);
    return topic === undefined ? [] : [{ topicId, topicName: topic.name, partitions }];
  });
}

/** Converts to the format of the ConsumerGroupCurrentMemberAssignment record. */
export function listPartitionEpochs(
  assignment: Assignment,
): { topicId: string; partitions: number[]; assignmentEpochs: number[] }[] {
  return listPartitions(assignment).map(({ topicId, partitions }) => {
    const epochs = epochsOf(assignment, topicId);
    return {
      topicId,
      partitions,
      assignmentEpochs: partitions.map((partition) => epochs.get(partition)!),
    };
  });
}

/**
 * Converts from the record format. Records that predate KIP-1251 have no assignment epochs, so they
 * default to `memberEpoch`, or to 0 if that is a negative leave epoch.
 */
export function assignmentFromRecord(
  topics: readonly TopicPartitionEpochs[],
  memberEpoch: number,
): Assignment {
  const fallback = Math.max(memberEpoch, 0);
  return new Map(topics.map(({ topicId, partitions, assignmentEpochs }) => {
    const epochs = assignmentEpochs?.length === partitions.length ? assignmentEpochs : null;
    return [topicId, new Map(partitions.map((p, i) => [p, epochs?.[i] ?? fallback]))];
  }));
}

/** Returns the same partitions with every assignment epoch set to `epoch`. */
export function atEpoch(assignment: Assignment | Target, epoch: number): Assignment {
  return new Map([...assignment].map(([topicId, partitions]) => [
    topicId,
    new Map([...partitions.keys()].map((partition) => [partition, epoch])),
  ]));
}

export function targetFromRecord(topics: readonly TopicPartitions[]): Target {
  return new Map(topics.map(({ topicId, partitions }) => [topicId, new Set(partitions)]));
}

/**
 * Whether `owned` includes any partition of the assignment. Null means unknown and returns true.
 */
export function mayOwnAny(
  owned: readonly TopicPartitions[] | null,
  assignment: Assignment,
): boolean {
  if (owned === null) return true;
  return owned.some(({ topicId, partitions }) => {
    const epochs = epochsOf(assignment, topicId);
    return partitions.some((partition) => epochs.has(partition));
  });
}

/** Whether `owned` is known and is a subset of the assignment. */
export function ownsOnly(
  owned: readonly TopicPartitions[] | null,
  assignment: Assignment,
): boolean {
  if (owned === null) return false;
  return owned.every(({ topicId, partitions }) => {
    const epochs = assignment.get(topicId);
    return epochs !== undefined && partitions.every((partition) => epochs.has(partition));
  });
}

/** Splits an assignment by a predicate. */
export function splitAssignment(
  assignment: Assignment,
  isRetained: (topicId: string, partition: number) => boolean,
): { retained: Map<string, Map<number, number>>; dropped: Map<string, Map<number, number>> } {
  const retained = new Map<string, Map<number, number>>();
  const dropped = new Map<string, Map<number, number>>();
  for (const [topicId, epochs] of assignment) {
    for (const [partition, epoch] of epochs) {
      const side = isRetained(topicId, partition) ? retained : dropped;
      addPartition(side, topicId, partition, epoch);
    }
  }
  return { retained, dropped };
}

export function addPartition(
  assignment: Map<string, Map<number, number>>,
  topicId: string,
  partition: number,
  epoch: number,
): void {
  const epochs = assignment.get(topicId);
  if (epochs === undefined) assignment.set(topicId, new Map([[partition, epoch]]));
  else epochs.set(partition, epoch);
}

/** Whether `matches` holds for any partition that is in `after`, but not in `before`. */
export function gainsAny(
  before: Assignment,
  after: Assignment,
  matches: (topicId: string, partition: number) => boolean,
): boolean {
  for (const [topicId, epochs] of after) {
    const held = epochsOf(before, topicId);
    for (const partition of epochs.keys()) {
      if (!held.has(partition) && matches(topicId, partition)) return true;
    }
  }
  return false;
}
