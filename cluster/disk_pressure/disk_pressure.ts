/**
 * Keeps partitions writable if one of their replicas has a full or stalled disk: that replica leaves
 * the ISR, and thereby gives up leadership. It stays if the others could not commit without it, so a
 * single node, or a cluster whose disks are all full, keeps its leaders.
 */
import type { Clock } from "../../lib/async/clock.ts";
import { Listeners } from "../../lib/async/listeners.ts";
import type { Scheduler } from "../../lib/async/scheduler.ts";
import type { LogOutput } from "../../lib/logging/log_output.ts";
import { RateLimitedWarning } from "../../lib/logging/rate_limited_warning.ts";
import { KafkaError } from "../../protocol/errors.ts";
import { BatchView } from "../../protocol/records/batch.ts";
import type { PartitionLog } from "../../storage/log/log.ts";
import { type DirectorySpace, FULL_DISK_REMEDY } from "../../storage/space/directory_space.ts";
import type { Disk, Disks } from "../../storage/space/disks.ts";
import { isInternalTopic } from "../../storage/topic_partition.ts";
import type { Partition } from "../replicas/partition.ts";
import type { FollowerDisks } from "../replication/follower_disks.ts";
import { PartitionScans } from "../replication/partition_scans.ts";
import type { PeerSpace } from "./peer_space.ts";

/** How long a replica that has left the ISR does not fetch, so that it is not elected again. */
const SUSPENSION_MS = 3000;

/** The minimum interval between two attempts to leave one ISR. */
const ATTEMPT_INTERVAL_MS = 1000;

/**
 * A full follower fetches only to learn the leader's log start offset, and drops the records. These
 * limit that traffic, in bytes per millisecond, and the delay that the limit causes.
 */
const DROPPED_RATE_MAX = 8 * 1024;
const POLL_MS_MAX = 20_000;

export class DiskFullError extends KafkaError {
  constructor(nodeId: number, logName: string) {
    super(
      "KAFKA_STORAGE_ERROR",
      `The disk of ${logName} on broker ${nodeId} is full; ${FULL_DISK_REMEDY}`,
    );
  }
}

export interface DiskPressureOptions {
  readonly nodeId: number;
  readonly clock: Clock;
  readonly logger: LogOutput;
  readonly scheduler: Scheduler;
  readonly disks: Disks;
  readonly peers: Pick<PeerSpace, "countWithSpace">;
  readonly partitions: () => Iterable<Partition>;
  /** While it returns true, every replica leaves the ISR, even an idle one or one on another disk. */
  readonly cannotStoreMetadata: () => boolean;
  /** Resolves to whether the controller has removed this broker from the ISR. */
  readonly leaveIsr: (partition: Partition) => Promise<boolean>;
}

/** Whether the disk cannot even store offset commits. */
function isUnwritable({ space, watchdog }: Disk): boolean {
  return watchdog.isTimedOut || space.isExhausted;
}

export class DiskPressure implements FollowerDisks {
  /** The replicas that do not fetch, with the earliest time at which they resume on a full disk. */
  private readonly suspended = new Map<Partition, number>();
  private readonly suspensionChanged = new Listeners<[partition: Partition]>();
  private readonly nextAttemptMs = new WeakMap<Partition, number>();
  private readonly scans: PartitionScans;
  private readonly warning: RateLimitedWarning;
  private lastPollMs = -Infinity;
  private isStopped = false;

  constructor(private readonly options: DiskPressureOptions) {
    const { scheduler, partitions, logger, clock } = options;
    this.scans = new PartitionScans(scheduler, partitions);
    this.warning = new RateLimitedWarning(
      "left the ISR because of a full or stalled disk",
      logger,
      clock,
    );
  }

  private diskOf({ log }: Partition): Disk | undefined {
    return this.options.disks.at(log.directory);
  }

  /** Throws `KafkaError` unless the leader may append a producer's batch. Returns the space to charge. */
  admitProduced(partition: Partition, bytes: number): DirectorySpace | undefined {
    // The append rejects these batches permanently, so the directory must not wait for their space.
    if (partition.imported !== null || bytes > partition.log.config.maxMessageBytes) return;
    if (partition.mirror !== null && partition.mirror.state !== "promoted") return;
    return this.admitAppend(partition, bytes);
  }

  /** Like `admitProduced`, for any batches that a leader appends. */
  admitAppend(partition: Partition, bytes: number): DirectorySpace | undefined {
    const space = this.diskOf(partition)?.space;
    if (space === undefined || !partition.isLeader || partition.isHeld) return;
    // The election may be stuck behind the same disk, in the local metadata log.
    if (this.isSuspended(partition) && this.diskOf(partition)!.watchdog.isTimedOut) {
      throw new KafkaError("NOT_LEADER_OR_FOLLOWER");
    }
    if (space.admitProduced(bytes)) {
      limitSegment(partition.log, space);
      return space;
    }
    if (space.isFull) void this.tryLeaveIsr(partition, true);
    throw new DiskFullError(this.options.nodeId, partition.log.name);
  }

