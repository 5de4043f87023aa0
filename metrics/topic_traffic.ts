/** Per-topic traffic counters of this broker (`BrokerTopicStats` in Kafka). */
import { CounterStore } from "./counter_store.ts";

/** The index of each counter within a topic's slots. */
export const TRAFFIC = {
  records: 0,
  bytesIn: 1,
  bytesOut: 2,
  /** Bytes in batches that exceed the topic's maximum batch size. */
  bytesRejected: 3,
  /** These count the partitions in Produce and Fetch requests, not the requests. */
  produced: 4,
  fetched: 5,
  /** Unexpected failures, which do not occur with a healthy broker and well-behaved clients. */
  produceFailed: 6,
  fetchFailed: 7,
  /** Replication traffic between brokers. */
  replicationBytesIn: 8,
  replicationBytesOut: 9,
} as const;

export type TrafficKind = keyof typeof TRAFFIC;

const SLOTS = Object.keys(TRAFFIC).length;

/** The counters of one topic. Every update is also added to the all-topics total. */
export class TopicTraffic {
  constructor(
    private readonly store: CounterStore,
    private readonly total: number,
    /** The index of the topic's first slot, or of the discard slots after the topic is deleted. */
    public at: number,
  ) {}

  private add(slot: number, amount: number): void {
    const { values } = this.store;
    values[this.at + slot] += amount;
    values[this.total + slot] += amount;
  }

  /** Counts an attempt to append a batch on the leader. */
  recordProduceRequest(): void {
    this.add(TRAFFIC.produced, 1);
  }

  recordAppend(records: number, bytes: number): void {
    this.add(TRAFFIC.records, records);
    this.add(TRAFFIC.bytesIn, bytes);
  }

  recordProduceFailure(): void {
    this.add(TRAFFIC.produceFailed, 1);
  }

  recordRejectedBytes(bytes: number): void {
    this.add(TRAFFIC.bytesRejected, bytes);
  }

  recordFetchRequest(partitions = 1): void {
    this.add(TRAFFIC.fetched, partitions);
  }

  recordFetchFailure(): void {
    this.add(TRAFFIC.fetchFailed, 1);
  }

  /** Counts bytes sent to a consumer or a follower. */
  recordBytesOut(bytes: number, toReplica: boolean): void {
    this.add(toReplica ? TRAFFIC.replicationBytesOut : TRAFFIC.bytesOut, bytes);
  }

  /** Counts bytes that this follower fetched from the leader. */
  recordReplicationBytesIn(bytes: number): void {
    this.add(TRAFFIC.replicationBytesIn, bytes);
  }

  /** Whether the topic has had any traffic. */
  get hasTraffic(): boolean {
    return this.value("produced") + this.value("fetched") + this.value("replicationBytesIn") > 0;
  }

  value(kind: TrafficKind): number {
    return this.store.values[this.at + TRAFFIC[kind]];
  }
}

export class TopicTrafficRegistry {
  private readonly topics = new Map<string, TopicTraffic>();
  /** Slots that absorb updates for deleted topics. */
  private readonly discardSlots: number;
  /** The total of all topics, including deleted ones. */
  readonly total: TopicTraffic;

  constructor(private readonly store: CounterStore) {
    this.discardSlots = store.allocate(SLOTS);
    this.total = new TopicTraffic(store, this.discardSlots, store.allocate(SLOTS));
  }

  /** Returns the counters of a topic. Callers should cache the result. */
  of(topic: string): TopicTraffic {
    let traffic = this.topics.get(topic);
    if (traffic === undefined) {
      traffic = new TopicTraffic(this.store, this.total.at, this.store.allocate(SLOTS));
      this.topics.set(topic, traffic);
    }
    return traffic;
  }

  /** Releases the counters of a deleted topic. */
  remove(topic: string): void {
    const traffic = this.topics.get(topic);
    if (traffic === undefined) return;
    this.topics.delete(topic);
    this.store.release(traffic.at, SLOTS);
    traffic.at = this.discardSlots;
  }

  get all(): IterableIterator<[topic: string, traffic: TopicTraffic]> {
    return this.topics.entries();
  }
}

/** For partitions whose traffic is not reported, as in tests and tools. */
export const UNREPORTED_TRAFFIC: TopicTraffic = new TopicTrafficRegistry(new CounterStore()).total;
