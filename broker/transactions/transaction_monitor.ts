/**
 * Finds the hanging and long transactions of the partitions that this broker leads (KIP-664), and reports
 * transactions that may have ended with the wrong outcome (ADR 63).
 */
import type { Partition } from "../../cluster/replicas/partition.ts";
import type { ReplicaManager } from "../../cluster/replicas/replica_manager.ts";
import type { TransactionMarker } from "../../coordinator/runtime/shard.ts";
import { EPOCH_BUMP_VERSION } from "../../coordinator/transaction/transaction_metadata.ts";
import type { TransactionSettings } from "../../coordinator/transaction/transaction_settings.ts";
import type { DescribedTransaction } from "../../coordinator/transaction/transaction_shard.ts";
import type { Clock, Timer } from "../../lib/async/clock.ts";
import type { Scheduler } from "../../lib/async/scheduler.ts";
import { forEachInSteps, type Steps } from "../../lib/async/steps.ts";
import type { LogOutput } from "../../lib/logging/log_output.ts";
import type { LastShutdown } from "../../storage/manager/last_shutdown.ts";
import { epochAt } from "../../storage/log/leader_epoch_cache.ts";

const CHECK_INTERVAL_MS_MIN = 1000;
const CHECK_INTERVAL_MS_MAX = 10_000;

/** A coordinator that is just moving omits its transactions, so one lookup proves nothing. */
const MISSES_MIN = 2;

/** A marker cannot be undone, so its report has to end without an operator. */
const IN_DOUBT_REPORT_MS = 24 * 60 * 60 * 1000;
const IN_DOUBT_REPORTS_MAX = 1000;

export interface TransactionMonitorOptions {
  readonly replicas: Pick<ReplicaManager, "openPartitions">;
  readonly settings: Pick<
    TransactionSettings,
    "maxTimeoutMs" | "blockedMs" | "abortCheckIntervalMs"
  >;
  readonly clock: Clock;
  readonly logger: LogOutput;
  readonly scheduler: Scheduler;
  readonly lastShutdown: LastShutdown;
  /** Whether every running broker is on this machine. */
  readonly isOnOneMachine: () => boolean;
  readonly findUnfinished: (
    producerIds: ReadonlySet<number>,
  ) => Promise<ReadonlyMap<number, DescribedTransaction>>;
}

export interface ReportedTransaction {
  readonly topic: string;
  readonly partition: number;
  readonly producerId: number;
  readonly startOffset: number;
}

export interface LongTransaction extends ReportedTransaction {
  /** Null if its coordinator has not been available. */
  readonly transactionalId: string | null;
}

interface OpenTransaction {
  readonly partition: Partition;
  readonly producerId: number;
  readonly startOffset: number;
  /** When this broker first saw it, on the monotonic clock. Record timestamps are the client's. */
  readonly sinceMs: number;
  /** The number of consecutive lookups in which no coordinator had it. */
  misses: number;
  /** Stays set if the producer adds the partition to its next transaction. */
  wasUnknown?: boolean;
  isHanging: boolean;
  transactionalId?: string;
}

function startOffsetOf({ log }: Partition, producerId: number): number {
  return log.producerState.entries.get(producerId)?.currentTxnFirstOffset ?? -1;
}

function keyOf({ topicId, index }: Partition, producerId: number, startOffset: number): string {
  return `${topicId}/${index}/${producerId}/${startOffset}`;
}

/** The coordinators of a mirror's source end the transactions that it copies. */
function isMonitored({ isLeader, log, mirror }: Partition): boolean {
  return isLeader && log.isInUse && (mirror === null || mirror.state === "promoted");
}

function isOpen({ partition, producerId, startOffset }: OpenTransaction): boolean {
  return isMonitored(partition) && startOffsetOf(partition, producerId) === startOffset;
}

function toReported({ partition, producerId, startOffset }: OpenTransaction): ReportedTransaction {
  return { topic: partition.topic, partition: partition.index, producerId, startOffset };
}

