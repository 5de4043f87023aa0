/**
 * Stores the offsets that one round has read. The source's response can be arbitrarily late, so every condition is
 * checked inside the shard's command.
 */
import type { Services } from "../../../broker/dispatch/services.ts";
import type { MetadataImage } from "../../../cluster/image/metadata_image.ts";
import { mirrorTopicOf } from "../../../cluster/image/mirror_topics.ts";
import { ClassicGroup } from "../../../coordinator/group/classic/classic_group.ts";
import type { Group } from "../../../coordinator/group/group.ts";
import type { GroupShard } from "../../../coordinator/group/group_shard.ts";
import { FIRST_EPOCH } from "../../../coordinator/group/modern/modern_group.ts";
import {
  NO_EXPIRY,
  NO_LEADER_EPOCH,
  offsetRecord,
} from "../../../coordinator/group/offsets/committed_offset.ts";
import { ShareGroup } from "../../../coordinator/group/share/share_group.ts";
import { chunks } from "../../../lib/collections/chunks.ts";
import { KafkaError } from "../../../protocol/errors.ts";
import type { GroupRecord } from "../../../protocol/group_records/mod.ts";
import type { SourceOffset } from "./source_groups.ts";

export const OFFSETS_PER_STEP = 1_000;

/**
 * Whether the group has had a member here, or has the other kind of offsets. A classic group's protocol type and a
 * share group's assignment epoch are stored, and outlive the members.
 */
function isUsedLocally(group: Group | undefined, isShare: boolean): boolean {
  if (group === undefined) return false;
  if (!isShare) return !(group instanceof ClassicGroup && group.isSimple);
  return !(group instanceof ShareGroup && group.isEmpty && group.assignmentEpoch <= FIRST_EPOCH);
}

export class OffsetWriter {
  /** The groups that were not copied, with the topics in which their offsets differ from the source's. */
  readonly skipped = new Map<string, Set<string>>();

  /** @param endOffsets The end of each shard's offset records when the round started. */
  constructor(
    private readonly services: Services,
    private readonly image: MetadataImage,
    private readonly endOffsets: ReadonlyMap<GroupShard, number>,
  ) {}

  async writeCommitted(groupId: string, offsets: readonly SourceOffset[]): Promise<void> {
    const { groups, clock } = this.services;
    for (const chunk of chunks(offsets, OFFSETS_PER_STEP)) {
      await groups.write(groupId, (shard) => {
        const endOffset = this.endOffsetOf(shard);
        const isUsed = isUsedLocally(shard.groups.find(groupId), false);
        if (isUsed) this.skip(groupId);
        const records: GroupRecord[] = [];
        for (const { topic, partition, offset, metadata } of chunk) {
          if (!this.isUnchanged(topic)) continue;
          const topicId = this.idOf(topic);
          const local = shard.offsets.find(groupId, topic, partition);
          const isSame = local?.offset === offset;
          if (isSame && local.metadata === metadata && local.topicId === topicId) continue;
          const isOvertaken = (local !== undefined && local.recordOffset >= endOffset) ||
            shard.offsets.hasPending(groupId, topic, partition);
          if (isUsed || isOvertaken) {
            if (!isSame) this.skip(groupId).add(topic);
            continue;
          }
          records.push(offsetRecord(groupId, topic, partition, {
            offset,
            leaderEpoch: NO_LEADER_EPOCH,
            metadata,
            commitTimeMs: clock.now(),
            expireTimeMs: NO_EXPIRY,
            topicId,
          }));
        }
        return { records, response: undefined, nonAtomic: true };
      });
      if (chunk.length === OFFSETS_PER_STEP) await this.services.scheduler.yield();
    }
  }

  async writeStartOffsets(groupId: string, offsets: readonly SourceOffset[]): Promise<void> {
    const { groups } = this.services;
    const changed = Map.groupBy(
      await this.changedStartOffsets(groupId, offsets),
      ({ topic }) => topic,
    );
    const isAllowed = (shard: GroupShard) => {
      this.endOffsetOf(shard);
      if (!changed.keys().every((topic) => this.isUnchanged(topic))) {
        throw new KafkaError(
          "FENCED_LEADER_EPOCH",
          "a topic's mirror state changed during the copy",
        );
      }
      if (groups.isShareProtocolEnabled && !isUsedLocally(shard.groups.find(groupId), true)) {
        return true;
      }
      this.skipped.set(groupId, new Set(changed.keys()));
      return false;
    };
    const topics = new Map(
      changed.entries().map(([name, all]) => [
        this.idOf(name),
        { name, offsets: new Map(all.map(({ partition, offset }) => [partition, offset])) },
      ]),
    );
    const [errors] = (await groups.share.alterOffsets(groupId, topics, isAllowed)).values();
    if (errors !== undefined) throw errors.values().next().value;
  }

  private async changedStartOffsets(
    groupId: string,
    offsets: readonly SourceOffset[],
  ): Promise<SourceOffset[]> {
    const { groups, sharePersister, scheduler } = this.services;
    const initialized = await groups.read(
      groupId,
      ({ share }) => share.initializedPartitions(groupId),
    );
    const changed: SourceOffset[] = [];
    for (const chunk of chunks(offsets, OFFSETS_PER_STEP)) {
      await Promise.all(chunk.map(async (each) => {
        const key = { groupId, topicId: this.idOf(each.topic), partition: each.partition };
        const isStored = initialized.get(key.topicId)?.partitions.has(key.partition) === true &&
          (await sharePersister.readSummary(key)).startOffset === each.offset;
        if (!isStored) changed.push(each);
      }));
      await scheduler.yield();
    }
    return changed;
  }

  /** Throws if the shard was reloaded, because another coordinator may have stored newer offsets in between. */
  private endOffsetOf(shard: GroupShard): number {
    const endOffset = this.endOffsets.get(shard);
    if (endOffset === undefined) throw new KafkaError("NOT_COORDINATOR");
    return endOffset;
  }

  private isUnchanged(topic: string): boolean {
    return mirrorTopicOf(this.services.image, topic)?.revision ===
      mirrorTopicOf(this.image, topic)?.revision;
  }

  private idOf(topic: string): string {
    return this.image.topicsByName.get(topic)!.id;
  }

  private skip(groupId: string): Set<string> {
    return this.skipped.getOrInsertComputed(groupId, () => new Set());
  }
}
