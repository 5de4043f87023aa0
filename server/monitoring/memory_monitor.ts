/** Warns before the heap is full, and keeps the producer state within its budget. */
import type { Clock, Timer } from "../../lib/async/clock.ts";
import { aboutEvery } from "../../lib/async/periodic.ts";
import type { Scheduler } from "../../lib/async/scheduler.ts";
import { runToCompletion } from "../../lib/async/steps.ts";
import type { BudgetUsage } from "../../lib/budget_usage.ts";
import { sum, sumOf } from "../../lib/collections/sum.ts";
import type { LogOutput } from "../../lib/logging/log_output.ts";
import { RateLimitedWarning } from "../../lib/logging/rate_limited_warning.ts";
import { heapLimitBytes } from "../../lib/os/heap_limit.ts";
import { PROBLEMS } from "../../protocol/problems/catalog.ts";
import type { Occurrence } from "../../protocol/problems/problem.ts";
import type { LogDirectory } from "../../storage/manager/log_directory.ts";
import {
  enforceProducerBudget,
  packedBytesMax,
  producerBytes,
} from "../../storage/producer/producer_budget.ts";
import { PACKED_BYTES_MAX, type ProducerTable } from "../../storage/producer/producer_table.ts";

const CHECK_INTERVAL_MS = 500;

/** The used size includes garbage, so it must exceed this share in several consecutive checks. */
const HEAP_SHARE_MAX = 0.75;
const HIGH_CHECKS_MIN = 6;

/** Loading the stored state can exhaust a small heap within seconds, so these first checks warn sooner. */
const STARTUP_CHECKS = 120;
const STARTUP_HEAP_SHARE_MAX = 0.5;

/**
 * Enforcing the producer budget visits every log. While most of the heap is free, the pause between two
 * passes therefore grows with the number of logs.
 */
const ENFORCEMENT_PAUSE_MS_PER_LOG = 0.5;
const FREE_HEAP_SHARE_MIN = 0.5;

/** While logs are opened, the budget is enforced after each such amount of producer state. */
const OPENED_BYTES_MAX = 16 * 1024 * 1024;

/** How long an eviction is reported as a problem. */
const EVICTION_PROBLEM_MS = 10 * 60_000;

const MORE_HEAP = "give it more heap. The default is half of its memory limit, up to 4 GiB. " +
  "To choose the size, set DENO_V8_FLAGS=--max-old-space-size=MIB" +
  (Deno.build.standalone ? " and use the bundle or the npm package, not this executable" : "");
const HEAP_REMEDY = `Reduce the node's partitions, segments, groups or clients, or ${MORE_HEAP}.`;
const OUT_OF_MEMORY_REMEDY = `If the node runs out of memory, ${MORE_HEAP}.`;
const EVICTION_REMEDY = PROBLEMS.producersEvicted.remedy;

export interface HeapUsage {
  readonly usedBytes: number;
  readonly limitBytes: number;
}

export function systemHeapUsage(): HeapUsage {
  return { usedBytes: Deno.memoryUsage().heapUsed, limitBytes: heapLimitBytes() };
}

/** A process cannot log that its heap is exhausted, so the next one gives the advice, before it loads any state. */
export function explainCrash(directories: readonly LogDirectory[], logger: LogOutput): void {
  const hasCrashed = directories.some(({ state: { clean, stored } }) =>
    !clean && stored.values().some(({ hasTrailer }) => hasTrailer)
  );
  if (!hasCrashed) return;
  logger.info("the previous run did not shut down gracefully", {
    heapLimitBytes: heapLimitBytes(),
    remedy: OUT_OF_MEMORY_REMEDY,
  });
}

export interface MemoryMonitorOptions {
  readonly tables: () => readonly ProducerTable[];
  readonly heap: () => HeapUsage;
  readonly scheduler: Pick<Scheduler, "run">;
  readonly clock: Clock;
  readonly logger: LogOutput;
}

export interface MemoryHealthInput {
  readonly heapUsedBytes: number;
  readonly heapLimitBytes: number;
  readonly isHeapAlmostFull: boolean;
  /** Counts a producer once for each partition. */
  readonly producers: number;
  readonly producerBytes: number;
  readonly evictedProducers: number;
  readonly isEvictingProducers: boolean;
}

export class MemoryMonitor {
  private readonly timer: Timer;
  private readonly heapWarning: RateLimitedWarning;
  private readonly evictionWarning: RateLimitedWarning;
  private isEnforcing = false;
  private nextEnforcementMs = -Infinity;
  private openedBytes = 0;
  private startupChecksLeft = STARTUP_CHECKS;
  private highChecks = 0;
  private evictedProducers = 0;
  private lastEvictionMs = -Infinity;

