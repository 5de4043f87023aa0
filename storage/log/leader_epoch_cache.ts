/**
 * The leader epoch cache of a log: the start offset of each epoch (KIP-101, KIP-279).
 *
 * Entries are stored in `leader-epoch-checkpoint`, ascending by epoch and offset. The file may be
 * out of date: recovery adds the epochs of batches after the recovery point, and loading drops
 * epochs that are outside the log.
 */
import { type FileSystem, joinPath } from "../../lib/fs/files.ts";
import { MissingDirectoryError } from "../../lib/fs/replace_file.ts";
import {
  type EpochEntry,
  LEADER_EPOCH_CHECKPOINT,
  leaderEpochBytes,
  readLeaderEpochs,
} from "../text_formats.ts";

/** Files with this suffix are deleted on startup. */
const TEMPORARY_SUFFIX = ".tmp";

export const UNDEFINED_EPOCH = -1;
export const UNDEFINED_EPOCH_OFFSET = -1;

/** Returns the leader epoch of the record at `offset`, or -1 if it is unknown. */
export function epochAt(epochs: readonly EpochEntry[], offset: number): number {
  return epochs.findLast(({ startOffset }) => startOffset <= offset)?.epoch ?? UNDEFINED_EPOCH;
}

/** Returns `entries`, preceded by those of `epochs` that start before them. */
function withEarlier(
  entries: readonly EpochEntry[],
  epochs: readonly EpochEntry[],
): readonly EpochEntry[] {
  if (epochs.length === 0) return entries;
  const [first, ...later] = entries;
  const earlier = epochs.filter(({ epoch, startOffset }) =>
    first === undefined || (epoch <= first.epoch && startOffset < first.startOffset)
  );
  if (earlier.length === 0) return entries;
  return [...earlier, ...earlier.at(-1)!.epoch === first?.epoch ? later : entries];
}

/** The file retains this many epochs below the log start offset. Loading drops them. */
const DELETED_EPOCHS_MAX = 64;

const NO_EPOCHS: readonly EpochEntry[] = [];

export class LeaderEpochCache {
  private entries: readonly EpochEntry[];
  /** The entries in the fsynced file, apart from deleted ones, or null if unknown. */
  private written: readonly EpochEntry[] | null;
  private startRaised = false;
  /**
   * The entries below the log start offset. The file retains them until `persistStart` or a clean
   * shutdown rewrites it, because a crash can restore their records.
   */
  private deleted = NO_EPOCHS;
  /** The background write in progress, if any. */
  private replacing: Promise<void> | null = null;
  private isAbandoned = false;
  /** The number of unreleased `hold` calls. */
  private holds = 0;
  private released: PromiseWithResolvers<void> | null = null;
  /** Whether `beginClosing` has written a temporary file that is waiting to be renamed. */
  private hasTemporaryFile = false;

  /** @param isNew Whether the file was just created empty, so that it need not be read. */
  constructor(private readonly files: FileSystem, private directory: string, isNew = false) {
    this.entries = isNew ? [] : readLeaderEpochs(files, this.path);
    this.written = this.entries;
  }

  private get path(): string {
    return joinPath(this.directory, LEADER_EPOCH_CHECKPOINT);
  }

  private get fileEntries(): readonly EpochEntry[] {
    return withEarlier(this.entries, this.deleted);
  }

  private write(): void {
    this.files.writeFileAtomic(this.path, leaderEpochBytes(this.fileEntries), true);
    this.written = this.entries;
    this.hasTemporaryFile = false; // The atomic write used the same temporary file.
  }

  get earliest(): EpochEntry | undefined {
    return this.entries[0];
  }

  get latest(): EpochEntry | undefined {
    return this.entries.at(-1);
  }

  /** The latest epoch, or -1 if there is none. */
  get latestEpoch(): number {
    return this.latest?.epoch ?? UNDEFINED_EPOCH;
  }

  get all(): readonly EpochEntry[] {
    return this.entries;
  }

