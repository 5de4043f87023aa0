/** Topic configs, and the broker configs that provide their defaults. */
import type { BrokerConfigName } from "../broker/mod.ts";
import { DEAD_LETTER_TOPIC_CONFIGS } from "../dead_letter_configs.ts";
import {
  boolean,
  type ConfigKeys,
  double,
  int,
  list,
  long,
  MAX_LONG,
  safeToIgnore,
  string,
} from "../define.ts";
import { CONFLUENT_TOPIC_CONFIGS } from "./confluent_configs.ts";
import { MASKING_TOPIC_CONFIGS } from "./mask_sources.ts";

function checkThrottledReplicas(value: string): string | null {
  const replicas = value.split(",").map((part) => part.trim());
  const valid = replicas.join("") === "*" ||
    replicas.every((replica) => /^([0-9]+:[0-9]+)?$/.test(replica));
  return valid ? null : 'expected "*" or a list of {partition}:{broker}';
}

/** Kafka's topic configs. */
export const KAFKA_TOPIC_CONFIGS = {
  "cleanup.policy": list("delete", {
    doc: 'Cleanup policy for old segments: "delete", "compact" or both. If empty, segments are ' +
      "retained forever.",
    in: ["compact", "delete"],
  }),
  "max.decompressed.message.bytes": int(2_147_483_639, {
    doc: "Maximum size of one record of a compressed batch after decompression, in bytes. A " +
      "produced batch with a larger record is rejected.",
    min: 1,
    max: 2_147_483_639,
  }),
  "compression.type": string("producer", {
    doc: 'Compression of stored record batches: a codec, "uncompressed", or "producer" to ' +
      "keep the producer's codec.",
    in: ["uncompressed", "zstd", "lz4", "snappy", "gzip", "producer"],
  }),
  "compression.gzip.level": int(-1, {
    doc: "Compression level if compression.type is gzip, from 1 (fastest) to 9 (smallest); -1 " +
      "uses gzip's default.",
    min: 1,
    max: 9,
    or: -1,
  }),
  "compression.lz4.level": int(9, {
    doc: "Compression level if compression.type is lz4, from 1 (fastest) to 17 (smallest).",
    min: 1,
    max: 17,
    ...safeToIgnore("Takhin's LZ4 library supports only one compression level."),
  }),
  "compression.zstd.level": int(3, {
    doc: "Compression level if compression.type is zstd, up to 22 (smallest). Negative levels " +
      "favor speed over size.",
    min: -131_072,
    max: 22,
  }),
  "max.message.bytes": int(1_048_588, {
    doc: "Maximum size of a record batch after compression, in bytes.",
    min: 0,
  }),
  "message.timestamp.type": string("CreateTime", {
    doc: "Whether a record's timestamp is set by the producer (CreateTime) or by the broker when " +
      "it appends the record (LogAppendTime).",
    in: ["CreateTime", "LogAppendTime"],
  }),
  "message.timestamp.before.max.ms": long(MAX_LONG, {
    doc:
      "Maximum time by which a CreateTime timestamp can be earlier than the broker's clock, in " +
      "milliseconds. Older records are rejected.",
    min: 0,
  }),
  "message.timestamp.after.max.ms": long(3_600_000, {
    doc: "Maximum time by which a CreateTime timestamp can be later than the broker's clock, in " +
      "milliseconds. Newer records are rejected.",
    min: 0,
  }),
  "min.insync.replicas": int(1, {
    doc: "Minimum number of in-sync replicas, including the leader, for a produce with acks=all " +
      "to succeed.",
    min: 1,
  }),
  "unclean.leader.election.enable": boolean(false, {
    doc:
      "Whether a replica outside the ISR can be elected leader as a last resort. This can lose " +
      "committed records.",
  }),
  "segment.bytes": int(1_073_741_824, {
    doc: "Maximum size of a log segment, in bytes.",
    min: 1_048_576,
  }),
  "segment.ms": long(604_800_000, {
    doc: "Maximum time before a new segment is rolled even if the active segment is not full, in " +
      "milliseconds.",
    min: 1,
  }),
  "segment.jitter.ms": long(0, {
    doc: "Maximum random jitter subtracted from the segment roll time, in milliseconds.",
    min: 0,
  }),
  "segment.index.bytes": int(10_485_760, {
    doc:
      "Maximum size of a segment's index file, in bytes. A new segment is rolled when an index " +
      "is full.",
    min: 4,
  }),
  "internal.segment.bytes": int(null, {
    doc: "For tests: segment size in bytes. It overrides segment.bytes and has no minimum.",
    internal: true,
  }),
  "index.interval.bytes": int(4096, {
    doc: "Log data between offset index entries, in bytes. A smaller value makes lookups faster " +
      "and indexes larger.",
    min: 0,
  }),
  "file.delete.delay.ms": long(60_000, {
    doc: "Delay before the renamed files of a deleted segment are removed from disk, in " +
      "milliseconds.",
    min: 0,
  }),
  "preallocate": boolean(false, {
    doc: "Whether a new segment file is preallocated to its full size. The unused space is " +
      "truncated when the segment is closed.",
  }),
  "flush.messages": long(MAX_LONG, {
    doc: "Number of records appended to a partition before its log is flushed (fsynced) to disk.",
    min: 1,
  }),
  "flush.ms": long(MAX_LONG, {
    doc: "Maximum time before an appended record is flushed (fsynced) to disk, in milliseconds.",
    min: 0,
  }),
  "retention.bytes": long(-1, {
    doc: "Size of a partition above which its oldest segments are deleted, in bytes; -1 means no " +
      "limit.",
  }),
  "retention.ms": long(604_800_000, {
    doc: "How long a segment is retained before it is deleted, in milliseconds; -1 means no limit.",
    min: -1,
  }),
  "min.cleanable.dirty.ratio": double("0.5", {
    doc:
      "Minimum ratio of dirty (uncompacted) bytes to total bytes that makes a log eligible for " +
      "compaction, from 0 to 1.",
    min: 0,
    max: 1,
  }),
  "min.compaction.lag.ms": long(0, {
    doc: "Minimum time that a record stays uncompacted, in milliseconds.",
    min: 0,
  }),
  "max.compaction.lag.ms": long(MAX_LONG, {
    doc: "Record age at which a log becomes eligible for compaction regardless of its dirty " +
      "ratio, in milliseconds.",
    min: 1,
  }),
  "delete.retention.ms": long(86_400_000, {
    doc: "How long tombstones are retained after compaction, in milliseconds. A consumer must " +
      "catch up within this time to see every deletion.",
    min: 0,
  }),
  "remote.storage.enable": boolean(false, {
    doc: "Whether tiered storage is enabled for the topic.",
  }),
  "remote.log.copy.disable": boolean(false, {
    doc: "Whether copying to remote storage is disabled. Segments that were already copied stay " +
      "readable.",
  }),
  "remote.log.delete.on.disable": boolean(false, {
    doc: "Whether the remote segments are deleted when remote.storage.enable is set to false.",
  }),
  "local.retention.bytes": long(-2, {
    doc: "Maximum size of a tiered partition's local segments, in bytes; -2 means retention.bytes.",
    min: -2,
  }),
  "remote.copy.lag.ms": long(0, {
    doc: "Delays the upload of a segment until it has rolled and its newest record has this " +
      "age, in milliseconds, or until remote.copy.lag.bytes is reached. 0 disables the " +
      "delay; -1 means local.retention.ms.",
    min: -1,
  }),
  "remote.copy.lag.bytes": long(-1, {
    doc: "Ends the upload delay of remote.copy.lag.ms once this many bytes of newer records " +
      "follow a segment. 0 disables the delay; -1 means local.retention.bytes.",
    min: -1,
  }),
  "local.retention.ms": long(-2, {
    doc: "How long a tiered partition's local segments are retained, in milliseconds; -2 means " +
      "retention.ms.",
    min: -2,
  }),
  "leader.replication.throttled.replicas": list("", {
    doc: "Replicas whose replication is throttled on the leader side, as partition:broker pairs; " +
      '"*" throttles all of them.',
    check: checkThrottledReplicas,
  }),
  "follower.replication.throttled.replicas": list("", {
    doc: "Replicas whose replication is throttled on the follower side, as partition:broker " +
      'pairs; "*" throttles all of them.',
    check: checkThrottledReplicas,
  }),
  ...DEAD_LETTER_TOPIC_CONFIGS,
} as const satisfies ConfigKeys;

