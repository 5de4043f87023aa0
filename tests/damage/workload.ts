/** Fills one topic of each type through the protocol, and records the acknowledged writes. */
import { type ClusterClient, requireNoError } from "../../client/cluster.ts";
import { ConfigResourceType } from "../../cluster/image/metadata_image.ts";
import { Produce } from "../../protocol/messages/00_produce.ts";
import { OffsetCommit } from "../../protocol/messages/08_offset_commit.ts";
import { DeleteRecords } from "../../protocol/messages/21_delete_records.ts";
import { InitProducerId } from "../../protocol/messages/22_init_producer_id.ts";
import { EndTxn } from "../../protocol/messages/26_end_txn.ts";
import { IncrementalAlterConfigs } from "../../protocol/messages/44_incremental_alter_configs.ts";
import { InitializeShareGroupState } from "../../protocol/messages/83_initialize_share_group_state.ts";
import { type BatchOptions, buildBatch } from "../../protocol/records/builder.ts";
import { addTopics } from "../support/topics.ts";
import { NAMED_VERSION } from "../support/wire_records.ts";

export const OFFSETS = "__consumer_offsets";
export const TRANSACTIONS = "__transaction_state";
export const SHARE_STATE = "__share_group_state";

const COMPACTED = { "cleanup.policy": "compact", "min.cleanable.dirty.ratio": "0.3" } as const;

const TOPIC_CONFIGS = {
  plain: {},
  compacted: COMPACTED,
  transactional: {},
  encrypted: { "takhin.encryption": "true" },
  tiered: {
    "remote.storage.enable": "true",
    "local.retention.bytes": "22000",
    "takhin.remote.lag.ms": "300",
  },
  [OFFSETS]: COMPACTED,
  [TRANSACTIONS]: COMPACTED,
  [SHARE_STATE]: {},
} as const;

export type Topic = keyof typeof TOPIC_CONFIGS;
export const TOPICS = Object.keys(TOPIC_CONFIGS) as readonly Topic[];
export const USER_TOPICS: readonly Topic[] = TOPICS.filter((topic) => !topic.startsWith("__"));

export const isCompacted = (topic: Topic): boolean => "cleanup.policy" in TOPIC_CONFIGS[topic];

/** With these configs, a node writes every kind of file within seconds. */
export const BROKER_CONFIG: Readonly<Record<string, string>> = {
  "offsets.topic.num.partitions": "1",
  "transaction.state.log.num.partitions": "1",
  "share.coordinator.state.topic.num.partitions": "1",
  "takhin.encryption.keys": `test=${new Uint8Array(32).fill(1).toBase64()}`,
  "takhin.log.dir.reserve.bytes": "65536",
  "remote.log.storage.system.enable": "true",
  "remote.log.manager.task.interval.ms": "200",
  "log.cleaner.enable": "true",
  "log.cleaner.backoff.ms": "700",
  "log.cleaner.dedupe.buffer.size": "2097152",
  "log.index.interval.bytes": "1500",
  "log.initial.task.delay.ms": "100",
  "log.retention.check.interval.ms": "900",
  "log.segment.delete.delay.ms": "0",
  "log.flush.offset.checkpoint.interval.ms": "900",
  "log.flush.start.offset.checkpoint.interval.ms": "900",
  "replica.high.watermark.checkpoint.interval.ms": "900",
  "internal.metadata.log.segment.bytes": "5000",
  "metadata.log.max.record.bytes.between.snapshots": "6000",
};

/** A round writes about 1 KB to each topic, and this many fill four segments and start a fifth. */
export const ROUNDS = 39;
const SEGMENT_BYTES = 10_000;
const VALUE_BYTES = 490;
const ID_BYTES = 800;

/** The records of `plain` before this offset are deleted. It is inside the first segment. */
const START_OFFSET = 4;

/** Most producers are idle in the active segment, so only the snapshots have their state. */
const ROUNDS_PER_PRODUCER = 14;
const FIRST_PRODUCER_ID = 1_000_000;

export const TIMEOUT_MS = 1000;