  /**
   * Records that `epoch` starts at `startOffset` and drops conflicting entries. The log persists
   * the entry before its recovery point passes that offset. Until then, recovery can rebuild it
   * from the batches, so thousands of partitions can start a new epoch without waiting for an
   * fsync.
   */
  assign(epoch: number, startOffset: number): void {
    const { latest } = this;
    if (latest?.epoch === epoch && startOffset >= latest.startOffset) return;
    const retained = this.entries.filter((entry) =>
      entry.epoch < epoch && entry.startOffset < startOffset
    );
    this.entries = [...retained, { epoch, startOffset }];
  }

  /** Adds the epoch of a repaired batch that recovery could not read. Returns whether it was new. */
  insert(epoch: number, startOffset: number): boolean {
    if (epochAt(this.entries, startOffset) >= epoch) return false;
    this.entries = [
      ...this.entries.filter((entry) => entry.startOffset < startOffset),
      { epoch, startOffset },
      ...this.entries.filter((entry) => entry.epoch > epoch),
    ];
    return true;
  }

  /** Stops background writes, because the directory was deleted or its disk is offline. */
  abandon(): void {
    this.isAbandoned = true;
  }

  /** Updates the path after the log's directory has been renamed. */
  movedTo(directory: string): void {
    this.directory = directory;
  }

  /** Copies the entries of another log's cache, without writing the file. */
  copyFrom(other: LeaderEpochCache): void {
    this.entries = other.entries;
    this.deleted = other.deleted;
  }

  /** Adds the epochs that precede the earliest one, or all of them if there is none. */
  prepend(epochs: readonly EpochEntry[]): void {
    this.entries = withEarlier(this.entries, epochs);
  }

  /** Drops epochs that start at or after `endOffset`. The caller must persist the change. */
  truncateFromEnd(endOffset: number): void {
    const retained = this.entries.filter(({ startOffset }) => startOffset < endOffset);
    if (retained.length < this.entries.length) this.entries = retained;
    if (retained.length === 0) this.deleted = NO_EPOCHS;
  }

  /** Whether the log start offset has moved past epochs that the file may still have. */
  get isStartRaised(): boolean {
    return this.startRaised;
  }

  /** Whether the current entries are fsynced. */
  get isWritten(): boolean {
    return this.hasWritten(this.entries);
  }

  /** The entries that the file must have, or null while it is being written. */
  get stored(): readonly EpochEntry[] | null {
    return this.written;
  }

  /** Makes the next write replace the file, which was found corrupt. */
  markUnwritten(): void {
    this.written = null;
  }

  /** Whether the file is fsynced with exactly these entries. */
  hasWritten(entries: readonly EpochEntry[]): boolean {
    const { written } = this;
    return entries.length === written?.length &&
      entries.every(({ epoch, startOffset }, i) =>
        epoch === written[i].epoch && startOffset === written[i].startOffset
      );
  }

  /**
   * Blocks writes to the file until `release`. After a truncation, a power failure could restore
   * the truncated records, and they must not be attributed to a later epoch.
   */
  hold(): void {
    this.holds++;
  }

  release(): void {
    if (--this.holds > 0) return;
    this.released?.resolve();
    this.released = null;
  }

  get isHeld(): boolean {
    return this.holds > 0;
  }

  /** Resolves when the file may be written again. Returns null if it is not held. */
  whenReleased(): Promise<void> | null {
    return this.holds === 0 ? null : (this.released ??= Promise.withResolvers()).promise;
  }

  /** Fsyncs the entries if they have changed. Blocks, so only recovery may call it. */
  persist(): void {
    if (!this.isWritten && this.holds === 0) this.write();
  }

  /** Like `persist`, but off the event loop. Resolves once the current entries are fsynced. */
  async persistInBackground(): Promise<void> {
    while (this.replacing !== null) await this.replacing;
    if (this.isWritten || this.isAbandoned || this.holds > 0) return;
    this.hasTemporaryFile = false; // The write below uses the same temporary file.
    this.replacing = this.replace();
    try {
      await this.replacing;
    } finally {
      this.replacing = null;
    }
  }

