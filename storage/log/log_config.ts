/**
 * The typed config of a log, resolved from the topic configs and the broker defaults. Field names
 * are the topic config names in camelCase.
 */
import type { BrokerConfig } from "../../config/broker_config.ts";
import { remoteStoreOf } from "../../config/remote_store.ts";
import type { TopicConfig } from "../../config/topic/topic_config.ts";
import type { CompressionLevels } from "../../protocol/records/compression/compression.ts";

export type TopicCompression = "producer" | "uncompressed" | "gzip" | "snappy" | "lz4" | "zstd";

/** A closed segment is uploaded once it reaches either limit. -1 disables a limit. */
export interface CopyLag {
  /** The age of the segment's newest record. */
  readonly ms: number;
  /** The size of the segments after it. */
  readonly bytes: number;
}

/** The config of a log that is copied to the object store. */
export interface RemoteLogConfig {
  /** False if `remote.log.copy.disable` is set. */
  readonly copies: boolean;
  /** In milliseconds; -1 for no limit. */
  readonly localRetentionMs: number;
  /** In bytes; -1 for no limit. */
  readonly localRetentionBytes: number;
  /** The maximum time that a committed record exists only locally. */
  readonly lagMs: number;
  /** Set if uploads are delayed, which overrides `lagMs`. */
  readonly copyLag?: CopyLag;
  /** Set for an internal topic whose coordinator reads only the local log. */
  readonly isBackup?: true;
  /** Set if batches that are not encrypted locally must be encrypted for the store. */
  readonly encrypts?: true;
}

/** Whether the store has only a backup, and the whole log stays on the disk. */
export function staysLocal({ compact, remote }: LogConfig): boolean {
  return compact || remote?.isBackup === true;
}

export interface LogConfig {
  readonly segmentBytes: number;
  /** Whether new segment files are preallocated to `segmentBytes`. */
  readonly preallocate: boolean;
  readonly segmentMs: number;
  readonly segmentJitterMs: number;
  readonly segmentIndexBytes: number;
  readonly indexIntervalBytes: number;
  readonly maxMessageBytes: number;
  /** Limits each record of a compressed batch. */
  readonly maxDecompressedMessageBytes: number;
  /** Whether `cleanup.policy` includes `compact`, which requires record keys. */
  readonly compact: boolean;
  /** Whether `cleanup.policy` includes `delete`. */
  readonly delete: boolean;
  /** In milliseconds; -1 for no limit. */
  readonly retentionMs: number;
  /** In bytes; -1 for no limit. */
  readonly retentionBytes: number;
  /** The uncompacted fraction of a log (0 to 1) at which it becomes eligible for compaction. */
  readonly minCleanableDirtyRatio: number;
  /** The minimum time that a record stays uncompacted. */
  readonly minCompactionLagMs: number;
  /** The maximum time that a record stays ineligible for compaction; Infinity for no limit. */
  readonly maxCompactionLagMs: number;
  /** How long tombstones are retained after compaction. */
  readonly deleteRetentionMs: number;
  /** Once this many records are unsynced, acknowledgments wait for an fsync. */
  readonly flushMessages: number;
  /** The maximum time that appended records stay unsynced. */
  readonly flushMs: number;
  /** Whether acks=all waits for an fsync if the in-sync replicas share one machine. */
  readonly syncsAcks: boolean;
  readonly compressionType: TopicCompression;
  readonly compressionLevels: CompressionLevels;
  /** Whether appended batches are encrypted (`takhin.encryption`). */
  readonly encrypted: boolean;
  readonly logAppendTime: boolean;
  readonly messageTimestampBeforeMaxMs: number;
  readonly messageTimestampAfterMaxMs: number;
  readonly minInsyncReplicas: number;
  readonly fileDeleteDelayMs: number;
  readonly producerIdExpirationMs: number;
  /** Whether the coordinator must verify a transaction before its first append (KIP-890). */
  readonly transactionPartitionVerification: boolean;
  /** Null unless tiered storage is enabled. */
  readonly remote: RemoteLogConfig | null;
  /** Whether the log copies another cluster's, from which a lost tail is fetched again. */
  readonly isMirroring?: boolean;
  readonly suspendsCompaction?: boolean;
  /** Whether the log belongs to `__transaction_state`. */
  readonly isTransactionState?: boolean;
  /** Set if `__transaction_state` fsyncs every record, so that no completion outlasts its markers. */
  readonly syncsCommitMarkers?: boolean;
}