  constructor(private readonly options: MemoryMonitorOptions) {
    const { clock, logger } = options;
    this.heapWarning = new RateLimitedWarning("the heap is almost full", logger, clock);
    this.evictionWarning = new RateLimitedWarning("evicted idle producers", logger, clock);
    this.timer = aboutEvery(clock, CHECK_INTERVAL_MS, () => void this.check());
  }

  private async check(): Promise<void> {
    const heap = this.options.heap();
    this.highChecks = heap.usedBytes > heap.limitBytes * HEAP_SHARE_MAX ? this.highChecks + 1 : 0;
    if (this.highChecks >= HIGH_CHECKS_MIN) this.heapWarning.log({ ...heap, remedy: HEAP_REMEDY });
    if (this.startupChecksLeft > 0) this.checkStartup(heap);
    const isDue = heap.usedBytes > heap.limitBytes * (1 - FREE_HEAP_SHARE_MIN) ||
      this.options.clock.monotonic() >= this.nextEnforcementMs;
    if (isDue && !this.isEnforcing) await this.enforceBudget(heap.limitBytes);
  }

  private async enforceBudget(limitBytes: number): Promise<void> {
    const { scheduler, clock } = this.options;
    const tables = this.options.tables();
    this.nextEnforcementMs = clock.monotonic() + tables.length * ENFORCEMENT_PAUSE_MS_PER_LOG;
    this.isEnforcing = true;
    await scheduler.run(enforceProducerBudget(tables, limitBytes));
    this.isEnforcing = false;
    const producers = sumOf(tables, (table) => table.takeEvictedCount());
    if (producers === 0) return;
    this.evictedProducers += producers;
    this.lastEvictionMs = clock.monotonic();
    this.evictionWarning.log({ producers, remedy: EVICTION_REMEDY });
  }

  private checkStartup(heap: HeapUsage): void {
    this.startupChecksLeft--;
    if (heap.usedBytes <= heap.limitBytes * STARTUP_HEAP_SHARE_MAX) return;
    this.startupChecksLeft = 0;
    const fields = { ...heap, remedy: OUT_OF_MEMORY_REMEDY };
    this.options.logger.warn("the heap is more than half full at startup", fields);
  }

  /** Recovery restores evicted producers, and the logs may all be opened before the next check. */
  onLogOpened(table: ProducerTable): void {
    this.openedBytes += producerBytes(table);
    if (this.openedBytes < OPENED_BYTES_MAX) return;
    this.openedBytes = 0;
    runToCompletion(enforceProducerBudget(this.options.tables(), this.options.heap().limitBytes));
  }

  get producerBudgets(): BudgetUsage[] {
    const sizes = this.options.tables().map(({ packedBytes }) => packedBytes);
    const total = sum(sizes);
    const largest = sizes.reduce((max, size) => Math.max(max, size), 0);
    return [
      { name: "producers", used: total, limit: packedBytesMax(this.options.heap().limitBytes) },
      { name: "producers_per_partition", used: largest, limit: PACKED_BYTES_MAX },
    ].map((budget) => ({ ...budget, remedy: EVICTION_REMEDY }));
  }

  get facts(): MemoryHealthInput {
    const { usedBytes, limitBytes } = this.options.heap();
    const tables = this.options.tables();
    const sinceEvictionMs = this.options.clock.monotonic() - this.lastEvictionMs;
    return {
      heapUsedBytes: usedBytes,
      heapLimitBytes: limitBytes,
      isHeapAlmostFull: this.highChecks >= HIGH_CHECKS_MIN,
      producers: sumOf(tables, ({ size }) => size),
      producerBytes: sumOf(tables, producerBytes),
      evictedProducers: this.evictedProducers,
      isEvictingProducers: sinceEvictionMs < EVICTION_PROBLEM_MS,
    };
  }

  stop(): void {
    this.timer.cancel();
  }
}

export function* memoryProblems(facts: MemoryHealthInput): Iterable<Occurrence> {
  if (facts.isHeapAlmostFull) {
    yield {
      code: "heapFull",
      problem: `The heap is almost full: ${facts.heapUsedBytes} of ${facts.heapLimitBytes} bytes.`,
      remedy: HEAP_REMEDY,
    };
  }
  if (facts.isEvictingProducers) yield { code: "producersEvicted" };
}
