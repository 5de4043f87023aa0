/**
 * Keeps a node and its children below the cgroup's memory limit, by killing a child before the kernel
 * kills all of them (ADR 87). It polls only while the node has children.
 */
import type { Clock, Timer } from "../../lib/async/clock.ts";
import { sumOf } from "../../lib/collections/sum.ts";
import type { LogFields, LogOutput } from "../../lib/logging/log_output.ts";
import {
  type CgroupMemory,
  cgroupMemory,
  cgroupProcesses,
  freeBytes,
} from "../../lib/os/cgroup_memory.ts";
import { type ReadFile, readNumber, readProcFile } from "../../lib/os/proc_file.ts";
import { anonymousBytesOf } from "../../lib/os/process_usage.ts";
import { PROBLEMS } from "../../protocol/problems/catalog.ts";

const MIB = 1024 * 1024;

/** Makes Linux kill a child rather than the node. It also identifies the children of other nodes. */
export const CHILD_OOM_SCORE_ADJUSTMENT = 1000;

/** An oversized child is killed if less than this is free. It absorbs a leak while the event loop is busy. */
const MARGIN_SHARE = 1 / 5;
const MARGIN_BYTES_MAX = 256 * MIB;
/** Any child is killed if less than this share of the margin is free. */
const LAST_MARGIN_SHARE = 1 / 3;

/** A growing child is oversized from this size, which is kept within these shares of the limit. */
const OVERSIZED_BYTES = 128 * MIB;
const OVERSIZED_SHARE_MIN = 1 / 8;
const OVERSIZED_SHARE_MAX = 1 / 3;

/** A child is growing for this long after it has exceeded its peak size by this much. */
const GROWING_MS = 60_000;
const GROWTH_BYTES = 8 * MIB;

/** A large child that was killed for the growth of others must grow back, which is excused for this long. */
const REGROWTH_MS = 10 * 60_000;

/** The next check is due before a leak of this speed can reach the margin. */
const LEAK_BYTES_PER_MS = 2 * MIB;
const CHECK_MS_MIN = 20;
const CHECK_MS_MAX = 1_000;

/** A child that has not exited by then no longer protects the others. */
const EXIT_WAIT_MS_MAX = 5_000;

/** A new child is expected to reach this size within this time. */
const STARTING_BYTES = 64 * MIB;
const STARTING_MS = 10_000;

/** How long a shortage is reported as a problem. */
const PROBLEM_MS = 10 * 60_000;

const REMEDY = PROBLEMS.memoryLimitReached.remedy;
const NO_MEMORY = "The task waits for memory to start a worker process, because its node is " +
  `close to the cgroup's memory limit. ${REMEDY}`;

export interface MemoryKill {
  /** A clause that starts with "it". */
  readonly cause: string;
  /** False if the child had an ordinary or steady size, and other processes have filled the cgroup. */
  readonly isOversized: boolean;
}

export interface BudgetedChild {
  /** Such as "the service process". The health report shows it, so it must not name a connector. */
  readonly name: string;
  readonly pid: number;
  readonly logFields?: LogFields;
  /** Unless it is oversized, it is killed after all others. */
  readonly isEssential?: boolean;
  readonly exited: Promise<unknown>;
  kill(reason: MemoryKill): void;
}

export interface MemoryBudgetOptions {
  readonly clock: Clock;
  readonly logger: LogOutput;
  readonly readProcFile?: ReadFile;
}

/** The times are monotonic. */
interface Usage {
  readonly child: BudgetedChild;
  readonly startMs: number;
  bytes: number;
  peakBytes: number;
  growingUntilMs: number;
}

const marginBytes = ({ limitBytes }: CgroupMemory): number =>
  Math.min(limitBytes * MARGIN_SHARE, MARGIN_BYTES_MAX);

const lastMarginBytes = (memory: CgroupMemory): number => marginBytes(memory) * LAST_MARGIN_SHARE;

const oversizedBytes = ({ limitBytes }: CgroupMemory): number =>
  Math.min(
    Math.max(OVERSIZED_BYTES, limitBytes * OVERSIZED_SHARE_MIN),
    limitBytes * OVERSIZED_SHARE_MAX,
  );

const mib = (bytes: number): string => `${Math.round(bytes / MIB)} MiB`;

export class MemoryBudget {
  /** The children that have not been killed. */
  private readonly children = new Map<BudgetedChild, Usage>();
  private readonly read: ReadFile;
  private timer: Timer | null = null;
  private exiting: { readonly child: BudgetedChild; readonly untilMs: number } | null = null;
  private measuredMs = -Infinity;
  private regrowthUntilMs = -Infinity;
  private lastShortage = { text: "", untilMs: -Infinity };

  constructor(private readonly options: MemoryBudgetOptions) {
    this.read = options.readProcFile ?? readProcFile;
  }

  /** Describes a recent kill or a worker that could not start, or is null. */
  get shortage(): string | null {
    const { text, untilMs } = this.lastShortage;
    return this.options.clock.monotonic() < untilMs ? text : null;
  }

  get hasLimit(): boolean {
    return cgroupMemory(this.read) !== null;
  }

