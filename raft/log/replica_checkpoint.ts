/**
 * `metadata-replica-checkpoint`: the fsynced end of the metadata log and a copy of `quorum-state`,
 * stored outside the log's directory (ADR 38). A log that ends earlier has lost records.
 *
 * The end is written after the log's fsync, so it is a lower bound even if this file's own fsync is
 * still pending. The file is one sector and is overwritten in place, which needs no free space.
 */
import type { Clock, Timer } from "../../lib/async/clock.ts";
import {
  type FileHandle,
  type FileSystem,
  isOutOfResources,
  joinPath,
  parentPath,
} from "../../lib/fs/files.ts";
import type { LogOutput } from "../../lib/logging/log_output.ts";
import { parsePlainJson } from "../../lib/text/plain_json.ts";
import {
  decodeChecked,
  encodeChecked,
  tryReadFile,
  tryReadInBackground,
} from "../../storage/checked_file.ts";
import type { LogEnd } from "../consensus/messages.ts";
import type { StoredElectionState } from "../quorum_state.ts";

export const CHECKPOINT_FILE = "metadata-replica-checkpoint";

/** With the checksum and the line break, the line fills a sector of 512 bytes. */
const LINE_BYTES = 502;

/** Commits within this many milliseconds share one fsync of the file, and none waits for it. */
const SYNC_DELAY_MS = 200;

/** The end of a log that lost an unknown number of records. No real log is as up-to-date. */
export const UNKNOWN_END: LogEnd = { epoch: 2 ** 31 - 1, endOffset: 0 };

export interface ReplicaState {
  /** A directory that was formatted again has another ID, and the file no longer applies. */
  readonly directoryId: string;
  readonly end: LogEnd;
  readonly election: StoredElectionState | null;
  /** Null if unknown. A damaged log may no longer show who the voters are. */
  readonly isOnlyVoter: boolean | null;
}

export interface ReplicaLocation {
  readonly files: FileSystem;
  /** The metadata log directory. */
  readonly directory: string;
  readonly directoryId: string;
  /** Whether a restore is creating the log, which it does after the partitions. */
  readonly isRestore?: boolean;
}

const pathOf = (directory: string): string => joinPath(parentPath(directory), CHECKPOINT_FILE);

/** Returns null if the file is missing or damaged. */
export function readReplicaState(
  { files, directory, directoryId }: ReplicaLocation,
): ReplicaState | null {
  const line = decodeChecked(tryReadFile(files, pathOf(directory)));
  const state: ReplicaState | null = line === null ? null : parsePlainJson(line);
  return state?.directoryId === directoryId ? state : null;
}

export interface CheckpointOptions extends ReplicaLocation {
  readonly clock: Clock;
  readonly logger: LogOutput;
}

export class ReplicaCheckpoint {
  readonly path: string;
  private file: FileHandle | null = null;
  private timer: Timer | null = null;
  private isNameSynced = false;
  private isClosed = false;
  /** The last write failed for lack of space or descriptors, so the file is out of date. */
  private isBehind = false;

  constructor(private readonly options: CheckpointOptions, private current: ReplicaState) {
    this.path = pathOf(options.directory);
  }

  get state(): ReplicaState {
    return this.current;
  }

  private get line(): string {
    return JSON.stringify(this.current).padEnd(LINE_BYTES);
  }

  private write(): FileHandle {
    if (this.isClosed) throw new Error("the metadata log is closed");
    this.file ??= this.options.files.openWrite(this.path);
    this.file.writeAt(encodeChecked(this.line), 0);
    this.isBehind = false;
    return this.file;
  }

  /** Writes a change that is safe to lose, and fsyncs it later. */
  update(change: Partial<ReplicaState>): void {
    if (this.isClosed) return;
    this.current = { ...this.current, ...change };
    try {
      this.write();
    } catch (error) {
      if (!isOutOfResources(error)) throw error;
      if (!this.isBehind) this.warn(error);
      this.isBehind = true;
      return;
    }
    this.timer ??= this.options.clock.schedule(SYNC_DELAY_MS, () => {
      this.sync().catch((error) => this.warn(error));
    });
  }

  private warn(error: unknown): void {
    this.options.logger.warn(`failed to write ${CHECKPOINT_FILE}`, { error: String(error) });
  }

  /** Like `update`, for a change that must be durable before the log is modified. Blocks. */
  updateNow(change: Partial<ReplicaState>): void {
    this.current = { ...this.current, ...change };
    this.write().sync();
    this.options.files.syncDirectory(parentPath(this.path));
  }

  async sync(): Promise<void> {
    this.timer?.cancel();
    this.timer = null;
    try {
      await this.file?.syncData();
      if (this.isNameSynced || this.file === null) return;
      await this.options.files.syncDirectoryInBackground(parentPath(this.path));
      this.isNameSynced = true;
    } catch (error) {
      if (!isOutOfResources(error)) throw error; // The next fsync retries.
    }
  }

  /** Rewrites the file if it differs from the state in memory. Resolves to whether it was damaged. */
  async repair(): Promise<boolean> {
    const { current, isBehind, path, options: { files } } = this;
    const line = decodeChecked(await tryReadInBackground(files, path));
    if (this.isClosed || current !== this.current || line === this.line) return false;
    this.closeFile();
    // A new file does not reuse a bad sector.
    if (line === null) files.remove(path);
    this.isNameSynced = false;
    this.update({});
    return !isBehind;
  }

  private closeFile(): void {
    this.file?.close();
    this.file = null;
  }

  /** Does not fsync. */
  close(): void {
    this.isClosed = true;
    this.timer?.cancel();
    this.closeFile();
  }
}
