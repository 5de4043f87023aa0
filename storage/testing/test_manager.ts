/** A `LogManager` on an in-memory disk. The test controls the clock and event loop iterations. */
import { ManualClock } from "../../lib/testing/manual_clock.ts";
import { parentPath } from "../../lib/fs/files.ts";
import type { LogFields } from "../../lib/logging/log_output.ts";
import {
  type DiskOperation,
  FileSystemError,
  MemoryFiles,
} from "../../lib/testing/memory_files.ts";
import { SeededRandom } from "../../lib/testing/seeded_random.ts";
import type { CleanerSettings } from "../cleaner/cleaner_settings.ts";
import type { CleaningRunner } from "../cleaner/cleaning.ts";
import { CleaningInProcess } from "../cleaner/cleaning_in_process.ts";
import type { PartitionLog } from "../log/log.ts";
import { DEFAULT_LOG_CONFIG, type LogConfig } from "../log/log_config.ts";
import { LogDirectory } from "../manager/log_directory.ts";
import { LogManager, TAIL_BYTES_MAX } from "../manager/log_manager.ts";
import { RecoveryInProcess } from "../recovery/recovery_in_process.ts";
import type { RecoveryRunner } from "../recovery/recovery.ts";
import type { Disks } from "../space/disks.ts";
import { TEST_TIME_MS, textBatch } from "./batches.ts";
import { TEST_CIPHER } from "./test_cipher.ts";
import { TEST_TOPIC_ID } from "./test_log.ts";

/** The checkpoint intervals for recovery points, log start offsets and high watermarks. */
export const CHECKPOINT_MS = 60_000;
export const START_CHECKPOINT_MS = 61_000;
export const HIGH_WATERMARK_MS = 5_000;
export const PRODUCER_EXPIRY_MS = 600_000;
export const RETENTION_CHECK_MS = 300_000;
export const FLUSH_CHECK_MS = 1000;
export const INITIAL_DELAY_MS = 30_000;
export const CLEANER_BACKOFF_MS = 15_000;

/** Optional overrides for the manager's dependencies. */
export interface TestEnvironment {
  readonly clock?: ManualClock;
  /** The size limit of the tail cache (default: the broker's limit). */
  readonly tailBytesMax?: number;
  readonly isCleanerDisabled?: boolean;
  /** Wraps or replaces the in-process compaction runner. */
  readonly runner?: (runner: CleaningRunner) => CleaningRunner;
  /** Creates a substitute for a recovery worker. */
  readonly startRecoveryWorker?: () => RecoveryRunner;
  /** Reports which directories are full. */
  readonly disks?: Disks;
}

export class TestManager {
  readonly clock: ManualClock;
  readonly lines: { level: string; message: string; fields?: LogFields }[] = [];
  readonly manager: LogManager;
  readonly released: string[] = [];
  cleanerSettings: CleanerSettings = {
    backoffMs: CLEANER_BACKOFF_MS,
    dedupeBufferSize: 100_000,
    ioBufferSize: 100_000,
    ioBufferLoadFactor: 0.9,
    ioMaxBytesPerSecond: Infinity,
  };
  private deferred: (() => void)[] = [];

  constructor(
    readonly files = new MemoryFiles(),
    readonly paths: readonly string[] = ["/data"],
    private readonly openFilesMax = 1000,
    environment: TestEnvironment = {},
  ) {
    this.clock = environment.clock ?? new ManualClock(TEST_TIME_MS);
    const inProcess = new CleaningInProcess({
      files,
      clock: this.clock,
      random: new SeededRandom(1),
      sleep: (ms) => this.clock.advance(ms),
    });
    const capture = (level: string) => (message: string, fields?: LogFields) =>
      void this.lines.push({ level, message, fields });
    this.manager = new LogManager({
      files,
      clock: this.clock,
      random: new SeededRandom(1),
      cipher: TEST_CIPHER,
      disks: environment.disks,
      directories: paths.map((path) => this.directory(path)),
      logger: {
        debug: capture("debug"),
        info: capture("info"),
        warn: capture("warn"),
        error: capture("error"),
      },
      defer: (run) => void this.deferred.push(run),
      openFilesMax,
      tailBytesMax: environment.tailBytesMax ?? TAIL_BYTES_MAX,
      writebackBacklogMs: 15_000,
      checkpointIntervalMs: CHECKPOINT_MS,
      startCheckpointIntervalMs: START_CHECKPOINT_MS,
      highWatermarkIntervalMs: HIGH_WATERMARK_MS,
      producerExpiryIntervalMs: PRODUCER_EXPIRY_MS,
      flushCheckIntervalMs: FLUSH_CHECK_MS,
      retentionCheckIntervalMs: RETENTION_CHECK_MS,
      initialTaskDelayMs: INITIAL_DELAY_MS,
      cleaner: environment.isCleanerDisabled ? null : {
        runner: environment.runner?.(inProcess) ?? inProcess,
        settings: () => this.cleanerSettings,
      },
      recovery: {
        threadsPerDirectory: () => 2,
        inProcess: new RecoveryInProcess(files),
        startWorker: environment.startRecoveryWorker ?? null,
      },
    });
  }

  private directory(path: string): LogDirectory {
    this.files.createDirectory(path);
    this.files.syncDirectory(parentPath(path));
    const properties = { clusterId: "abc", nodeId: 1, directoryId: `id-of-${path}` };
    return new LogDirectory(this.files, path, properties, {
      release: () => void this.released.push(path),
    });
  }

  /** Ends the event loop iteration by running the deferred callbacks. */
  endIteration(): void {
    const { deferred } = this;
    this.deferred = [];
    for (const run of deferred) run();
  }

  open(topic: string, partition = 0, config: Partial<LogConfig> = {}) {
    return this.manager.open({ topic, partition }, TEST_TOPIC_ID, {
      ...DEFAULT_LOG_CONFIG,
      ...config,
    });
  }

  /** Appends a batch and flushes it. */
  append(log: PartitionLog, ...values: string[]): void {
    log.appendAsLeader(textBatch(values), 0, "client");
    this.endIteration();
  }

  /** Returns a new manager on the files that a crash would leave. */
  crashed(): TestManager {
    return new TestManager(this.files.copy(), this.paths, this.openFilesMax);
  }

  /** Shuts down cleanly and returns a new manager on the same disk. */
  async restarted(): Promise<TestManager> {
    await this.manager.close(7);
    return new TestManager(this.files, this.paths, this.openFilesMax);
  }

  directoryNames(path = "/data"): string[] {
    return this.files.list(path).filter(({ isDirectory }) => isDirectory).map(({ name }) => name);
  }

  /**
   * Makes `operation` fail for paths that contain `part`. It throws a disk error with `code`, or a
   * generic error if `code` is empty.
   */
  failOn(operation: DiskOperation, part: string, code = "EIO"): void {
    this.files.failure = (each, path) => {
      if (each !== operation || !path.includes(part)) return null;
      return code === "" ? new Error(`${part} is broken`) : new FileSystemError(code, path);
    };
  }
}
