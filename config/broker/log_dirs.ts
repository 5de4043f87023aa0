/** Broker configs for log directories. */
import { type ConfigKeys, int, list, long } from "../define.ts";

export const LOG_DIR_CONFIGS = {
  "log.dir": list("/tmp/kafka-logs", {
    doc: "Comma-separated log directories. Used if log.dirs is unset.",
    isPath: true,
    nonEmpty: true,
  }),
  "log.dirs": list(null, {
    doc: "Comma-separated log directories, across which partitions are distributed. If unset, " +
      "log.dir applies.",
    isPath: true,
    nonEmpty: true,
  }),
  "cordoned.log.dirs": list("", {
    doc: 'Log directories that receive no new partitions; "*" cordons all of them.',
    isPath: true,
    update: "per-broker",
  }),
  "log.dir.failure.timeout.ms": long(30_000, {
    doc: "How long the broker tries to report a failed log directory to the controller before it " +
      "shuts down, in milliseconds.",
    min: 1,
  }),
  "num.recovery.threads.per.data.dir": int(2, {
    doc: "Number of workers per log directory for log recovery at startup.",
    min: 1,
    update: "cluster-wide",
  }),
  "num.replica.alter.log.dirs.threads": int(null, {
    doc: "Maximum number of replicas that move between log directories concurrently. Defaults to " +
      "the number of log directories.",
  }),
} as const satisfies ConfigKeys;