export class TransactionMonitor {
  private open = new Map<string, OpenTransaction>();
  private readonly doubts = new Map<string, { ended: ReportedTransaction; atMs: number }>();
  /** The leader epochs at startup, if the shutdown was unclean. */
  private readonly recoveredEpochs = new WeakMap<Partition, number>();
  private timer: Timer | null = null;
  private isStopped = false;

  constructor(private readonly options: TransactionMonitorOptions) {}

  start(): void {
    const { lastShutdown, replicas } = this.options;
    if (lastShutdown !== "clean") {
      for (const each of replicas.openPartitions) {
        this.recoveredEpochs.set(each, each.leaderEpoch);
      }
    }
    this.schedule();
  }

  stop(): void {
    this.isStopped = true;
    this.timer?.cancel();
  }

  /** The transactions that no coordinator will end, or that are open beyond the maximum timeout. */
  get hanging(): ReportedTransaction[] {
    return [...this.open.values()].filter((each) => each.isHanging && isOpen(each)).map(toReported);
  }

  /** The transactions that have been open for `takhin.transaction.blocked.ms`, but are not hanging. */
  get long(): LongTransaction[] {
    const { clock, settings } = this.options;
    const latestMs = clock.monotonic() - settings.blockedMs;
    return [...this.open.values()]
      .filter((each) => each.sinceMs <= latestMs && !each.isHanging && isOpen(each))
      .map((each) => ({ ...toReported(each), transactionalId: each.transactionalId ?? null }));
  }

  get inDoubt(): ReportedTransaction[] {
    const oldestMs = this.options.clock.monotonic() - IN_DOUBT_REPORT_MS;
    const recent = [...this.doubts.values()].filter(({ atMs }) => atMs > oldestMs);
    return recent.map(({ ended }) => ended);
  }

  /**
   * Call it before a marker is appended, and its result afterward. Without epoch bumps, a marker does
   * not identify its transaction, so a coordinator that has lost records can commit the wrong one.
   */
  onMarker(partition: Partition, marker: TransactionMarker): (() => void) | undefined {
    const { producerId, producerEpoch, committed, transactionVersion } = marker;
    const entry = partition.log.producerState.entries.get(producerId);
    if (entry === undefined || entry.currentTxnFirstOffset < 0 || !isMonitored(partition)) return;
    if (!committed) {
      // The coordinator bumps the epoch by at most one for a transaction that it knows.
      return producerEpoch > entry.epoch + 1 ? this.onAbandoned(partition, producerId) : undefined;
    }
    if (transactionVersion >= EPOCH_BUMP_VERSION) return;
    const startOffset = entry.currentTxnFirstOffset;
    if (this.open.get(keyOf(partition, producerId, startOffset))?.wasUnknown) {
      return this.reporter(partition, producerId, "committed a transaction that was hanging", true);
    }
    if (!this.isRecovered(partition, startOffset)) return;
    const message = "committed a transaction that was open during an unclean shutdown";
    return this.reporter(
      partition,
      producerId,
      message,
      this.options.lastShutdown === "machineCrash",
    );
  }

  /** Like `onMarker`, for the abort of a transaction that may have lost its commit marker. */
  onAbandoned(partition: Partition, producerId: number): () => void {
    const message = "aborted a hanging transaction, because its producer has a new epoch";
    return this.reporter(partition, producerId, message, true);
  }

  /** Returns a function that reports the producer's open transaction if that has ended by then. */
  private reporter(
    partition: Partition,
    producerId: number,
    message: string,
    isProblem: boolean,
  ): () => void {
    const startOffset = startOffsetOf(partition, producerId);
    return () => {
      if (startOffsetOf(partition, producerId) === startOffset) return;
      const { doubts, options: { logger, clock } } = this;
      const { topic, index, log } = partition;
      logger.warn(message, {
        log: log.name,
        producerId,
        startOffset,
        endOffset: log.logEndOffset,
        risk: "if all nodes lost power, this may not be the outcome that the producer chose",
      });
      if (!isProblem) return;
      const ended = { topic, partition: index, producerId, startOffset };
      doubts.set(keyOf(partition, producerId, startOffset), { ended, atMs: clock.monotonic() });
      if (doubts.size > IN_DOUBT_REPORTS_MAX) doubts.delete(doubts.keys().next().value!);
    };
  }

