/**
 * The commands before and after calls to the share coordinator. A `begin` command records the
 * intent, so that a retry on another coordinator finds all state that may exist. A `complete`
 * command records the result. `ShareStateOperations` runs them, one operation per group at a time.
 */
import { mirrorTopicOf } from "../../../cluster/image/mirror_topics.ts";
import { type GroupRecord, groupRecords } from "../../../protocol/group_records/mod.ts";
import type { CoordinatorResult } from "../../runtime/shard.ts";
import type { GroupEnvironment } from "../group_store.ts";
import { FIRST_EPOCH } from "../modern/modern_group.ts";
import { requireDeletable } from "../offsets/mirror_ownership.ts";
import type { GroupLookup } from "./group_lookup.ts";
import { epochRecord, ShareGroup } from "./share_group.ts";
import {
  NO_STATE_PARTITIONS,
  type StatePartitions,
  statePartitionsRecord,
  subtract,
  type TopicEntries,
  topicsWithState,
  uninitializedTopics,
  union,
  withoutTopics,
} from "./state_partitions.ts";

type Result<R = void> = CoordinatorResult<GroupRecord, R>;

export interface Initialization {
  readonly stateEpoch: number;
  readonly topics: TopicEntries;
  /** The partitions that the group had initialized before. */
  readonly initialized: TopicEntries;
}

export class StateChanges {
  constructor(private readonly env: GroupEnvironment, private readonly lookup: GroupLookup) {}

  /** Begins with the subscribed partitions that are not initialized. Responds null if none are. */
  beginInitialization(groupId: string): Result<Initialization | null> {
    const { groups, context } = this.env;
    const group = groups.findOfType(ShareGroup, groupId);
    if (group === undefined) return { records: [], response: null };
    const missing = uninitializedTopics(
      group.statePartitions,
      group.subscriptions,
      context.image(),
    );
    const all: TopicEntries = new Map(missing.map(({ id, name, partitions }) => [
      id,
      { name, partitions: new Set(partitions.keys()) },
    ]));
    if (all.size === 0) return { records: [], response: null };
    group.initializationStartMs = context.monotonic();
    return this.begin(group, subtract(all, group.statePartitions.initialized));
  }

  /**
   * Begins AlterShareGroupOffsets (91), which creates a missing group. Initialized partitions stay
   * so, because an interrupted request must not cause them to be reset. Throws GROUP_ID_NOT_FOUND or
   * NON_EMPTY_GROUP.
   */
  beginAlter(
    groupId: string,
    topics: TopicEntries,
    isCopy: boolean,
  ): Result<Initialization | null> {
    const group = this.lookup.findOrNew(groupId);
    group.checkDelete();
    if (topics.size === 0) return { records: [], response: null };
    const isMirrored = topics.values().some(({ name }) =>
      mirrorTopicOf(this.env.context.image(), name)
    );
    if (isCopy || group.isUsed || !isMirrored) return this.begin(group, topics);
    // An empty assignment above the first epoch marks the group as used, so the mirror no longer overwrites it.
    const { records, response } = this.begin(group, topics, FIRST_EPOCH + 1);
    const used = groupRecords.record("ShareGroupTargetAssignmentMetadata", { groupId }, {
      assignmentEpoch: response.stateEpoch,
    });
    return { records: [...records, used], response };
  }

  /** Begins again with initialized partitions whose state has been lost. They stay assigned. */
  beginRepair(groupId: string, topics: TopicEntries): Result<Initialization> {
    return this.begin(this.lookup.require(groupId), topics);
  }

  /** Ensures that the next initialization has a higher state epoch than this one. */
  skipStateEpoch(groupId: string, stateEpoch: number): void {
    const group = this.lookup.require(groupId);
    group.lastStateEpoch = Math.max(group.lastStateEpoch, stateEpoch);
  }

