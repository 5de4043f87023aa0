/** The interface that all group types provide to offset management and the admin APIs. */
import type { GroupRecord } from "../../protocol/group_records/mod.ts";
import type { ListGroupsResponse } from "../../protocol/messages/16_list_groups.ts";
import type { CoordinatorTimers } from "../runtime/timers.ts";

/** The group types, as named in ListGroups (`Group.GroupType`). */
export type GroupKind = "classic" | ModernGroupKind;

/** The group types whose assignment the coordinator computes. See `modern/modern_group.ts`. */
export type ModernGroupKind = "consumer" | "share" | "streams";

export type ListedGroup = NonNullable<ListGroupsResponse["groups"]>[number];

/** The client that sent a request. */
export interface RequestOrigin {
  readonly clientId: string;
  /** The address in Java's format, such as `/127.0.0.1`. */
  readonly clientHost: string;
  /** The API version of the request. */
  readonly version: number;
  /** Absent if the client may describe all topics. */
  readonly topicAccess?: TopicAccess;
}

/** The topics that a client may describe. The same object is used until an ACL changes. */
export interface TopicAccess {
  mayDescribe(topic: string): boolean;
}

/**
 * Validates one partition of an offset commit that passed group-level validation. Throws
 * `KafkaError`.
 */
export type CommitPartitionCheck = (topic: string, topicId: string, partition: number) => void;

/** The fields of an offset commit that the group validates. */
export interface CommitOrigin {
  readonly memberId: string;
  readonly instanceId: string | null;
  /** The classic generation or the member epoch. Negative for commits by non-members. */
  readonly generationOrEpoch: number;
  readonly isTransactional: boolean;
  readonly version: number;
}

/** A group's offset expiration policy. A group whose offsets cannot expire has null instead. */
export interface OffsetExpiry {
  /**
   * Returns when retention starts for an offset committed at `commitTimeMs` (Unix time in
   * milliseconds).
   */
  readonly baseMs: (commitTimeMs: number) => number;
  /** Whether offsets of this topic are retained regardless of age. */
  readonly retains: (topic: string) => boolean;
}

/** The estimated size of members that may have no record yet. */
export interface MemberUsage {
  bytes: number;
  /** The total that includes `bytes`, while the group is stored. */
  total: { bytes: number } | null;
}

export interface Group {
  readonly memberUsage?: MemberUsage;
  readonly kind: GroupKind;
  readonly groupId: string;
  /** Kafka's name for the group's state, such as `Stable` or `PreparingRebalance`. */
  readonly stateName: string;
  readonly isEmpty: boolean;
  readonly memberCount: number;
  hasMember(memberId: string): boolean;
  asListed(): ListedGroup;
  /** Throws `KafkaError` if the committer is unknown, fenced or stale. */
  checkOffsetCommit(origin: CommitOrigin): CommitPartitionCheck;
  /** Validates the member of an OffsetFetch (KIP-848). Non-members pass null and -1. */
  checkOffsetFetch(memberId: string | null, memberEpoch: number): void;
  /** Throws NON_EMPTY_GROUP or GROUP_ID_NOT_FOUND if individual offsets cannot be deleted now. */
  checkOffsetDelete(): void;
  /** Throws NON_EMPTY_GROUP or GROUP_ID_NOT_FOUND if the group cannot be deleted now. */
  checkDelete(): void;
  isSubscribedTo(topic: string): boolean;
  offsetExpiry(): OffsetExpiry | null;
  /** Returns the tombstones that delete all of the group's state except its offsets. */
  tombstones(): GroupRecord[];
  cancelTimers(timers: CoordinatorTimers<GroupRecord>): void;
}
