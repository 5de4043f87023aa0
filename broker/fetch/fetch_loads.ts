/**
 * Loads the uncached records of fetches in the background (ADR 2). A load outlives the request that
 * started it, and all fetches of the same offset share it.
 */
import type { Partition } from "../../cluster/replicas/partition.ts";
import type { ReadInfo, ReadOptions } from "../../cluster/replicas/partition_reading.ts";
import type { Clock } from "../../lib/async/clock.ts";
import { KafkaError } from "../../protocol/errors.ts";
import type { PartitionLog } from "../../storage/log/log.ts";
import {
  attempt,
  type NonblockingRead,
  UncachedError,
} from "../../storage/segment/nonblocking_read.ts";
import type { PartitionRead } from "./read_partitions.ts";

/** Fetches of further offsets of a log wait for one of its running loads. */
const LOADS_PER_LOG_MAX = 64;

/** Completed loads are retained for their fetches, which may never return. Each holds some KiB. */
const COMPLETED_LOADS_MAX = 256;

export class FetchLoad {
  /** Resolves once a read of the partition can return its records or its error. */
  completed = Promise.resolve();

  /** @param startedMs On the monotonic clock. */
  constructor(
    readonly log: PartitionLog,
    readonly offset: number,
    readonly read: NonblockingRead,
    readonly startedMs: number,
  ) {}
}

/** The limits on the loads that one pass over the partitions of a fetch starts. */
export interface LoadBudget {
  /** The bytes that new loads may still request. Null for a probe, whose result is not sent. */
  remainingBytes: number | null;
  /** The running loads that the pass has encountered or started. */
  readonly loads: FetchLoad[];
}

export class FetchLoads {
  /** By log and fetch offset. */
  private readonly loads = new Map<PartitionLog, Map<number, FetchLoad>>();
  /** In order of completion. */
  private readonly completed = new Set<FetchLoad>();

  constructor(private readonly clock: Clock) {}

  /**
   * Reads a partition without waiting for the disk. If its records are not cached, returns only its
   * offsets, and loads up to `loadBytes`; the partition's watchers are notified afterward. Throws
   * `KafkaError` with the Fetch error code.
   */
  read(
    partition: Partition,
    options: ReadOptions,
    loadBytes: number,
    budget: LoadBudget,
  ): ReadInfo {
    const { log } = partition;
    let load = this.loads.size === 0 ? undefined : this.loads.get(log)?.get(options.offset);
    if (load === undefined || this.completed.has(load)) {
      const isSent = budget.remainingBytes !== null;
      const read = load?.read ?? log.newRead();
      try {
        const info = attempt(read, () => readCached(partition, options));
        if (isSent) info.slice?.readAhead();
        return info;
      } catch (error) {
        const isMiss = error instanceof UncachedError;
        if (load !== undefined && (isMiss || isSent)) this.remove(load);
        if (!isMiss) throw error;
        const wanted = { ...options, bytesMax: loadBytes, minOneBatch: true };
        load = this.start(partition, wanted, read, error, budget);
      }
    }
    if (load !== undefined) budget.loads.push(load);
    return partition.read({ ...options, bytesMax: 0, minOneBatch: false });
  }

  /** Drops the completed loads whose records are in a response. Until then, a fetch may read again. */
  release(reads: readonly PartitionRead[]): void {
    if (this.completed.size === 0) return;
    for (const { source, partition, info } of reads) {
      const load = info?.slice && this.loads.get(source!.log)?.get(partition.fetchOffset);
      if (load) this.remove(load);
    }
  }

  /** Returns the load to wait for, or undefined if the pass has started enough. */
  private start(
    partition: Partition,
    options: ReadOptions,
    read: NonblockingRead,
    miss: UncachedError,
    budget: LoadBudget,
  ): FetchLoad | undefined {
    const { log } = partition;
    if (budget.remainingBytes !== null) {
      if (budget.remainingBytes <= 0 && budget.loads.length > 0) return undefined;
      budget.remainingBytes -= options.bytesMax;
    }
    const byOffset = this.loads.get(log) ?? new Map<number, FetchLoad>();
    if (byOffset.size >= LOADS_PER_LOG_MAX) {
      const [oldest] = byOffset.values();
      if (!this.completed.has(oldest)) return oldest;
      this.remove(oldest);
    }
    const load = new FetchLoad(log, options.offset, read, this.clock.monotonic());
    this.loads.set(log, byOffset.set(load.offset, load));
    load.completed = this.run(load, partition, options, miss);
    return load;
  }

  private async run(
    load: FetchLoad,
    partition: Partition,
    options: ReadOptions,
    miss: UncachedError,
  ): Promise<void> {
    const isCurrent = () => partition.log === load.log && load.log.isInUse;
    try {
      const info = await load.read.resume(miss, () => {
        return isCurrent() ? readCached(partition, options) : null;
      });
      info?.slice?.readAhead();
    } catch (error) {
      // The fetch repeats the read, and responds with this error.
      if (!(error instanceof KafkaError)) throw error;
    } finally {
      this.completed.add(load);
      const [oldest] = this.completed;
      if (this.completed.size > COMPLETED_LOADS_MAX) this.remove(oldest);
      partition.notify();
    }
  }

  private remove(load: FetchLoad): void {
    if (!this.completed.delete(load)) return;
    const byOffset = this.loads.get(load.log)!;
    byOffset.delete(load.offset);
    if (byOffset.size === 0) this.loads.delete(load.log);
  }
}

function readCached(partition: Partition, options: ReadOptions): ReadInfo {
  const info = partition.read(options);
  if (info.slice !== null) partition.log.requireCached(info.slice);
  return info;
}
