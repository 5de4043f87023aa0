/**
 * Lets a consumer without a fetch session, such as librdkafka, skip the partitions that it has caught up with
 * (ADR 14). Each connection retains its empty reads, and repeats them until the partition or the request differs.
 * The cache never changes a response, so a fetch can always do without it.
 */
import type { MetadataImage } from "../../cluster/image/metadata_image.ts";
import type { Partition, PartitionWatcher } from "../../cluster/replicas/partition.ts";
import type { Clock } from "../../lib/async/clock.ts";
import type { FetchRequest } from "../../protocol/messages/01_fetch.ts";
import type { Client } from "../network/client.ts";
import { FetchPartition } from "./fetch_partition.ts";
import { type FetchResult, isSessionless, TOPIC_IDS_VERSION } from "./fetch_sessions.ts";
import type { PartitionRead } from "./read_partitions.ts";

/** The limit for all connections together. A partition takes about 600 bytes. */
const CACHED_PARTITIONS_MAX = 50_000;

/** A cache is cleared if it has this many times as many partitions as a request names. */
const OVERSIZE_FACTOR_MAX = 4;

/** A cache that was not used during an entire interval is evicted. */
export const EVICTION_INTERVAL_MS = 10_000;

/** What the partitions of a request are resolved and authorized with. */
export interface CacheContext {
  readonly client: Client;
  readonly version: number;
  readonly image: MetadataImage;
  readonly mayRead: (topic: string) => boolean;
}

/** The fetch that waits for the partitions of a cache. */
export interface CacheWaiter {
  /** The cache has stopped watching `source`. */
  cachedReadChanged(partition: FetchPartition, source: Partition): void;
}

/** An empty read. It watches its partition until the first change. */
export class CachedRead implements PartitionWatcher {
  /** The partition's entry in the response, once that has been built. */
  result: FetchResult | null = null;
  private readonly source: Partition;
  private readonly logEndOffset: number;
  private readonly mirror: Partition["mirror"];

  constructor(private readonly cache: ReadCache, readonly read: PartitionRead) {
    this.source = read.source!;
    this.logEndOffset = this.source.log.logEndOffset;
    this.mirror = this.source.mirror;
    this.source.watch(this);
  }

  /** Compares the state that can change before a notification, or without one. */
  get isCurrent(): boolean {
    const { source, read: { info } } = this;
    const { log } = source;
    return log.logEndOffset === this.logEndOffset && log.highWatermark === info!.highWatermark &&
      log.logStartOffset === info!.logStartOffset && !log.isOffline && !log.integrity?.isMixed &&
      !source.isHeld && !source.isIsolated && source.imported === null &&
      source.mirror === this.mirror;
  }

  partitionChanged(): void {
    const { cache, read: { partition } } = this;
    this.drop();
    if (partition.lastRequest !== cache.requestCount) return;
    cache.waiter?.cachedReadChanged(partition, this.source);
  }

  drop(): void {
    this.source.unwatch(this);
    this.read.partition.cached = null;
  }
}

/** The partitions that one connection fetches. */
export class ReadCache {
  /** The partitions of the current request, in its order. All of them exist and are authorized. */
  readonly partitions: FetchPartition[] = [];
  requestCount = 0;
  waiter: CacheWaiter | null = null;
  /** Set while a request uses the cache. In-process clients can send concurrent requests. */
  isAcquired = false;
  isRecentlyUsed = false;
  size = 0;
  /** Keyed by topic ID and indexed by partition. The arrays are sparse. */
  private readonly topics = new Map<string, FetchPartition[]>();
  private version = -1;
  private isolationLevel = -1;

  /** Retains a read that found the consumer at the end of the readable log. */
  add(read: PartitionRead): void {
    read.partition.cached = new CachedRead(this, read);
  }

  /**
   * Sets `partitions` from a request with `count` entries. Returns false if one of them is unknown or denied, or if
   * the cache would exceed `sizeMax`.
   */
  update(request: FetchRequest, count: number, sizeMax: number, context: CacheContext): boolean {
    const { version, image, mayRead } = context;
    const isCompatible = version === this.version && request.isolationLevel === this.isolationLevel;
    if (!isCompatible || this.size > count * OVERSIZE_FACTOR_MAX) this.clear();
    this.version = version;
    this.isolationLevel = request.isolationLevel;
    const requestCount = ++this.requestCount;
    let length = 0;
    for (const { topic: name, topicId, partitions } of request.topics) {
      if (partitions.length === 0) continue;
      const topic = version >= TOPIC_IDS_VERSION
        ? image.topicsById.get(topicId)
        : image.topicsByName.get(name);
      if (topic === undefined || !mayRead(topic.name)) return false;
      let known = this.topics.get(topic.id);
      for (let i = 0; i < partitions.length; i++) {
        const requested = partitions[i];
        const index = requested.partition;
        if (topic.partitions[index] === undefined) return false;
        let partition = known?.[index];
        if (partition === undefined) {
          if (this.size >= sizeMax) return false;
          if (known === undefined) this.topics.set(topic.id, known = []);
          partition = known[index] = new FetchPartition(topicId, topic.name, index, requested);
          this.size++;
        } else if (!partition.matches(requested)) {
          partition.cached?.drop();
          partition.update(requested);
        }
        // If a partition is listed twice, the last entry applies, at the position of the first.
        if (partition.lastRequest !== requestCount) this.partitions[length++] = partition;
        partition.lastRequest = requestCount;
      }
    }
    this.partitions.length = length;
    return true;
  }

  release(): void {
    this.isAcquired = false;
  }

  clear(): void {
    for (const known of this.topics.values()) {
      for (const { cached } of Object.values(known)) cached?.drop();
    }
    this.topics.clear();
    this.partitions.length = this.size = 0;
  }
}

/** The caches of all connections. */
export class ReadCaches {
  private readonly byClient = new WeakMap<Client, ReadCache>();
  private readonly nonEmpty = new Set<ReadCache>();
  private nextEvictionMs = 0;
  /** The number of partitions in all caches. */
  size = 0;

  constructor(private readonly clock: Clock, private readonly sizeMax = CACHED_PARTITIONS_MAX) {}

  /** Returns the cache for a consumer's fetch, which the caller must release, or null if the fetch cannot use one. */
  acquire(request: FetchRequest, context: CacheContext): ReadCache | null {
    if (this.size > 0) this.evictUnused();
    if (!isSessionless(request)) return null;
    let count = 0;
    for (const { partitions } of request.topics) count += partitions.length;
    let cache = this.byClient.get(context.client);
    if (cache === undefined) this.byClient.set(context.client, cache = new ReadCache());
    if (cache.isAcquired) return null;
    const othersSize = this.size - cache.size;
    const isUsable = cache.update(request, count, this.sizeMax - othersSize, context);
    this.size = othersSize + cache.size;
    if (cache.size > 0) this.nonEmpty.add(cache);
    else this.nonEmpty.delete(cache);
    if (!isUsable) return null;
    cache.isAcquired = cache.isRecentlyUsed = true;
    return cache;
  }

  private evictUnused(): void {
    const nowMs = this.clock.monotonic();
    if (nowMs < this.nextEvictionMs) return;
    this.nextEvictionMs = nowMs + EVICTION_INTERVAL_MS;
    for (const cache of this.nonEmpty) {
      if (!cache.isAcquired && !cache.isRecentlyUsed) {
        this.size -= cache.size;
        cache.clear();
        this.nonEmpty.delete(cache);
      }
      cache.isRecentlyUsed = false;
    }
  }
}
