/** Reads of one group on behalf of a caller, which fail promptly if its coordinator is unavailable. */
import { groupUnavailableError, readGroup } from "../../../../client/availability.ts";
import { partitionName } from "../../../../client/admin/group_offsets.ts";
import { GROUP_METADATA_TOPIC } from "../../../../config/internal_topics.ts";
import { hashOf } from "../../../../lib/crypto/java_hash.ts";
import type { CallerContext } from "../caller_context.ts";
import { getClusterState } from "../cluster_state.ts";

/** Throws COORDINATOR_NOT_AVAILABLE. `read` must have no side effects. */
export async function fromCoordinator<T>(
  { serviceHost, cluster }: CallerContext,
  groupId: string,
  read: () => Promise<T>,
): Promise<T> {
  const partitions = serviceHost.topics.get(GROUP_METADATA_TOPIC)?.partitions ?? [];
  const index = hashOf(groupId) % partitions.length;
  if (partitions.length > 0 && partitions[index].leader < 0) {
    throw groupUnavailableError(
      groupId,
      `${partitionName(GROUP_METADATA_TOPIC, index)} has no leader`,
    );
  }
  return await readGroup(
    { cluster, monitor: getClusterState(serviceHost).nodes.monitor },
    groupId,
    read,
  );
}
