/**
 * Manages the committed offsets of a shard: OffsetCommit (8), OffsetFetch (9), OffsetDelete (47),
 * cleanup after DeleteGroups (42) and topic deletion, and retention.
 *
 * Requests arrive with their topics already resolved (see `topics.ts`). Offsets from
 * TxnOffsetCommit (28) are pending until their transaction ends.
 */
import type { Steps } from "../../../lib/async/steps.ts";
import { KafkaError } from "../../../protocol/errors.ts";
import type { GroupRecord } from "../../../protocol/group_records/mod.ts";
import type {
  OffsetCommitRequest,
  OffsetCommitResponse,
} from "../../../protocol/messages/08_offset_commit.ts";
import type {
  TxnOffsetCommitRequest,
  TxnOffsetCommitResponse,
} from "../../../protocol/messages/28_txn_offset_commit.ts";
import type {
  OffsetDeleteRequest,
  OffsetDeleteResponse,
} from "../../../protocol/messages/47_offset_delete.ts";
import type { CoordinatorResult } from "../../runtime/shard.ts";
import { ClassicGroup } from "../classic/classic_group.ts";
import type { RequestOrigin } from "../group.ts";
import type { GroupEnvironment } from "../group_store.ts";
import { type FetchedGroup, fetchFailure, type RequestedGroup } from "./responses.ts";
import { commitOffsets, type OffsetHooks, type PreparedCommit } from "./commit.ts";
import type { CommittedOffset, OffsetRecord } from "./committed_offset.ts";
import {
  deleteAllOffsets,
  type DeletedTopic,
  deleteOffsets,
  deleteOffsetsOfTopics,
} from "./deletion.ts";
import { expireOffsets, type GroupExpiration } from "./expiration.ts";
import { fetchOffsets } from "./fetch.ts";
import { requireDeletable } from "./mirror_ownership.ts";
import { MirrorRetention } from "./mirror_retention.ts";
import { OffsetStore } from "./offset_store.ts";
import type { VisitOffset } from "./offset_table.ts";
import { commitTransactionalOffsets } from "./transactional_commit.ts";

export class OffsetManager {
  private readonly store = new OffsetStore();
  private readonly mirrorRetention = new MirrorRetention();

  constructor(
    private readonly environment: GroupEnvironment,
    private readonly hooks: OffsetHooks,
  ) {}

  /** The number of committed offsets in all groups. */
  get size(): number {
    return this.store.size;
  }

  /** See `OffsetStore.bytes`. */
  get bytes(): number {
    return this.store.bytes;
  }

  growthOf(record: OffsetRecord): number {
    return this.store.growthOf(record);
  }

  find(groupId: string, topic: string, partition: number): CommittedOffset | undefined {
    return this.store.find(groupId, topic, partition);
  }

  /** Whether an open transaction has an offset for the partition. */
  hasPending(groupId: string, topic: string, partition: number): boolean {
    return this.store.hasPending(groupId, topic, partition);
  }

  /** Calls `visit` for each committed offset of a group. */
  visitGroup(groupId: string, visit: VisitOffset): void {
    this.store.visitGroup(groupId, visit);
  }

  /** Returns the number of committed offsets in a group. */
  offsetCount(groupId: string): number {
    return [...this.store.groupOffsets(groupId)].length;
  }

  /** See `commitOffsets`. */
  commit(
    origin: RequestOrigin,
    request: OffsetCommitRequest,
    prepared?: PreparedCommit,
  ): CoordinatorResult<GroupRecord, OffsetCommitResponse> {
    return commitOffsets(this.environment, this.store, this.hooks, origin, request, prepared);
  }

  /**
   * See `commitTransactionalOffsets`. The records must be appended in the producer's transaction.
   */
  commitTransactional(
    origin: RequestOrigin,
    request: TxnOffsetCommitRequest,
  ): CoordinatorResult<GroupRecord, TxnOffsetCommitResponse> {
    return commitTransactionalOffsets(this.environment, this.store, origin, request);
  }

  /** See `fetchOffsets`. Validation errors are returned in the response instead of thrown. */
  *fetch(group: RequestedGroup, requireStable: boolean, version: number): Steps<FetchedGroup> {
    try {
      return yield* fetchOffsets(this.environment, this.store, group, requireStable);
    } catch (error) {
      if (!(error instanceof KafkaError)) throw error;
      return fetchFailure(group, error.code, version);
    }
  }

  /** See `deleteOffsets`. */
  deleteOffsets(
    request: OffsetDeleteRequest,
  ): CoordinatorResult<GroupRecord, OffsetDeleteResponse> {
    this.requireDeletable(request.groupId, request.topics);
    return deleteOffsets(this.environment.groups, this.store, request);
  }

  /** See `requireDeletable`. A group that has had members here no longer follows a mirror's source. */
  requireDeletable(groupId: string, topics?: OffsetDeleteRequest["topics"]): void {
    const group = this.environment.groups.find(groupId);
    if (!(group instanceof ClassicGroup && group.isSimple) || this.store.pendingOf(groupId)) return;
    const deleted = topics?.values().flatMap(({ name: topic, partitions }) =>
      partitions.map((each) => ({
        topic,
        offset: this.store.find(groupId, topic, each.partitionIndex),
      }))
    ).filter(({ offset }) => offset);
    requireDeletable(this.environment, groupId, deleted ?? this.store.groupOffsets(groupId));
  }

  /** Returns tombstones for all of a group's offsets, including pending ones. */
  deleteAll(groupId: string): GroupRecord[] {
    return deleteAllOffsets(this.store, groupId);
  }

  /** See `expireOffsets`. */
  expire(): Iterable<GroupExpiration> {
    return expireOffsets(this.environment, this.store, this.mirrorRetention);
  }

  /** The log offset after the last replayed offset record. */
  get endOffset(): number {
    return this.store.endOffset;
  }

  /** See `deleteOffsetsOfTopics`. */
  deleteOffsetsOfTopics(topics: Iterable<DeletedTopic>): Iterable<GroupRecord[]> {
    return deleteOffsetsOfTopics(this.store, topics);
  }

  replay(record: OffsetRecord, offset: number, producerId: number): void {
    const { key: { group }, value } = record;
    const kind = this.environment.groups.find(group)?.kind;
    if (value !== null && (kind === undefined || kind === "share")) this.hooks.createGroup(group);
    this.store.replay(record, offset, producerId);
  }

  replayEndTransaction(producerId: number, committed: boolean): void {
    this.store.replayEndTransaction(producerId, committed);
  }
}
