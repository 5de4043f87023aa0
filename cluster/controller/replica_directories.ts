/** Controller operation for AssignReplicasToDirs (73, KIP-858). */
import { mapInSteps, type Steps } from "../../lib/async/steps.ts";
import { ErrorCode } from "../../protocol/errors.ts";
import type { MetadataRecord } from "../../protocol/metadata_records/mod.ts";
import type {
  AssignReplicasToDirsRequest,
  AssignReplicasToDirsResponse,
} from "../../protocol/messages/73_assign_replicas_to_dirs.ts";
import { isOnlineDirectory } from "../directory_ids.ts";
import type { PartitionImage } from "../image/metadata_image.ts";
import { changePartition } from "../partition_change.ts";
import { requireBroker } from "./brokers.ts";
import type { ControllerContext, ControllerResult } from "./operation.ts";
import { changeContext, partitionUpdates } from "./partition_updates.ts";

/**
 * Records the log directories of a broker's replicas. A replica assigned to a directory that has
 * since failed is removed from the ISR and from leadership.
 */
export function* assignReplicasToDirs(
  request: AssignReplicasToDirsRequest,
  context: ControllerContext,
): Steps<ControllerResult<AssignReplicasToDirsResponse>> {
  const { brokerId } = request;
  const broker = requireBroker(brokerId, request.brokerEpoch, context);
  const records: MetadataRecord[] = [];
  const lost = new Set<PartitionImage>();
  const assign = (topicId: string, partitionIndex: number, directoryId: string): number => {
    const topic = context.image.topicsById.get(topicId);
    if (topic === undefined) return ErrorCode.UNKNOWN_TOPIC_ID;
    const partition = topic.partitions[partitionIndex];
    if (partition === undefined) return ErrorCode.UNKNOWN_TOPIC_OR_PARTITION;
    if (!partition.replicas.includes(brokerId)) return ErrorCode.NOT_LEADER_OR_FOLLOWER;
    const target = { directories: new Map([[brokerId, directoryId]]) };
    const record = changePartition(
      partition,
      target,
      changeContext(topic, partitionIndex, context),
    );
    if (record !== null) records.push(record);
    if (!isOnlineDirectory(broker, directoryId)) lost.add(partition);
    return ErrorCode.NONE;
  };
  const directories: NonNullable<AssignReplicasToDirsResponse["directories"]>[number][] = [];
  for (const { id, topics } of request.directories) {
    const assigned = [];
    for (const { topicId, partitions } of topics) {
      const results = yield* mapInSteps(partitions, ({ partitionIndex }) => ({
        partitionIndex,
        errorCode: assign(topicId, partitionIndex, id),
      }));
      assigned.push({ topicId, partitions: results });
    }
    directories.push({ id, topics: assigned });
  }
  if (lost.size > 0) {
    const isLost = (partition: PartitionImage) => lost.has(partition);
    records.push(...yield* partitionUpdates({ removed: brokerId }, isLost, context));
  }
  return { records, response: { directories } };
}
