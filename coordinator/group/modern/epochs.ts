/** Advances the group epoch and the target assignment, and validates member epochs. */
import { invariant } from "../../../lib/invariant.ts";
import { KafkaError } from "../../../protocol/errors.ts";
import type { GroupRecord } from "../../../protocol/group_records/mod.ts";
import type { ModernGroupKind } from "../group.ts";
import type { ModernGroup, ModernMember } from "./modern_group.ts";
import { targetMetadataRecord } from "./records.ts";

export interface EpochUpdate {
  /** Bumps the epoch even if the metadata hash is unchanged. */
  readonly bump: boolean;
  readonly nowMs: number;
  /** Computes the metadata hash. It is called only if `bump` is set or a refresh is due. */
  readonly metadataHash: () => bigint;
  readonly epochRecord: (epoch: number, metadataHash: bigint) => GroupRecord;
}

/**
 * Bumps the group epoch if `bump` is set or the metadata of the group's topics has changed. Returns
 * the resulting epoch.
 */
export function updateGroupEpoch(
  group: ModernGroup,
  update: EpochUpdate,
  records: GroupRecord[],
): number {
  const { bump, nowMs } = update;
  if (!bump && !group.needsMetadataRefresh(nowMs)) return group.groupEpoch;
  const metadataHash = update.metadataHash();
  let { groupEpoch } = group;
  if (bump || metadataHash !== group.metadataHash) {
    groupEpoch++;
    records.push(update.epochRecord(groupEpoch, metadataHash));
  }
  group.markMetadataRefreshed(nowMs, groupEpoch);
  return groupEpoch;
}

/** How a group type compares and stores one member's target assignment. */
export interface TargetFormat<T> {
  readonly empty: T;
  readonly same: (a: T, b: T) => boolean;
  readonly record: (groupId: string, memberId: string, target: T) => GroupRecord;
}

/** An assignor's result. Members that are missing from `targets` get the empty target. */
export interface NewTargets<T> {
  readonly groupEpoch: number;
  readonly nowMs: number;
  readonly memberIds: Iterable<string>;
  readonly targets: ReadonlyMap<string, T>;
}

/** Returns the record of a member's new target, or null if that target is already stored. */
export function changedTargetRecord<T>(
  group: ModernGroup<ModernMember, T>,
  format: TargetFormat<T>,
  memberId: string,
  targets: ReadonlyMap<string, T>,
): GroupRecord | null {
  const before = group.targetOf(memberId);
  const target = targets.get(memberId) ?? format.empty;
  if (before !== undefined && format.same(before, target)) return null;
  return format.record(group.groupId, memberId, target);
}

/** Appends a record for each member whose target is new or changed, and one for the epoch. */
export function appendTargetRecords<T>(
  group: ModernGroup<ModernMember, T>,
  format: TargetFormat<T>,
  { groupEpoch, nowMs, memberIds, targets }: NewTargets<T>,
  records: GroupRecord[],
): void {
  const { assignmentEpoch } = group;
  invariant(
    groupEpoch > assignmentEpoch,
    "a new target has a new epoch",
    groupEpoch,
    assignmentEpoch,
  );
  for (const memberId of memberIds) {
    const record = changedTargetRecord(group, format, memberId, targets);
    if (record !== null) records.push(record);
  }
  records.push(targetMetadataRecord(group, groupEpoch, nowMs));
}

/**
 * Returns the records that follow the epoch bump when members are removed. An empty group has nothing
 * to assign, so its assignment epoch advances too, and its next member skips the assignment interval.
 */
export function emptyTargetRecords(group: ModernGroup, removedCount: number): GroupRecord[] {
  return removedCount < group.memberCount
    ? []
    : [targetMetadataRecord(group, group.groupEpoch + 1, 0)];
}

/**
 * Whether a heartbeat may carry this epoch. A member that sends its previous epoch may have missed
 * a response, which is accepted if `ownsOnlyAssigned` returns true.
 */
export function isValidMemberEpoch(
  { memberEpoch, previousMemberEpoch }: ModernMember,
  receivedEpoch: number,
  ownsOnlyAssigned: () => boolean,
): boolean {
  return receivedEpoch === memberEpoch ||
    (receivedEpoch < memberEpoch && receivedEpoch === previousMemberEpoch && ownsOnlyAssigned());
}

/** Builds FENCED_MEMBER_EPOCH with Kafka's message. `detail` continues its first sentence. */
export function fencedMemberEpoch(
  kind: ModernGroupKind,
  { memberEpoch }: ModernMember,
  receivedEpoch: number,
  detail = "",
): KafkaError {
  const relation = receivedEpoch > memberEpoch ? "greater" : "smaller";
  return new KafkaError(
    "FENCED_MEMBER_EPOCH",
    `The ${kind} group member has a ${relation} member epoch (${receivedEpoch}) than the one ` +
      `known by the group coordinator (${memberEpoch})${detail}. The member must abandon all its ` +
      "partitions and rejoin.",
  );
}
