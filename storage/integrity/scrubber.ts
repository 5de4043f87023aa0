/** Verifies all logs of a log directory in the background, at a limited rate (ADR 6). */
import type { Clock, Timer } from "../../lib/async/clock.ts";
import { JobAbortedError } from "../../lib/async/jobs.ts";
import { type FileSystem, joinPath } from "../../lib/fs/files.ts";
import type { LogOutput } from "../../lib/logging/log_output.ts";
import type { PartitionLog } from "../log/log.ts";
import type { LogDirectory } from "../manager/log_directory.ts";
import { isInternalTopic } from "../topic_partition.ts";
import { restoreSmallFiles, verifySegment } from "./verify_log.ts";

/** Holds `TOPIC-N OFFSET` during a long pass. It only sets the order, so any content is harmless. */
const CURSOR_FILE = "scrub-cursor";
const CURSOR_INTERVAL_BYTES = 64 * 1024 * 1024;

/** The first pass leaves the disk to the clients that reconnect after a start. */
const FIRST_PASS_DELAY_MS = 5000;

/** A smaller read counts as this many bytes, because it still costs a seek. */
const READ_COST_BYTES_MIN = 16 * 1024;

/** Shorter delays are accumulated, because each wakeup of an idle node costs CPU time. */
const DELAY_MS_MIN = 20;

/** The delay of each read while the disk cannot keep up with producers. */
const CONGESTED_DELAY_MS = 1000;

export interface ScrubberOptions {
  readonly files: FileSystem;
  readonly clock: Clock;
  readonly logger: LogOutput;
  readonly directory: LogDirectory;
  /** 0 disables scrubbing. */
  readonly bytesPerSecond: () => number;
  readonly intervalMs: () => number;
  readonly isCongested: () => boolean;
}

/** A segment, which is named by its offset because it may be replaced before its turn. */
interface Target {
  readonly log: PartitionLog;
  readonly offset: number;
}

export class Scrubber {
  /** When the last complete pass ended, as Unix time in milliseconds. */
  completedMs: number | null = null;
  bytes = 0;
  private timer: Timer | null = null;
  private isRunning = false;
  private isStopped = false;
  /** On the monotonic clock. */
  private idleSinceMs: number;
  private hasRun = false;
  private owedMs = 0;

  constructor(private readonly options: ScrubberOptions) {
    this.idleSinceMs = options.clock.monotonic();
  }

  /** Schedules the next pass. Call it again after the settings have changed. */
  schedule(): void {
    if (this.isRunning) return;
    const { clock, intervalMs } = this.options;
    this.timer?.cancel();
    if (!this.isEnabled) return;
    const waitMs = Math.min(intervalMs(), this.hasRun ? Infinity : FIRST_PASS_DELAY_MS);
    const delayMs = Math.max(0, this.idleSinceMs + waitMs - clock.monotonic());
    this.timer = clock.schedule(delayMs, () => void this.run());
  }

  stop(): void {
    this.isStopped = true;
    this.timer?.cancel();
  }

  private get isEnabled(): boolean {
    const { directory, bytesPerSecond } = this.options;
    return !this.isStopped && !directory.isOffline && bytesPerSecond() > 0;
  }

  private async run(): Promise<void> {
    const { clock, files, directory } = this.options;
    const path = joinPath(directory.path, CURSOR_FILE);
    this.isRunning = true;
    let cursor = "";
    await this.attempt(path, () => {
      if (this.isEnabled && files.exists(path)) {
        cursor = new TextDecoder().decode(files.readFile(path));
      }
    });
    let isComplete = true;
    let savedBytes = this.bytes;
    for (const target of this.targets(cursor)) {
      if (!this.isEnabled) break;
      if (this.bytes - savedBytes >= CURSOR_INTERVAL_BYTES && !isInternal(target.log)) {
        savedBytes = this.bytes;
        const content = new TextEncoder().encode(`${target.log.name} ${target.offset}`);
        await this.attempt(path, () => files.writeFile(path, content));
      }
      if (!await this.attempt(target.log.directory, () => this.scrub(target))) isComplete = false;
    }
    if (this.isEnabled) {
      if (isComplete) this.completedMs = clock.now();
      await this.attempt(path, () => void (files.exists(path) && files.remove(path)));
    }
    this.hasRun = this.isEnabled;
    this.isRunning = false;
    this.idleSinceMs = clock.monotonic();
    this.schedule();
  }

  /** Internal topics come first. The others start at the cursor, and wrap around. */
  private *targets(cursor: string): Generator<Target> {
    const logs = [...this.options.directory.logs].filter((log) => log.logEndOffset > 0)
      .sort((a, b) => a.name < b.name ? -1 : 1);
    const [name, offset] = cursor.split(" ");
    const isDone = (each: Target) =>
      each.log.name === name ? each.offset < Number(offset) : each.log.name < name;
    const others = logs.filter((log) => !isInternal(log));
    yield* segmentsOf(logs.filter(isInternal));
    yield* segmentsOf(others).filter((each) => !isDone(each));
    if (cursor !== "") yield* segmentsOf(others).filter(isDone);
  }

  private async scrub({ log, offset }: Target): Promise<void> {
    const { integrity } = log;
    if (integrity === null || !log.isInUse) return;
    const { segment } = log.segments.locate(offset);
    const isFirst = segment === log.segments.first;
    await verifySegment(integrity.readerOf(segment, this.pause));
    if (segment === log.segments.active) integrity.onScrubbed();
    const restored = isFirst ? await restoreSmallFiles(log, this.pause) : [];
    for (const file of restored) {
      this.options.logger.warn("replaced a corrupt or missing file", { log: log.name, file });
    }
  }

  /** Returns false if `work` has failed. The next pass retries it. */
  private async attempt(path: string, work: () => void | Promise<void>): Promise<boolean> {
    try {
      await work();
    } catch (error) {
      // A segment that was deleted or rewritten meanwhile needs no verification.
      if (error instanceof JobAbortedError || !this.isEnabled) return true;
      this.options.logger.warn("failed to scrub", { path, error: String(error) });
      return false;
    }
    return true;
  }

  private readonly pause = async (bytes: number): Promise<void> => {
    const { clock, bytesPerSecond, isCongested } = this.options;
    if (!this.isEnabled) throw new JobAbortedError("scrubbing was stopped");
    this.bytes += bytes;
    this.owedMs += 1000 * Math.max(bytes, READ_COST_BYTES_MIN) / bytesPerSecond();
    const delayMs = Math.max(this.owedMs, isCongested() ? CONGESTED_DELAY_MS : 0);
    if (delayMs < DELAY_MS_MIN) return;
    this.owedMs = 0;
    await new Promise<void>((resolve) => this.timer = clock.schedule(Math.ceil(delayMs), resolve));
  };
}

function isInternal({ partition }: PartitionLog): boolean {
  return isInternalTopic(partition.topic);
}

function* segmentsOf(logs: readonly PartitionLog[]): Generator<Target> {
  for (const log of logs) {
    for (const { baseOffset } of log.segments.closed) yield { log, offset: baseOffset };
    yield { log, offset: log.activeSegmentOffset };
  }
}
