/** A tiered topic with one partition. It retains the acknowledged values, to check what consumers read. */
import type { StoreRequest } from "../../../lib/object_store/testing/memory_store.ts";
import { assert, assertEquals } from "../../../lib/testing/assert.ts";
import { ErrorCode, errorName } from "../../../protocol/errors.ts";
import { Produce } from "../../../protocol/messages/00_produce.ts";
import { Fetch } from "../../../protocol/messages/01_fetch.ts";
import { ListOffsets } from "../../../protocol/messages/02_list_offsets.ts";
import { DeleteRecords } from "../../../protocol/messages/21_delete_records.ts";
import { IncrementalAlterConfigs } from "../../../protocol/messages/44_incremental_alter_configs.ts";
import { AlterPartitionReassignments } from "../../../protocol/messages/45_alter_partition_reassignments.ts";
import { type BatchOptions, buildBatch } from "../../../protocol/records/builder.ts";
import type { Api, Decoded, Draft, Fields, Message } from "../../../protocol/schema/schema.ts";
import type { PartitionLog } from "../../../storage/log/log.ts";
import { decodeDocument } from "../../../storage/remote/document.ts";
import { MANIFEST_NAME, partitionPrefix } from "../../../storage/remote/layout.ts";
import { EMPTY_MANIFEST, type Entry, type Manifest } from "../../../storage/remote/manifest.ts";
import { NODE_IDS } from "../../sim/core/machine.ts";
import { visibleRecords } from "../../support/visible_records.ts";
import { NAMED_VERSION } from "../../support/wire_records.ts";
import type { TieredCluster } from "./tiered_cluster.ts";

export type Configs = Readonly<Record<string, string>>;

/** The special timestamps of ListOffsets. */
export const LATEST = -1;
export const EARLIEST = -2;
export const MAX_TIMESTAMP = -3;
export const EARLIEST_LOCAL = -4;
export const LATEST_TIERED = -5;

const VALUE_LENGTH = 130;

/** The size of a batch that `write` produces by default. A segment holds five. */
export const BATCH_BYTES = 200;
export const SEGMENT_BYTES = 5 * BATCH_BYTES;

const TOPIC_CONFIGS: Configs = {
  "remote.storage.enable": "true",
  "internal.segment.bytes": `${SEGMENT_BYTES}`,
  "local.retention.bytes": "1",
  "file.delete.delay.ms": "300",
};

/** The last version with which a producer adds partitions to its transaction itself. */
const PRODUCE_VERSION = 11;
const TOPIC_RESOURCE = 2;
const TIMEOUT_MS = 5000;
const encoder = new TextEncoder();

export interface WriteOptions extends BatchOptions {
  readonly key?: string;
  readonly transactionalId?: string;
  /** Default: the current time. */
  readonly timestamp?: number;
  readonly valueLength?: number;
}

export interface ReadOptions {
  /** Default: the leader. */
  readonly node?: number;
  readonly bytesMax?: number;
  readonly isolationLevel?: number;
  readonly maxWaitMs?: number;
}

export class TieredTopic {
  /** The acknowledged values, by offset. */
  readonly values: string[] = [];
  /** The number of fetch requests that were sent. */
  fetches = 0;
  private produced = 0;

  private constructor(
    private readonly cluster: TieredCluster,
    readonly name: string,
    /** The prefix of the partition's objects. */
    readonly prefix: string,
  ) {}

  static async create(
    cluster: TieredCluster,
    name: string,
    configs: Configs,
    replicas: readonly number[],
  ): Promise<TieredTopic> {
    await cluster.createTopic(name, replicas, { ...TOPIC_CONFIGS, ...configs });
    await cluster.until(`${name} has a leader`, () => cluster.leaderOf(name) !== undefined);
    const { topicId } = cluster.replicaOn(cluster.leaderOf(name)!, name)!;
    return new TieredTopic(cluster, name, partitionPrefix(name, topicId, 0));
  }

  /** Returns this topic in a copy of its cluster, where it had `count` values. Its new values differ. */
  in(copy: TieredCluster, count = this.values.length): TieredTopic {
    const topic = new TieredTopic(copy, this.name, this.prefix);
    topic.values.push(...this.values.slice(0, count));
    topic.produced = this.produced + 1_000_000;
    return topic;
  }

  log(node = this.cluster.leaderOf(this.name)!): PartitionLog {
    return this.cluster.replicaOn(node, this.name)!.log;
  }

