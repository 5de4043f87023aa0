/**
 * The state machine of one `__consumer_offsets` partition: its groups and committed offsets.
 */
import type { ImageChanges } from "../../cluster/image/apply.ts";
import type { MetadataImage } from "../../cluster/image/metadata_image.ts";
import type { Steps } from "../../lib/async/steps.ts";
import { codeOf, ErrorCode, KafkaError } from "../../protocol/errors.ts";
import { type GroupRecord, groupRecords } from "../../protocol/group_records/mod.ts";
import type { DeleteGroupsResponse } from "../../protocol/messages/42_delete_groups.ts";
import type { CoordinatorResult, CoordinatorShard, ShardContext } from "../runtime/shard.ts";
import { estimatedBytes } from "../../lib/collections/estimated_bytes.ts";
import type { StateUsage } from "../runtime/state_budget.ts";
import { ClassicGroups } from "./classic/classic_groups.ts";
import { ConsumerGroups } from "./consumer/consumer_groups.ts";
import type { GroupFilter } from "./group_filter.ts";
import type { Group, ListedGroup } from "./group.ts";
import type { GroupSettings } from "./group_settings.ts";
import { type GroupEnvironment, GroupStore } from "./group_store.ts";
import { connectProtocols } from "./migration/migration.ts";
import type { DeletedTopic } from "./offsets/deletion.ts";
import { OffsetManager } from "./offsets/offset_manager.ts";
import { ShareGroups } from "./share/share_groups.ts";
import { StreamsGroups } from "./streams/streams_groups.ts";
import type { OffsetRecord } from "./offsets/committed_offset.ts";
import { ClassicGroup } from "./classic/classic_group.ts";
import { ConsumerGroup } from "./consumer/consumer_group.ts";
import { allRecords } from "./consumer/records.ts";

/** The objects, map entries and timers behind one record. */
const RECORD_BYTES = 256;

const isOffset = (record: GroupRecord): record is OffsetRecord =>
  record.type === "OffsetCommit" || record.type === "LegacyOffsetCommit";

const idOf = ({ type, key }: GroupRecord) => type + JSON.stringify(key, Object.keys(key).sort());

const bytesOf = ({ key, value }: GroupRecord) =>
  value === null ? 0 : RECORD_BYTES + estimatedBytes(key) + estimatedBytes(value);

const EXPIRATION_TIMER = "expire offsets";
const DELETED_TOPICS_TIMER = "delete offsets of deleted topics";

const EMPTY_RESULT: CoordinatorResult<GroupRecord> = { records: [], response: undefined };

type DeletedGroup = NonNullable<DeleteGroupsResponse["results"]>[number];

export class GroupShard implements CoordinatorShard<GroupRecord> {
  readonly groups = new GroupStore();
  readonly classic: ClassicGroups;
  readonly consumer: ConsumerGroups;
  readonly share: ShareGroups;
  readonly streams: StreamsGroups;
  readonly offsets: OffsetManager;
  readonly usage: GroupUsage;
  /** The end of the last record in the log that is not a committed offset. */
  membershipEndOffset = 0;
  /**
   * Deleted topics whose offsets still need tombstones. Only commits before `endOffset` in the log
   * are deleted.
   */
  private removals: {
    readonly topics: ImageChanges["removedTopics"];
    readonly endOffset: number;
  }[] = [];

  constructor(
    private readonly context: ShardContext<GroupRecord>,
    private readonly settings: GroupSettings,
    onShareRebalance: () => void = () => {},
    onStreamsRebalance: () => void = () => {},
  ) {
    const environment: GroupEnvironment = { context, settings, groups: this.groups };
    this.classic = new ClassicGroups(environment);
    this.consumer = new ConsumerGroups(environment);
    this.share = new ShareGroups(environment, this.consumer.hasher, onShareRebalance);
    this.streams = new StreamsGroups(environment, this.consumer.hasher, onStreamsRebalance);
    connectProtocols(environment, this.classic, this.consumer);
    this.offsets = new OffsetManager(environment, {
      createGroup: (groupId) => this.classic.getOrCreate(groupId),
      onCommitted: (group, memberId) => this.classic.onOffsetCommitted(group, memberId),
    });
    this.usage = new GroupUsage(this.groups, this.offsets);
  }

