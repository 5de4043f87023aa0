/** Broker configs for the group coordinator, committed offsets and classic consumer groups. */
import {
  type ConfigKeys,
  int,
  list,
  long,
  MAX_INT,
  safeToIgnore,
  short,
  UNUSED,
} from "../define.ts";

export const GROUP_CLASSIC_CONFIGS = {
  "group.coordinator.rebalance.protocols": list("classic,consumer,streams", {
    doc: "Rebalance protocols that the group coordinator enables.",
    in: ["consumer", "classic", "share", "streams"],
    nonEmpty: true,
  }),
  "group.coordinator.threads": int(4, {
    doc: "Number of request threads in Apache Kafka's group coordinator.",
    min: 1,
    ...safeToIgnore(UNUSED.threads),
  }),
  "group.coordinator.background.threads": int(2, {
    doc: "Number of threads that Apache Kafka's group coordinator uses for assignments and regex " +
      "subscriptions.",
    min: 1,
    ...safeToIgnore(UNUSED.threads),
  }),
  "group.coordinator.append.linger.ms": int(-1, {
    doc: "How long the coordinator batches writes before appending them to its log, in " +
      "milliseconds; -1 adapts to the load.",
    min: -1,
  }),
  "group.coordinator.cached.buffer.max.bytes": int(1_048_588, {
    doc: "Maximum size of a write buffer that the coordinator caches for reuse, in bytes.",
    min: 524_288,
    update: "cluster-wide",
    ...safeToIgnore("Write buffers are sized to fit each write."),
  }),
  "group.initial.rebalance.delay.ms": int(3000, {
    doc: "How long the coordinator waits for more members to join a new classic group before the " +
      "first rebalance, in milliseconds.",
  }),
  "group.min.session.timeout.ms": int(6000, {
    doc: "Minimum session timeout that a member of a classic group can request, in milliseconds.",
  }),
  "group.max.session.timeout.ms": int(1_800_000, {
    doc: "Maximum session timeout that a member of a classic group can request, in milliseconds.",
  }),
  "group.max.size": int(MAX_INT, {
    doc: "Maximum number of members in a classic group.",
    min: 1,
  }),
  "offset.metadata.max.bytes": int(4096, {
    doc: "Maximum size of the metadata string in an offset commit, in bytes.",
  }),
  "offsets.commit.timeout.ms": int(5000, {
    doc: "How long a coordinator write waits for replication before it times out, in milliseconds.",
    min: 1,
  }),
  "offsets.load.buffer.size": int(5_242_880, {
    doc:
      "Read size for loading __consumer_offsets, in bytes. A larger record batch is still read " +
      "in full.",
    min: 1,
  }),
  "offsets.retention.minutes": int(10_080, {
    doc:
      "How long committed offsets are retained after their group becomes empty or unsubscribes " +
      "from the topic, in minutes.",
    min: 1,
  }),
  "offsets.retention.check.interval.ms": long(600_000, {
    doc: "Interval between checks for expired offsets, in milliseconds.",
    min: 1,
  }),
  "offsets.topic.num.partitions": int(50, {
    doc: "Number of partitions of __consumer_offsets. Do not change it after the topic is created.",
    min: 1,
  }),
  "offsets.topic.replication.factor": short(3, {
    doc: "Replication factor of __consumer_offsets. The topic is not created until the cluster " +
      "has this many brokers.",
    min: 1,
  }),
  "offsets.topic.segment.bytes": int(104_857_600, {
    doc: "Segment size of __consumer_offsets, in bytes. Smaller segments speed up compaction and " +
      "coordinator loading.",
    min: 1,
  }),
  "offsets.topic.compression.codec": int(0, {
    doc: "Compression codec of __consumer_offsets: 0 (none), 1 (gzip), 2 (snappy), 3 (lz4) or 4 " +
      "(zstd).",
  }),
} as const satisfies ConfigKeys;
