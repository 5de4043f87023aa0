/** Rebuilds classic groups from their records. */
import { ClassicGroup } from "./classic_group.ts";
import { ClassicMember } from "./classic_member.ts";
import type { GroupMetadataRecord } from "./group_record.ts";

type GroupMetadataValue = NonNullable<GroupMetadataRecord["value"]>;

/** The default for timestamps and timeouts that older record versions lack. */
const UNKNOWN = -1;

/** Restores a persisted group, which is either empty or stable with members and assignments. */
export function groupFromRecord(groupId: string, value: GroupMetadataValue): ClassicGroup {
  const { protocolType, protocol, leader, members, generation, currentStateTimestamp } = value;
  const hasMembers = members.length > 0;
  const chosen = protocol ?? "";
  const group = new ClassicGroup(groupId, {
    state: hasMembers ? "Stable" : "Empty",
    generation,
    protocolType: protocolType === "" ? null : protocolType,
    protocolName: hasMembers ? chosen : protocol,
    leaderId: members.some(({ memberId }) => memberId === leader) ? leader : null,
    stateSinceMs: currentStateTimestamp === UNKNOWN ? null : currentStateTimestamp,
  });
  for (const member of members) {
    const { sessionTimeout: sessionTimeoutMs, rebalanceTimeout, subscription } = member;
    const restored = new ClassicMember({
      memberId: member.memberId,
      instanceId: member.groupInstanceId,
      clientId: member.clientId,
      clientHost: member.clientHost,
      sessionTimeoutMs,
      rebalanceTimeoutMs: rebalanceTimeout === UNKNOWN ? sessionTimeoutMs : rebalanceTimeout,
      // Only the group's selected protocol is persisted for each member.
      protocols: [{ name: chosen, metadata: subscription }],
      assignment: member.assignment,
    });
    group.add(restored, protocolType);
  }
  group.refreshSubscription();
  return group;
}