  get partition(): number {
    return this.context.partition;
  }

  replay(record: GroupRecord, offset: number, producerId: number): void {
    this.usage.replay(record);
    if (isOffset(record)) return this.offsets.replay(record, offset, producerId);
    this.membershipEndOffset = offset + 1;
    switch (record.type) {
      case "GroupMetadata":
        return this.classic.replay(record);
      case "ConsumerGroupMetadata":
      case "ConsumerGroupPartitionMetadata":
      case "ConsumerGroupMemberMetadata":
      case "ConsumerGroupTargetAssignmentMetadata":
      case "ConsumerGroupTargetAssignmentMember":
      case "ConsumerGroupCurrentMemberAssignment":
      case "ConsumerGroupRegularExpression":
        return this.consumer.replay(record);
      case "ShareGroupMetadata":
      case "ShareGroupMemberMetadata":
      case "ShareGroupTargetAssignmentMetadata":
      case "ShareGroupTargetAssignmentMember":
      case "ShareGroupCurrentMemberAssignment":
      case "ShareGroupStatePartitionMetadata":
        return this.share.replay(record);
      default:
        return this.streams.replay(record);
    }
  }

  replayEndTransaction(producerId: number, committed: boolean): void {
    this.offsets.replayEndTransaction(producerId, committed);
  }

  onLoaded(): void {
    const { context, settings, groups } = this;
    repairReplacedGroups({ context, settings, groups });
    this.classic.onLoaded();
    this.consumer.onLoaded();
    this.share.onLoaded();
    this.streams.onLoaded();
    this.scheduleExpiration();
  }

  onUnloaded(error: KafkaError): void {
    this.classic.onUnloaded(error);
    this.consumer.onUnloaded(error);
  }

  onIsolated(error: KafkaError): void {
    this.classic.onIsolated(error);
  }

  onImage(image: MetadataImage, changes: ImageChanges): void {
    this.consumer.onImage(image, changes);
    this.share.onImage(image, changes);
    this.streams.onImage(image, changes);
    if (changes.removedTopics.size === 0) return;
    this.removals.push({ topics: changes.removedTopics, endOffset: this.offsets.endOffset });
    this.context.timers.scheduleIfAbsent(DELETED_TOPICS_TIMER, 0, () => {
      this.context.writeInBackground(this.offsets.deleteOffsetsOfTopics(this.drainRemovedTopics()));
      return EMPTY_RESULT;
    });
  }

  /**
   * Iterates lazily, because there may be thousands of topics and all shards are notified in the
   * same event loop iteration.
   */
  private *drainRemovedTopics(): Generator<DeletedTopic, void> {
    for (const { topics, endOffset } of this.removals.splice(0)) {
      for (const [id, { name }] of topics) yield { id, name, endOffset };
    }
  }

  private scheduleExpiration(): void {
    const { timers } = this.context;
    timers.schedule(EXPIRATION_TIMER, this.settings.offsetsRetentionCheckIntervalMs, () => {
      this.scheduleExpiration();
      this.context.writeInBackground(this.expire());
      return EMPTY_RESULT;
    });
  }

  /** Deletes expired offsets, and empty groups that have no offsets left. */
  private *expire(): Generator<GroupRecord[], void> {
    for (const { group, records, isDeletable } of this.offsets.expire()) {
      if (isDeletable) records.push(...this.deleteGroup(group));
      yield records;
    }
  }

  private deleteGroup(group: Group): GroupRecord[] {
    group.cancelTimers(this.context.timers);
    return group.tombstones();
  }

  /** Handles ListGroups (16). An empty state or type filter matches all groups. */
  *list({ states, kinds }: GroupFilter): Steps<ListedGroup[]> {
    const found: ListedGroup[] = [];
    for (const group of this.groups.all) {
      yield;
      if (states.size > 0 && !states.has(group.stateName.toLowerCase())) continue;
      if (kinds.size > 0 && !kinds.has(group.kind)) continue;
      found.push(group.asListed());
    }
    return found;
  }