  /** Waits until a leader serves requests, and returns its node ID. */
  async leader(): Promise<number> {
    const { cluster, name } = this;
    const find = () =>
      NODE_IDS.find((id) => {
        const replica = cluster.replicaOn(id, name);
        return replica?.isLeader && !replica.isHeld;
      });
    await cluster.until(`${name} has a leader`, () => find() !== undefined);
    return find()!;
  }

  async request<Q extends Fields, S extends Fields>(
    api: Api<Q, S>,
    version: number,
    body: Draft<Message<Q>>,
    node?: number,
  ): Promise<Decoded<Message<S>>> {
    using client = await this.cluster.connect(node ?? await this.leader());
    return await client.request(api, version, body);
  }

  /** Produces batches of one record with acks=all, and returns the last batch. No value repeats. */
  async write(count: number, options: WriteOptions = {}): Promise<Uint8Array> {
    const { key, timestamp, transactionalId = null, valueLength = VALUE_LENGTH } = options;
    using client = await this.cluster.connect(await this.leader());
    let batch: Uint8Array = new Uint8Array(0);
    for (let i = 0; i < count; i++) {
      const value = `value ${this.produced++} `.padEnd(valueLength, ".");
      batch = buildBatch([{
        key: key === undefined ? null : encoder.encode(key),
        value: encoder.encode(value),
        timestamp: timestamp ?? this.cluster.sim.clock.now(),
      }], options);
      const { responses } = await client.request(Produce, PRODUCE_VERSION, {
        transactionalId,
        acks: -1,
        timeoutMs: TIMEOUT_MS,
        topicData: [{ name: this.name, partitionData: [{ index: 0, records: batch }] }],
      });
      const [{ errorCode, baseOffset }] = responses[0].partitionResponses;
      assertEquals(errorName(errorCode), "NONE");
      this.values.length = baseOffset;
      this.values.push(value);
    }
    return batch;
  }

  /** Produces records, and waits until the running replicas have evicted all closed segments. */
  async writeAndEvict(count: number, options: WriteOptions = {}): Promise<void> {
    await this.write(count, options);
    await this.untilEvicted();
  }

  untilEvicted(): Promise<void> {
    const { cluster, name } = this;
    const isEvicted = (id: number) => !cluster.replicaOn(id, name)?.log.segments.closed.length;
    return cluster.until(`${name} has no closed local segment`, () => NODE_IDS.every(isEvicted));
  }

  untilUploaded(endOffset: number): Promise<void> {
    const isUploaded = () => this.manifest.endOffset >= endOffset;
    return this.cluster.until(`${this.name} is uploaded up to ${endOffset}`, isUploaded);
  }

  /** Sends one fetch request. */
  async fetch(offset: number, options: ReadOptions = {}) {
    const { node, bytesMax = 1 << 20, isolationLevel = 0, maxWaitMs = 0 } = options;
    const partitions = [{ partition: 0, fetchOffset: offset, partitionMaxBytes: bytesMax }];
    const topics = [{ topic: this.name, partitions }];
    const body = { maxWaitMs, minBytes: 1, isolationLevel, topics };
    this.fetches++;
    const { responses } = await this.request(Fetch, NAMED_VERSION, body, node);
    const [{ errorCode, records, abortedTransactions }] = responses[0].partitions;
    const visible = visibleRecords(records, offset, abortedTransactions ?? []);
    const values = visible.records.map(({ value }) => value);
    return { error: errorName(errorCode), values, next: visible.next };
  }

  /** Consumes a range. It retries after a leader change, and fails on any other error. */
  async read(from: number, to: number, options: ReadOptions = {}): Promise<string[]> {
    const consumed: string[] = [];
    for (let offset = from; offset < to;) {
      const { error, values, next } = await this.fetch(offset, options);
      if (error === "NOT_LEADER_OR_FOLLOWER") continue;
      assertEquals(error, "NONE", `fetch at offset ${offset}`);
      consumed.push(...values);
      offset = next;
    }
    return consumed;
  }

  /** Asserts that the log starts at `start`, and has every acknowledged record from there on. */
  async assertReadable(start = 0, options: ReadOptions = {}): Promise<void> {
    assertEquals(await this.offsetAt(EARLIEST), start, "log start offset");
    assertEquals(await this.read(start, this.values.length, options), this.values.slice(start));
  }

