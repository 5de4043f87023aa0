/** Static membership (KIP-345) in consumer and streams groups. */
import { KafkaError } from "../../../protocol/errors.ts";
import { MemberEpoch, type ModernMember } from "./modern_group.ts";

/**
 * Returns the static member. Throws UNKNOWN_MEMBER_ID, or FENCED_INSTANCE_ID if its member ID
 * differs.
 */
export function requireStaticMember<M extends ModernMember>(
  group: { staticMember(instanceId: string): M | undefined },
  instanceId: string,
  memberId: string,
): M {
  const member = group.staticMember(instanceId);
  if (member === undefined) {
    throw new KafkaError("UNKNOWN_MEMBER_ID", `Instance id ${instanceId} is unknown.`);
  }
  if (member.memberId !== memberId) {
    throw new KafkaError(
      "FENCED_INSTANCE_ID",
      `Static member ${memberId} with instance id ${instanceId} was fenced by member ` +
        `${member.memberId}.`,
    );
  }
  return member;
}

/** Throws UNRELEASED_INSTANCE_ID unless the owner has left, so that `memberId` can replace it. */
export function requireReleased(owner: ModernMember, instanceId: string, memberId: string): void {
  if (owner.memberEpoch === MemberEpoch.LEAVE_STATIC) return;
  throw new KafkaError(
    "UNRELEASED_INSTANCE_ID",
    `Static member ${memberId} with instance id ${instanceId} cannot join the group ` +
      `because the instance id is owned by ${owner.memberId} member.`,
  );
}
