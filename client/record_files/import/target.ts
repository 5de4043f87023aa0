/** The topic of an import: its partitions, its limits, and the rejections that they predict. */
import { KafkaError } from "../../../protocol/errors.ts";
import { NO_TIMESTAMP } from "../../../protocol/records/batch.ts";
import { buildBatch, type RecordInput } from "../../../protocol/records/builder.ts";
import {
  Compression,
  type CompressionId,
  compressionId,
} from "../../../protocol/records/compression/codecs.ts";
import type { ClusterClient } from "../../cluster.ts";
import { estimateRecordSize } from "../../producer/producer.ts";
import { TopicRecreatedError } from "../../producer/send_ticket.ts";
import { RejectedRecordError, type SchemaValidation } from "./types.ts";
import { readConfigs, topicResource } from "../../admin/configs.ts";
import { nullOn } from "../../admin/requests.ts";
import { isAuthorized, topicMetadata } from "../../admin/topics.ts";
import { ZERO_UUID } from "../../../protocol/codec/uuid.ts";

/** Upper bounds for the bytes that `estimateRecordSize` omits. */
const BATCH_OVERHEAD_BYTES_MAX = 128;
const HEADER_OVERHEAD_BYTES_MAX = 10;

export interface ImportTarget {
  readonly topicId: string;
  readonly partitionCount: number;
}

/** Throws `KafkaError`. */
export async function findTarget(cluster: ClusterClient, topic: string): Promise<ImportTarget> {
  const { topicId, partitions } = await cluster.topic(topic);
  // Without topic IDs, the name still keeps a resume token from matching another topic.
  return { topicId: topicId === ZERO_UUID ? topic : topicId, partitionCount: partitions.length };
}

/** Throws `TopicRecreatedError` if the topic has a different ID. A cluster without topic IDs cannot show that. */
export function requireSameTopic(topic: string, target: ImportTarget, topicId: string): void {
  if (topicId === target.topicId || topicId === ZERO_UUID || target.topicId === topic) return;
  throw new TopicRecreatedError(
    `Topic ${topic} was deleted and created again, so it lacks the records written so far. ` +
      "Import the whole file again",
  );
}

/** Throws TOPIC_AUTHORIZATION_FAILED if the principal may not write to the topic. */
export async function requireWriteAccess(cluster: ClusterClient, topic: string): Promise<void> {
  const [metadata] = await topicMetadata(cluster, [topic], { includeOperations: true });
  if (isAuthorized(metadata, "WRITE") === false) {
    throw new KafkaError("TOPIC_AUTHORIZATION_FAILED", `Not authorized to write to topic ${topic}`);
  }
}

/** An upper bound for the size of an uncompressed batch with only this record. */
export function batchBytesMax(record: RecordInput): number {
  const headerBytes = (record.headers?.length ?? 0) * HEADER_OVERHEAD_BYTES_MAX;
  return estimateRecordSize(record) + BATCH_OVERHEAD_BYTES_MAX + headerBytes;
}

export class TopicRules {
  readonly validation: SchemaValidation;
  private readonly isCompacted: boolean;
  readonly bytesMax: number;
  /** The age of a record's own timestamp at which retention may delete it; Infinity if it never does. */
  readonly retentionMs: number;
  /** The size of a partition at which retention may delete records; Infinity if it never does. */
  readonly retentionBytes: number;
  /** The codec of stored batches, or undefined if they keep that of their producer. */
  readonly compression: CompressionId | undefined;
  /** Null if the broker sets the timestamps. */
  private readonly timestampLimits: readonly [beforeMs: number, afterMs: number] | null;

  constructor(configs: ReadonlyMap<string, string | null>) {
    const limit = (name: string) => Number(configs.get(name) ?? Infinity);
    const strategy = (part: string) =>
      configs.get(`confluent.${part}.schema.validation`) === "true"
        ? configs.get(`confluent.${part}.subject.name.strategy`)?.split(".").at(-1) ?? null
        : null;
    this.validation = { key: strategy("key"), value: strategy("value") };
    this.isCompacted = configs.get("cleanup.policy")?.includes("compact") ?? false;
    this.bytesMax = limit("max.message.bytes");
    this.timestampLimits = configs.get("message.timestamp.type") === "LogAppendTime"
      ? null
      : [limit("message.timestamp.before.max.ms"), limit("message.timestamp.after.max.ms")];
    // In a tiered topic, these limits cover both tiers. Local retention deletes no record.
    const deletes = configs.get("cleanup.policy")?.includes("delete");
    const retention = (name: string) => deletes && limit(name) >= 0 ? limit(name) : Infinity;
    this.retentionMs = this.timestampLimits === null ? Infinity : retention("retention.ms");
    this.retentionBytes = retention("retention.bytes");
    const codec = configs.get("compression.type") ?? "producer";
    this.compression = codec === "uncompressed" ? Compression.NONE : compressionId(codec);
  }

  /** Returns null if the principal may not describe the topic's configs. */
  static async load(cluster: ClusterClient, topic: string): Promise<TopicRules | null> {
    const configs = await readConfigs(cluster, topicResource(topic))
      .catch(nullOn("TOPIC_AUTHORIZATION_FAILED"));
    return configs && new TopicRules(new Map(configs.map(({ name, value }) => [name, value])));
  }

  /**
   * Throws `RejectedRecordError` with the broker's message if the broker would reject the record.
   * `log` is the `partitionName` of its partition.
   */
  check(record: RecordInput, log: string, nowMs: number, compression?: CompressionId): void {
    const { key, timestamp } = record;
    if (this.isCompacted && key == null) {
      throw new RejectedRecordError("Compacted topic cannot accept message without key");
    }
    if (this.timestampLimits !== null && timestamp !== NO_TIMESTAMP) {
      const [beforeMs, afterMs] = this.timestampLimits;
      const oldest = Math.max(nowMs - beforeMs, Number.MIN_SAFE_INTEGER);
      const newest = Math.min(nowMs + afterMs, Number.MAX_SAFE_INTEGER);
      if (timestamp < oldest || timestamp > newest) {
        throw new RejectedRecordError(
          `Timestamp ${timestamp} is out of range. The timestamp should be within ` +
            `[${oldest}, ${newest}]`,
          ["discardTimestamps"],
        );
      }
    }
    this.checkSize(record, log, compression);
  }

  /** Throws `RejectedRecordError` if the record exceeds `max.message.bytes`. */
  checkSize(record: RecordInput, log: string, compression?: CompressionId): void {
    if (batchBytesMax(record) <= this.bytesMax) return;
    const { length } = buildBatch([record], { compression });
    if (length <= this.bytesMax) return;
    throw new RejectedRecordError(
      `The record batch size in the append to ${log} is ${length} bytes which exceeds the ` +
        `maximum configured value of ${this.bytesMax} (max.message.bytes)`,
    );
  }
}