  async listOffset(timestamp: number, node?: number) {
    const topics = [{ name: this.name, partitions: [{ partitionIndex: 0, timestamp }] }];
    const body = { replicaId: -1, isolationLevel: 0, topics, timeoutMs: TIMEOUT_MS };
    return (await this.request(ListOffsets, 11, body, node)).topics[0].partitions[0];
  }

  /** Retries while a new leader's high watermark is not up to date. */
  async offsetAt(timestamp: number): Promise<number> {
    for (;;) {
      const { errorCode, offset } = await this.listOffset(timestamp);
      if (errorCode === ErrorCode.OFFSET_NOT_AVAILABLE) continue;
      assertEquals(errorName(errorCode), "NONE");
      return offset;
    }
  }

  async deleteRecords(offset: number): Promise<void> {
    const topics = [{ name: this.name, partitions: [{ partitionIndex: 0, offset }] }];
    const response = await this.request(DeleteRecords, 2, { topics, timeoutMs: TIMEOUT_MS });
    assertEquals(errorName(response.topics[0].partitions[0].errorCode), "NONE");
  }

  /** Sets topic configs, and waits until the leader applies them. */
  async alter(changes: Configs): Promise<void> {
    await this.leader();
    const before = this.log().config;
    const configs = Object.entries(changes).map(([name, value]) => ({
      name,
      value,
      configOperation: 0,
    }));
    const { responses: [response] } = await this.cluster.request(IncrementalAlterConfigs, 1, {
      resources: [{ resourceType: TOPIC_RESOURCE, resourceName: this.name, configs }],
      validateOnly: false,
    });
    assertEquals(errorName(response.errorCode), "NONE", response.errorMessage ?? undefined);
    await this.cluster.until("the configs apply", () => this.log().config !== before);
  }

  /** Reassigns the partition, and waits until the other nodes have no replica. */
  async reassign(replicas: readonly number[]): Promise<void> {
    const { cluster, name } = this;
    const { responses } = await cluster.request(AlterPartitionReassignments, 0, {
      timeoutMs: TIMEOUT_MS,
      topics: [{ name, partitions: [{ partitionIndex: 0, replicas: [...replicas] }] }],
    });
    assertEquals(errorName(responses[0].partitions[0].errorCode), "NONE");
    const isMoved = (id: number) => replicas.includes(id) === !!cluster.replicaOn(id, name);
    await cluster.until(`${name} is on ${replicas}`, () => NODE_IDS.every(isMoved));
    await cluster.inSync(name, replicas);
  }

  /** Returns a filter for the requests on this partition's objects. */
  requests(method: StoreRequest["method"], suffix = ""): (request: StoreRequest) => boolean {
    return (request) =>
      request.method === method && request.key.startsWith(this.prefix) &&
      request.key.endsWith(suffix);
  }

  /** The names of the partition's objects, without the manifest. */
  get objects(): string[] {
    return this.cluster.store.keys(this.prefix).map((key) => key.slice(this.prefix.length))
      .filter((name) => name !== MANIFEST_NAME);
  }

  private document<T>(name: string): T | undefined {
    const stored = this.cluster.store.objects.get(this.prefix + name);
    return stored && decodeDocument<T>(name, stored.bytes);
  }

  get manifest(): Manifest {
    return this.document(MANIFEST_NAME) ?? EMPTY_MANIFEST;
  }

  /** The live entries of the pages and of the manifest. */
  get entries(): Entry[] {
    const { pages, entries } = this.manifest;
    const paged = pages.flatMap(({ name, baseOffset }) =>
      this.document<Entry[]>(name)!.filter((entry) => entry.baseOffset >= baseOffset)
    );
    return [...paged, ...entries];
  }

  /** Waits until the store has exactly the listed objects, and asserts that they leave no gap. */
  async assertStoreIsClean(): Promise<void> {
    const listed = () => [...this.manifest.pages, ...this.entries].map(({ name }) => name).sort();
    const isClean = () => this.manifest.retired.length === 0 && `${this.objects}` === `${listed()}`;
    await this.cluster.until(`${this.name} has only the objects of its manifest`, isClean);
    const { entries, manifest: { startOffset, endOffset } } = this;
    assert((entries[0]?.baseOffset ?? startOffset) <= startOffset, "the first records are missing");
    assertEquals(
      entries.map(({ nextOffset }) => nextOffset),
      entries.map((_, i) => entries[i + 1]?.baseOffset ?? endOffset),
    );
  }
}
