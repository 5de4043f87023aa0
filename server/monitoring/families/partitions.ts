/**
 * Per-partition metrics of logs, offsets and replicas. Logs that have not been opened since startup
 * are skipped.
 */
import type { PartitionImage } from "../../../cluster/image/metadata_image.ts";
import type { Partition } from "../../../cluster/replicas/partition.ts";
import type { Steps } from "../../../lib/async/steps.ts";
import { type Family, gauge, labels, rows } from "../../../metrics/family.ts";
import type { NodeView } from "../node_view.ts";
import type { Selection } from "../selection.ts";

type PartitionMetric = readonly [
  name: string,
  help: string,
  valueOf: (partition: Partition) => number,
];

const imageOf = ({ image }: Partition): PartitionImage => image!;
const replicaCount = (partition: Partition) => imageOf(partition).replicas.length;

/**
 * The names are those of kafka_exporter (`kafka_topic_partition_`), and of jmx_exporter for Kafka's
 * `Log` and `Partition` classes. The metrics that dashboards and alerts need most come first.
 */
const METRICS: readonly PartitionMetric[] = [
  ["kafka_topic_partition_current_offset", "High watermark.", ({ log }) => log.highWatermark],
  ["kafka_log_log_size", "Log size in bytes.", ({ log }) => log.size],
  [
    "kafka_cluster_partition_underminisr",
    "1 if the ISR is smaller than min.insync.replicas.",
    (partition) => Number(!partition.hasMinIsr),
  ],
  [
    "kafka_cluster_partition_atminisr",
    "1 if the ISR size equals min.insync.replicas.",
    ({ isrSize, minIsr }) => Number(isrSize === minIsr),
  ],
  [
    "kafka_topic_partition_under_replicated_partition",
    "1 if the partition is under-replicated.",
    (partition) => Number(partition.isrSize < replicaCount(partition)),
  ],
  [
    "kafka_topic_partition_in_sync_replica",
    "Number of in-sync replicas.",
    ({ isrSize }) => isrSize,
  ],
  ["kafka_topic_partition_replicas", "Number of replicas.", replicaCount],
  [
    "kafka_topic_partition_leader_is_preferred",
    "1 if the preferred replica is the leader.",
    (partition) => Number(imageOf(partition).leader === imageOf(partition).replicas[0]),
  ],
  ["kafka_topic_partition_oldest_offset", "Oldest offset.", ({ log }) => log.logStartOffset],
  ["kafka_log_log_logendoffset", "Log end offset.", ({ log }) => log.logEndOffset],
  ["kafka_log_log_logstartoffset", "Log start offset.", ({ log }) => log.logStartOffset],
  [
    "kafka_cluster_partition_underreplicated",
    "1 if the partition is under-replicated.",
    ({ isrSize, replicationFactor }) => Number(isrSize < replicationFactor),
  ],
  [
    "kafka_cluster_partition_replicascount",
    "Number of replicas.",
    ({ replicationFactor }) => replicationFactor,
  ],
  [
    "kafka_cluster_partition_laststableoffsetlag",
    "Offsets between the last stable offset and the high watermark.",
    ({ log }) => log.highWatermark - log.lastStableOffset,
  ],
];

/** One family for each of `METRICS`, in the same order. */
export const PARTITION_METRICS = METRICS.map(([name, help]) =>
  gauge(name, help, ["topic", "partition"])
);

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
  return METRICS.map(([name, , valueOf], i) =>
    // Every replica reports its log. Only the leader reports the other metrics.
    rows(PARTITION_METRICS[i], name.startsWith("kafka_log_") ? all : led, labelsOf, valueOf)
  );
}
