/**
 * The state machine of one partition of `__consumer_offsets`: its groups, classic and new, and their
 * committed offsets.
 */
import type { ImageChanges } from "../../cluster/image/apply.ts";
import type { MetadataImage } from "../../cluster/image/metadata_image.ts";
import type { Steps } from "../../lib/async/pacer.ts";
import { codeOf, ErrorCode, KafkaError } from "../../protocol/errors.ts";
import type { GroupRecord } from "../../protocol/group_records/mod.ts";
import type { DeleteGroupsResponse } from "../../protocol/messages/42_delete_groups.ts";
import type { CoordinatorResult, CoordinatorShard, ShardContext } from "../runtime/shard.ts";
import { ClassicGroups } from "./classic/classic_groups.ts";
import { ConsumerGroups } from "./consumer/consumer_groups.ts";
import type { GroupFilter } from "./group_filter.ts";
import type { Group, ListedGroup } from "./group.ts";
import type { GroupSettings } from "./group_settings.ts";
import { type GroupEnvironment, GroupStore } from "./group_store.ts";
import { connectProtocols } from "./migration/migration.ts";
import type { DeletedTopic } from "./offsets/deletion.ts";
import { OffsetManager } from "./offsets/offset_manager.ts";

const EXPIRATION_TIMER = "expiration of offsets";
const DELETED_TOPICS_TIMER = "offsets of deleted topics";

const NOTHING: CoordinatorResult<GroupRecord> = { records: [], response: undefined };

type DeletedGroup = NonNullable<DeleteGroupsResponse["results"]>[number];

export class GroupShard implements CoordinatorShard<GroupRecord> {
  readonly groups = new GroupStore();
  readonly classic: ClassicGroups;
  readonly consumer: ConsumerGroups;
  readonly offsets: OffsetManager;
  /** Topics that are gone, whose offsets are to be deleted: those that stand before a place in the log. */
  private removals: {
    readonly topics: ImageChanges["removedTopics"];
    readonly endOffset: number;
  }[] = [];

  constructor(
    private readonly context: ShardContext<GroupRecord>,
    private readonly settings: GroupSettings,
  ) {
    const environment: GroupEnvironment = { context, settings, groups: this.groups };
    this.classic = new ClassicGroups(environment);
    this.consumer = new ConsumerGroups(environment);
    connectProtocols(environment, this.classic, this.consumer);
    this.offsets = new OffsetManager(environment, {
      createGroup: (groupId) => this.classic.getOrCreate(groupId),
      onCommitted: (group, memberId) => this.classic.onOffsetCommitted(group, memberId),
    });
  }

  replay(record: GroupRecord, offset: number, producerId: number): void {
    switch (record.type) {
      case "LegacyOffsetCommit":
      case "OffsetCommit":
        return this.offsets.replay(record, offset, producerId);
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
      default:
        // Share and streams groups are not built; what Kafka wrote of them stays in the log.
        return;
    }
  }

  replayEndTransaction(producerId: number, committed: boolean): void {
    this.offsets.replayEndTransaction(producerId, committed);
  }

  onLoaded(): void {
    this.classic.onLoaded();
    this.consumer.onLoaded();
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
    if (changes.removedTopics.size === 0) return;
    this.removals.push({ topics: changes.removedTopics, endOffset: this.offsets.endOffset });
    this.context.timers.scheduleIfAbsent(DELETED_TOPICS_TIMER, 0, () => {
      this.context.workOff(this.offsets.deleteOfTopics(this.takeRemoved()));
      return NOTHING;
    });
  }

  /** Listed as they are asked for: there may be thousands, and each shard hears of them in the same turn. */
  private *takeRemoved(): Generator<DeletedTopic, void> {
    for (const { topics, endOffset } of this.removals.splice(0)) {
      for (const [id, { name }] of topics) yield { id, name, endOffset };
    }
  }

  private scheduleExpiration(): void {
    const { timers } = this.context;
    timers.schedule(EXPIRATION_TIMER, this.settings.offsetsRetentionCheckIntervalMs, () => {
      this.scheduleExpiration();
      this.context.workOff(this.expire());
      return NOTHING;
    });
  }

  /** Takes back offsets that are kept long enough, and empty groups that have none left. */
  private *expire(): Generator<GroupRecord[], void> {
    for (const { group, records, isEmptied } of this.offsets.expire()) {
      if (isEmptied) records.push(...this.takeBack(group));
      yield records;
    }
  }

  private takeBack(group: Group): GroupRecord[] {
    group.cancelTimers(this.context.timers);
    return group.tombstones();
  }

  /** ListGroups (16): the groups in these states and of these kinds; none named means all. */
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
   * DeleteGroups (42): groups without members, with their offsets. After a crash in the middle some
   * offsets are left, and the group with them: it can be deleted again.
   */
  delete(groupIds: readonly string[]): CoordinatorResult<GroupRecord, DeletedGroup[]> {
    const records: GroupRecord[] = [];
    const response = groupIds.map((groupId): DeletedGroup => {
      try {
        const group = this.groups.require(groupId);
        group.checkDelete();
        // One by one: of a large group they are more than a call takes arguments.
        for (const record of this.offsets.deleteAll(groupId)) records.push(record);
        records.push(...this.takeBack(group));
        return { groupId, errorCode: ErrorCode.NONE };
      } catch (error) {
        if (!(error instanceof KafkaError)) throw error;
        return { groupId, errorCode: codeOf(error) };
      }
    });
    return { records, response, separable: true };
  }
}
