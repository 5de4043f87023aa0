/** The dependencies that the parts of tiered storage share on one broker. */
import type { BrokerConfig } from "../../config/broker_config.ts";
import type { Clock } from "../../lib/async/clock.ts";
import type { Semaphore } from "../../lib/async/semaphore.ts";
import type { Scheduler } from "../../lib/async/scheduler.ts";
import type { LogOutput } from "../../lib/logging/log_output.ts";
import type { Random } from "../../lib/random.ts";
import type { PeerConnections } from "../../peers/peer_connections.ts";
import type { LogManager } from "../../storage/manager/log_manager.ts";
import type { CacheFiles } from "../../storage/remote/cache_files.ts";
import type { ChunkCache } from "../../storage/remote/chunk_cache.ts";
import type { RemoteIo } from "../../storage/remote/remote_io.ts";
import type { MetadataImage } from "../image/metadata_image.ts";
import type { Manifest } from "../../storage/remote/manifest.ts";
import type { Partition } from "../replicas/partition.ts";
import type { StoreClaim } from "./store_claim.ts";
import type { TieringStats } from "./tiering_stats.ts";

const TASK_INTERVALS_PER_LONG_INTERVAL = 120;

export interface TieringOptions {
  readonly nodeId: number;
  readonly clusterId: string;
  readonly config: BrokerConfig;
  readonly clock: Clock;
  readonly random: Random;
  readonly logger: LogOutput;
  readonly scheduler: Scheduler;
  readonly logs: LogManager;
  readonly brokers: Pick<PeerConnections, "request">;
  readonly io: RemoteIo;
  readonly stats: TieringStats;
  readonly image: () => MetadataImage;
  readonly wasCleanShutdown: boolean;
  /** Called when a leader stops or starts serving because of the store. */
  readonly onHoldChanged: () => void;
}

export interface TieringContext extends TieringOptions {
  readonly claim: StoreClaim;
  readonly cache: ChunkCache;
  readonly cacheFiles: CacheFiles;
  /** Limit the concurrent uploads, deletions and manifest reads. */
  readonly uploads: Semaphore;
  readonly deletions: Semaphore;
  readonly loads: Semaphore;
  /** The metadata offset at which this broker saw tiered storage being disabled for a partition. */
  readonly disabledAt: WeakMap<Partition, number>;
}

/** Whether the manifest may be about to be emptied, so that no segment may be evicted because of it. */
export function predatesDisabling(
  { metadataOffset }: Manifest,
  partition: Partition,
  { disabledAt }: TieringContext,
): boolean {
  return metadataOffset < (disabledAt.get(partition) ?? -1);
}

export function taskIntervalMs(config: BrokerConfig): number {
  return config.number("remote.log.manager.task.interval.ms");
}

/** The period of infrequent work, such as a scan for leftover objects: an hour by default. */
export function longIntervalMs(config: BrokerConfig): number {
  return TASK_INTERVALS_PER_LONG_INTERVAL * taskIntervalMs(config);
}
