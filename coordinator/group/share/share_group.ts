/** A share group (KIP-932): its members, their assignments, and its initialized partitions. */
import { KafkaError } from "../../../protocol/errors.ts";
import { type GroupRecord, groupRecords } from "../../../protocol/group_records/mod.ts";
import type { Target } from "../modern/assignment.ts";
import { ModernGroup } from "../modern/modern_group.ts";
import { groupTombstones } from "../modern/records.ts";
import { Subscriptions } from "../modern/subscriptions.ts";
import type { ShareMember } from "./member.ts";
import { NO_STATE_PARTITIONS, type StatePartitions } from "./state_partitions.ts";

export class ShareGroup extends ModernGroup<ShareMember, Target> {
  readonly kind = "share";
  readonly subscriptions = new Subscriptions();
  statePartitions: StatePartitions = NO_STATE_PARTITIONS;

  get stateName(): "Empty" | "Stable" {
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
