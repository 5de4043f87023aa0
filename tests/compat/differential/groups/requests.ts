/** Builders for version-dependent group requests and member metadata. */
import { encode } from "../../../../protocol/codec/codec.ts";
import { Writer } from "../../../../protocol/codec/writer.ts";
import { ConsumerProtocolAssignment } from "../../../../protocol/data/consumer_protocol_assignment.ts";
import { ConsumerProtocolSubscription } from "../../../../protocol/data/consumer_protocol_subscription.ts";
import type { OffsetCommitRequest } from "../../../../protocol/messages/08_offset_commit.ts";
import type { OffsetFetchRequest } from "../../../../protocol/messages/09_offset_fetch.ts";
import type { Draft, Fields, Message } from "../../../../protocol/schema/schema.ts";
import { UNKNOWN_ID } from "../target.ts";

/** Encodes a message with a version prefix, as the classic consumer protocol does. */
function versioned<F extends Fields>(
  message: Message<F>,
  version: number,
  body: Draft<Message<F>>,
): Uint8Array {
  const writer = new Writer(256);
  writer.int16(version);
  encode(message, version, body, writer);
  return writer.copy();
}

/** Encodes a subscription as JoinGroup metadata. */
export function subscription(
  topics: readonly string[],
  { version = 3, ...rest }: Omit<Draft<typeof ConsumerProtocolSubscription>, "topics"> & {
    version?: number;
  } = {},
): Uint8Array {
  return versioned(ConsumerProtocolSubscription, version, { topics, ...rest });
}

/** Encodes an assignment for SyncGroup. */
export function assignment(
  topic: string,
  partitions: readonly number[],
  userData: Uint8Array | null = null,
): Uint8Array {
  return versioned(ConsumerProtocolAssignment, 3, {
    assignedPartitions: [{ topic, partitions }],
    userData,
  });
}

/**
 * Returns the current epoch or generation, its neighbors and `others`, each with a name. The names
 * are relative because labels must not depend on responses.
 */
export function boundaryCases(
  current: number,
  ...others: readonly number[]
): [name: string, n: number][] {
  return [
    ["current", current],
    ["current - 1", current - 1],
    ["current + 1", current + 1],
    ...others.map((other): [string, number] => [String(other), other]),
  ];
}

export interface OffsetDraft {
  readonly partition: number;
  readonly offset?: number;
  readonly leaderEpoch?: number;
  readonly metadata?: string | null;
}

/** Topic ids by name. OffsetCommit and OffsetFetch use ids starting at version 10. */
export type TopicIds = ReadonlyMap<string, string>;

/** Returns a topic's name or id, depending on the version. Unknown names map to `UNKNOWN_ID`. */
function topicReference(version: number, name: string, ids: TopicIds) {
  return version < 10 ? { name } : { topicId: ids.get(name) ?? UNKNOWN_ID };
}

/** Builds the topics of an OffsetCommit request. */
export function commitTopics(
  version: number,
  ids: TopicIds,
  offsets: Record<string, readonly OffsetDraft[]>,
): NonNullable<Draft<typeof OffsetCommitRequest>["topics"]> {
  return Object.entries(offsets).map(([name, partitions]) => ({
    ...topicReference(version, name, ids),
    partitions: partitions.map(({ partition, offset = 1, leaderEpoch, metadata = "" }) => ({
      partitionIndex: partition,
      committedOffset: offset,
      committedMetadata: metadata,
      ...(leaderEpoch === undefined ? {} : { committedLeaderEpoch: leaderEpoch }),
    })),
  }));
}

export interface FetchDraft {
  readonly groupId: string;
  readonly memberId?: string | null;
  readonly memberEpoch?: number;
  /** Partitions by topic, or null for all of the group's offsets. */
  readonly topics: Record<string, readonly number[]> | null;
}

/** Builds an OffsetFetch request. Versions below 8 include only the first group. */
export function offsetFetchRequest(
  version: number,
  ids: TopicIds,
  groups: readonly FetchDraft[],
  requireStable?: boolean,
): Draft<typeof OffsetFetchRequest> {
  const stable = requireStable === undefined ? {} : { requireStable };
  const topicsOf = ({ topics }: FetchDraft) =>
    topics === null ? null : Object.entries(topics).map(([name, partitionIndexes]) => ({
      ...topicReference(version, name, ids),
      partitionIndexes,
    }));
  if (version < 8) {
    const topics = topicsOf(groups[0]) as { name: string; partitionIndexes: number[] }[] | null;
    return { groupId: groups[0].groupId, topics, ...stable };
  }
  return {
    groups: groups.map((group) => ({
      groupId: group.groupId,
      memberId: group.memberId,
      memberEpoch: group.memberEpoch,
      topics: topicsOf(group),
    })),
    ...stable,
  };
}
