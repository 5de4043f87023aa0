/** Broker configs for logs: topic defaults, rolling, flushing, retention and checkpoints. */
import {
  boolean,
  type ConfigKeys,
  int,
  list,
  long,
  MAX_LONG,
  safeToIgnore,
  string,
} from "../define.ts";

export const LOG_CONFIGS = {
  "message.max.bytes": int(1_048_588, {
    doc: "Maximum size of a record batch after compression, in bytes.",
    min: 0,
    update: "cluster-wide",
  }),
  "max.decompressed.message.bytes": int(2_147_483_639, {
    doc: "Maximum size of one record of a compressed batch after decompression, in bytes. A " +
      "produced batch with a larger record is rejected.",
    min: 1,
    max: 2_147_483_639,
    update: "cluster-wide",
  }),
  "compression.type": string("producer", {
    doc: 'Compression of stored record batches: a codec, "uncompressed", or "producer" to ' +
      "keep the producer's codec.",
    in: ["uncompressed", "zstd", "lz4", "snappy", "gzip", "producer"],
    update: "cluster-wide",
  }),
  "compression.gzip.level": int(-1, {
    doc: "Compression level if compression.type is gzip, from 1 (fastest) to 9 (smallest); -1 " +
      "uses gzip's default.",
    min: 1,
    max: 9,
    or: -1,
    update: "cluster-wide",
  }),
  "compression.lz4.level": int(9, {
    doc: "Compression level if compression.type is lz4, from 1 (fastest) to 17 (smallest).",
    min: 1,
    max: 17,
    update: "cluster-wide",
    ...safeToIgnore("Takhin's LZ4 library supports only one compression level."),
  }),
  "compression.zstd.level": int(3, {
    doc: "Compression level if compression.type is zstd, up to 22 (smallest). Negative levels " +
      "favor speed over size.",
    min: -131_072,
    max: 22,
    update: "cluster-wide",
  }),
  "log.message.timestamp.type": string("CreateTime", {
    doc: "Whether a record's timestamp is set by the producer (CreateTime) or by the broker when " +
      "it appends the record (LogAppendTime).",
    in: ["CreateTime", "LogAppendTime"],
    update: "cluster-wide",
  }),
  "log.message.timestamp.before.max.ms": long(MAX_LONG, {
    doc:
      "Maximum time by which a CreateTime timestamp can be earlier than the broker's clock, in " +
      "milliseconds. Older records are rejected.",
    min: 0,
    update: "cluster-wide",
  }),
  "log.message.timestamp.after.max.ms": long(3_600_000, {
    doc: "Maximum time by which a CreateTime timestamp can be later than the broker's clock, in " +
      "milliseconds. Newer records are rejected.",
    min: 0,
    update: "cluster-wide",
  }),
  "log.segment.bytes": int(1_073_741_824, {
    doc: "Maximum size of a log segment, in bytes.",
    min: 1_048_576,
    update: "cluster-wide",
  }),
  "log.roll.ms": long(null, {
    doc: "Maximum time before a new segment is rolled even if the active segment is not full, in " +
      "milliseconds. If unset, log.roll.hours applies.",
    update: "cluster-wide",
  }),
  "log.roll.hours": int(168, {
    doc: "Maximum time before a new segment is rolled even if the active segment is not full, in " +
      "hours. Used if log.roll.ms is unset.",
    min: 1,
  }),
  "log.roll.jitter.ms": long(null, {
    doc:
      "Maximum random jitter subtracted from the segment roll time, in milliseconds. If unset, " +
      "log.roll.jitter.hours applies.",
    update: "cluster-wide",
  }),
  "log.roll.jitter.hours": int(0, {
    doc: "Maximum random jitter subtracted from the segment roll time, in hours. Used if " +
      "log.roll.jitter.ms is unset.",
    min: 0,
  }),
  "log.index.size.max.bytes": int(10_485_760, {
    doc:
      "Maximum size of a segment's index file, in bytes. A new segment is rolled when an index " +
      "is full.",
    min: 4,
    update: "cluster-wide",
  }),
  "log.index.interval.bytes": int(4096, {
    doc: "Log data between offset index entries, in bytes. A smaller value makes lookups faster " +
      "and indexes larger.",
    min: 0,
    update: "cluster-wide",
  }),
  "log.preallocate": boolean(false, {
    doc: "Whether a new segment file is preallocated to its full size. The unused space is " +
      "truncated when the segment is closed.",
    update: "cluster-wide",
  }),
  "log.segment.delete.delay.ms": long(60_000, {
    doc: "Delay before the renamed files of a deleted segment are removed from disk, in " +
      "milliseconds.",
    min: 0,
    update: "cluster-wide",
  }),
  "log.cleanup.policy": list("delete", {
    doc: 'Cleanup policy for old segments: "delete", "compact" or both. If empty, segments are ' +
      "retained forever.",
    in: ["compact", "delete"],
    update: "cluster-wide",
  }),
  "log.retention.bytes": long(-1, {
    doc: "Size of a partition above which its oldest segments are deleted, in bytes; -1 means no " +
      "limit.",
    update: "cluster-wide",
  }),
  "log.retention.ms": long(null, {
    doc: "How long a segment is retained before it is deleted, in milliseconds; -1 means no " +
      "limit. If unset, log.retention.minutes applies.",
    update: "cluster-wide",
  }),
  "log.retention.minutes": int(null, {
    doc:
      "How long a segment is retained before it is deleted, in minutes; a negative value means " +
      "no limit. Used if log.retention.ms is unset. If both are unset, log.retention.hours " +
      "applies.",
  }),
  "log.retention.hours": int(168, {
    doc: "How long a segment is retained before it is deleted, in hours; a negative value means " +
      "no limit. Used if log.retention.ms and log.retention.minutes are unset.",
  }),
  "log.retention.check.interval.ms": long(300_000, {
    doc: "Interval between checks for segments that exceed the retention limits, in milliseconds.",
    min: 1,
  }),
  "log.local.retention.bytes": long(-2, {
    doc: "Maximum size of a tiered partition's local segments, in bytes; -2 means " +
      "log.retention.bytes.",
    min: -2,
    update: "cluster-wide",
  }),
  "log.remote.copy.lag.ms": long(0, {
    doc: "Delays the upload of a segment until it has rolled and its newest record has this " +
      "age, in milliseconds, or until log.remote.copy.lag.bytes is reached. 0 disables the " +
      "delay; -1 means log.local.retention.ms.",
    min: -1,
    update: "cluster-wide",
  }),
  "log.remote.copy.lag.bytes": long(-1, {
    doc: "Ends the upload delay of log.remote.copy.lag.ms once this many bytes of newer records " +
      "follow a segment. 0 disables the delay; -1 means log.local.retention.bytes.",
    min: -1,
    update: "cluster-wide",
  }),
  "log.local.retention.ms": long(-2, {
    doc: "How long a tiered partition's local segments are retained, in milliseconds; -2 means " +
      "log.retention.ms.",
    min: -2,
    update: "cluster-wide",
  }),
  "log.flush.interval.messages": long(MAX_LONG, {
    doc: "Number of records appended to a partition before its log is flushed (fsynced) to disk.",
    min: 1,
    update: "cluster-wide",
  }),
  "log.flush.interval.ms": long(null, {
    doc: "Maximum time before an appended record is flushed (fsynced) to disk, in milliseconds. " +
      "If unset, log.flush.scheduler.interval.ms applies.",
    update: "cluster-wide",
  }),
  "log.flush.scheduler.interval.ms": long(MAX_LONG, {
    doc: "Interval between checks for logs that are due to be flushed, in milliseconds. Takhin " +
      "checks at least once per second.",
  }),
  "log.flush.offset.checkpoint.interval.ms": int(60_000, {
    doc: "Interval between checkpoints of the log recovery points, in milliseconds. After a " +
      "crash, recovery starts from these offsets.",
    min: 0,
  }),
  "log.flush.start.offset.checkpoint.interval.ms": int(60_000, {
    doc: "Interval between checkpoints of the log start offsets, in milliseconds.",
    min: 0,
  }),
  "log.initial.task.delay.ms": long(30_000, {
    doc: "Delay after startup before periodic log tasks such as retention first run, in " +
      "milliseconds.",
    min: 0,
    internal: true,
  }),
} as const satisfies ConfigKeys;
