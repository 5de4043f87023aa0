/**
 * Opening the logs of a node's directories, from what their checkpoints say. At start those that need
 * it are recovered together before they are opened one by one.
 */
import { afterSockets } from "../../lib/async/clock.ts";
import { joinPath } from "../../lib/fs/files.ts";
import type { LogOutput } from "../../lib/logging/log_output.ts";
import type { OffsetsByPartition } from "../text_formats.ts";
import { PartitionLog } from "../log/log.ts";
import type { LogEnvironment } from "../log/log_environment.ts";
import type { LogConfig } from "../log/log_config.ts";
import { type LogDirectory, partitionPath } from "./log_directory.ts";
import { loadLog, type LoadOptions, loadRecovered, tryLoadLog } from "../log/log_loader.ts";
import { REPAIR_MARKER, RepairedLogError } from "../recovery/damage.ts";
import {
  LogRecoveries,
  type RecoveryOutcome,
  type RecoveryRunners,
} from "../recovery/recover_logs.ts";
import type { RecoveryJob } from "../recovery/recovery.ts";
import { partitionDirectoryName, type TopicPartition } from "../topic_partition.ts";

/** How many folders are looked at in one turn of the event loop. */
const FOLDERS_PER_TURN = 50;

/** A log, and where it lies. */
export interface LogToOpen {
  readonly partition: TopicPartition;
  readonly topicId: string;
  readonly config: LogConfig;
  readonly directory: LogDirectory;
  /** Its folder, where that has not the partition's name. */
  readonly path?: string;
  /** Where it begins if it is new; 0 unless it says otherwise. */
  readonly baseOffset?: number;
  /** Whether other replicas have what is committed: see `RecoveryJob`. */
  readonly hasCopies?: boolean;
  /** Whether the partition has other replicas: see `RecoveryJob`. */
  readonly isReplicated?: boolean;
}

/** A log was loaded for another topic than the one that it is opened for. */
export class InconsistentTopicIdError extends Error {
  override name = "InconsistentTopicIdError";
}

/** A loaded log, or the outcome of its recovery, and the topic that it belongs to. */
interface PreparedLog {
  readonly topicId: string;
  readonly state: PartitionLog | RecoveryOutcome;
}

function pathOf({ path, directory, partition }: LogToOpen): string {
  return path ?? partitionPath(directory, partition);
}

function withReplication(job: RecoveryJob, { isReplicated, config }: LogToOpen): RecoveryJob {
  // The follower of a compacted log copies its gaps, so a gap never truncates the only copy of one.
  return isReplicated ? { ...job, isReplicated, isGapHole: !config.compact || job.hasCopies } : job;
}

export class LogOpener {
  /** What is known already of logs that are not open yet, by folder: the log, or what became of it. */
  private readonly prepared = new Map<string, PreparedLog>();
  private readonly recoveries: LogRecoveries;

  constructor(
    private readonly environment: LogEnvironment,
    runners: RecoveryRunners,
    private readonly logger: LogOutput,
  ) {
    this.recoveries = new LogRecoveries(runners, environment.clock, logger);
  }

  /**
   * Looks at the logs' folders and recovers those that need it, so that `open` has little to do.
   * Returns the outcomes of the recoveries by path. Throws `JobAbortedError` if it was stopped;
   * everything is then as recoverable as before.
   */
  async recover(logs: readonly LogToOpen[]): Promise<ReadonlyMap<string, RecoveryOutcome>> {
    const topicIds = new Map(logs.map((log) => [pathOf(log), log.topicId]));
    const jobs = new Map<LogDirectory, RecoveryJob[]>();
    for (const [i, log] of logs.entries()) {
      if (i % FOLDERS_PER_TURN === FOLDERS_PER_TURN - 1) await this.letOthersIn();
      if (!jobs.has(log.directory)) jobs.set(log.directory, []);
      const prepared = this.prepare(log);
      if ("scanned" in prepared) jobs.get(log.directory)!.push(withReplication(prepared, log));
      else this.prepared.set(pathOf(log), { topicId: log.topicId, state: prepared });
    }
    for (const [directory, needy] of jobs) this.announce(directory, needy);
    const wanted = [...jobs].map(([{ path }, needy]) => ({ path, jobs: needy }));
    const outcomes = await this.recoveries.run(wanted);
    for (const [path, state] of outcomes) {
      this.prepared.set(path, { topicId: topicIds.get(path)!, state });
    }
    return outcomes;
  }