  /** Includes the child in the budget until it has exited. */
  add(child: BudgetedChild): void {
    const { clock } = this.options;
    const startMs = clock.monotonic();
    this.children.set(child, { child, startMs, bytes: 0, peakBytes: 0, growingUntilMs: startMs });
    this.timer ??= clock.schedule(CHECK_MS_MIN, () => this.check());
    void child.exited.then(() => {
      this.children.delete(child);
      if (this.exiting?.child === child) this.exiting = null;
      if (this.children.size > 0) return;
      this.timer?.cancel();
      this.timer = null;
    });
  }

  /** Returns why a task must wait, or null if a new worker would not get another child killed. */
  admitWorker(): string | null {
    const memory = cgroupMemory(this.read);
    if (memory === null) return null;
    const nowMs = this.options.clock.monotonic();
    const starting = [...this.children.values()].filter(({ startMs }) =>
      nowMs - startMs < STARTING_MS
    );
    const promisedBytes = sumOf(
      starting,
      ({ child }) => Math.max(0, STARTING_BYTES - this.sizeOf(child.pid)),
    );
    if (freeBytes(memory) - promisedBytes - STARTING_BYTES >= lastMarginBytes(memory)) return null;
    this.report(`A Connect worker could not start, because ${this.describe(memory)}.`);
    return NO_MEMORY;
  }

  private check(): void {
    const { clock } = this.options;
    const memory = cgroupMemory(this.read);
    const slackBytes = memory === null ? Infinity : freeBytes(memory) - marginBytes(memory);
    const isReleasing = this.exiting !== null && clock.monotonic() < this.exiting.untilMs;
    const isDue = slackBytes < 0 || clock.monotonic() - this.measuredMs >= CHECK_MS_MAX;
    if (memory !== null && isDue) this.measure();
    if (memory !== null && slackBytes < 0 && !isReleasing) this.freeMemory(memory);
    const delayMs = Math.min(Math.max(slackBytes / LEAK_BYTES_PER_MS, CHECK_MS_MIN), CHECK_MS_MAX);
    this.timer = this.children.size === 0 ? null : clock.schedule(delayMs, () => this.check());
  }

  private measure(): void {
    this.measuredMs = this.options.clock.monotonic();
    for (const usage of this.children.values()) {
      usage.bytes = this.sizeOf(usage.child.pid);
      if (usage.bytes < usage.peakBytes + GROWTH_BYTES) continue;
      usage.peakBytes = usage.bytes;
      usage.growingUntilMs = this.measuredMs + GROWING_MS;
    }
  }

  /** Kills at most one child. */
  private freeMemory(memory: CgroupMemory): void {
    const nowMs = this.options.clock.monotonic();
    const sized = [...this.children.values()].filter(({ bytes }) => bytes > 0)
      .sort((a, b) => b.bytes - a.bytes);
    const large = sized.filter(({ bytes }) => bytes >= oversizedBytes(memory));
    const growing = large.find(({ growingUntilMs }) => nowMs < growingUntilMs);
    if (growing !== undefined && !this.hasLargerChildOfOtherNode(growing.bytes)) {
      return this.kill(growing, nowMs >= this.regrowthUntilMs, memory);
    }
    if (sized.length === 0 || freeBytes(memory) >= lastMarginBytes(memory)) return;
    const victim = growing ?? sized.find(({ child }) => !child.isEssential) ?? sized[0];
    if (victim !== growing && large.includes(victim)) this.regrowthUntilMs = nowMs + REGROWTH_MS;
    this.kill(victim, false, memory);
  }

  /** Nodes that share a cgroup see the same shortage, and only the one with the largest child should act. */
  private hasLargerChildOfOtherNode(bytes: number): boolean {
    const own = new Set([Deno.pid, ...Array.from(this.children.keys(), ({ pid }) => pid)]);
    return cgroupProcesses(this.read).some((pid) =>
      !own.has(pid) &&
      readNumber(this.read, `/proc/${pid}/oom_score_adj`) === CHILD_OOM_SCORE_ADJUSTMENT &&
      this.sizeOf(pid) > bytes
    );
  }

  private kill({ child, bytes }: Usage, isOversized: boolean, memory: CgroupMemory): void {
    const { clock, logger } = this.options;
    const cause = isOversized
      ? `it exceeded the node's memory budget: it used ${mib(bytes)}, and ${this.describe(memory)}`
      : `it was killed to free memory, although it used only ${mib(bytes)}: ` +
        this.describe(memory);
    this.children.delete(child);
    this.exiting = { child, untilMs: clock.monotonic() + EXIT_WAIT_MS_MAX };
    child.kill({ cause, isOversized });
    this.report(`The node stopped ${child.name}: ${cause}.`);
    logger.warn("killed a child process to stay below the memory limit", {
      child: child.name,
      ...child.logFields,
      pid: child.pid,
      cause,
      remedy: REMEDY,
    });
  }

  private describe({ usedBytes, limitBytes }: CgroupMemory): string {
    return `${mib(usedBytes)} of the cgroup's limit of ${mib(limitBytes)} were in use, ` +
      `${mib(this.sizeOf(Deno.pid))} of them by the node itself`;
  }

  private report(text: string): void {
    this.lastShortage = { text, untilMs: this.options.clock.monotonic() + PROBLEM_MS };
  }

  private sizeOf(pid: number): number {
    return anonymousBytesOf(pid, this.read);
  }
}
