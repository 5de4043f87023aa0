/** Broker configs for the share coordinator, which stores share group state. */
import { type ConfigKeys, int, safeToIgnore, short, UNUSED } from "../define.ts";

export const SHARE_COORDINATOR_CONFIGS = {
  "share.coordinator.threads": int(1, {
    doc: "Number of threads in Apache Kafka's share coordinator.",
    min: 1,
    ...safeToIgnore(UNUSED.threads),
  }),
  "share.coordinator.append.linger.ms": int(-1, {
    doc: "How long the coordinator batches writes before appending them to its log, in " +
      "milliseconds; -1 adapts to the load.",
    min: -1,
  }),
  "share.coordinator.cached.buffer.max.bytes": int(1_048_588, {
    doc: "Maximum size of a write buffer that the coordinator caches for reuse, in bytes.",
    min: 524_288,
    update: "cluster-wide",
    ...safeToIgnore("Write buffers are sized to fit each write."),
  }),
  "share.coordinator.load.buffer.size": int(5_242_880, {
    doc: "Read size for loading __share_group_state, in bytes. A larger record batch is still " +
      "read in full.",
    min: 1,
  }),
  "share.coordinator.write.timeout.ms": int(5000, {
    doc: "How long a coordinator write waits for replication before it times out, in milliseconds.",
    min: 1,
  }),
  "share.coordinator.snapshot.update.records.per.snapshot": int(500, {
    doc: "Number of update records between snapshots of a share-partition's state.",
    min: 0,
    max: 500,
  }),
  "share.coordinator.cold.partition.snapshot.interval.ms": int(300_000, {
    doc: "Interval between snapshots of idle share-partitions, in milliseconds.",
    min: 1,
    internal: true,
  }),
  "share.coordinator.state.topic.num.partitions": int(50, {
    doc:
      "Number of partitions of __share_group_state. Do not change it after the topic is created.",
    min: 1,
  }),
  "share.coordinator.state.topic.replication.factor": short(3, {
    doc: "Replication factor of __share_group_state. The topic is not created until the cluster " +
      "has this many brokers.",
    min: 1,
  }),
  "share.coordinator.state.topic.min.isr": short(2, {
    doc: "Value of min.insync.replicas for __share_group_state.",
    min: 1,
  }),
  "share.coordinator.state.topic.segment.bytes": int(104_857_600, {
    doc: "Segment size of __share_group_state, in bytes.",
    min: 1,
  }),
  "share.coordinator.state.topic.compression.codec": int(0, {
    doc: "Compression codec of __share_group_state: 0 (none), 1 (gzip), 2 (snappy), 3 (lz4) or 4 " +
      "(zstd).",
  }),
  "share.coordinator.state.topic.prune.interval.ms": int(300_000, {
    doc: "Interval at which obsolete records are pruned from __share_group_state, in milliseconds.",
    min: 1,
    internal: true,
  }),
} as const satisfies ConfigKeys;
