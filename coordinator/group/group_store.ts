/** The groups of one shard, keyed by group ID. */
import { KafkaError } from "../../protocol/errors.ts";
import type { ShardContext } from "../runtime/shard.ts";
import type { GroupRecord } from "../../protocol/group_records/mod.ts";
import type { Group, GroupKind } from "./group.ts";
import type { GroupSettings } from "./group_settings.ts";

/** The constructor of a group type, which also identifies its instances. */
export type GroupClass<G extends Group> = new (groupId: string) => G;

/** The estimated size of an empty group. */
const GROUP_BYTES = 1024;

export class GroupStore {
  /** The groups that a mirror has copied, but that its last round did not find or select. */
  unfollowedCopies: ReadonlySet<string> = new Set();
  /** The estimated size of the groups, without their records and offsets. */
  bytes = 0;
  private readonly groups = new Map<string, Group>();
  /** Groups that lost their ID to another group type and still lack their tombstones. */
  private readonly replaced = new Map<string, Group[]>();

  get size(): number {
    return this.groups.size;
  }

  get all(): IterableIterator<Group> {
    return this.groups.values();
  }

  find(groupId: string): Group | undefined {
    return this.groups.get(groupId);
  }

  /** Returns the group, or throws GROUP_ID_NOT_FOUND. */
  require(groupId: string): Group {
    const group = this.groups.get(groupId);
    if (group === undefined) {
      throw new KafkaError("GROUP_ID_NOT_FOUND", `Group ${groupId} not found.`);
    }
    return group;
  }

  findOfType<G extends Group>(type: GroupClass<G>, groupId: string): G | undefined {
    const group = this.groups.get(groupId);
    return group instanceof type ? group : undefined;
  }

  *ofType<G extends Group>(type: GroupClass<G>): Generator<G, void> {
    for (const group of this.groups.values()) if (group instanceof type) yield group;
  }

  /**
   * Returns the group that a record of a consumer, share or streams group applies to. A value
   * creates the group if needed; a tombstone does not.
   */
  forReplay<G extends Group>(
    type: GroupClass<G>,
    { key: { groupId }, value }: { key: { groupId: string }; value: unknown },
  ): G | undefined {
    const found = this.findOfType(type, groupId);
    if (value === null) this.forgetReplaced(groupId, (group) => group instanceof type);
    if (found !== undefined || value === null) return found;
    const created = new type(groupId);
    this.set(created);
    return created;
  }

  /**
   * Stores a group. It replaces a group of another type, which happens only while the log is loaded
   * and no timers exist, or if that group is a classic one that only stores offsets. Commands write
   * the earlier group's tombstones first.
   */
  set(group: Group): void {
    const { groupId, kind } = group;
    this.forgetReplaced(groupId, (replaced) => replaced.kind === kind);
    const before = this.groups.get(groupId);
    if (before !== undefined && needsTombstones(before.kind, kind)) {
      this.replaced.set(groupId, [...this.replaced.get(groupId) ?? [], before]);
    }
    if (before !== undefined) this.count(before, -1);
    this.count(group, 1);
    this.groups.set(groupId, group);
  }

  remove(groupId: string): void {
    const group = this.groups.get(groupId);
    if (group !== undefined) this.count(group, -1);
    this.groups.delete(groupId);
  }

  private count({ groupId, memberUsage }: Group, sign: 1 | -1): void {
    this.bytes += sign * (GROUP_BYTES + groupId.length + (memberUsage?.bytes ?? 0));
    if (memberUsage !== undefined) memberUsage.total = sign > 0 ? this : null;
  }

  /** See `repairReplacedGroups`. */
  get replacedIds(): IterableIterator<string> {
    return this.replaced.keys();
  }

  /** Returns the missing tombstones of the groups that had this ID earlier. */
  replacedOf(groupId: string): GroupRecord[] {
    return this.replaced.get(groupId)?.flatMap((group) => group.tombstones()) ?? [];
  }

  private forgetReplaced(groupId: string, matches: (group: Group) => boolean): void {
    const remaining = this.replaced.get(groupId)?.filter((group) => !matches(group));
    if (remaining === undefined) return;
    if (remaining.length > 0) this.replaced.set(groupId, remaining);
    else this.replaced.delete(groupId);
  }
}

/** A classic group that is replaced without a tombstone never had a record. */
function needsTombstones(before: GroupKind, after: GroupKind): boolean {
  return before !== after && before !== "classic";
}

/** The dependencies shared by the components of a shard. */
export interface GroupEnvironment {
  readonly context: ShardContext<GroupRecord>;
  readonly settings: GroupSettings;
  readonly groups: GroupStore;
}
