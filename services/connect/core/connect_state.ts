/** A node's view of Connect's three topics, which its services share. Reading it creates nothing. */
import { LRUCache } from "lru-cache";
import { type ClusterClient, isRetriableError } from "../../../client/cluster.ts";
import { Producer } from "../../../client/producer/producer.ts";
import type { TextRecord } from "../../../client/sequenced_topic.ts";
import { CONNECT_OFFSETS_TOPIC, CONNECT_STATUS_TOPIC } from "../../../config/internal_topics.ts";
import { ConfigStore } from "../../../connect/store/config_store.ts";
import type { Connectors } from "../../../connect/store/connector.ts";
import { OffsetPartition } from "../../../connect/store/offset_records.ts";
import { PartitionReplay } from "../../../connect/store/partition_replay.ts";
import { StatusPartition } from "../../../connect/store/status_records.ts";
import { awaitWithTimeout, type Clock } from "../../../lib/async/clock.ts";
import { SerialQueue } from "../../../lib/async/serial_queue.ts";
import type { ServiceHost } from "../../host.ts";
import { KafkaError } from "../../../protocol/errors.ts";

/** A plugin that is installed or changed is described correctly after this long. */
const AGE_MS_MAX = 10_000;
const ENTRIES_MAX = 256;
const PENDING_LOADS_MAX = 64;

const CLIENT_ID = "takhin-connect-api";

/** A hung broker delays a status response by at most this long. */
const STATUS_READ_MS_MAX = 5_000;

export interface PartitionStatuses {
  readonly leaderId: number;
  /** `host:port` of the leader. */
  readonly leaderAddress: string;
  readonly statuses: StatusPartition;
}

/** By partition of the status topic. An unavailable partition is missing. */
export type Statuses = ReadonlyMap<number, PartitionStatuses>;

export class ConnectState {
  readonly configs: ConfigStore;
  readonly descriptions: DescriptionCache;
  private readonly statusClient: ClusterClient;
  /** A read of the offsets may wait for a transaction, so it must not share the statuses' connections. */
  private readonly offsetClient: ClusterClient;
  private readonly statusReplays = new Map<number, PartitionReplay<StatusPartition>>();
  private readonly offsetReplay: PartitionReplay<OffsetPartition>;
  private readonly locks = new Map<string, { readonly queue: SerialQueue; users: number }>();

  constructor(private readonly host: ServiceHost) {
    const { clock, scheduler, logger, config } = host;
    const connect = () => host.internalClient(CLIENT_ID);
    const replicationFactor = () => config.number("offsets.topic.replication.factor");
    this.configs = new ConfigStore({ connect, clock, scheduler, logger, replicationFactor });
    this.descriptions = new DescriptionCache(clock);
    this.statusClient = connect();
    this.offsetClient = connect();
    this.offsetReplay = new PartitionReplay(
      { cluster: this.offsetClient, logger, topic: CONNECT_OFFSETS_TOPIC, partition: 0 },
      () => new OffsetPartition(),
    );
  }

  /** Includes every change that any node acknowledged before the call. */
  async connectors(): Promise<Connectors> {
    await this.configs.catchUp();
    return this.configs.connectors;
  }

  async statuses(partitions: Iterable<number>): Promise<Statuses> {
    const wanted = new Set(partitions);
    const result = new Map<number, PartitionStatuses>();
    if (wanted.size === 0) return result;
    const { brokers, topics: [topic] } = await this.statusClient.withRetries(() =>
      this.statusClient.metadata([CONNECT_STATUS_TOPIC])
    );
    const reads = topic.partitions.map(async ({ partitionIndex, leaderId }) => {
      const leader = brokers.find(({ nodeId }) => nodeId === leaderId);
      if (leader === undefined || !wanted.has(partitionIndex)) return;
      try {
        const statuses = await this.statusReplay(partitionIndex).read();
        const leaderAddress = `${leader.host}:${leader.port}`;
        result.set(partitionIndex, { leaderId, leaderAddress, statuses });
      } catch (error) {
        if (!isRetriableError(error)) throw error;
      }
    });
    await awaitWithTimeout(this.host.clock, STATUS_READ_MS_MAX, Promise.all(reads));
    return new Map(result);
  }

  private statusReplay(partition: number): PartitionReplay<StatusPartition> {
    const { statusClient: cluster, host: { logger } } = this;
    const replay = this.statusReplays.get(partition) ?? new PartitionReplay(
      { cluster, logger, topic: CONNECT_STATUS_TOPIC, partition },
      () => new StatusPartition(partition),
    );
    this.statusReplays.set(partition, replay);
    return replay;
  }

  sourceOffsets(): Promise<OffsetPartition> {
    return this.offsetReplay.read();
  }

  async writeSourceOffsets(records: readonly TextRecord[]): Promise<void> {
    if (records.length === 0) return;
    using cluster = this.host.internalClient(CLIENT_ID);
    await using producer = new Producer(cluster, {
      topic: CONNECT_OFFSETS_TOPIC,
      allowAutoTopicCreation: false,
    });
    await producer.start();
    const utf8 = new TextEncoder();
    const timestamp = this.host.clock.now();
    for (const { key, value } of records) {
      const encoded = { key: utf8.encode(key), value: value === null ? null : utf8.encode(value) };
      await producer.send({ ...encoded, timestamp }, 0);
    }
    await producer.flush();
  }

  /** Runs this node's slow changes of one connector in order, so that they do not invalidate each other. */
  async exclusively<T>(name: string, change: () => Promise<T>): Promise<T> {
    const lock = this.locks.get(name) ?? { queue: new SerialQueue(), users: 0 };
    this.locks.set(name, lock);
    lock.users++;
    try {
      return await lock.queue.run(change);
    } finally {
      if (--lock.users === 0) this.locks.delete(name);
    }
  }

  close(): void {
    this.configs.close();
    this.statusClient.close();
    this.offsetClient.close();
  }
}

const states = new WeakMap<ServiceHost, ConnectState>();

/** The node closes it on shutdown. */
export function sharedConnectState(host: ServiceHost): ConnectState {
  const existing = states.get(host);
  if (existing !== undefined) return existing;
  const state = new ConnectState(host);
  states.set(host, state);
  host.share(state);
  return state;
}

/**
 * Caches the descriptions of plugins. Every caller may request them, and each needs a worker process, so
 * they are loaded one at a time to leave the node's other job slots for validations.
 */
class DescriptionCache {
  private readonly loaded = new LRUCache<string, { value: unknown; expiresMs: number }>({
    max: ENTRIES_MAX,
  });
  private readonly pending = new Map<string, Promise<unknown>>();
  private readonly loads = new SerialQueue();

  constructor(private readonly clock: Clock) {}

  /** Rejects as `load` does, or with REQUEST_TIMED_OUT if too many loads are waiting. */
  async get(key: string, load: () => Promise<unknown>): Promise<unknown> {
    const cached = this.loaded.get(key);
    if (cached !== undefined && this.clock.monotonic() < cached.expiresMs) return cached.value;
    if (this.pending.has(key)) return await this.pending.get(key);
    if (this.pending.size === PENDING_LOADS_MAX) {
      const message = `More than ${PENDING_LOADS_MAX} plugins are being described. Retry later.`;
      throw new KafkaError("REQUEST_TIMED_OUT", message);
    }
    const loading = this.loads.run(load);
    this.pending.set(key, loading);
    try {
      const value = await loading;
      this.loaded.set(key, { value, expiresMs: this.clock.monotonic() + AGE_MS_MAX });
      return value;
    } finally {
      this.pending.delete(key);
    }
  }
}
