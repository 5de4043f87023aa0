/** Whether there is no such partition, for requests that may ask about thousands. */
import { partitionOf } from "../../../cluster/image/metadata_image.ts";
import type { Services } from "../../dispatch/services.ts";

/**
 * Where this holds, `ReplicaManager.require` would say UNKNOWN_TOPIC_OR_PARTITION; but to make an error
 * takes the runtime ten times as long as all else that is done for such a partition.
 */
export function isUnknownPartition(
  { image, replicas }: Services,
  topic: string,
  index: number,
): boolean {
  return partitionOf(image, topic, index) === undefined &&
    replicas.find(topic, index) === undefined;
}
