/**
 * Loads the uncached records of fetches in the background (ADR 2). A load outlives the request that
 * started it, and all fetches of the same offset share it.
 */
import type { Partition } from "../../cluster/replicas/partition.ts";
import type { ReadInfo, ReadOptions } from "../../cluster/replicas/partition_reading.ts";
import type { Clock } from "../../lib/async/clock.ts";
import { parentPath } from "../../lib/fs/files.ts";
import { KafkaError } from "../../protocol/errors.ts";
import type { PartitionLog } from "../../storage/log/log.ts";
import type { DiskClient } from "../../storage/segment/disk_loads.ts";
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

/**
 * The running loads of one fetch. It starts no more than one response's worth on each disk, so that
 * a client with thousands of partitions does not fill the disk's queue.
 */
export class LoadBudget {
  readonly loads: FetchLoad[] = [];
  /** By log directory. Created with the first load. */
  private bytesByDisk: Map<string, number> | null = null;

  constructor(private readonly bytesMax: number) {}

  allows({ directory }: PartitionLog): boolean {
    const bytes = this.bytesByDisk?.get(parentPath(directory));
    return bytes === undefined || bytes < this.bytesMax;
  }

  add(load: FetchLoad, bytes: number): void {
    if (this.loads.includes(load)) return;
    this.loads.push(load);
    const disk = parentPath(load.log.directory);
    this.bytesByDisk ??= new Map();
    this.bytesByDisk.set(disk, (this.bytesByDisk.get(disk) ?? 0) + bytes);
  }
}

/** One pass over the partitions of a fetch. */
export interface LoadPass {
  readonly budget: LoadBudget;
  readonly client: DiskClient;
  /** Whether the pass only checks for records, which are not sent. */
  readonly isProbe: boolean;
}

export class FetchLoads {
  /** By log and fetch offset. */
  private readonly loads = new Map<PartitionLog, Map<number, FetchLoad>>();
  /** In order of completion. */
  private readonly completed = new Set<FetchLoad>();
  /** The offset of each log's last miss that started no load. Repeating a miss is expensive. */
  private readonly deferred = new WeakMap<PartitionLog, number>();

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
    { budget, client, isProbe }: LoadPass,
  ): ReadInfo {
    const { log } = partition;
    let load = this.loads.size === 0 ? undefined : this.loads.get(log)?.get(options.offset);
    const isDeferred = !budget.allows(log) && this.deferred.get(log) === options.offset;
    if (load === undefined ? !isDeferred : this.completed.has(load)) {
      const read = load?.read ?? log.newRead(client);
      try {
        const info = attempt(read, () => readCached(partition, options));
        if (!isProbe) info.slice?.readAhead(client);
        return info;
      } catch (error) {
        const isMiss = error instanceof UncachedError;
        if (load !== undefined && (isMiss || !isProbe)) this.remove(load);
        if (!isMiss) throw error;
        const wanted = { ...options, bytesMax: loadBytes, minOneBatch: true };
        load = budget.allows(log) ? this.start(partition, wanted, read, error) : undefined;
        if (load === undefined) this.deferred.set(log, options.offset);
      }
    }
    if (load !== undefined) budget.add(load, loadBytes);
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

  /** Returns the load to wait for. */
  private start(
    partition: Partition,
    options: ReadOptions,
    read: NonblockingRead,
    miss: UncachedError,
  ): FetchLoad {
    const { log } = partition;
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
      info?.slice?.readAhead(load.read.client);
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
  // A remote read has checked its cache file itself.
  const { log } = partition;
  const isLocal = partition.imported === null && options.offset >= log.localStartOffset;
  if (info.slice !== null && isLocal) log.requireCached(info.slice);
  return info;
}