export interface WrittenRecord {
  readonly offset: number;
  readonly timestamp: number;
  readonly key: string;
  readonly value: string;
  readonly isAborted: boolean;
}

export interface WrittenTopic {
  startOffset: number;
  readonly records: WrittenRecord[];
  /** The last batch of each idempotent producer, by producer ID. */
  readonly lastBatches: Map<number, { readonly bytes: Uint8Array; readonly offset: number }>;
}

/** Everything that the cluster has acknowledged. It can be copied with `structuredClone`. */
export interface Written {
  rounds: number;
  readonly topics: Map<Topic, WrittenTopic>;
  /** The committed offset of each group. */
  readonly offsets: Map<string, number>;
  /** The producer ID and epoch of each transactional ID. */
  readonly producers: Map<string, string>;
  /** The start offset of each share group. */
  readonly shareOffsets: Map<string, number>;
  /** The value of `retention.bytes` of `plain`, which each round changes. */
  retentionBytes: string;
}

export async function createTopics(
  client: ClusterClient,
  replicas: readonly number[],
): Promise<Written> {
  await addTopics(
    client,
    TOPICS.map((name) => ({
      name,
      replicas: [replicas],
      configs: { "internal.segment.bytes": `${SEGMENT_BYTES}`, ...TOPIC_CONFIGS[name] },
    })),
  );
  const empty = (): WrittenTopic => ({ startOffset: 0, records: [], lastBatches: new Map() });
  return {
    rounds: 0,
    topics: new Map(USER_TOPICS.map((topic) => [topic, empty()])),
    offsets: new Map(),
    producers: new Map(),
    shareOffsets: new Map(),
    retentionBytes: "",
  };
}

/** Sends a batch once, and returns its base offset. */
export async function sendBatch(
  client: ClusterClient,
  name: string,
  records: Uint8Array,
  transactionalId: string | null = null,
): Promise<number> {
  const { responses } = await client.sendToLeader(name, 0, Produce, {
    transactionalId,
    acks: -1,
    timeoutMs: TIMEOUT_MS,
    topicData: [{ name, partitionData: [{ index: 0, records }] }],
  }, NAMED_VERSION);
  const [{ errorCode, baseOffset }] = responses[0].partitionResponses;
  requireNoError(errorCode);
  return baseOffset;
}

/** Writes once to every topic and to the metadata log. */
export function writeRound(client: ClusterClient, written: Written): Promise<void> {
  return new Round(client, written, written.rounds++).write();
}

const encoder = new TextEncoder();

class Round {
  constructor(
    private readonly client: ClusterClient,
    private readonly written: Written,
    private readonly round: number,
  ) {}

  async write(): Promise<void> {
    await Promise.all([
      ...USER_TOPICS.map((topic) =>
        topic === "transactional" ? this.transact() : this.produceIdempotent(topic)
      ),
      this.retry("commit an offset", () => this.commitOffset()),
      this.retry("write share state", () => this.initializeShareState()),
      this.retry("change a config", () => this.changeConfig()),
    ]);
    if (this.round === ROUNDS >> 1) await this.retry("delete records", () => this.deleteRecords());
  }

  private async retry<T>(operation: string, run: () => Promise<T>): Promise<T> {
    try {
      return await this.client.withRetries(run);
    } catch (cause) {
      throw new Error(`failed to ${operation}: ${cause}`, { cause });
    }
  }

  /** Some rounds reuse a key, so compaction leaves gaps between batches. */
  private get key(): string {
    return this.round % 5 === 1 ? "reused" : `${this.round}`;
  }

