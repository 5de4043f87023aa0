/** What the share-partitions of one node have in common. */
import type { MetadataImage } from "../../../cluster/image/metadata_image.ts";
import type { ReplicaManager } from "../../../cluster/replicas/replica_manager.ts";
import type { BrokerConfig } from "../../../config/broker_config.ts";
import type { DeadLetterSink } from "../../../coordinator/share/dead_letter_sink.ts";
import type { ShareStatePersister } from "../../../coordinator/share/persister.ts";
import type { Clock } from "../../../lib/async/clock.ts";
import { Semaphore } from "../../../lib/async/semaphore.ts";
import type { Scheduler } from "../../../lib/async/scheduler.ts";
import { parentPath } from "../../../lib/fs/files.ts";
import type { LogOutput } from "../../../lib/logging/log_output.ts";
import type { PartitionLog } from "../../../storage/log/log.ts";
import type { BatchSearch } from "../../../storage/segment/segment_scan.ts";
import type { BatchCipher } from "../../../storage/encryption/batch_cipher.ts";
import { BatchIndex } from "./batch_index.ts";
import { BatchTrimmer } from "./batch_trimmer.ts";
import { type ShareGroupConfig, ShareGroupConfigs } from "./group_config.ts";
import { WorkQueue } from "./scheduling.ts";
import { ShareStats } from "./stats.ts";

/** The maximum number of concurrent reads of share state. */
const STATE_READS_MAX = 64;

/** The maximum number of share-partitions that load records from one disk concurrently. */
const DISK_LOADS_MAX = 16;

export interface ShareLeaderOptions {
  readonly config: BrokerConfig;
  readonly clock: Clock;
  readonly scheduler: Scheduler;
  readonly logger: LogOutput;
  readonly image: () => MetadataImage;
  readonly replicas: Pick<ReplicaManager, "find" | "require">;
  readonly cipher: BatchCipher;
  readonly persister: ShareStatePersister;
  readonly deadLetters: DeadLetterSink | null;
  /** Returns the batch search for one timestamp lookup. */
  readonly newSearch: () => BatchSearch;
}

export class ShareEnvironment {
  readonly stats = new ShareStats();
  readonly queue: WorkQueue;
  readonly stateReads: Semaphore;
  private readonly configs: ShareGroupConfigs;
  /** By log directory. */
  private readonly diskLoads = new Map<string, Semaphore>();
  private trimmerIfAny: BatchTrimmer | null = null;
  private batchIndexIfAny: BatchIndex | null = null;

  constructor(readonly options: ShareLeaderOptions) {
    this.queue = new WorkQueue(options.scheduler, (error) => this.logUnexpected(error));
    this.stateReads = new Semaphore(STATE_READS_MAX, options.scheduler);
    this.configs = new ShareGroupConfigs(options.config);
  }

  get batchIndex(): BatchIndex {
    return this.batchIndexIfAny ??= new BatchIndex();
  }

  get trimmer(): BatchTrimmer {
    return this.trimmerIfAny ??= new BatchTrimmer(this.options.clock);
  }

  configOf(groupId: string): ShareGroupConfig {
    return this.configs.of(this.options.image(), groupId);
  }

  diskLoadsOf(log: PartitionLog): Semaphore {
    const disk = parentPath(log.directory);
    let limit = this.diskLoads.get(disk);
    if (limit === undefined) {
      this.diskLoads.set(disk, limit = new Semaphore(DISK_LOADS_MAX, this.options.scheduler));
    }
    return limit;
  }

  logUnexpected(error: unknown): void {
    const text = error instanceof Error ? error.stack : String(error);
    this.options.logger.error("share-partition operation failed", { error: text });
  }
}
