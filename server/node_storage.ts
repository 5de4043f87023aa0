/** Creates a node's `LogManager` from its configuration. */
import type { BrokerConfig } from "../config/broker_config.ts";
import { membershipOf } from "../config/membership.ts";
import { inNextIteration } from "../lib/async/clock.ts";
import { systemFiles } from "../lib/fs/files.ts";
import { LazyModule } from "../lib/os/lazy_module.ts";
import { startRunningTime } from "../lib/os/process_usage.ts";
import { cleanerSettingsOf } from "../storage/cleaner/cleaner_settings.ts";
import type { CleaningRunner } from "../storage/cleaner/cleaning.ts";
import { CleaningInWorker } from "../storage/cleaner/cleaning_in_worker.ts";
import type { BatchCipher } from "../storage/encryption/batch_cipher.ts";
import type { LogDirectory } from "../storage/manager/log_directory.ts";
import { LogManager, TAIL_BYTES_MAX } from "../storage/manager/log_manager.ts";
import { RecoveryInProcess } from "../storage/recovery/recovery_in_process.ts";
import { RecoveryInWorker } from "../storage/recovery/recovery_in_worker.ts";
import { Disks } from "../storage/space/disks.ts";
import { TEMPORARY_RESERVE_BYTES } from "../storage/space/limits.ts";
import { withFullDiskFallback } from "../storage/space/recovery_fallback.ts";
import type { NodeState } from "../broker/lifecycle/node_state.ts";
import type { Environment } from "./environment.ts";

/**
 * The maximum interval between checks for logs whose `flush.ms` has elapsed. Kafka's default for
 * `log.flush.scheduler.interval.ms` is infinite, which makes `flush.ms` ineffective.
 */
const FLUSH_CHECK_MS_MAX = 1000;

/** The share of the free space up to which compaction merges segments. */
const CLEANING_SHARE_MAX = 1 / 4;

/** Only a node on a test file system needs it, and `start_broker.ts` loads it. */
export const inProcessCleaningModule = new LazyModule(() =>
  import("../storage/cleaner/cleaning_in_process.ts")
);

export interface NodeStorageOptions {
  readonly nodeId: number;
  readonly config: BrokerConfig;
  readonly directories: readonly LogDirectory[];
  readonly environment: Environment;
  readonly disks: Disks;
  /** The maximum number of open segment files. */
  readonly openFilesMax: number;
  /** Receives the recovery progress. */
  readonly state: NodeState;
  /** For encrypted topics. */
  readonly cipher: BatchCipher;
}

export function createDisks(
  config: BrokerConfig,
  { files, clock, areas }: Environment,
  isTemporary: boolean,
): Disks {
  return new Disks({
    files,
    clock,
    logger: areas.of("storage"),
    reserveBytes() {
      const configured = config.number("takhin.log.dir.reserve.bytes");
      return isTemporary && configured < 0 ? TEMPORARY_RESERVE_BYTES : configured;
    },
    ioTimeoutMs: () => config.number("takhin.log.dir.io.timeout.ms"),
    startRunningTime: files === systemFiles ? startRunningTime : undefined,
  });
}

export function createLogManager(
  { nodeId, config, directories, environment, disks, openFilesMax, state, cipher }:
    NodeStorageOptions,
): LogManager {
  const { files, clock, random, areas } = environment;
  const inProcess = new RecoveryInProcess(disks.files, inNextIteration);
  return new LogManager({
    files: disks.files,
    disks,
    clock,
    random,
    cipher,
    logger: areas.of("storage"),
    directories,
    defer: queueMicrotask,
    openFilesMax,
    tailBytesMax: TAIL_BYTES_MAX,
    writebackBacklogMs: config.number("takhin.log.writeback.backlog.ms"),
    checkpointIntervalMs: config.number("log.flush.offset.checkpoint.interval.ms"),
    startCheckpointIntervalMs: config.number("log.flush.start.offset.checkpoint.interval.ms"),
    highWatermarkIntervalMs: config.number("replica.high.watermark.checkpoint.interval.ms"),
    flushCheckIntervalMs: Math.min(
      config.number("log.flush.scheduler.interval.ms"),
      FLUSH_CHECK_MS_MAX,
    ),
    retentionCheckIntervalMs: config.number("log.retention.check.interval.ms"),
    initialTaskDelayMs: config.number("log.initial.task.delay.ms"),
    producerExpiryIntervalMs: config.number("producer.id.expiration.check.interval.ms"),
    cleaner: config.boolean("log.cleaner.enable")
      ? {
        runner: withinFreeSpace(cleaningRunner(environment), disks),
        settings: () => cleanerSettingsOf(config),
        logger: areas.of("cleaner"),
      }
      : null,
    recovery: {
      threadsPerDirectory: () => config.number("num.recovery.threads.per.data.dir"),
      inProcess,
      startWorker: files === systemFiles
        ? () => withFullDiskFallback(new RecoveryInWorker(), inProcess, disks)
        : null,
      needsWorker: membershipOf(config, nodeId).isMultiNode,
      onProgress: (directory, left) => void state.toRecover.set(directory, left),
    },
  });
}

/** Compaction copies a group of segments before it deletes them, so a group must fit on the disk. */
function withinFreeSpace(runner: CleaningRunner, disks: Disks): CleaningRunner {
  return {
    run(job, onEvent) {
      const freeBytes = disks.at(job.directory)?.space.spare.freeBytes ?? Infinity;
      const segmentBytes = Math.min(job.segmentBytes, Math.max(1, freeBytes * CLEANING_SHARE_MAX));
      return runner.run({ ...job, segmentBytes }, onEvent);
    },
    close: () => runner.close(),
  };
}

/**
 * A worker can access only the real file system, so a test file system is compacted on this thread.
 */
function cleaningRunner({ files, clock, random }: Environment): CleaningRunner {
  if (files === systemFiles) return new CleaningInWorker();
  const { CleaningInProcess } = inProcessCleaningModule.get();
  return new CleaningInProcess({ files, clock, random, sleep() {} });
}