  private async produce(
    topic: Topic,
    options: BatchOptions,
    transaction?: { readonly id: string; readonly isAborted: boolean },
  ): Promise<{ bytes: Uint8Array; offset: number }> {
    const { client, written, round } = this;
    const { records } = written.topics.get(topic)!;
    const lastMs = records.at(-1)?.timestamp ?? client.clock.now();
    const added = [0, 1].map((i) => ({
      timestamp: lastMs + 10 * (i + 1),
      key: `${this.key}/${i}`,
      value: `${topic}/${round}/${i} `.padEnd(VALUE_BYTES, "x"),
      isAborted: transaction?.isAborted ?? false,
    }));
    const bytes = buildBatch(
      added.map(({ timestamp, key, value }) => ({
        timestamp,
        key: encoder.encode(key),
        value: encoder.encode(value),
      })),
      options,
    );
    const send = () => sendBatch(client, topic, bytes, transaction?.id);
    const offset = await this.retry(`produce to ${topic}`, send);
    records.push(...added.map((record, i) => ({ ...record, offset: offset + i })));
    return { bytes, offset };
  }

  private async produceIdempotent(topic: Topic): Promise<void> {
    const producerId = FIRST_PRODUCER_ID + Math.floor(this.round / ROUNDS_PER_PRODUCER);
    const baseSequence = 2 * (this.round % ROUNDS_PER_PRODUCER);
    const batch = await this.produce(topic, { producerId, producerEpoch: 0, baseSequence });
    this.written.topics.get(topic)!.lastBatches.set(producerId, batch);
  }

  private async transact(): Promise<void> {
    const { client, written, round } = this;
    const transactionalId = `${round} `.padEnd(ID_BYTES, "t");
    const producer = await this.retry("initialize a producer", async () => {
      const request = { transactionalId, transactionTimeoutMs: 600_000 };
      const response = await client.sendToLeader(TRANSACTIONS, 0, InitProducerId, request, 5);
      requireNoError(response.errorCode);
      return { producerId: response.producerId, producerEpoch: response.producerEpoch };
    });
    const isAborted = round % 2 === 0;
    const options = { ...producer, baseSequence: 0, transactional: true };
    await this.produce("transactional", options, { id: transactionalId, isAborted });
    await this.retry("end a transaction", async () => {
      const request = { ...producer, transactionalId, committed: !isAborted };
      const response = await client.sendToLeader(TRANSACTIONS, 0, EndTxn, request);
      requireNoError(response.errorCode);
      written.producers.set(transactionalId, `${response.producerId}/${response.producerEpoch}`);
    });
  }

  private async commitOffset(): Promise<void> {
    const { client, written, round: committedOffset, key: groupId } = this;
    const committedMetadata = "m".repeat(2 * VALUE_BYTES);
    const partitions = [{ partitionIndex: 0, committedOffset, committedMetadata }];
    const request = { groupId, topics: [{ name: "plain", partitions }] };
    const { topics } = await client.sendToLeader(OFFSETS, 0, OffsetCommit, request, 8);
    requireNoError(topics[0].partitions[0].errorCode);
    written.offsets.set(groupId, committedOffset);
  }

  private async initializeShareState(): Promise<void> {
    const { client, written, round: startOffset } = this;
    const groupId = `${startOffset} `.padEnd(ID_BYTES, "s");
    const { topicId } = await client.topic("plain");
    const { results } = await client.sendToLeader(SHARE_STATE, 0, InitializeShareGroupState, {
      groupId,
      topics: [{ topicId, partitions: [{ partition: 0, stateEpoch: 1, startOffset }] }],
    });
    requireNoError(results[0].partitions[0].errorCode);
    written.shareOffsets.set(groupId, startOffset);
  }

  private async changeConfig(): Promise<void> {
    const value = `${1_000_000 + this.round}`;
    const configs = [{ name: "retention.bytes", value, configOperation: 0 }];
    const { responses } = await this.client.request(IncrementalAlterConfigs, {
      resources: [{ resourceType: ConfigResourceType.TOPIC, resourceName: "plain", configs }],
    });
    requireNoError(responses[0].errorCode);
    this.written.retentionBytes = value;
  }

  private async deleteRecords(): Promise<void> {
    const { topics } = await this.client.sendToLeader("plain", 0, DeleteRecords, {
      topics: [{ name: "plain", partitions: [{ partitionIndex: 0, offset: START_OFFSET }] }],
      timeoutMs: TIMEOUT_MS,
    });
    requireNoError(topics[0].partitions[0].errorCode);
    this.written.topics.get("plain")!.startOffset = START_OFFSET;
  }
}
