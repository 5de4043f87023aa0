/** Finds the brokers whose links a reassignment may saturate. */
import type { BrokerConfig } from "../../../config/broker_config.ts";
import { REASSIGNMENT_RATE } from "../../../config/reassignment_keys.ts";
import type { MetadataImage, PartitionImage } from "../../image/metadata_image.ts";
import { hasThrottledReplicas } from "../../replication/replication_throttle.ts";

/** Whether a reassignment is copying a partition to the broker without a throttle. */
export function isCopyTarget(
  brokerId: number,
  image: MetadataImage,
  config: BrokerConfig,
): boolean {
  if (config.canonicalText(REASSIGNMENT_RATE) !== null) return false;
  const isCopying = ({ addingReplicas, isr }: PartitionImage) =>
    addingReplicas.includes(brokerId) && !isr.includes(brokerId);
  return image.topicsById.values().some(({ name, partitions }) =>
    partitions.some(isCopying) && !hasThrottledReplicas(image, name)
  );
}
