/** Broker configs for the log cleaner, which compacts logs. */
import {
  boolean,
  type ConfigKeys,
  double,
  int,
  long,
  MAX_LONG,
  safeToIgnore,
  UNUSED,
} from "../define.ts";

export const CLEANER_CONFIGS = {
  "log.cleaner.enable": boolean(true, {
    doc: "Whether the log cleaner runs. If false, compacted topics grow without limit.",
  }),
  "log.cleaner.threads": int(1, {
    doc: "Number of log cleaner threads in Apache Kafka.",
    min: 0,
    update: "cluster-wide",
    ...safeToIgnore(UNUSED.threads),
  }),
  "log.cleaner.backoff.ms": long(15_000, {
    doc: "How long the log cleaner waits if there are no logs to compact, in milliseconds.",
    min: 0,
    update: "cluster-wide",
  }),
  "log.cleaner.dedupe.buffer.size": long(134_217_728, {
    doc: "Memory for the log cleaner's offset map, which maps each key to its latest offset, in " +
      "bytes.",
    update: "cluster-wide",
  }),
  "log.cleaner.io.buffer.size": int(524_288, {
    doc: "Memory for the log cleaner's read and write buffers, in bytes.",
    min: 0,
    update: "cluster-wide",
  }),
  "log.cleaner.io.buffer.load.factor": double("0.9", {
    doc: "Maximum load factor of the log cleaner's offset map, from 0 to 1. A higher value fits " +
      "more keys but causes more hash collisions.",
    update: "cluster-wide",
  }),
  "log.cleaner.io.max.bytes.per.second": double("1.7976931348623157E308", {
    doc: "Limit on the log cleaner's average combined read and write rate, in bytes per second.",
    update: "cluster-wide",
  }),
  "log.cleaner.min.cleanable.ratio": double("0.5", {
    doc:
      "Minimum ratio of dirty (uncompacted) bytes to total bytes that makes a log eligible for " +
      "compaction, from 0 to 1.",
    min: 0,
    max: 1,
    update: "cluster-wide",
  }),
  "log.cleaner.min.compaction.lag.ms": long(0, {
    doc: "Minimum time that a record stays uncompacted, in milliseconds.",
    min: 0,
    update: "cluster-wide",
  }),
  "log.cleaner.max.compaction.lag.ms": long(MAX_LONG, {
    doc: "Record age at which a log becomes eligible for compaction regardless of its dirty " +
      "ratio, in milliseconds.",
    min: 1,
    update: "cluster-wide",
  }),
  "log.cleaner.delete.retention.ms": long(86_400_000, {
    doc: "How long tombstones are retained after compaction, in milliseconds. A consumer must " +
      "catch up within this time to see every deletion.",
    min: 0,
    update: "cluster-wide",
  }),
} as const satisfies ConfigKeys;
