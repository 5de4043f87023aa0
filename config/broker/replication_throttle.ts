/**
 * Replication throttles (KIP-73). Kafka declares them separately from other broker configs:
 * reassignment tools set them dynamically, and they are described only if set.
 */
import { type ConfigKeys, long, string } from "../define.ts";

export const REPLICATION_THROTTLE_CONFIGS = {
  "leader.replication.throttled.rate": long(null, {
    doc: "Maximum rate at which a broker sends data for throttled leader replicas, in bytes per " +
      "second.",
    min: 0,
    update: "cluster-wide",
    internal: true,
  }),
  "follower.replication.throttled.rate": long(null, {
    doc: "Maximum rate at which a broker fetches data for throttled follower replicas, in bytes " +
      "per second.",
    min: 0,
    update: "cluster-wide",
    internal: true,
  }),
  "replica.alter.log.dirs.io.max.bytes.per.second": long(null, {
    doc: "Maximum disk I/O rate for moving replicas between log directories, in bytes per second.",
    min: 0,
    update: "cluster-wide",
    internal: true,
  }),
  "takhin.reassignment.throttled.rate": long(null, {
    doc: "Maximum rate at which a broker sends, and fetches, data for replicas that a " +
      "reassignment is adding, in bytes per second. `--throttle` sets the cluster-wide value, " +
      "and the controller deletes it when no reassignment is left.",
    min: 1,
    update: "cluster-wide",
    internal: true,
  }),
  "takhin.reassignment.operation": string(null, {
    doc: "The drain or rebalance in progress, as recorded by the CLI or the console. When no " +
      "reassignment is left, the controller elects preferred leaders and deletes it.",
    update: "cluster-wide",
    internal: true,
  }),
} as const satisfies ConfigKeys;
