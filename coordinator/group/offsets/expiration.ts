/**
 * Expires offsets `offsets.retention.minutes` after their group was last active (KIP-211), or at
 * the explicit time that an old client set. No group was active between a backup and its restore, so
 * retention starts again at the restore.
 */
import { RESTORE_GRACE_MS, restoreTimeOf } from "../../../cluster/image/restore_point.ts";
import { expiryTime } from "../../../lib/async/clock.ts";
import { invariant } from "../../../lib/invariant.ts";
import type { GroupRecord } from "../../../protocol/group_records/mod.ts";
import type { Group, OffsetExpiry } from "../group.ts";
import type { GroupEnvironment } from "../group_store.ts";
import { type CommittedOffset, NO_EXPIRY, offsetTombstone } from "./committed_offset.ts";
import type { MirrorRetention } from "./mirror_retention.ts";
import type { OffsetStore } from "./offset_store.ts";

/** The expiration result of one group. */
export interface GroupExpiration {
  readonly group: Group;
  /** Tombstones for the expired offsets. */
  readonly records: GroupRecord[];
  /** Whether the group has no members and no committed or pending offsets left. */
  readonly isDeletable: boolean;
}

/** Yields the expired offsets of each group. */
export function* expireOffsets(
  { context, settings, groups }: GroupEnvironment,
  store: OffsetStore,
  mirrorRetention: MirrorRetention,
): Generator<GroupExpiration, void> {
  const nowMs = expiryTime(context);
  const retentionMs = settings.offsetsRetentionMs;
  const isMirrored = mirrorRetention.startCheck(context.image, nowMs, retentionMs);
  const restoredMs = restoreTimeOf(context.image());
  const keepsRestored = nowMs - restoredMs < Math.max(retentionMs, RESTORE_GRACE_MS);
  const isExpired = ({ commitTimeMs, expireTimeMs }: CommittedOffset, expiry: OffsetExpiry) => {
    if (keepsRestored && commitTimeMs <= restoredMs) return false;
    return expireTimeMs === NO_EXPIRY
      ? nowMs - expiry.baseMs(commitTimeMs) >= retentionMs
      : nowMs >= expireTimeMs;
  };
  for (const group of groups.all) {
    // Share groups never expire.
    if (group.kind === "share") continue;
    const { groupId } = group;
    const records: GroupRecord[] = [];
    const expiry = group.offsetExpiry();
    let hasOffsets = store.pendingOf(groupId) !== undefined ||
      (expiry === null && store.hasGroup(groupId));
    if (expiry !== null) {
      for (const { topic, partition, offset } of store.groupOffsets(groupId)) {
        if (
          isExpired(offset, expiry) && !expiry.retains(topic) &&
          !store.hasPending(groupId, topic, partition) && !isMirrored(topic, offset)
        ) {
          records.push(offsetTombstone(groupId, topic, partition));
        } else {
          hasOffsets = true;
        }
      }
    }
    const isUntouched = records.length === 0 && store.hasGroup(groupId);
    invariant(hasOffsets || !isUntouched, "a group expires only with its offsets");
    yield { group, records, isDeletable: !hasOffsets && group.isEmpty };
  }
}
