/** The replica manager reports every change of its partitions to tiered storage. */
import type { PartitionImage } from "../image/metadata_image.ts";
import type { Partition } from "./partition.ts";

export interface ReplicaTiering {
  /** Called for a log that did not exist on the disk. */
  onCreated(partition: Partition, image: PartitionImage): void;
  /** Called before partition state is applied. */
  prepare(partition: Partition, image: PartitionImage): void;
  /** Called after the partition's state or config has changed. */
  update(partition: Partition): void;
  remove(partition: Partition): void;
}
