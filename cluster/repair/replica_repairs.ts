/** Scrubs this broker's logs, and repairs damaged ones while they stay open (ADR 6). */
import { sumOf } from "../../lib/collections/sum.ts";
import { PROBLEMS } from "../../protocol/problems/catalog.ts";
import { describeOffsets, type Offsets } from "../../storage/recovery/corruption.ts";
import { decide, policyOf } from "../../storage/recovery/recovery_table.ts";
import type { BrokerConfig } from "../../config/broker_config.ts";
import { backoffMs } from "../../lib/async/backoff.ts";
import type { Clock, Timer } from "../../lib/async/clock.ts";
import { Semaphore } from "../../lib/async/semaphore.ts";
import { JobAbortedError } from "../../lib/async/jobs.ts";
import { type Scheduler, schedulerOf } from "../../lib/async/scheduler.ts";
import { isDiskFailure } from "../../lib/fs/files.ts";
import type { LogOutput } from "../../lib/logging/log_output.ts";
import type { PeerConnections } from "../../peers/peer_connections.ts";
import { copySegment, repairSegment } from "../../storage/integrity/repair_segment.ts";
import { repairTransactions } from "../../storage/integrity/repair_transactions.ts";
import { Scrubber } from "../../storage/integrity/scrubber.ts";
import { verifySegment } from "../../storage/integrity/verify_log.ts";
import type { PartitionLog } from "../../storage/log/log.ts";
import type { LogManager } from "../../storage/manager/log_manager.ts";
import type { Segment } from "../../storage/segment/segment.ts";
import { DamagedReadError } from "../../storage/segment/segment_integrity.ts";
import type { Partition } from "../replicas/partition.ts";
import { type DamagedReplica, describeDamage, type RepairStatus } from "./repair_status.ts";
import { ReplicaCopies } from "./replica_copies.ts";

/** Each holds a few MiB of buffers, and a copy of one segment on disk. */
const CONCURRENT_REPAIRS_MAX = 4;

/** After a failed attempt, so that leadership does not circle among damaged replicas. */
const RESIGNATION_INTERVAL_MS = 30_000;

/** Nothing is left to fix after such a loss, so its report has to end by itself. */
const LOST_START_REPORT_MS = 24 * 60 * 60 * 1000;

const BACKOFF_MS_MIN = 100;
const BACKOFF_MS_MAX = 5000;

export interface ReplicaRepairsOptions {
  readonly nodeId: number;
  readonly config: BrokerConfig;
  readonly clock: Clock;
  readonly logger: LogOutput;
  readonly scheduler: Scheduler;
  readonly logs: LogManager;
  readonly brokers: Pick<PeerConnections, "request">;
  readonly partitionOf: (log: PartitionLog) => Partition | undefined;
  /** Moves leadership to another ISR member. Resolves to false if nothing has changed. */
  readonly resign: (partition: Partition) => Promise<boolean>;
}

/** The work on one log, from the first suspicion until nothing is left to repair. */
interface Repair {
  readonly log: PartitionLog;
  /** Set between attempts. */
  timer: Timer | null;
  attempts: number;
  /** The damage as last logged, or null if none is confirmed. */
  reported: DamagedReplica | null;
  /** When this replica last gave up leadership, on the monotonic clock. */
  resignedMs: number | null;
}

/** Returns whether the leader has given up its first segments. The followers adopt its new start. */
function skipLostStart(partition: Partition): boolean {
  const { log, log: { segments, logStartOffset } } = partition;
  const remains = ({ integrity }: Segment) => !integrity.isLost || !integrity.isBlank;
  const { baseOffset } = segments.closed.find(remains) ?? segments.active;
  const isLogStart = baseOffset > logStartOffset && baseOffset <= log.highWatermark;
  const isWholeLog = isLogStart && baseOffset === log.logEndOffset;
  const facts = { ownsStart: partition.isLeader, isLogStart, isWholeLog };
  const { action } = decide("lost", { ...policyOf(log.config), ...facts });
  if (action !== "advanceStart" || partition.truncation !== null) return false;
  log.integrity!.onStartLost(logStartOffset);
  log.raiseLogStart(baseOffset);
  partition.notify();
  return true;
}

/** Records that a log has given up. `reportedMs` is on the monotonic clock. */
interface LostStart extends Offsets {
  readonly reportedMs: number;
}

export class ReplicaRepairs {
  private readonly repairs = new Map<PartitionLog, Repair>();
  /** Separate, so that long repairs do not delay the report of further damage. */
  private readonly verifications: Semaphore;
  private readonly replacements: Semaphore;
  private readonly lostStarts = new Map<PartitionLog, LostStart>();
  private scrubbers: readonly Scrubber[] = [];
  private readonly counts = { detected: 0, repaired: 0, fetchedBytes: 0 };
  private isRunning = false;

