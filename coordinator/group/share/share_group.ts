/** A share group (KIP-932): its members, their assignments, and its initialized partitions. */
import type { MetadataImage } from "../../../cluster/image/metadata_image.ts";
import { KafkaError } from "../../../protocol/errors.ts";
import { type GroupRecord, groupRecords } from "../../../protocol/group_records/mod.ts";
import type { Target } from "../modern/assignment.ts";
import { FIRST_EPOCH, ModernGroup } from "../modern/modern_group.ts";
import { groupTombstones } from "../modern/records.ts";
import { Subscriptions } from "../modern/subscriptions.ts";
import type { ShareMember } from "./member.ts";
import { assignableTopics, NO_STATE_PARTITIONS, type StatePartitions } from "./state_partitions.ts";

export const SHARE_GROUP_STATES = ["Empty", "Stable"] as const;

/** How often the share coordinator is queried for the state of a group that has members. */
const STATE_CHECK_INTERVAL_MS = 60_000;

export function epochRecord(groupId: string, epoch: number, metadataHash: bigint): GroupRecord {
  return groupRecords.record("ShareGroupMetadata", { groupId }, { epoch, metadataHash });
}

export class ShareGroup extends ModernGroup<ShareMember, Target> {
  readonly kind = "share";
  readonly subscriptions = new Subscriptions();
  statePartitions: StatePartitions = NO_STATE_PARTITIONS;
  /** No share-partition of this group has a higher state epoch. */
  lastStateEpoch = 0;
  /** After a failed initialization, when to try again (monotonic time). Not persisted. */
  initializeAfterMs = 0;
  /** When the last initialization started (monotonic time). Not persisted. */
  initializationStartMs = 0;
  private stateCheckAtMs: number | null = null;
  /** What `hasUnassignedPartitions` last found to be fully assigned. */
  private verified: { state: StatePartitions; assignmentEpoch: number } | null = null;

  /**
   * Whether the target assignment lacks an initialized partition of a subscribed topic. Every
   * heartbeat calls this, so a negative result is cached.
   */
  hasUnassignedPartitions(image: MetadataImage): boolean {
    const { statePartitions: state, assignmentEpoch, verified } = this;
    if (verified?.state === state && verified.assignmentEpoch === assignmentEpoch) return false;
    const unassigned = new Map(
      assignableTopics(state, this.subscriptions, image)
        .map(({ id, partitions }) => [id, new Set(partitions)]),
    );
    for (const target of this.targets.values()) {
      for (const [topicId, partitions] of target) {
        for (const partition of partitions) unassigned.get(topicId)?.delete(partition);
      }
    }
    if (unassigned.values().some(({ size }) => size > 0)) return true;
    this.markAssigned(state, assignmentEpoch);
    return false;
  }

  /** Notes that the target assignment of this epoch has all partitions of `state`. */
  markAssigned(state: StatePartitions, assignmentEpoch: number): void {
    this.verified = { state, assignmentEpoch };
  }

  /** Returns true once per interval. The first interval starts with the first call. */
  takeStateCheck(nowMs: number): boolean {
    this.stateCheckAtMs ??= nowMs + STATE_CHECK_INTERVAL_MS;
    if (nowMs < this.stateCheckAtMs) return false;
    this.stateCheckAtMs = nowMs + STATE_CHECK_INTERVAL_MS;
    return true;
  }

  /** Whether a client has joined the group, or has reset its offsets in a mirror topic. */
  get isUsed(): boolean {
    return !this.isEmpty || this.assignmentEpoch > FIRST_EPOCH;
  }

  get stateName(): typeof SHARE_GROUP_STATES[number] {
    return this.isEmpty ? "Empty" : "Stable";
  }

  usesAnyTopic(names: ReadonlySet<string>): boolean {
    return this.subscriptions.hasAnyTopic(names);
  }

  protected onMemberChanged(before: ShareMember | null, after: ShareMember | null): void {
    this.subscriptions.replace(before, after);
  }

  checkOffsetCommit(): never {
    throw this.hasNoOffsets();
  }

  checkOffsetFetch(): never {
    throw this.hasNoOffsets();
  }

  checkOffsetDelete(): never {
    throw this.hasNoOffsets();
  }

  private hasNoOffsets(): KafkaError {
    return new KafkaError("GROUP_ID_NOT_FOUND", `Group ${this.groupId} is not a consumer group.`);
  }

  isSubscribedTo(topic: string): boolean {
    return this.subscriptions.hasTopic(topic);
  }

  offsetExpiry(): null {
    return null;
  }

  tombstones(): GroupRecord[] {
    const { groupId } = this;
    return groupTombstones(this, [...this.members.keys()], [
      groupRecords.tombstone("ShareGroupStatePartitionMetadata", { groupId }),
    ]);
  }
}