/**
 * All topic configs. Those that Kafka lacks are `internal`, so a topic that does not set them is
 * described exactly as in Kafka.
 */
export const TOPIC_CONFIGS = {
  ...KAFKA_TOPIC_CONFIGS,
  ...CONFLUENT_TOPIC_CONFIGS,
  "takhin.encryption": boolean(false, {
    doc: "Whether new records are encrypted at rest with the last key in " +
      "takhin.encryption.keys.file or takhin.encryption.keys. Encryption is transparent to " +
      "clients.",
    internal: true,
  }),
  ...MASKING_TOPIC_CONFIGS,
  "takhin.remote.lag.ms": long(600_000, {
    doc: "Maximum time that a committed record exists only locally if the topic is tiered, in " +
      "milliseconds. A lower value causes more requests to the object store.",
    min: 0,
    internal: true,
  }),
  "takhin.schemas.first.id": int(0, {
    doc: "On _schemas, the lowest ID that the registry assigns to a new schema. If the topic has " +
      "lost records or has several partitions, the registry assigns no IDs until this is set.",
    min: 0,
    internal: true,
  }),
} as const satisfies ConfigKeys;

export type TopicConfigName = keyof typeof TOPIC_CONFIGS;

export interface Synonym {
  readonly name: BrokerConfigName;
  /**
   * The multiplier from the broker key's unit to the topic key's, such as 3,600,000 from hours to
   * milliseconds.
   */
  readonly factor: number;
}

