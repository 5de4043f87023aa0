/** Lets many partitions be read sequentially and independently, while their fetches share requests. */
import { CONCURRENCY } from "../../../lib/async/concurrently.ts";
import { sleep } from "../../../lib/async/clock.ts";
import { ErrorCode, KafkaError } from "../../../protocol/errors.ts";
import { batchesOf } from "../../../protocol/records/read.ts";
import { type ClusterClient, isRetriableError, type Node } from "../../cluster.ts";
import {
  type FetchedBatches,
  type FetchPosition,
  type Isolation,
  sendFetch,
  toFetchedBatches,
  type TopicPartition,
} from "../../consumer/fetch.ts";
import { BULK_WAIT_MS_MAX } from "../../consumer/remote_fetch.ts";
import { type Layout, partitionError, readLayout } from "./layout.ts";
import type { Log } from "./scan.ts";

const RESPONSE_BYTES_MAX = 2 * 1024 * 1024;
const FETCH_WAIT_MS = 100;
const BACKOFF_MS = 50;

interface ReplicaPosition extends FetchPosition {
  /** The broker to read from (default: the current leader). */
  readonly replicaId?: number;
}

interface QueuedFetch extends FetchPosition {
  readonly result: PromiseWithResolvers<FetchedBatches>;
}

export class LogReader {
  private layout: Promise<Layout> | null = null;
  /** By broker and isolation level. A queue exists while it is being drained. */
  private readonly queues = new Map<string, QueuedFetch[]>();

  /** Reads fail if a topic no longer has the ID in `topics`. */
  constructor(
    private readonly client: ClusterClient,
    private readonly topics: ReadonlyMap<string, { readonly topicId: string }>,
  ) {}

  log(topic: string, partition: number): Log {
    return (offset, isolation) => this.fetch({ topic, partition, offset }, isolation);
  }

  /** Returns a log for each in-sync replica, the leader's first. They keep their replica after an election. */
  async replicaLogs({ topic, partition }: TopicPartition): Promise<Log[]> {
    const nodes = await this.client.withRetries(() =>
      this.withReplicas({ topic, partition }, (leader, isr) => new Set([leader, ...isr]))
    );
    return Array.from(nodes, ({ id: replicaId }): Log => {
      return (offset, isolation) => this.fetch({ topic, partition, offset, replicaId }, isolation);
    });
  }

  /** An empty response below the end is not a gap, because tiered and throttled brokers send those. */
  private async fetch(position: ReplicaPosition, isolation: Isolation): Promise<FetchedBatches> {
    const { client, client: { clock } } = this;
    const { topic, partition, offset } = position;
    const deadlineMs = clock.monotonic() + BULK_WAIT_MS_MAX;
    for (let attempt = 0; clock.monotonic() < deadlineMs; attempt++) {
      const fetched = await client.withRetries(() => this.fetchOnce(position, isolation));
      const end = isolation === "committed" ? fetched.lastStableOffset : fetched.highWatermark;
      if (end >= 0 && offset >= end) return fetched;
      if (batchesOf(fetched.bytes).some(({ nextOffset }) => nextOffset > offset)) return fetched;
      // A large batch is returned only when its partition is the first in a response.
      if (attempt >= CONCURRENCY) await sleep(clock, BACKOFF_MS);
    }
    throw new KafkaError(
      "KAFKA_STORAGE_ERROR",
      `the leader of ${topic}-${partition} returned no records at offset ${offset} within ` +
        `${BULK_WAIT_MS_MAX / 1000} s; check its health and retry`,
    );
  }

  private fetchOnce(position: ReplicaPosition, isolation: Isolation): Promise<FetchedBatches> {
    return this.withReplicas(position, (leader, isr) => {
      const { replicaId } = position;
      const node = replicaId === undefined ? leader : isr.find(({ id }) => id === replicaId);
      if (node === undefined) throw partitionError(ErrorCode.REPLICA_NOT_AVAILABLE, position);
      const queued = { ...position, result: Promise.withResolvers<FetchedBatches>() };
      const key = `${node.id}:${isolation}`;
      if (this.queues.has(key)) this.queues.get(key)!.push(queued);
      else void this.drain(key, [queued], node, isolation);
      return queued.result.promise;
    });
  }

  /** A retriable error discards the cached layout. */
  private async withReplicas<T>(
    target: TopicPartition,
    use: (leader: Node, isr: readonly Node[]) => T | Promise<T>,
  ): Promise<T> {
    const layout = this.layout ??= readLayout(this.client, [...this.topics.keys()]);
    try {
      const topic = (await layout).get(target.topic);
      if (topic?.topicId !== this.topics.get(target.topic)!.topicId) {
        throw partitionError(ErrorCode.UNKNOWN_TOPIC_ID, target);
      }
      const leader = topic.leaders[target.partition];
      if (!leader) throw partitionError(ErrorCode.LEADER_NOT_AVAILABLE, target);
      return await use(leader, topic.isrs[target.partition]);
    } catch (error) {
      if (isRetriableError(error) && this.layout === layout) this.layout = null;
      throw error;
    }
  }

  private async drain(
    key: string,
    queue: QueuedFetch[],
    leader: Node,
    isolation: Isolation,
  ): Promise<void> {
    this.queues.set(key, queue);
    while (queue.length > 0) {
      const fetches = queue.splice(0);
      await this.request(fetches, leader, isolation).catch((error) => {
        for (const { result } of fetches) result.reject(error);
      });
    }
    this.queues.delete(key);
  }

  private async request(fetches: QueuedFetch[], leader: Node, isolation: Isolation): Promise<void> {
    const options = { leader, isolation, maxWaitMs: FETCH_WAIT_MS, bytesMax: RESPONSE_BYTES_MAX };
    const responses = await sendFetch(this.client, fetches, this.topics, options);
    for (const fetch of fetches) {
      const { topicId } = this.topics.get(fetch.topic)!;
      const data = responses
        .filter((each) => each.topic ? each.topic === fetch.topic : each.topicId === topicId)
        .flatMap(({ partitions }) => partitions)
        .find(({ partitionIndex }) => partitionIndex === fetch.partition);
      const code = data?.errorCode ?? ErrorCode.OFFSET_NOT_AVAILABLE;
      if (code === ErrorCode.NONE) fetch.result.resolve(toFetchedBatches(data!, fetch));
      else fetch.result.reject(partitionError(code, fetch));
    }
  }
}
