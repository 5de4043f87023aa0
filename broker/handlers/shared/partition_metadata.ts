/** What clients are told of a partition: Metadata (3) and DescribeTopicPartitions (75). */
import type {
  BrokerImage,
  MetadataImage,
  PartitionImage,
} from "../../../cluster/image/metadata_image.ts";
import { isInOnlineDirectory } from "../../../cluster/directory_ids.ts";

/** Whether clients of a listener can reach a broker that is alive. */
export function isReachable(broker: BrokerImage | undefined, listener: string): boolean {
  return broker !== undefined && !broker.fenced && hasListener(broker, listener);
}

export function hasListener(broker: BrokerImage, listener: string): boolean {
  return broker.endpoints.some(({ name }) => name === listener);
}

/** The leader as clients of a listener know it: -1 where they cannot. */
export function leaderFor(
  image: MetadataImage,
  partition: PartitionImage,
  listener: string,
): number {
  const broker = image.brokers.get(partition.leader);
  return broker !== undefined && hasListener(broker, listener) ? partition.leader : -1;
}

/** Replicas that no client of a listener can reach at present. */
export function offlineReplicas(
  image: MetadataImage,
  partition: PartitionImage,
  listener: string,
): number[] {
  return partition.replicas.filter((id) =>
    !isReachable(image.brokers.get(id), listener) || !isInOnlineDirectory(image, partition, id)
  );
}