  /** A request to stop comes in like what sockets bring. */
  private letOthersIn(): Promise<void> {
    return new Promise((resolve) => afterSockets(this.environment.clock, resolve));
  }

  private prepare(log: LogToOpen): PartitionLog | RecoveryJob | Error {
    try {
      this.checkRepair(log);
      return tryLoadLog(this.environment, this.loadOptions(log));
    } catch (error) {
      return error as Error;
    }
  }

  /** Accepts the gaps that a repair has left only if no other replica has the committed records. */
  private checkRepair(log: LogToOpen): void {
    const { files } = this.environment;
    const marker = joinPath(pathOf(log), REPAIR_MARKER);
    if (!files.exists(marker)) return;
    if (log.hasCopies) throw new RepairedLogError(pathOf(log));
    files.remove(marker);
    if (!log.isReplicated) return;
    this.logger.warn(
      "a repaired log differs from its other replicas; stop each of their brokers in turn and " +
        "delete the partition's directory there, so that it is replicated again",
      { log: partitionDirectoryName(log.partition) },
    );
  }

  private announce({ path, state }: LogDirectory, jobs: readonly RecoveryJob[]): void {
    for (const problem of state.problems) {
      this.logger.warn(`${problem}; it counts as empty`, { directory: path });
    }
    if (state.clean && jobs.length === 0) return;
    const message = state.clean
      ? "recovering logs whose indexes or producer snapshots are missing"
      : "recovering logs after an unclean stop";
    const bytes = jobs.reduce((sum, job) => sum + job.bytes, 0);
    this.logger.info(message, { directory: path, logs: jobs.length, bytes });
  }

  /** Ends recovery soon. */
  stop(): void {
    this.recoveries.stop();
  }

  /**
   * Opens a log, recovering it at once where that was not done. Throws what `loadLog` does, and where
   * recovery failed what it failed on. Throws `InconsistentTopicIdError` if the directory was recovered
   * for another topic of the same name.
   */
  open(log: LogToOpen): PartitionLog {
    const folder = pathOf(log);
    const { topicId = log.topicId, state: prepared } = this.prepared.get(folder) ?? {};
    this.prepared.delete(folder);
    if (topicId !== log.topicId) {
      if (prepared instanceof PartitionLog) prepared.abandon();
      throw new InconsistentTopicIdError(
        `${folder} belongs to topic id ${topicId}, not ${log.topicId}`,
      );
    }
    if (prepared instanceof PartitionLog) {
      // The broker's defaults may have changed since the log was loaded.
      if (prepared.config !== log.config) prepared.config = log.config;
      return prepared;
    }
    if (prepared instanceof Error) throw prepared;
    const options = this.loadOptions(log);
    return prepared === undefined
      ? loadLog(this.environment, options)
      : loadRecovered(this.environment, options, prepared);
  }

  private loadOptions(log: LogToOpen): LoadOptions {
    const { partition, topicId, config, directory, baseOffset = 0, hasCopies } = log;
    const name = partitionDirectoryName(partition);
    const { state } = directory;
    const path = pathOf(log);
    // Checkpoints may still know an earlier partition of this name, which a new one is not.
    const isThere = this.environment.files.exists(path);
    const known = (offsets: OffsetsByPartition) =>
      isThere ? offsets.get(name)?.offset ?? 0 : baseOffset;
    return {
      partition,
      directory: path,
      topicId,
      config,
      clean: state.clean,
      hasCopies,
      isReplicated: log.isReplicated,
      logStartOffset: known(state.logStartOffsets),
      recoveryPoint: known(state.recoveryPoints),
      highWatermark: known(state.highWatermarks),
      report: (message) => this.logger.warn(`recovery: ${message}`, { log: name }),
    };
  }

  /** Lets go of logs that were looked at and never opened: of all, or of those in a directory. */
  abandon(only?: LogDirectory): void {
    const within = only === undefined ? "" : joinPath(only.path, "");
    for (const [name, { state: prepared }] of this.prepared) {
      if (!(prepared instanceof PartitionLog) || !prepared.directory.startsWith(within)) continue;
      prepared.abandon();
      this.prepared.delete(name);
    }
  }
}
