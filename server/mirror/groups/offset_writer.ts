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
import {
  NO_EXPIRY,
  NO_LEADER_EPOCH,
  offsetRecord,
} from "../../../coordinator/group/offsets/committed_offset.ts";
import { isCopy } from "../../../coordinator/group/offsets/mirror_ownership.ts";
import { ShareGroup } from "../../../coordinator/group/share/share_group.ts";
import { chunks } from "../../../lib/collections/chunks.ts";
import { ZERO_UUID } from "../../../protocol/codec/uuid.ts";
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
  return !(group instanceof ShareGroup) || group.isUsed;
}

/** Returns the topics in which a group that has had no member here has copied offsets. */
export function copiedTopics({ offsets }: GroupShard, group: Group): Set<string> {
  const topics = new Set<string>();
  if (isUsedLocally(group, group instanceof ShareGroup)) return topics;
  if (group instanceof ShareGroup) {
    for (const { name } of group.statePartitions.initialized.values()) topics.add(name);
  }
  offsets.visitGroup(group.groupId, (topic, partition) => {
    if (isCopy(offsets.find(group.groupId, topic, partition)!)) topics.add(topic);
  });
  return topics;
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
          const stored = shard.offsets.find(groupId, topic, partition);
          // An offset can outlive an earlier topic with this name.
          const local = stored && [topicId, ZERO_UUID].includes(stored.topicId)
            ? stored
            : undefined;
          const isSame = local?.offset === offset;
          const isPending = shard.offsets.hasPending(groupId, topic, partition);
          if (isUsed || isPending || (local && !isCopy(local))) {
            const stale = this.skip(groupId);
            if (!isSame || isPending) stale.add(topic);
            continue;
          }
          if (isSame && local.metadata === metadata && local.origin) continue;
          if (stored && stored.recordOffset >= endOffset) continue;
          records.push(offsetRecord(groupId, topic, partition, {
            offset,
            leaderEpoch: NO_LEADER_EPOCH,
            metadata,
            commitTimeMs: clock.now(),
            expireTimeMs: NO_EXPIRY,
            topicId,
            origin: { isCopy: true, copiedOffset: offset },
          }));
        }
        return { records, response: undefined, nonAtomic: true };
      });
      if (chunk.length === OFFSETS_PER_STEP) await this.services.scheduler.yield();
    }
    await groups.read(groupId, (shard) => this.findUnmatchedCommits(shard, groupId, offsets));
  }

  /** A commit here also differs if the source's group consumes the topic, but has no offset for that partition. */
  private findUnmatchedCommits(
    { offsets }: GroupShard,
    groupId: string,
    source: readonly SourceOffset[],
  ): void {
    const partitions = new Map<string, Set<number>>();
    for (const { topic, partition } of source) {
      partitions.getOrInsertComputed(topic, () => new Set()).add(partition);
    }
    offsets.visitGroup(groupId, (topic, partition, offset) => {
      if (offset === 0 || partitions.get(topic)?.has(partition) !== false) return;
      const local = offsets.find(groupId, topic, partition)!;
      if (local.topicId === this.idOf(topic) && !isCopy(local)) this.skip(groupId).add(topic);
    });
  }

  hasOffsets(groupId: string, topics: ReadonlySet<string>): Promise<boolean> {
    return this.services.groups.read(groupId, ({ groups, offsets }) => {
      const group = groups.find(groupId);
      let isFound = group instanceof ShareGroup &&
        group.statePartitions.initialized.values().some(({ name }) => topics.has(name));
      offsets.visitGroup(groupId, (topic) => isFound ||= topics.has(topic));
      return isFound;
    });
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
