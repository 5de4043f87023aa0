/** Partition state as reported by Metadata (3) and DescribeTopicPartitions (75). */
import type {
  BrokerImage,
  MetadataImage,
  PartitionImage,
} from "../../../cluster/image/metadata_image.ts";
import { isInOnlineDirectory } from "../../../cluster/directory_ids.ts";

/** Whether a broker is registered, unfenced, and has the listener. */
export function isReachable(broker: BrokerImage | undefined, listener: string): boolean {
  return broker !== undefined && !broker.fenced && hasListener(broker, listener);
}

export function hasListener(broker: BrokerImage, listener: string): boolean {
  return broker.endpoints.some(({ name }) => name === listener);
}

/** Returns the leader's ID, or -1 if there is no leader with this listener. */
export function leaderFor(
  image: MetadataImage,
  partition: PartitionImage,
  listener: string,
): number {
  const broker = image.brokers.get(partition.leader);
  return broker !== undefined && hasListener(broker, listener) ? partition.leader : -1;
}

/** Returns the replicas that are unreachable on this listener or in an offline log directory. */
export function offlineReplicas(
  image: MetadataImage,
  partition: PartitionImage,
  listener: string,
): number[] {
  return partition.replicas.filter((id) =>
    !isReachable(image.brokers.get(id), listener) || !isInOnlineDirectory(image, partition, id)
  );
}
