/** Validates offset commits and fetches for streams groups. Exactly-once processing relies on it. */
import { KafkaError } from "../../../protocol/errors.ts";
import type { CommitOrigin, CommitPartitionCheck } from "../group.ts";
import { epochsOf } from "../modern/assignment.ts";
import type { ModernGroup } from "../modern/modern_group.ts";
import {
  ALLOW_ALL_PARTITIONS,
  MEMBER_EPOCH_VERSION,
  needsNoMember,
} from "../modern/offset_checks.ts";
import type { StreamsMember } from "./member.ts";
import type { Topology } from "./topology/topology.ts";

const stale = (detail: string) => new KafkaError("STALE_MEMBER_EPOCH", detail);

/**
 * An older epoch is valid for an active task that the member has owned since that epoch. Throws
 * UNKNOWN_MEMBER_ID, STALE_MEMBER_EPOCH or UNSUPPORTED_VERSION.
 */
export function checkCommit(
  group: ModernGroup<StreamsMember>,
  topology: Topology | null,
  origin: CommitOrigin,
): CommitPartitionCheck {
  if (needsNoMember(group, origin)) return ALLOW_ALL_PARTITIONS;
  const { memberEpoch, assigned, pendingRevocation } = group.requireMember(origin.memberId);
  const { generationOrEpoch: epoch, isTransactional, version } = origin;
  if (!isTransactional && version < MEMBER_EPOCH_VERSION) {
    throw new KafkaError(
      "UNSUPPORTED_VERSION",
      `OffsetCommit version ${MEMBER_EPOCH_VERSION} or above must be used by members using ` +
        "the streams group protocol",
    );
  }
  if (epoch === memberEpoch) return ALLOW_ALL_PARTITIONS;
  if (epoch > memberEpoch) {
    throw stale(
      `Received member epoch ${epoch} is newer than current member epoch ${memberEpoch}.`,
    );
  }
  return (topic, _topicId, partition) => {
    const id = topology?.readerOf(topic);
    if (id === undefined) throw stale(`Topic ${topic} is not in the topology.`);
    const assignmentEpoch = epochsOf(assigned.active, id).get(partition) ??
      epochsOf(pendingRevocation.active, id).get(partition);
    if (assignmentEpoch === undefined) {
      throw stale(`Task ${id}-${partition} is not assigned or pending revocation for member.`);
    }
    if (epoch >= assignmentEpoch) return;
    throw stale(
      `Received member epoch ${epoch} is older than assignment epoch ${assignmentEpoch} for task ` +
        `${id}-${partition}.`,
    );
  };
}

/** Throws UNKNOWN_MEMBER_ID or STALE_MEMBER_EPOCH. */
export function checkFetch(
  group: ModernGroup<StreamsMember>,
  memberId: string | null,
  epoch: number,
): void {
  if (memberId === null && epoch < 0) return;
  const { memberEpoch } = group.requireMember(memberId ?? "");
  if (epoch === memberEpoch) return;
  throw stale(
    `The received member epoch ${epoch} does not match the expected member epoch ${memberEpoch}.`,
  );
}
