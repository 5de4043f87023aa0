/**
 * Recovers all logs of a node that need it, when it starts: each log directory with its own workers
 * (`num.recovery.threads.per.data.dir`), directories side by side, the largest logs first.
 */
import { type Clock, every } from "../../lib/async/clock.ts";
import { JobAbortedError } from "../../lib/async/jobs.ts";
import type { LogOutput } from "../../lib/logging/log_output.ts";
import type { Recovery, RecoveryJob, RecoveryResult, RecoveryRunner } from "./recovery.ts";

/** How often is said how much is left, in milliseconds. */
const PROGRESS_MS = 5000;

/**
 * Up to so many bytes of one directory are read on the event loop, log after log: starting a worker
 * takes longer (bench/RESULTS.md).
 */
export const IN_PROCESS_BYTES_MAX = 8 * 1024 * 1024;

/** Who recovers logs. */
export interface RecoveryRunners {
  /** How many workers a directory may have; asked when recovery begins. */
  readonly threadsPerDirectory: () => number;
  readonly inProcess: RecoveryRunner;
  /** Makes a worker of its own; null where this thread has to do everything. */
  readonly startWorker: (() => RecoveryRunner) | null;
  /**
   * Whether even a small recovery needs a worker. Recovery fsyncs, and the event loop of a cluster
   * node is already voting and sending heartbeats.
   */
  readonly needsWorker?: boolean;
  /** Told again and again what is left to be recovered in a directory. */
  readonly onLeft?: (directory: string, left: RecoveryLeft) => void;
}

export interface RecoveryLeft {
  readonly logs: number;
  readonly bytes: number;
}

/** The logs of one directory that are to be recovered. */
export interface DirectoryToRecover {
  readonly path: string;
  readonly jobs: readonly RecoveryJob[];
}

/** What became of a log: what recovery came to, or why it failed. */
export type RecoveryOutcome = RecoveryResult | Error;

export class LogRecoveries {
  private readonly underWay = new Set<Recovery>();
  private stopped = false;

  constructor(
    private readonly runners: RecoveryRunners,
    private readonly clock: Clock,
    private readonly logger: LogOutput,
  ) {}

  /**
   * Recovers the logs and returns what became of each, by folder. Throws `JobAbortedError` where it was
   * stopped before all were done.
   */
  async run(directories: readonly DirectoryToRecover[]): Promise<Map<string, RecoveryOutcome>> {
    const outcomes = new Map<string, RecoveryOutcome>();
    const needy = directories.filter(({ jobs }) => jobs.length > 0);
    await Promise.all(needy.map((directory) => this.recoverDirectory(directory, outcomes)));
    if (this.stopped) throw new JobAbortedError("recovery was stopped");
    return outcomes;
  }

  /** Ends what is under way, and begins nothing any more. */
  stop(): void {
    this.stopped = true;
    for (const recovery of this.underWay) recovery.abort();
  }

  private async recoverDirectory(
    { path, jobs }: DirectoryToRecover,
    outcomes: Map<string, RecoveryOutcome>,
  ): Promise<void> {
    const beginMs = this.clock.monotonic();
    const bytes = jobs.reduce((sum, job) => sum + job.bytes, 0);
    let logsRemaining = jobs.length;
    let bytesRemaining = bytes;
    const progress = every(this.clock, PROGRESS_MS, () => {
      this.logger.info("recovering logs", { directory: path, logsRemaining, bytesRemaining });
    });
    const tell = () => this.runners.onLeft?.(path, { logs: logsRemaining, bytes: bytesRemaining });
    tell();
    const queue = jobs.toSorted((a, b) => b.bytes - a.bytes).values();
    let damaged = 0;
    const recoverNext = async (runner: RecoveryRunner) => {
      for (const job of queue) {
        if (this.stopped) return;
        let untold = job.bytes;
        const onRead = (read: number) => {
          untold -= read;
          bytesRemaining -= read;
          tell();
        };
        const outcome = await this.recover(runner, job, onRead);
        bytesRemaining -= untold;
        logsRemaining--;
        tell();
        if (outcome instanceof Error || outcome.damage !== null) damaged++;
        outcomes.set(job.directory, outcome);
      }
    };
    const own = this.workersFor(bytes, jobs.length);
    try {
      await Promise.all((own.length > 0 ? own : [this.runners.inProcess]).map(recoverNext));
    } finally {
      progress.cancel();
      for (const runner of own) runner.close();
    }
    if (this.stopped) return;
    this.logger.info("logs recovered", {
      directory: path,
      logs: jobs.length,
      bytes,
      damaged,
      workers: own.length,
      ms: Math.round(this.clock.monotonic() - beginMs),
    });
  }

  private workersFor(bytes: number, jobs: number): RecoveryRunner[] {
    const { startWorker, threadsPerDirectory, needsWorker = false } = this.runners;
    if (startWorker === null || (bytes <= IN_PROCESS_BYTES_MAX && !needsWorker)) return [];
    return Array.from({ length: Math.min(threadsPerDirectory(), jobs) }, startWorker);
  }

  /** Recovers one log. What fails is its outcome. */
  private async recover(
    runner: RecoveryRunner,
    job: RecoveryJob,
    onRead: (bytes: number) => void,
  ): Promise<RecoveryOutcome> {
    const recovery = runner.run(job, onRead);
    this.underWay.add(recovery);
    try {
      return await recovery.done;
    } catch (error) {
      return error as Error;
    } finally {
      this.underWay.delete(recovery);
    }
  }
}
