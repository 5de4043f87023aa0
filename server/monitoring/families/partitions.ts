/** Logs, offsets and replicas of partitions. Never opens a log that waits after a start. */
import type { PartitionImage } from "../../../cluster/image/metadata_image.ts";
import type { Partition } from "../../../cluster/replicas/partition.ts";
import type { Steps } from "../../../lib/async/pacer.ts";
import { type Family, labels, rows } from "../../../metrics/family.ts";
import type { NodeView } from "../node_view.ts";
import type { Selection } from "../selection.ts";

/** What is told of a partition, by the name of its family and what that means. */
type Fact = readonly [name: string, help: string, valueOf: (partition: Partition) => number];

const imageOf = ({ image }: Partition): PartitionImage => image!;
const replicaCount = (partition: Partition) => imageOf(partition).replicas.length;

/**
 * Names of kafka_exporter (`kafka_topic_partition_`) and of jmx_exporter for what Kafka's own classes
 * `Log` and `Partition` tell. Those come first that dashboards and alerts need most.
 */
const FACTS: readonly Fact[] = [
  ["kafka_topic_partition_current_offset", "High watermark.", ({ log }) => log.highWatermark],
  ["kafka_log_log_size", "Size of the log, in bytes.", ({ log }) => log.size],
  [
    "kafka_cluster_partition_underminisr",
    "1 if fewer replicas are in sync than min.insync.replicas.",
    (partition) => Number(!partition.takesAcksAll),
  ],
  [
    "kafka_cluster_partition_atminisr",
    "1 if as many replicas are in sync as min.insync.replicas.",
    ({ inSyncCount, minInSync }) => Number(inSyncCount === minInSync),
  ],
  [
    "kafka_topic_partition_under_replicated_partition",
    "1 if replicas are not in sync.",
    (partition) => Number(partition.inSyncCount < replicaCount(partition)),
  ],
  ["kafka_topic_partition_in_sync_replica", "Replicas in sync.", ({ inSyncCount }) => inSyncCount],
  ["kafka_topic_partition_replicas", "Replicas.", replicaCount],
  [
    "kafka_topic_partition_leader_is_preferred",
    "1 if the first replica leads.",
    (partition) => Number(imageOf(partition).leader === imageOf(partition).replicas[0]),
  ],
  ["kafka_topic_partition_oldest_offset", "First offset.", ({ log }) => log.logStartOffset],
  ["kafka_log_log_logendoffset", "End of the log.", ({ log }) => log.logEndOffset],
  ["kafka_log_log_logstartoffset", "First offset of the log.", ({ log }) => log.logStartOffset],
  [
    "kafka_cluster_partition_underreplicated",
    "1 if replicas are not in sync.",
    (partition) => Number(partition.inSyncCount < replicaCount(partition)),
  ],
  ["kafka_cluster_partition_replicascount", "Replicas.", replicaCount],
];

export function* partitionFamilies(
  { services: { replicas } }: NodeView,
  { topic: only }: Selection,
): Steps<Family[]> {
  const all: Partition[] = [];
  const led: Partition[] = [];
  for (const partition of replicas.openPartitions) {
    yield;
    if (partition.log.isOffline || (only !== null && partition.topic !== only)) continue;
    all.push(partition);
    if (partition.isLeader) led.push(partition);
  }
  const labelsOf = ({ topic, index }: Partition) => labels({ topic, partition: index });
  return FACTS.map(([name, help, valueOf]) =>
    // Every replica has a log; the rest is for the leader to tell.
    rows(
      { name, type: "gauge", help },
      name.startsWith("kafka_log_") ? all : led,
      labelsOf,
      valueOf,
    )
  );
}
