/** Offset rules of classic groups: commit validation, deletion and expiration. */
import { KafkaError } from "../../../protocol/errors.ts";
import type { CommitOrigin, CommitPartitionCheck, OffsetExpiry } from "../group.ts";
import type { ClassicGroup } from "./classic_group.ts";

const ALLOW_ALL_PARTITIONS: CommitPartitionCheck = () => {};

/**
 * Validates an offset commit. Throws UNKNOWN_MEMBER_ID, FENCED_INSTANCE_ID, ILLEGAL_GENERATION, or
 * REBALANCE_IN_PROGRESS in CompletingRebalance. Non-members can commit if the group is empty.
 * Transactional commits without member information are always accepted.
 */
export function checkCommit(group: ClassicGroup, origin: CommitOrigin): CommitPartitionCheck {
  const { memberId, instanceId, generationOrEpoch, isTransactional } = origin;
  if (generationOrEpoch < 0 && group.isEmpty) return ALLOW_ALL_PARTITIONS;
  if (generationOrEpoch >= 0 || memberId !== "" || instanceId !== null) {
    group.requireMember(memberId, instanceId);
    if (generationOrEpoch !== group.generation) throw new KafkaError("ILLEGAL_GENERATION");
  } else if (!isTransactional) {
    throw new KafkaError("UNKNOWN_MEMBER_ID");
  }
  if (!isTransactional && group.state === "CompletingRebalance") {
    throw new KafkaError("REBALANCE_IN_PROGRESS");
  }
  return ALLOW_ALL_PARTITIONS;
}

/**
 * Offsets of a non-empty group can be deleted only if it uses the consumer protocol type, because
 * other subscriptions are opaque. Throws NON_EMPTY_GROUP.
 */
export function checkOffsetDeletion(group: ClassicGroup): void {
  if (!group.isEmpty && !group.usesConsumerProtocol) throw new KafkaError("NON_EMPTY_GROUP");
}

/**
 * Retention starts when the group becomes empty. It starts at the commit instead if the group never
 * had members, or if a stable group does not subscribe to the topic (KIP-211).
 */
export function offsetExpiry(group: ClassicGroup): OffsetExpiry | null {
  const sinceCommit = (commitTimeMs: number) => commitTimeMs;
  const retains = (topic: string) => group.isSubscribedTo(topic);
  if (group.protocolType === null) return { baseMs: sinceCommit, retains };
  if (group.isEmpty) {
    return { baseMs: (commitTimeMs) => group.stateSinceMs ?? commitTimeMs, retains };
  }
  const isKnown = group.usesConsumerProtocol && group.isSubscriptionKnown &&
    group.state === "Stable";
  return isKnown ? { baseMs: sinceCommit, retains } : null;
}
