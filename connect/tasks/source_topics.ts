/** Makes sure that a source task's topics exist before it writes to them. */
import { createTopicIfMissing } from "../../client/admin/create_topic.ts";
import { type ClusterClient, isRetriableError, requireNoError } from "../../client/cluster.ts";
import type { ProducerRecord } from "../../client/producer/transactional_producer.ts";
import { codeOf, ErrorCode, errorMessage } from "../../protocol/errors.ts";
import type { RawConfig } from "../config/config_def.ts";
import { RetriableError } from "../data/errors.ts";
import { topicCreationRules } from "./config/topic_creation.ts";

/** A broker reports a topic as unknown both while it creates it and if it never will. */
const AUTO_CREATION_WAIT_MS = 10_000;

/** Beyond this many topics, they are checked again instead of growing the set. */
const KNOWN_TOPICS_MAX = 10_000;

export class SourceTopics {
  private readonly known = new Set<string>();
  private readonly settingsOf: ReturnType<typeof topicCreationRules>;

  constructor(private readonly cluster: ClusterClient, config: RawConfig) {
    this.settingsOf = topicCreationRules(config);
  }

  /** Creates the topic by the `topic.creation.*` rules, or lets the broker create it. */
  async ensure(topic: string): Promise<void> {
    if (this.known.has(topic)) return;
    const settings = this.settingsOf(topic);
    if (settings === null) await this.autoCreate(topic);
    else await createTopicIfMissing(this.cluster, topic, settings);
    if (this.known.size >= KNOWN_TOPICS_MAX) this.known.clear();
    this.known.add(topic);
  }

  async copyToAllPartitions(record: ProducerRecord): Promise<ProducerRecord[]> {
    const { cluster } = this;
    this.known.delete(record.topic);
    await this.ensure(record.topic);
    return await cluster.withRetries(async () => {
      const { topics: [{ errorCode, partitions }] } = await cluster.metadata([record.topic]);
      requireNoError(errorCode);
      return partitions.map((_, partition) => ({ ...record, partition }));
    });
  }

  /** Creates the topics again if they were deleted. */
  async restore(topics: Iterable<string>): Promise<void> {
    try {
      for (const topic of topics) {
        this.known.delete(topic);
        await this.ensure(topic);
      }
    } catch (error) {
      // During an outage, the producer's own timeout decides when the task fails.
      if (!isRetriableError(error)) throw error;
    }
  }

  private async autoCreate(topic: string): Promise<void> {
    const { cluster } = this;
    try {
      await cluster.withRetries(async () => {
        const { topics: [{ errorCode }] } = await cluster.metadata([topic], true);
        requireNoError(errorCode, `topic ${topic}: ${errorMessage(errorCode)}`);
      }, AUTO_CREATION_WAIT_MS);
    } catch (error) {
      if (codeOf(error) !== ErrorCode.UNKNOWN_TOPIC_OR_PARTITION) throw error;
      throw new RetriableError(
        `Topic ${topic} does not exist, and the broker did not create it. Create the topic, or set ` +
          "topic.creation.default.partitions and topic.creation.default.replication.factor.",
      );
    }
  }
}
