/** The parts of offset commit validation that consumer and streams groups have in common. */
import type { CommitOrigin, CommitPartitionCheck, Group } from "../group.ts";

/** The first OffsetCommit version that supports member epochs. */
export const MEMBER_EPOCH_VERSION = 9;

export const ALLOW_ALL_PARTITIONS: CommitPartitionCheck = () => {};

/**
 * Whether a commit is valid without a member: the group is empty, or the commit is from a producer
 * that predates KIP-447 and sends no member information.
 */
export function needsNoMember(group: Group, origin: CommitOrigin): boolean {
  const { memberId, instanceId, generationOrEpoch: epoch, isTransactional } = origin;
  return (epoch < 0 && group.isEmpty) ||
    (isTransactional && epoch === -1 && memberId === "" && instanceId === null);
}
