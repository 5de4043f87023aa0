/** Finds the share groups of a shard, and chooses the first epoch of new ones. */
import { KafkaError } from "../../../protocol/errors.ts";
import type { GroupStore } from "../group_store.ts";
import { ShareGroup } from "./share_group.ts";

/** The number of deleted groups per shard whose last epoch is retained. */
const DELETED_GROUPS_MAX = 1000;

export class GroupLookup {
  /**
   * The last epochs of deleted groups, oldest first. A partition leader may still have a deleted
   * group's state loaded, and only a higher state epoch fences it. A load finds these epochs in the
   * log until it is compacted.
   */
  private readonly lastEpochs = new Map<string, number>();

  constructor(private readonly groups: GroupStore) {}

  /** Throws GROUP_ID_NOT_FOUND, with the message `missing` if no group has this ID. */
  require(groupId: string, missing = `Group ${groupId} not found.`): ShareGroup {
    const group = this.groups.find(groupId);
    if (group instanceof ShareGroup) return group;
    const message = group === undefined ? missing : `Group ${groupId} is not a share group.`;
    throw new KafkaError("GROUP_ID_NOT_FOUND", message);
  }

  /**
   * Returns the group, or a new one that is stored when its first record is replayed. Throws
   * GROUP_ID_NOT_FOUND if a group of another type has this ID, even an empty one.
   */
  findOrNew(groupId: string): ShareGroup {
    if (this.groups.find(groupId) !== undefined) return this.require(groupId);
    const group = new ShareGroup(groupId);
    const lastEpoch = this.lastEpochs.get(groupId);
    if (lastEpoch !== undefined) group.groupEpoch = group.lastStateEpoch = lastEpoch;
    return group;
  }

  /** Applies the tombstone of a group. */
  remove({ groupId, groupEpoch }: ShareGroup): void {
    const { lastEpochs } = this;
    this.groups.remove(groupId);
    lastEpochs.delete(groupId);
    lastEpochs.set(groupId, groupEpoch);
    if (lastEpochs.size > DELETED_GROUPS_MAX) lastEpochs.delete(lastEpochs.keys().next().value!);
  }
}