  constructor(private readonly options: ReplicaRepairsOptions) {
    this.verifications = new Semaphore(CONCURRENT_REPAIRS_MAX, schedulerOf(options.clock));
    this.replacements = new Semaphore(CONCURRENT_REPAIRS_MAX, schedulerOf(options.clock));
  }

  start(): void {
    const { logs, config, clock, logger } = this.options;
    this.isRunning = true;
    for (const log of logs.all) {
      if (log.isUnderRepair) this.check(log);
      log.integrity?.onOpened();
    }
    this.scrubbers = logs.directories.map((directory) =>
      new Scrubber({
        files: logs.logEnvironment.files,
        clock,
        logger,
        directory,
        bytesPerSecond: () => config.number("takhin.log.scrub.bytes.per.second"),
        intervalMs: () => config.number("takhin.log.scrub.interval.ms"),
        isCongested: () => logs.io.writebackOf(directory).isCongested,
      })
    );
    const schedule = () => this.scrubbers.forEach((scrubber) => scrubber.schedule());
    config.onChange(schedule);
    schedule();
  }

  stop(): void {
    this.isRunning = false;
    for (const scrubber of this.scrubbers) scrubber.stop();
    for (const { timer } of this.repairs.values()) timer?.cancel();
  }

  get status(): RepairStatus {
    const { scrubbers, options: { logs, config, clock } } = this;
    const times = scrubbers.filter((_, at) => !logs.directories[at].isOffline)
      .map(({ completedMs }) => completedMs ?? -Infinity);
    const oldestMs = Math.min(...times);
    const open = [...this.repairs.values()].filter(({ log }) => log.isInUse);
    for (const [log, { reportedMs }] of this.lostStarts) {
      const isOld = clock.monotonic() - reportedMs > LOST_START_REPORT_MS;
      if (isOld || !log.isInUse) this.lostStarts.delete(log);
    }
    return {
      ...this.counts,
      lostStarts: Array.from(
        this.lostStarts,
        ([{ name }, lost]) => `${name} (${describeOffsets(lost)})`,
      ),
      damaged: open.flatMap(({ reported }) => reported ?? []),
      isScrubbingEnabled: config.number("takhin.log.scrub.bytes.per.second") > 0,
      scrubbedBytes: sumOf(scrubbers, ({ bytes }) => bytes),
      lastScrubMs: Number.isFinite(oldestMs) ? oldestMs : null,
    };
  }

  /** See `RepairService.check`. */
  check(log: PartitionLog): void {
    if (!this.isRunning || this.repairs.has(log)) return;
    const repair: Repair = { log, timer: null, attempts: 0, reported: null, resignedMs: null };
    this.repairs.set(log, repair);
    this.schedule(repair);
  }

  /** Gives up a leadership that a damaged replica has just received. */
  onPartitionChanged(partition: Partition): void {
    const repair = this.repairs.get(partition.log);
    if (repair?.reported) this.resign(repair, partition);
  }

  private schedule(repair: Repair): void {
    const run = () => void this.run(repair);
    const attempts = repair.attempts++;
    const delayMs = attempts === 0 ? 0 : backoffMs(attempts - 1, BACKOFF_MS_MIN, BACKOFF_MS_MAX);
    repair.timer = this.options.clock.schedule(delayMs, run);
  }

  /** Makes one attempt, and schedules another unless the log is intact or closed. */
  private async run(repair: Repair): Promise<void> {
    const { log } = repair;
    const integrity = log.integrity!;
    // The copy of a replica that is moving to another directory waits until it has replaced it.
    const partition = this.options.partitionOf(log);
    try {
      if (this.isRunning && log.isInUse && partition?.image) await this.attempt(repair, partition);
    } catch (error) {
      this.onFailure(repair, error);
    }
    if (!this.isRunning || !log.isInUse) {
      this.repairs.delete(log);
      return;
    }
    this.reportLostStart(repair);
    integrity.onRepairAttempted();
    if (integrity.isUnderRepair || log.segments.closed.some((each) => each.integrity.isNew)) {
      return this.schedule(repair);
    }
    this.repairs.delete(log);
    partition?.notify();
    if (repair.reported === null) return;
    this.counts.repaired++;
    this.options.logger.info("log repaired", { log: log.name });
  }

  private onFailure(repair: Repair, error: unknown): void {
    const { log } = repair;
    // The next attempt sees the log as it is by then.
    if (error instanceof JobAbortedError || error instanceof DamagedReadError) return;
    if (!this.isRunning || !log.isInUse) return;
    if (isDiskFailure(error)) log.integrity!.onDiskFailure(error);
    else if (log.isUnderRepair) this.report(repair, String(error));
    else this.options.logger.warn("failed to verify log", { log: log.name, error: String(error) });
  }