  /**
   * Handles DeleteGroups (42): deletes empty groups and their offsets. A crash partway through
   * leaves the group with some of its offsets, and the deletion can be retried. A share group's state
   * must be deleted first; see `ShareStateOperations.deleteGroup`.
   */
  delete(groupIds: readonly string[]): CoordinatorResult<GroupRecord, DeletedGroup[]> {
    const records: GroupRecord[] = [];
    const response = groupIds.map((groupId): DeletedGroup => {
      try {
        const group = this.groups.require(groupId);
        group.checkDelete();
        this.offsets.requireDeletable(groupId);
        // Do not spread: a large group has more records than a call can take arguments.
        for (const record of this.offsets.deleteAll(groupId)) records.push(record);
        records.push(...this.deleteGroup(group));
        return { groupId, errorCode: ErrorCode.NONE };
      } catch (error) {
        if (!(error instanceof KafkaError)) throw error;
        const remedy = error.errorName === "POLICY_VIOLATION" && { errorMessage: error.message };
        return { groupId, errorCode: codeOf(error), ...remedy };
      }
    });
    return { records, response, nonAtomic: true };
  }
}

/** Estimates the size of a shard's groups from their latest records, whatever the record type. */
class GroupUsage implements StateUsage<GroupRecord> {
  /** Offsets are too numerous for this map, so their store tracks their size. */
  private readonly sizes = new Map<string, number>();
  private recordBytes = 0;

  constructor(private readonly groups: GroupStore, private readonly offsets: OffsetManager) {}

  get bytes(): number {
    return this.recordBytes + this.groups.bytes + this.offsets.bytes;
  }

  replay(record: GroupRecord): void {
    if (isOffset(record)) return;
    const id = idOf(record);
    const bytes = bytesOf(record);
    this.recordBytes += bytes - (this.sizes.get(id) ?? 0);
    if (bytes === 0) this.sizes.delete(id);
    else this.sizes.set(id, bytes);
  }

  growthOf(record: GroupRecord): number {
    if (isOffset(record)) return this.offsets.growthOf(record);
    return bytesOf(record) - (this.sizes.get(idOf(record)) ?? 0);
  }

  createsId({ key, value }: GroupRecord): boolean {
    return value !== null &&
      this.groups.find("group" in key ? key.group : key.groupId) === undefined;
  }
}

/**
 * Repairs a log in which a group took the ID of a group of another type without its tombstones. Releases
 * that skipped share and streams records wrote such logs. Kafka fails to load a partition if it meets a
 * record, even a tombstone, while the ID belongs to another group type. So the missing tombstones must
 * be at a position at which the ID is free, both before and after compaction. For Kafka, a GroupMetadata
 * tombstone frees the ID of any group. Call this once the log is replayed.
 */
function repairReplacedGroups(environment: GroupEnvironment): void {
  const { groups, context } = environment;
  for (const groupId of groups.replacedIds) {
    context.logger.warn("group ID was reused by another group type; the later group is kept", {
      groupId,
    });
    const group = groups.find(groupId);
    // A classic group's next record would supersede the tombstone that frees the ID.
    if (group instanceof ClassicGroup) group.inheritedTombstones = groups.replacedOf(groupId);
    else context.timers.schedule(`repair ${groupId}`, 0, () => repair(environment, groupId));
  }
}

function repair({ groups }: GroupEnvironment, groupId: string): CoordinatorResult<GroupRecord> {
  const group = groups.find(groupId);
  // Other groups are skipped. The first load after its deletion repairs the log.
  if (group !== undefined && !(group instanceof ConsumerGroup)) {
    return { records: [], response: undefined };
  }
  const records = [
    groupRecords.tombstone("GroupMetadata", { group: groupId }),
    ...groups.replacedOf(groupId),
    ...group === undefined ? [] : [...group.tombstones(), ...allRecords(group)],
  ];
  return { records, response: undefined };
}
