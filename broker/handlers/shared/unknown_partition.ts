/** A cheap check for unknown partitions, for requests that may list thousands. */
import { partitionOf } from "../../../cluster/image/metadata_image.ts";
import type { Services } from "../../dispatch/services.ts";

/**
 * True if `ReplicaManager.require` would throw UNKNOWN_TOPIC_OR_PARTITION. Creating that error
 * costs ten times as much as all other work for such a partition.
 */
export function isUnknownPartition(
  { image, replicas }: Services,
  topic: string,
  index: number,
): boolean {
  return partitionOf(image, topic, index) === undefined &&
    replicas.find(topic, index) === undefined;
}