  private async attempt(repair: Repair, partition: Partition): Promise<void> {
    const { log } = repair;
    const integrity = log.integrity!;
    for (const segment of [...log.segments.closed, log.segments.active]) {
      const { suspicion, isNew } = segment.integrity;
      if (suspicion === null && !isNew) continue;
      await this.verifications.run(() => verifySegment(integrity.readerOf(segment, this.pause)));
    }
    await this.checkGaps(partition);
    if (!integrity.needsRepair) return;
    if (repair.reported === null) this.report(repair, null);
    this.resign(repair, partition);
    const active = log.segments.active.integrity;
    if (
      (active.isDamaged || active.needsRewrite || active.needsCopy) && partition.truncation === null
    ) {
      integrity.closeActiveSegment();
    }
    await integrity.saveDurably();
    const obstacle = await this.replacements.run(() => this.replaceSegments(partition));
    if (skipLostStart(partition)) return;
    await this.replacements.run(() => repairTransactions(log, this.pause));
    if (integrity.needsRepair) this.report(repair, obstacle);
  }

  private reportLostStart(repair: Repair): void {
    const { log } = repair;
    const firstOffset = log.integrity!.takeLostStart();
    if (firstOffset === null) return;
    if (repair.reported === null) this.counts.detected++;
    repair.reported = null;
    const lost = {
      firstOffset: this.lostStarts.get(log)?.firstOffset ?? firstOffset,
      nextOffset: log.logStartOffset,
      reportedMs: this.options.clock.monotonic(),
    };
    this.lostStarts.set(log, lost);
    this.options.logger.error("log has lost its first records; advanced the log start offset", {
      log: log.name,
      offsets: describeOffsets(lost),
      remedy: PROBLEMS.recordsLost.remedy,
    });
  }

  /** A gap that is older than the inventory is damage only if another replica has records there. */
  private async checkGaps(partition: Partition): Promise<void> {
    const { log } = partition;
    const copies = new ReplicaCopies(partition, this.options.nodeId, this.options.brokers);
    for (const { integrity } of log.segments.closed) {
      const olderGap = integrity.takeOlderGap();
      const { version } = integrity;
      if (olderGap === null) continue;
      const { batches } = await copies.fetch(olderGap.firstOffset, olderGap.nextOffset);
      if (!batches?.length || integrity.isDamaged || integrity.version !== version) continue;
      integrity.addDamage(olderGap);
      log.integrity!.onSuspect();
    }
  }

  /** Returns what prevents the repair, if anything is known to. */
  private async replaceSegments(partition: Partition): Promise<string | null> {
    const { nodeId, brokers, logs, logger } = this.options;
    await this.pause();
    const { log } = partition;
    const copies = new ReplicaCopies(partition, nodeId, brokers);
    await logs.restartCleaning(log);
    for (const segment of log.segments.closed) {
      const { suspicion, isDamaged, needsRewrite, needsCopy } = segment.integrity;
      if (suspicion !== null || !(isDamaged || needsRewrite || needsCopy)) continue;
      const reader = log.integrity!.readerOf(segment, this.pause);
      if (isDamaged || needsRewrite) await repairSegment(reader, copies.fetch);
      else await copySegment(reader, copies.fetchConsistent);
    }
    this.counts.fetchedBytes += copies.bytes;
    if (copies.acceptedLossAt !== null) {
      logger.warn("dropped corrupt records that another replica has already removed", {
        log: log.name,
        offset: copies.acceptedLossAt,
      });
    }
    const failures = Array.from(copies.failures, ([id, error]) => `broker ${id} (${error})`);
    if (failures.length === 0) return null;
    return `cannot fetch from ${failures.join(" or ")}; start it, or reassign the partition if ` +
      "it will not return";
  }

  /** If the records are lost, the other replicas are no better leaders. */
  private resign(repair: Repair, partition: Partition): void {
    const { log, reported, resignedMs } = repair;
    if (!partition.isLeader || partition.isrSize < 2 || !log.integrity!.rejectsReads) return;
    const nowMs = this.options.clock.monotonic();
    const intervals = { repairing: 0, waiting: RESIGNATION_INTERVAL_MS, lost: Infinity };
    if (resignedMs !== null && nowMs - resignedMs < intervals[reported!.state]) return;
    void this.options.resign(partition).then((hasMoved) => {
      if (hasMoved) repair.resignedMs = nowMs;
    });
  }

  /** Updates the status, and logs it if it has changed. */
  private report(repair: Repair, obstacle: string | null): void {
    const { log, reported: before } = repair;
    const isReplicated = (this.options.partitionOf(log)?.replicaCount ?? 1) > 1;
    repair.reported = describeDamage(log, isReplicated, obstacle);
    const { state, file, offsets, remedy } = repair.reported;
    if (before === null) this.counts.detected++;
    else if (state === "repairing" || (state === before.state && offsets === before.offsets)) {
      return;
    }
    const message = state === "lost"
      ? "log is corrupt, and no replica has an intact copy"
      : "log is corrupt";
    this.options.logger.error(message, { log: log.name, file, offsets, remedy });
  }

  private readonly pause = async (): Promise<void> => {
    await this.options.scheduler.yield();
    if (!this.isRunning) throw new JobAbortedError("the broker is shutting down");
  };
}
