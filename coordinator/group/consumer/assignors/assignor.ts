/**
 * The interface of server-side assignors (KIP-848). Assignors are pure functions. Topic IDs are
 * UUIDs in Kafka's string format.
 *
 * Racks are omitted: the KIP exposes them to assignors, but no assignor in Kafka 4.3.1 uses them.
 */

/** The partitions of one member, keyed by topic ID. */
export type MemberAssignment = ReadonlyMap<string, ReadonlySet<number>>;

export interface MemberSpec {
  /** Null for dynamic members. */
  readonly instanceId: string | null;
  /** Includes only topics that exist. */
  readonly subscribedTopicIds: ReadonlySet<string>;
  /**
   * The current target assignment. A rejoining static member inherits that of its previous member
   * ID.
   */
  readonly assigned: MemberAssignment;
}

export interface TopicDescriber {
  /** Returns -1 if the topic does not exist. */
  partitionCount(topicId: string): number;
}

export interface AssignmentSpec {
  /** Keyed by member ID. */
  readonly members: ReadonlyMap<string, MemberSpec>;
  readonly topics: TopicDescriber;
  /** Homogeneous if all members subscribe to the same topics. */
  readonly subscription: "homogeneous" | "heterogeneous";
}

/**
 * The new target assignment of every member, keyed by member ID. A member's assignment may be
 * empty.
 */
export type GroupAssignment = ReadonlyMap<string, MemberAssignment>;

export interface Assignor {
  /** The name that members set in `group.remote.assignor`. */
  readonly name: string;
  /** Throws `PartitionAssignorError` if no assignment can be computed. */
  assign(spec: AssignmentSpec): GroupAssignment;
}

export class PartitionAssignorError extends Error {
  override readonly name = "PartitionAssignorError";
}

/**
 * Returns a subscribed topic's partition count. Throws `PartitionAssignorError` if it does not
 * exist.
 */
export function partitionCountOf(topics: TopicDescriber, topicId: string): number {
  const count = topics.partitionCount(topicId);
  if (count === -1) {
    throw new PartitionAssignorError(`Member is subscribed to a non-existent topic ${topicId}`);
  }
  return count;
}
