/**
 * Finds the record that a share group's dead letter refers to (KIP-1191). The source record is
 * preferred over a copy: Apache Kafka's copy lacks the headers, and no copy shows whether the
 * record's transaction was aborted.
 */
import type { ClusterClient } from "../cluster.ts";
import { partitionName } from "../admin/group_offsets.ts";
import { BULK_WAIT_MS_MAX, fetchFromEitherTier } from "../consumer/remote_fetch.ts";
import type { ShareOrigin } from "../dead_letters.ts";
import { readTopicOrigins, type TopicOrigin } from "../topic_origins.ts";
import { asBuffer } from "../../lib/bytes.ts";
import { KafkaError } from "../../protocol/errors.ts";
import { type StoredBatch, storedBatches, type StoredRecord } from "../consumer/stored_records.ts";

/**
 * Without a copy or a topic ID, only timestamps reveal a recreated topic. A source record can be this
 * much newer than its dead letter, because the producer's clock may be ahead.
 */
const CLOCK_SKEW_MS_MAX = 60_000;

export type SourceLookup =
  | { readonly kind: "found"; readonly record: StoredRecord }
  /** The source no longer exists, but the dead letter has its key and value. */
  | { readonly kind: "copy" }
  /** The record can never be replayed. */
  | { readonly kind: "lost"; readonly reason: string }
  /** A later attempt may succeed. */
  | { readonly kind: "blocked"; readonly reason: string };

/** Whether the dead letter has a copy. A record without a key and a value looks like none. */
export function hasCopy({ key, value }: StoredRecord): boolean {
  return key !== null || value !== null;
}

function isSame(a: Uint8Array | null, b: Uint8Array | null): boolean {
  return a === null || b === null ? a === b : asBuffer(a).equals(b);
}

export class ShareSources {
  /** The bytes fetched so far. */
  bytes = 0;
  /** Records often fail together, so the latest batch is cached, from offset `from` on. */
  private cached: { name: string; from: number; batch: StoredBatch } | null = null;
  /** By the current topic ID. */
  private readonly mirrors = new Map<string, TopicOrigin | null>();

  constructor(private readonly client: ClusterClient) {}

  async find(origin: ShareOrigin, deadLetter: StoredRecord): Promise<SourceLookup> {
    const subject = `Offset ${origin.offset} of ${partitionName(origin.topic, origin.partition)}`;
    let batch: StoredBatch | null;
    try {
      batch = await this.batchAt(origin);
    } catch (error) {
      if (!(error instanceof KafkaError)) throw error;
      return { kind: "blocked", reason: `${subject} cannot be read: ${error.message}` };
    }
    const record = batch?.records.find(({ offset }) => offset === origin.offset);
    if (record?.control === null && await this.isSource(record, origin, deadLetter)) {
      // A replay is not transactional, so it would expose the record to read_committed consumers.
      if (record.transaction === "aborted") {
        return { kind: "lost", reason: `${subject} belongs to an aborted transaction` };
      }
      if (record.transaction === "pending") {
        return { kind: "blocked", reason: `${subject} belongs to an open transaction` };
      }
      return { kind: "found", record };
    }
    if (hasCopy(deadLetter)) return { kind: "copy" };
    const cause = batch?.unreadable
      ? `is unreadable (${batch.unreadable.reason})`
      : record === undefined
      ? "no longer exists"
      : "is now another record";
    return { kind: "lost", reason: `${subject} ${cause}, and the dead letter has no copy of it` };
  }

  private async isSource(
    record: StoredRecord,
    origin: ShareOrigin,
    deadLetter: StoredRecord,
  ): Promise<boolean> {
    if (hasCopy(deadLetter)) {
      return isSame(record.key, deadLetter.key) && isSame(record.value, deadLetter.value);
    }
    if (origin.topicId !== null) return await this.isSameTopic(origin);
    return record.timestamp <= deadLetter.timestamp + CLOCK_SKEW_MS_MAX;
  }

  /** A mirror topic has its source's records up to the promotion. */
  private async isSameTopic({ topic, topicId, partition, offset }: ShareOrigin): Promise<boolean> {
    const { client, mirrors } = this;
    const { topicId: currentId } = await client.topic(topic);
    if (currentId === topicId) return true;
    if (!mirrors.has(currentId)) {
      mirrors.set(currentId, (await readTopicOrigins(client, [topic])).get(topic) ?? null);
    }
    const mirror = mirrors.get(currentId);
    return mirror?.sourceTopicId === topicId &&
      (mirror.promotionOffsets === null || offset < (mirror.promotionOffsets[partition] ?? 0));
  }

  /** Returns the first batch that ends after the offset, or null if there is none. */
  private async batchAt({ topic, partition, offset }: ShareOrigin): Promise<StoredBatch | null> {
    const { client, cached } = this;
    const name = partitionName(topic, partition);
    if (cached?.name === name && offset >= cached.from && offset < cached.batch.nextOffset) {
      return cached.batch;
    }
    if (partition >= (await client.topic(topic)).partitions.length) return null;
    try {
      // The first batch is returned whatever its size.
      const fetched = await fetchFromEitherTier(client, { topic, partition, offset }, {
        maxWaitMs: 0,
        bytesMax: 1,
        remoteWaitMs: BULK_WAIT_MS_MAX,
      });
      this.bytes += fetched.bytes.length;
      const [batch = null] = storedBatches(fetched, offset);
      this.cached = batch && { name, from: offset, batch };
      return batch;
    } catch (error) {
      if (error instanceof KafkaError && error.errorName === "OFFSET_OUT_OF_RANGE") return null;
      throw error;
    }
  }
}