  private async replace(): Promise<void> {
    const { entries, fileEntries, path } = this;
    this.written = null;
    const isWritten = await this.files.replaceInBackground(path, leaderEpochBytes(fileEntries));
    if (isWritten) this.written ??= entries; // Unless a later `write` has superseded it.
    else if (this.isAbandoned || this.written !== null) return;
    else if (path !== this.path) await this.replace(); // The log was moved during the write.
    else throw new MissingDirectoryError(path);
  }

  /** Omits the epochs below the log start offset from later writes. */
  dropDeleted(): void {
    this.deleted = NO_EPOCHS;
  }

  /** Drops the epochs below the log start offset from the file, once that offset is checkpointed. */
  async persistStart(): Promise<void> {
    if (!this.startRaised) return;
    this.startRaised = false;
    this.dropDeleted();
    this.written = null;
    try {
      await this.persistInBackground();
    } catch (error) {
      this.startRaised = true;
      throw error;
    }
  }

  /**
   * First step of closing a log that ends at `endOffset`. An epoch without records is dropped, or
   * the next startup would rewrite the files of thousands of idle partitions. The entries go to a
   * temporary file, which `endClosing` renames after one fsync of the whole disk.
   */
  beginClosing(endOffset: number): void {
    this.truncateFromEnd(endOffset);
    this.hasTemporaryFile = !this.isWritten && this.replacing === null && this.holds === 0;
    if (!this.hasTemporaryFile) return;
    this.files.writeFile(this.path + TEMPORARY_SUFFIX, leaderEpochBytes(this.entries));
  }

  /** False if a background write has interfered; then `persistInBackground` must follow. */
  get canEndClosing(): boolean {
    return this.hasTemporaryFile || this.isWritten;
  }

  /** Throws if the file would be left out of date, so that the shutdown is not marked clean. */
  endClosing(): void {
    if (!this.canEndClosing && !this.isAbandoned) {
      throw new Error(`Failed to write ${this.path}: the log is still being truncated`);
    }
    if (!this.hasTemporaryFile) return;
    this.files.rename(this.path + TEMPORARY_SUFFIX, this.path);
    this.hasTemporaryFile = false;
    this.written = this.entries;
  }

  /**
   * Drops epochs that end at or before `startOffset`, and moves the start of the epoch that
   * contains it. `persistStart` may be called later, because a crash can restore the deleted
   * records.
   */
  truncateFromStart(startOffset: number): void {
    const before = this.entries.filter((entry) => entry.startOffset <= startOffset);
    const first = before.at(-1);
    if (first === undefined || (before.length === 1 && first.startOffset === startOffset)) return;
    this.deleted = this.fileEntries.filter((entry) => entry.startOffset < startOffset)
      .slice(-DELETED_EPOCHS_MAX);
    this.entries = [{ epoch: first.epoch, startOffset }, ...this.entries.slice(before.length)];
    this.startRaised = true;
  }

  /**
   * Returns the largest epoch at or below `requested` and its end offset, which is the start offset
   * of the next epoch. Both are -1 if the epoch is unknown.
   */
  endOffsetFor(requested: number, logEndOffset: number): { epoch: number; endOffset: number } {
    const undefinedEnd = { epoch: UNDEFINED_EPOCH, endOffset: UNDEFINED_EPOCH_OFFSET };
    if (requested === UNDEFINED_EPOCH) return undefinedEnd;
    if (requested === this.latest?.epoch) return { epoch: requested, endOffset: logEndOffset };
    const above = this.entries.findIndex(({ epoch }) => epoch > requested);
    if (above < 0) return undefinedEnd;
    const epoch = above === 0 ? requested : this.entries[above - 1].epoch;
    return { epoch, endOffset: this.entries[above].startOffset };
  }
}