  admitFetched(partition: Partition, records: Uint8Array): Uint8Array {
    const space = this.diskOf(partition)?.space;
    if (space === undefined || records.length === 0 || isInternalTopic(partition.topic)) {
      return records;
    }
    const markerBytes = leadingMarkerBytes(records);
    if (markerBytes === records.length) return records;
    if (space.admitFetched(records.length, this.isNeeded(partition))) {
      limitSegment(partition.log, space);
      space.recordAppend(records.length);
      return records;
    }
    if (this.isInIsr(partition)) void this.tryLeaveIsr(partition, false);
    // The fetcher is still processing the response.
    else queueMicrotask(() => this.delayPoll(partition, records.length));
    return records.subarray(0, markerBytes);
  }

  private delayPoll(partition: Partition, droppedBytes: number): void {
    const nowMs = this.options.clock.monotonic();
    const pollMs = Math.max(this.lastPollMs, nowMs) + droppedBytes / DROPPED_RATE_MAX;
    this.lastPollMs = Math.min(pollMs, nowMs + POLL_MS_MAX);
    this.suspend(partition, this.lastPollMs);
  }

  isStalled(partition: Partition): boolean {
    return this.diskOf(partition)?.watchdog.isSlow === true;
  }

  isSuspended(partition: Partition): boolean {
    return this.suspended.has(partition);
  }

  onSuspensionChanged(listener: (partition: Partition) => void): void {
    this.suspensionChanged.add(listener);
  }

  private isInIsr({ image }: Partition): boolean {
    return image?.isr.includes(this.options.nodeId) === true;
  }

  /** Whether the other in-sync replicas are too few to commit. */
  private isNeeded(partition: Partition): boolean {
    return partition.isrSize - Number(this.isInIsr(partition)) < partition.minIsr;
  }

  private async tryLeaveIsr(partition: Partition, checksPeers: boolean): Promise<void> {
    const { clock, peers, leaveIsr } = this.options;
    const isDue = clock.monotonic() >= (this.nextAttemptMs.get(partition) ?? -Infinity);
    if (!isDue || this.isStopped || this.isNeeded(partition)) return;
    this.nextAttemptMs.set(partition, Infinity);
    const isUseful = !checksPeers || await peers.countWithSpace(partition) >= partition.minIsr;
    const hasLeft = isUseful && await leaveIsr(partition);
    // A fetch that was already at the leader may undo the first removal, which is then repeated.
    const isFirst = hasLeft && !this.isSuspended(partition);
    this.nextAttemptMs.set(partition, clock.monotonic() + (isFirst ? 0 : ATTEMPT_INTERVAL_MS));
    if (!isFirst) return;
    this.warning.log({ log: partition.log.name });
    this.suspend(partition, clock.monotonic() + SUSPENSION_MS);
  }

  private suspend(partition: Partition, untilMs: number): void {
    if (this.isStopped || this.isSuspended(partition) || !partition.log.isInUse) return;
    this.suspended.set(partition, untilMs);
    this.suspensionChanged.emit(partition);
  }

  /** Called after each check of the disks. */
  check(): void {
    for (const partition of this.suspended.keys()) {
      if (!partition.log.isInUse) this.suspended.delete(partition);
    }
    const { disks, cannotStoreMetadata } = this.options;
    const isTroubled = cannotStoreMetadata() ||
      disks.all.some((disk) => disk.watchdog.isSlow || isUnwritable(disk));
    if (isTroubled || this.suspended.size > 0) {
      this.scans.run("disk pressure", (partition) => this.checkReplica(partition));
    }
  }

  private checkReplica(partition: Partition): void {
    const disk = this.diskOf(partition);
    if (disk === undefined || !partition.log.isInUse) return;
    const { space, watchdog } = disk;
    // Its fetcher then stops waiting for it.
    if (watchdog.isSlow && !partition.isFlushed) partition.notify();
    const isBlocked = watchdog.isTimedOut || (space.isExhausted && !partition.isFlushed) ||
      this.options.cannotStoreMetadata();
    const untilMs = this.suspended.get(partition);
    if (untilMs === undefined) {
      const hasResumed = watchdog.isTimedOut && !watchdog.isStalled;
      if (isBlocked && !hasResumed) void this.tryLeaveIsr(partition, !watchdog.isTimedOut);
      return;
    }
    const staysOut = isBlocked && !this.isNeeded(partition);
    if (staysOut || (space.isFull && this.options.clock.monotonic() < untilMs)) {
      if (this.isInIsr(partition)) void this.tryLeaveIsr(partition, false);
      return;
    }
    this.suspended.delete(partition);
    this.suspensionChanged.emit(partition);
  }

  stop(): void {
    this.isStopped = true;
    this.scans.stop();
  }
}

/** Rolls a segment that has become too large for its disk. */
export function limitSegment(log: PartitionLog, space: DirectorySpace): void {
  if (log.segments.active.size > space.segmentBytesMax) log.roll();
}

/** Returns the size of the transaction markers at the start of `records`. */
function leadingMarkerBytes(records: Uint8Array): number {
  const batch = new BatchView(records);
  while (batch.sizeIfComplete() >= 0 && batch.isControl) batch.moveTo(batch.end);
  return batch.at;
}
