/** Validates offset commits and fetches for consumer groups (KIP-848, KIP-1251). */
import { type ErrorName, KafkaError } from "../../../protocol/errors.ts";
import type { CommitOrigin, CommitPartitionCheck } from "../group.ts";
import { epochsOf } from "../modern/assignment.ts";
import {
  ALLOW_ALL_PARTITIONS,
  MEMBER_EPOCH_VERSION,
  needsNoMember,
} from "../modern/offset_checks.ts";
import type { ConsumerGroup } from "./consumer_group.ts";
import type { ConsumerMember } from "./member.ts";

/** Classic members see the member epoch as their generation. */
function epochTerm(member: ConsumerMember): string {
  return member.classic === null ? "member epoch" : "generation id";
}

function epochError(member: ConsumerMember, detail: string): KafkaError {
  const name: ErrorName = member.classic === null ? "STALE_MEMBER_EPOCH" : "ILLEGAL_GENERATION";
  return new KafkaError(name, detail);
}

/**
 * Throws UNKNOWN_MEMBER_ID, STALE_MEMBER_EPOCH or ILLEGAL_GENERATION. Throws UNSUPPORTED_VERSION if
 * a consumer protocol member commits with a version that predates member epochs.
 */
export function checkCommit(group: ConsumerGroup, origin: CommitOrigin): CommitPartitionCheck {
  if (needsNoMember(group, origin)) return ALLOW_ALL_PARTITIONS;
  const { memberId, generationOrEpoch: epoch, isTransactional, version } = origin;
  const member = group.requireMember(memberId);
  if (!isTransactional && member.classic === null && version < MEMBER_EPOCH_VERSION) {
    throw new KafkaError(
      "UNSUPPORTED_VERSION",
      `OffsetCommit version ${MEMBER_EPOCH_VERSION} or above must be used by members using ` +
        "the consumer group protocol",
    );
  }
  if (epoch === member.memberEpoch) return ALLOW_ALL_PARTITIONS;
  if (epoch > member.memberEpoch) {
    throw epochError(
      member,
      `Received ${epochTerm(member)} ${epoch} is newer than current member epoch ` +
        `${member.memberEpoch}.`,
    );
  }
  return (topic, topicId, partition) => checkPartition(member, epoch, topic, topicId, partition);
}

/** An older epoch is valid for a partition that the member has owned since that epoch. */
function checkPartition(
  member: ConsumerMember,
  epoch: number,
  topic: string,
  topicId: string,
  partition: number,
): void {
  const assignmentEpoch = epochsOf(member.assigned, topicId).get(partition) ??
    epochsOf(member.pendingRevocation, topicId).get(partition);
  if (assignmentEpoch === undefined) {
    throw epochError(
      member,
      `Partition ${topic}-${partition} is not assigned or pending revocation for member.`,
    );
  }
  if (epoch < assignmentEpoch) {
    throw epochError(
      member,
      `Received ${epochTerm(member)} ${epoch} is older than assignment epoch ${assignmentEpoch} ` +
        `for partition ${topic}-${partition}.`,
    );
  }
}

/** Throws UNKNOWN_MEMBER_ID, STALE_MEMBER_EPOCH or ILLEGAL_GENERATION. */
export function checkFetch(
  group: ConsumerGroup,
  memberId: string | null,
  memberEpoch: number,
): void {
  if (memberId === null && memberEpoch < 0) return;
  const member = group.requireMember(memberId ?? "");
  if (memberEpoch !== member.memberEpoch) {
    throw epochError(
      member,
      `The received ${epochTerm(member)} ${memberEpoch} does not match the expected member epoch ` +
        `${member.memberEpoch}.`,
    );
  }
}
