/** Lets a held leader continue without the store, which has only records that a replica has fsynced. */
import { ErrorCode } from "../../protocol/errors.ts";
import { OffsetForLeaderEpoch } from "../../protocol/messages/23_offset_for_leader_epoch.ts";
import { epochAt } from "../../storage/log/leader_epoch_cache.ts";
import { isActive } from "../image/metadata_image.ts";
import type { Partition } from "../replicas/partition.ts";
import type { TieringOptions } from "./context.ts";

/** Whether every other replica reports a log that the leader's contains. */
export async function containsAllReplicas(
  { brokers, nodeId, image, logger }: TieringOptions,
  { topic, index, leaderEpoch, log, image: state }: Partition,
): Promise<boolean> {
  const others = state!.replicas.filter((id) => id !== nodeId);
  if (!others.every((id) => isActive(image(), id))) return false;
  const partitions = [{ partition: index, currentLeaderEpoch: leaderEpoch, leaderEpoch }];
  const request = { replicaId: nodeId, topics: [{ topic, partitions }] };
  for (const id of others) {
    const response = await brokers.request(id, OffsetForLeaderEpoch, request).catch((error) =>
      void logger.warn("failed to compare logs", { log: log.name, broker: id, error: `${error}` })
    );
    const end = response?.topics[0]?.partitions[0];
    if (end?.errorCode !== ErrorCode.NONE || end.endOffset > log.logEndOffset) return false;
    // An empty log may replace a lost one, which may have had more records.
    const isContained = end.leaderEpoch < 0
      ? end.endOffset === log.logEndOffset
      : end.leaderEpoch === epochAt(log.leaderEpochs.all, end.endOffset - 1);
    if (!isContained) return false;
  }
  return true;
}
