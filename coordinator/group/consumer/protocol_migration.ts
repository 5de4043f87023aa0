/**
 * The hooks through which consumer groups convert a non-empty group to or from the classic
 * protocol.
 */
import type { GroupRecord } from "../../../protocol/group_records/mod.ts";
import type { Group } from "../group.ts";
import type { ConsumerGroup } from "./consumer_group.ts";
import type { ConsumerMember } from "./member.ts";

export interface ProtocolMigration {
  /**
   * Converts a non-empty classic group that a consumer is joining, and appends the records to
   * `records`. Throws GROUP_ID_NOT_FOUND if the group cannot be upgraded.
   */
  upgrade(group: Group, records: GroupRecord[]): ConsumerGroup;

  /**
   * Converts the group, minus `leaving`, to a classic group. Returns the records, or null if the
   * group is not downgraded. Throws GROUP_ID_NOT_FOUND if a subscription is malformed.
   */
  downgrade(group: ConsumerGroup, leaving: readonly ConsumerMember[]): GroupRecord[] | null;
}
