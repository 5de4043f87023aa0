/** Broker configs for replication and leader election. */
import { boolean, type ConfigKeys, int, long, safeToIgnore, string, UNUSED } from "../define.ts";

export const REPLICATION_CONFIGS = {
  "min.insync.replicas": int(1, {
    doc: "Minimum number of in-sync replicas, including the leader, for a produce with acks=all. " +
      "It defaults to 2 in a new cluster whose topics get three replicas. A new cluster stores it " +
      "as a cluster-wide default, which then overrides this value; change that with " +
      "`takhin cluster set-min-isr`.",
    min: 1,
    update: "cluster-wide",
  }),
  "unclean.leader.election.enable": boolean(false, {
    doc:
      "Whether a replica outside the ISR can be elected leader as a last resort. This can lose " +
      "committed records.",
    update: "cluster-wide",
  }),
  "unclean.leader.election.interval.ms": long(300_000, {
    doc: "Interval at which the controller checks leaderless partitions for a possible unclean " +
      "leader election, in milliseconds.",
    min: 1,
    internal: true,
  }),
  "auto.leader.rebalance.enable": boolean(true, {
    doc: "Whether the controller automatically moves leadership back to the preferred replicas.",
  }),
  "leader.imbalance.check.interval.seconds": long(300, {
    doc: "Interval at which the controller checks whether partitions are led by their preferred " +
      "replicas, in seconds.",
    min: 1,
  }),
  "replica.high.watermark.checkpoint.interval.ms": long(5000, {
    doc: "Interval between checkpoints of the high watermarks, in milliseconds.",
  }),
  "replica.lag.time.max.ms": long(30_000, {
    doc: "How long a follower can fail to catch up with the leader before it is removed from the " +
      "ISR, in milliseconds.",
  }),
  "replica.fetch.min.bytes": int(1, {
    doc: "Minimum size of a response to a follower's fetch, in bytes. The leader waits up to " +
      "replica.fetch.wait.max.ms for this much data.",
  }),
  "replica.fetch.max.bytes": int(1_048_576, {
    doc: "Maximum data per partition in a follower's fetch, in bytes. The first record batch is " +
      "returned even if it is larger.",
    min: 0,
  }),
  "replica.fetch.response.max.bytes": int(10_485_760, {
    doc: "Maximum size of a response to a follower's fetch, in bytes. The first record batch is " +
      "returned even if it is larger.",
    min: 0,
  }),
  "replica.fetch.wait.max.ms": int(500, {
    doc: "Maximum time that the leader waits for data before it responds to a follower's fetch, " +
      "in milliseconds. Keep it below replica.lag.time.max.ms.",
  }),
  "replica.fetch.backoff.ms": int(1000, {
    doc: "Backoff after a follower fails to fetch a partition, or after a move between log " +
      "directories fails or is throttled, in milliseconds.",
    min: 0,
  }),
  "replica.socket.timeout.ms": int(30_000, {
    doc: "Timeout for a follower's requests to the leader, in milliseconds. Must be at least " +
      "replica.fetch.wait.max.ms.",
    ...safeToIgnore("request.timeout.ms applies to all requests between brokers."),
  }),
  "replica.socket.receive.buffer.bytes": int(65_536, {
    doc: "SO_RCVBUF size of a follower's connection to the leader, in bytes.",
    ...safeToIgnore(UNUSED.socketBuffers),
  }),
  "replica.selector.class": string(null, {
    doc: "Set to org.apache.kafka.common.replica.RackAwareReplicaSelector to let consumers fetch " +
      "from a replica in their rack (client.rack). If unset, they fetch from the leader.",
  }),
  "num.replica.fetchers": int(1, {
    doc: "Number of replica fetchers per source broker.",
    min: 1,
    update: "cluster-wide",
    ...safeToIgnore("One fetcher per source broker replicates all of its partitions."),
  }),
} as const satisfies ConfigKeys;