  /** Whether the record predates a crash in which the coordinator may have lost records too. */
  private isRecovered(partition: Partition, offset: number): boolean {
    const { config, leaderEpochs } = partition.log;
    const { lastShutdown, isOnOneMachine } = this.options;
    if (lastShutdown === "clean" || config.syncsCommitMarkers) return false;
    // The coordinator and the partition have both fsynced every record that they acknowledged.
    if (config.syncsAcks && isOnOneMachine()) return false;
    // The local coordinator can write markers before the monitor has started.
    const epoch = this.recoveredEpochs.get(partition) ?? -1;
    return partition.isInherited(offset) &&
      (offset < partition.initialEndOffset || epochAt(leaderEpochs.all, offset) < epoch);
  }

  private schedule(): void {
    if (this.isStopped) return;
    const { clock, settings } = this.options;
    const delayMs = Math.max(settings.abortCheckIntervalMs, CHECK_INTERVAL_MS_MIN);
    this.timer = clock.schedule(
      Math.min(delayMs, CHECK_INTERVAL_MS_MAX),
      () => void this.check().finally(() => this.schedule()),
    );
  }

  private async check(): Promise<void> {
    const { scheduler, findUnfinished, logger } = this.options;
    const lasting = await scheduler.run(this.scan(), "background");
    if (lasting.length === 0 || this.isStopped) return;
    const unfinished = await findUnfinished(new Set(lasting.map((each) => each.producerId)))
      .catch((error) => {
        logger.debug("failed to look up open transactions", { error: String(error) });
        return null;
      });
    await scheduler.run(
      forEachInSteps(lasting, (each) => this.judge(each, unfinished)),
      "background",
    );
  }

  /** Returns the transactions that were already open at the previous scan. */
  private *scan(): Steps<OpenTransaction[]> {
    const sinceMs = this.options.clock.monotonic();
    const open = new Map<string, OpenTransaction>();
    const lasting: OpenTransaction[] = [];
    for (const partition of this.options.replicas.openPartitions) {
      yield;
      const { producerState } = partition.log;
      if (producerState.firstOpenOffset === undefined || !isMonitored(partition)) continue;
      for (const producerId of producerState.openProducerIds) {
        const startOffset = startOffsetOf(partition, producerId);
        const key = keyOf(partition, producerId, startOffset);
        const known = this.open.get(key);
        if (known?.partition === partition) {
          lasting.push(known);
          open.set(key, known);
        } else {open.set(key, {
            partition,
            producerId,
            startOffset,
            sinceMs,
            misses: 0,
            isHanging: false,
          });}
      }
    }
    this.open = open;
    return lasting;
  }

  /** @param unfinished Null if a coordinator is unavailable. */
  private judge(
    open: OpenTransaction,
    unfinished: ReadonlyMap<number, DescribedTransaction> | null,
  ): void {
    if (!isOpen(open)) return;
    const { clock, settings, logger } = this.options;
    const { partition: { topic, index, log }, producerId, startOffset } = open;
    const found = unfinished?.get(producerId);
    open.transactionalId ??= found?.transactionalId;
    const isKnown = found?.topics?.some((each) =>
      each.topic === topic && each.partitions?.includes(index)
    );
    if (unfinished !== null) open.misses = isKnown ? 0 : open.misses + 1;
    open.wasUnknown ||= open.misses >= MISSES_MIN;
    // The maximum may have been lowered since the producer chose its timeout.
    const timeoutMs = Math.max(settings.maxTimeoutMs, found?.transactionTimeoutMs ?? 0);
    const isLate = clock.monotonic() - open.sinceMs > timeoutMs + 2 * settings.abortCheckIntervalMs;
    const isHanging = isLate || open.misses >= MISSES_MIN;
    if (isHanging && !open.isHanging) {
      logger.warn("a hanging transaction blocks read_committed consumers", {
        log: log.name,
        producerId,
        startOffset,
        remedy: 'Run "takhin transaction find-hanging".',
      });
    }
    open.isHanging = isHanging;
  }
}