/** Kafka's defaults. */
export const DEFAULT_LOG_CONFIG: LogConfig = {
  segmentBytes: 1024 * 1024 * 1024,
  preallocate: false,
  segmentMs: 7 * 24 * 60 * 60 * 1000,
  segmentJitterMs: 0,
  segmentIndexBytes: 10 * 1024 * 1024,
  indexIntervalBytes: 4096,
  maxMessageBytes: 1024 * 1024 + 12,
  maxDecompressedMessageBytes: 2_147_483_639,
  compact: false,
  delete: true,
  retentionMs: 7 * 24 * 60 * 60 * 1000,
  retentionBytes: -1,
  minCleanableDirtyRatio: 0.5,
  minCompactionLagMs: 0,
  maxCompactionLagMs: Infinity,
  deleteRetentionMs: 24 * 60 * 60 * 1000,
  flushMessages: Infinity,
  flushMs: Infinity,
  syncsAcks: false,
  compressionType: "producer",
  compressionLevels: { gzip: -1, zstd: 3 },
  encrypted: false,
  logAppendTime: false,
  messageTimestampBeforeMaxMs: Infinity,
  messageTimestampAfterMaxMs: 60 * 60 * 1000,
  minInsyncReplicas: 1,
  fileDeleteDelayMs: 60_000,
  producerIdExpirationMs: 24 * 60 * 60 * 1000,
  transactionPartitionVerification: true,
  remote: null,
};

/** The age at which a segment rolls. `max.compaction.lag.ms` caps it for compacted logs. */
export function maxSegmentMs({ compact, segmentMs, maxCompactionLagMs }: LogConfig): number {
  return compact ? Math.min(segmentMs, maxCompactionLagMs) : segmentMs;
}

export function logConfigOf(topic: TopicConfig, broker: BrokerConfig): LogConfig {
  const policies = topic.list("cleanup.policy");
  return {
    segmentBytes: topic.number(
      topic.canonicalText("internal.segment.bytes") === null
        ? "segment.bytes"
        : "internal.segment.bytes",
    ),
    preallocate: topic.boolean("preallocate"),
    segmentMs: topic.number("segment.ms"),
    segmentJitterMs: topic.number("segment.jitter.ms"),
    segmentIndexBytes: topic.number("segment.index.bytes"),
    indexIntervalBytes: topic.number("index.interval.bytes"),
    maxMessageBytes: topic.number("max.message.bytes"),
    maxDecompressedMessageBytes: topic.number("max.decompressed.message.bytes"),
    compact: policies.includes("compact"),
    delete: policies.includes("delete"),
    retentionMs: topic.number("retention.ms"),
    retentionBytes: topic.number("retention.bytes"),
    minCleanableDirtyRatio: topic.number("min.cleanable.dirty.ratio"),
    minCompactionLagMs: topic.number("min.compaction.lag.ms"),
    maxCompactionLagMs: topic.number("max.compaction.lag.ms"),
    deleteRetentionMs: topic.number("delete.retention.ms"),
    flushMessages: topic.number("flush.messages"),
    flushMs: topic.number("flush.ms"),
    syncsAcks: broker.boolean("takhin.acks.fsync.enable"),
    compressionType: topic.text("compression.type") as TopicCompression,
    compressionLevels: {
      gzip: topic.number("compression.gzip.level"),
      zstd: topic.number("compression.zstd.level"),
    },
    encrypted: topic.boolean("takhin.encryption"),
    logAppendTime: topic.text("message.timestamp.type") === "LogAppendTime",
    messageTimestampBeforeMaxMs: topic.number("message.timestamp.before.max.ms"),
    messageTimestampAfterMaxMs: topic.number("message.timestamp.after.max.ms"),
    minInsyncReplicas: topic.number("min.insync.replicas"),
    fileDeleteDelayMs: topic.number("file.delete.delay.ms"),
    producerIdExpirationMs: broker.number("producer.id.expiration.ms"),
    transactionPartitionVerification: broker.boolean("transaction.partition.verification.enable"),
    remote: topic.boolean("remote.storage.enable") && remoteStoreOf(broker) !== null
      ? remoteLogConfigOf(topic)
      : null,
  };
}

/** The value of a local retention config that stands for the total retention. */
const SAME_AS_TOTAL = -2;

/** The value of a copy lag config that represents the local retention. */
const SAME_AS_LOCAL = -1;

function remoteLogConfigOf(topic: TopicConfig): RemoteLogConfig {
  const local = (total: "retention.ms" | "retention.bytes") => {
    const value = topic.number(`local.${total}`);
    return value === SAME_AS_TOTAL ? topic.number(total) : value;
  };
  const [ms, bytes] = (["ms", "bytes"] as const).map((unit) => {
    const value = topic.number(`remote.copy.lag.${unit}`);
    return value === SAME_AS_LOCAL ? local(`retention.${unit}`) : value;
  });
  // The copy of a compacted log must not fall behind the removal of tombstones.
  const isDelayed = ms !== 0 && bytes !== 0 && !topic.list("cleanup.policy").includes("compact");
  return {
    copies: !topic.boolean("remote.log.copy.disable"),
    localRetentionMs: local("retention.ms"),
    localRetentionBytes: local("retention.bytes"),
    lagMs: topic.number("takhin.remote.lag.ms"),
    ...isDelayed && { copyLag: { ms, bytes } },
  };
}
