/** The state that outlasts a transaction: the producer's epoch, and the topics that are known to exist. */
import type { OffsetAndMetadata } from "../../../client/admin/group_offsets.ts";
import { type ClusterClient, isRetriableError } from "../../../client/cluster.ts";
import { topicLayouts } from "../../../client/consumer/topic_layouts.ts";
import { currentTopic, METADATA_AGE_MS_MAX } from "../../../client/producer/topic_sender.ts";
import {
  type ProducerRecord,
  TransactionalProducer,
} from "../../../client/producer/transactional_producer.ts";
import { codeOf, ErrorCode } from "../../../protocol/errors.ts";
import { ClientError, detailsOf } from "../errors.ts";
import type { Settings } from "./settings.ts";

const FENCING_ERRORS: readonly number[] = [
  ErrorCode.PRODUCER_FENCED,
  ErrorCode.INVALID_PRODUCER_EPOCH,
];

export class TransactionSession {
  /** It is permanent, because a new epoch would fence the successor. */
  fencing: ClientError | null = null;
  private producer: TransactionalProducer | null = null;
  private opening: Promise<TransactionalProducer> | null = null;
  private readonly freshTopics = new Set<string>();
  private refreshDueMs = -Infinity;

  constructor(private readonly cluster: ClusterClient, private readonly settings: Settings) {}

  /** Returns a producer without an open transaction. It ends a failed transaction first. */
  open(): Promise<TransactionalProducer> {
    // A topic may have been re-created with another partition count since the last transaction.
    this.refreshDueMs = -Infinity;
    return this.opening ??= this.createOrRecover().finally(() => this.opening = null);
  }

  /** Waits for a recovery that is in progress. */
  async settled(): Promise<void> {
    if (this.producer !== null) await this.opening;
  }

  private async createOrRecover(): Promise<TransactionalProducer> {
    const { cluster, producer, settings: { transactionalId, transactionTimeoutMs, compression } } =
      this;
    if (producer === null) {
      return this.producer = await TransactionalProducer.create(cluster, {
        transactionalId: transactionalId!,
        transactionTimeoutMs,
        compressionOf: () => compression,
      });
    }
    while (this.fencing === null) {
      try {
        await producer.recover();
        return producer;
      } catch (error) {
        // An open transaction blocks consumers, so this continues even if no call waits for it.
        if (isRetriableError(error) && !cluster.isClosed) continue;
        if (!FENCING_ERRORS.includes(codeOf(error))) throw error;
        const message =
          `The producer was fenced, usually by a newer one with the transactionalId ` +
          `"${transactionalId}": close it, and give each running instance a different ID`;
        this.fencing = new ClientError(
          "PRODUCER_FENCED",
          message,
          detailsOf("failed", false, error),
        );
      }
    }
    throw this.fencing;
  }

  /** Offsets are committed by topic name, so those of a deleted topic would skip the records of its successor. */
  async requireSameTopics(offsets: readonly OffsetAndMetadata[]): Promise<void> {
    const { cluster } = this;
    const identified = offsets.filter(({ topicId }) => topicId !== undefined);
    if (identified.length === 0) return;
    const names = [...new Set(identified.map(({ topic }) => topic))];
    const layouts = await cluster.withRetries(() => topicLayouts(cluster, names, "throw"));
    const stale = identified.find(({ topic, topicId }) => topicId !== layouts.get(topic)?.topicId);
    if (stale === undefined) return;
    const message =
      `Topic ${stale.topic} was deleted after the records were consumed: continue with the next records`;
    throw new ClientError("STALE_RECORDS", message, detailsOf("failed", true, undefined));
  }

  /** Refreshes old metadata, and requests the creation of missing topics. */
  async prepareTopics(records: readonly ProducerRecord[]): Promise<void> {
    const { cluster, freshTopics } = this;
    const nowMs = cluster.clock.monotonic();
    if (nowMs >= this.refreshDueMs) {
      freshTopics.clear();
      this.refreshDueMs = nowMs + METADATA_AGE_MS_MAX;
    }
    const stale = new Set<string>();
    for (const { topic } of records) if (!freshTopics.has(topic)) stale.add(topic);
    await Promise.all(Array.from(stale, async (topic) => {
      await cluster.withRetries(() => currentTopic(cluster, topic, true));
      freshTopics.add(topic);
    }));
  }
}
