/** Applies retention without waiting for `log.retention.check.interval.ms` if a disk needs the space. */
import type { Clock } from "../../lib/async/clock.ts";
import type { Scheduler } from "../../lib/async/scheduler.ts";
import type { LogOutput } from "../../lib/logging/log_output.ts";
import { RateLimitedWarning } from "../../lib/logging/rate_limited_warning.ts";
import { KafkaError } from "../../protocol/errors.ts";
import { RetentionWork } from "../../storage/manager/retention_work.ts";
import type { Disks } from "../../storage/space/disks.ts";
import type { ImageChanges } from "../image/apply.ts";
import type { MetadataImage } from "../image/metadata_image.ts";
import type { Partition } from "../replicas/partition.ts";
import { PartitionScans } from "../replication/partition_scans.ts";
import { limitSegment } from "./disk_pressure.ts";

/** The intervals between scans with and without an urgent reason. */
const URGENT_SCAN_MS = 1000;
const ROUTINE_SCAN_MS = 10_000;

/** How long after a change of retention the leaders apply it promptly. */
const CONFIG_CHANGE_MS = 60_000;

export interface PromptRetentionOptions {
  readonly clock: Clock;
  readonly logger: LogOutput;
  readonly scheduler: Scheduler;
  readonly disks: Disks;
  readonly partitions: () => Iterable<Partition>;
}

export class PromptRetention {
  private readonly scans: PartitionScans;
  private readonly retention: RetentionWork;
  private readonly warning: RateLimitedWarning;
  private lastScanMs: number;
  private configChangedMs = -Infinity;

  constructor(private readonly options: PromptRetentionOptions) {
    const { clock, logger, scheduler, partitions } = options;
    this.scans = new PartitionScans(scheduler, partitions);
    this.retention = new RetentionWork(clock, logger);
    this.warning = new RateLimitedWarning("failed to roll segment; will retry", logger, clock);
    this.lastScanMs = clock.monotonic();
  }

  onImage(
    image: MetadataImage,
    { configs, topics, removedTopics }: ImageChanges,
    before: MetadataImage,
  ): void {
    if (topics.size > 0 || removedTopics.size > 0) return; // These configs were not altered.
    const retentionOf = ({ configs }: MetadataImage, key: string): string =>
      [...configs.get(key) ?? []].filter(([name]) => name.includes("retention")).join();
    if (configs.values().some((key) => retentionOf(image, key) !== retentionOf(before, key))) {
      this.configChangedMs = this.options.clock.monotonic();
    }
  }

  check(): void {
    const { clock, disks } = this.options;
    const nowMs = clock.monotonic();
    const isChanged = nowMs - this.configChangedMs < CONFIG_CHANGE_MS;
    const isUrgent = isChanged || disks.all.some(({ space }) => space.wasRecentlyFull);
    if (nowMs - this.lastScanMs < (isUrgent ? URGENT_SCAN_MS : ROUTINE_SCAN_MS)) return;
    this.lastScanMs = nowMs;
    this.scans.run("prompt retention", (partition) => this.visit(partition, isChanged));
  }

  private visit(partition: Partition, isChanged: boolean): void {
    const { log } = partition;
    const space = this.options.disks.at(log.directory)?.space;
    if (space === undefined || !log.isInUse || partition.truncation !== null) return;
    try {
      // Coordinators append without this check.
      limitSegment(log, space);
      // The log start offset alone never deletes the active segment.
      if (space.wasRecentlyFull && log.logStartOffset === log.logEndOffset) log.roll();
    } catch (error) {
      if (!(error instanceof KafkaError)) throw error;
      this.warning.log({ log: log.name, error: error.message });
    }
    // A follower may be full, and it deletes only what its leader has deleted.
    const isAwaited = isChanged && partition.isLeader && partition.replicaCount > 1;
    if ((space.wasRecentlyFull || isAwaited) && !log.config.compact) this.retention.enforceOn(log);
  }

  stop(): void {
    this.scans.stop();
  }
}
