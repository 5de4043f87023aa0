/** Closing the logs of a directory in order, thousands of them within seconds. */
import type { FileSystem } from "../../lib/fs/files.ts";
import type { LogOutput } from "../../lib/logging/log_output.ts";
import type { Pacer, Steps } from "../../lib/async/pacer.ts";
import type { PartitionLog } from "../log/log.ts";
import type { LogDirectory } from "./log_directory.ts";

/** How many logs are forced to the device at one time, each by itself. */
const LOGS_AT_ONCE = 32;

/** From so many logs on that were written, it costs less to force the whole disk to the device once. */
const TOGETHER_MIN = 100;

function isModified(log: PartitionLog): boolean {
  return !log.isUntouched || !log.leaderEpochs.isWritten;
}

export class LogClosing {
  constructor(
    private readonly files: FileSystem,
    private readonly logger: LogOutput,
    private readonly pacer: Pacer,
  ) {}

  /** Closes the logs of a directory. Returns whether all of them are whole, on the device too. */
  async close(directory: LogDirectory): Promise<boolean> {
    const logs = new Set(directory.logs);
    const open = [...logs].filter((log) => !log.isOffline);
    await this.pacer.run(
      this.forEach(open, (log) => log.leaderEpochs.truncateFromEnd(log.logEndOffset)),
    );
    // A log that still waits for its topic ID or a checkpoint is closed individually, after that.
    const written = open.filter((log) => isModified(log) && !log.syncs.blocksAcks);
    let isWhole = true;
    if (this.files.canSyncDisk && written.length >= TOGETHER_MIN) {
      const records = this.syncDisk(directory); // The device has work while the small files are written.
      const finished = await this.pacer.run(this.forEach(written, (log) => log.finish()));
      if (await records && await this.syncDisk(directory)) { // Else each log says for itself whether it can.
        await this.pacer.run(this.forEach(finished, (log) => {
          if (!log.leaderEpochs.canEndClosing) return;
          log.closeFinished();
          logs.delete(log);
        }));
        isWhole = await this.syncDisk(directory); // Files have taken the place of others.
      }
    }
    // An untouched log closes without waiting for the disk, and so would never yield the event loop.
    await this.pacer.run(this.forEach(open, (log) => {
      if (!logs.has(log) || isModified(log)) return;
      log.finish();
      log.closeFinished();
      logs.delete(log);
    }));
    const left = logs.values();
    const closings = Array.from({ length: LOGS_AT_ONCE }, () => this.closeEach(left));
    return (await Promise.all(closings)).every((each) => each) && isWhole;
  }

  private async syncDisk({ path }: LogDirectory): Promise<boolean> {
    try {
      await this.files.syncDisk(path);
      return true;
    } catch (error) {
      this.logger.error("log directory cannot be synced", { path, error: String(error) });
      return false;
    }
  }

  /** Runs `run` on each log, incrementally. Returns the logs for which it succeeded. */
  private *forEach(
    logs: readonly PartitionLog[],
    run: (log: PartitionLog) => void,
  ): Steps<PartitionLog[]> {
    const done: PartitionLog[] = [];
    for (const log of logs) {
      if (this.attempt(log, () => run(log))) done.push(log);
      yield;
    }
    return done;
  }

  private attempt(log: PartitionLog, run: () => void): boolean {
    try {
      run();
      return true;
    } catch (error) {
      this.noteFailure(log, error);
      return false;
    }
  }

  /** Closes one log after the other; several of these share `logs`. Returns whether all went well. */
  private async closeEach(logs: Iterator<PartitionLog>): Promise<boolean> {
    let isWhole = true;
    for (let next = logs.next(); !next.done; next = logs.next()) {
      const log = next.value;
      isWhole &&= !log.isOffline;
      try {
        await log.close();
      } catch (error) {
        isWhole = false;
        this.noteFailure(log, error);
      }
    }
    return isWhole;
  }

  /** A log that is offline has said why. */
  private noteFailure(log: PartitionLog, error: unknown): void {
    if (log.isOffline) return;
    this.logger.error("log could not be closed", { log: log.name, error: String(error) });
  }
}