const MINUTE = 60_000;
const HOUR = 60 * MINUTE;
const same = (name: BrokerConfigName): readonly Synonym[] => [{ name, factor: 1 }];

/**
 * For each topic key, the broker keys that provide its default. The first one that is set applies.
 */
export const TOPIC_SYNONYMS: { readonly [K in TopicConfigName]?: readonly Synonym[] } = {
  "cleanup.policy": same("log.cleanup.policy"),
  "compression.type": same("compression.type"),
  "compression.gzip.level": same("compression.gzip.level"),
  "compression.lz4.level": same("compression.lz4.level"),
  "compression.zstd.level": same("compression.zstd.level"),
  "max.message.bytes": same("message.max.bytes"),
  "message.timestamp.type": same("log.message.timestamp.type"),
  "message.timestamp.before.max.ms": same("log.message.timestamp.before.max.ms"),
  "message.timestamp.after.max.ms": same("log.message.timestamp.after.max.ms"),
  "min.insync.replicas": same("min.insync.replicas"),
  "unclean.leader.election.enable": same("unclean.leader.election.enable"),
  "segment.bytes": same("log.segment.bytes"),
  "segment.ms": [
    { name: "log.roll.ms", factor: 1 },
    { name: "log.roll.hours", factor: HOUR },
  ],
  "segment.jitter.ms": [
    { name: "log.roll.jitter.ms", factor: 1 },
    { name: "log.roll.jitter.hours", factor: HOUR },
  ],
  "segment.index.bytes": same("log.index.size.max.bytes"),
  "index.interval.bytes": same("log.index.interval.bytes"),
  "file.delete.delay.ms": same("log.segment.delete.delay.ms"),
  "preallocate": same("log.preallocate"),
  "flush.messages": same("log.flush.interval.messages"),
  "flush.ms": [
    { name: "log.flush.interval.ms", factor: 1 },
    { name: "log.flush.scheduler.interval.ms", factor: 1 },
  ],
  "retention.bytes": same("log.retention.bytes"),
  "retention.ms": [
    { name: "log.retention.ms", factor: 1 },
    { name: "log.retention.minutes", factor: MINUTE },
    { name: "log.retention.hours", factor: HOUR },
  ],
  "min.cleanable.dirty.ratio": same("log.cleaner.min.cleanable.ratio"),
  "min.compaction.lag.ms": same("log.cleaner.min.compaction.lag.ms"),
  "max.compaction.lag.ms": same("log.cleaner.max.compaction.lag.ms"),
  "delete.retention.ms": same("log.cleaner.delete.retention.ms"),
  "local.retention.bytes": same("log.local.retention.bytes"),
  "local.retention.ms": same("log.local.retention.ms"),
  "max.decompressed.message.bytes": same("max.decompressed.message.bytes"),
  "remote.copy.lag.ms": same("log.remote.copy.lag.ms"),
  "remote.copy.lag.bytes": same("log.remote.copy.lag.bytes"),
  "takhin.remote.lag.ms": same("takhin.remote.lag.ms"),
};