  /**
   * Each initialization gets a new state epoch. It fences leaders that have the old state loaded,
   * and a delayed request of an earlier attempt. Kafka uses the group epoch as the state epoch, so
   * the group epoch must not fall behind.
   */
  private begin(group: ShareGroup, topics: TopicEntries, epochMin = 0): Result<Initialization> {
    const { groupId, statePartitions: state } = group;
    const stateEpoch = Math.max(group.groupEpoch, group.lastStateEpoch + 1, epochMin);
    const records = [statePartitionsRecord(groupId, {
      initializing: union(state.initializing, topics),
      initialized: state.initialized,
      deleting: new Map([...state.deleting].filter(([topicId]) => !topics.has(topicId))),
    })];
    if (stateEpoch > group.groupEpoch) {
      records.unshift(epochRecord(groupId, stateEpoch, group.metadataHash));
    }
    return { records, response: { stateEpoch, topics, initialized: state.initialized } };
  }

  /** Partitions that failed stay initializing, because their state may have been stored. */
  completeInitialization(groupId: string, succeeded: TopicEntries): Result {
    const { initializing, initialized, deleting } = this.lookup.require(groupId).statePartitions;
    if (succeeded.size === 0) return { records: [], response: undefined };
    return this.store(groupId, {
      initializing: subtract(initializing, succeeded),
      initialized: union(initialized, succeeded),
      deleting,
    });
  }

  /** Stops heartbeats from requesting an initialization until the failed one may be retried. */
  delayInitialization(groupId: string): void {
    const group = this.lookup.require(groupId);
    const intervalMs = this.env.settings.shareInitializeRetryIntervalMs;
    group.initializeAfterMs = group.initializationStartMs + intervalMs;
  }

  /**
   * Begins deleting the state of these topics, or of all topics if `topicIds` is null. Responds with
   * the IDs of those that have state, or with null if the group never had any. Throws
   * GROUP_ID_NOT_FOUND or NON_EMPTY_GROUP.
   */
  beginDeletion(groupId: string, topicIds: ReadonlySet<string> | null): Result<string[] | null> {
    const group = this.lookup.require(groupId);
    group.checkDelete();
    const state = group.statePartitions;
    if (state === NO_STATE_PARTITIONS) return { records: [], response: null };
    const topics = new Map([...topicsWithState(state)].filter(([id]) => topicIds?.has(id) ?? true));
    if (topics.size === 0) return { records: [], response: [] };
    const deleted = topics.values().map((topic) => ({ topic }));
    if (!group.isUsed) requireDeletable(this.env, groupId, deleted);
    const { records } = this.store(groupId, {
      ...withoutTopics(state, (topicId) => topics.has(topicId)),
      deleting: new Map([...state.deleting, ...topics]),
    });
    return { records, response: [...topics.keys()] };
  }

  completeDeletion(groupId: string, topicIds: ReadonlySet<string>): Result {
    const { statePartitions } = this.lookup.require(groupId);
    if (topicIds.size === 0) return { records: [], response: undefined };
    return this.store(groupId, withoutTopics(statePartitions, (id) => topicIds.has(id)));
  }

  /** Yields a record for each group that lists a deleted topic. The share coordinator drops its state. */
  *removeDeletedTopics(): Generator<readonly GroupRecord[], void> {
    for (const { groupId, statePartitions } of this.env.groups.ofType(ShareGroup)) {
      const { topicsById } = this.env.context.image();
      const isStale = topicsWithState(statePartitions).keys().some((id) => !topicsById.has(id));
      yield isStale ? this.store(groupId, statePartitions).records : [];
    }
  }

  /** Omits deleted topics, which an operation that was in progress may bring back. */
  private store(groupId: string, state: StatePartitions): Result {
    const { topicsById } = this.env.context.image();
    const current = withoutTopics(state, (topicId) => !topicsById.has(topicId));
    return { records: [statePartitionsRecord(groupId, current)], response: undefined };
  }
}
