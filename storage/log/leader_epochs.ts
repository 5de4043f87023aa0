/**
 * The history of leader epochs of one log: at which offset each began (KIP-101, KIP-279).
 *
 * Kept in `leader-epoch-checkpoint`, ascending in epoch and offset. The file may lag behind: recovery
 * adds what batches past the recovery point say, and loading shortens it to what the log has.
 */
import { type FileSystem, joinPath } from "../../lib/fs/files.ts";
import { MissingDirectoryError } from "../../lib/fs/replace_file.ts";
import {
  type EpochEntry,
  LEADER_EPOCH_CHECKPOINT,
  leaderEpochBytes,
  readLeaderEpochs,
} from "../text_formats.ts";

/** A start removes what has this ending. */
const TEMPORARY_SUFFIX = ".tmp";

export const UNDEFINED_EPOCH = -1;
export const UNDEFINED_EPOCH_OFFSET = -1;

export class LeaderEpochs {
  private entries: readonly EpochEntry[];
  /** What the file has on the device; null where that is not known. */
  private written: readonly EpochEntry[] | null;
  /** Whether the log's start was raised past epochs that the file may have. */
  private startRaised = false;
  /** Set while the file is written off the event loop. */
  private replacing: Promise<void> | null = null;
  private isAbandoned = false;
  /** How many want the file to stay as it is for now. */
  private holds = 0;
  /** Whether a file that is to take the place of the history's own is there. */
  private isBeside = false;

  /** @param isNew Whether the file was just created empty, so that it need not be read. */
  constructor(private readonly files: FileSystem, private directory: string, isNew = false) {
    this.entries = isNew ? [] : readLeaderEpochs(files, this.path);
    this.written = this.entries;
  }

  private get path(): string {
    return joinPath(this.directory, LEADER_EPOCH_CHECKPOINT);
  }

  private write(): void {
    this.files.writeFileAtomic(this.path, leaderEpochBytes(this.entries), true);
    this.written = this.entries;
    this.startRaised = false;
    this.isBeside = false; // It had the name that this file was written under.
  }

  get earliest(): EpochEntry | undefined {
    return this.entries[0];
  }

  get latest(): EpochEntry | undefined {
    return this.entries.at(-1);
  }

  /** The latest epoch, or -1. */
  get latestEpoch(): number {
    return this.latest?.epoch ?? UNDEFINED_EPOCH;
  }

  get all(): readonly EpochEntry[] {
    return this.entries;
  }

  /**
   * Notes that `epoch` begins at `startOffset`; what contradicts it is dropped. The log persists that
   * before its recovery point passes the offset: until then recovery finds the epoch in the batches, and
   * thousands of partitions that get their first record of an epoch wait for no device.
   */
  assign(epoch: number, startOffset: number): void {
    const { latest } = this;
    if (latest?.epoch === epoch && startOffset >= latest.startOffset) return;
    const kept = this.entries.filter((entry) =>
      entry.epoch < epoch && entry.startOffset < startOffset
    );
    this.entries = [...kept, { epoch, startOffset }];
  }

  /** Nothing more is written off the event loop: the folder is gone, or its disk is not to be touched. */
  abandon(): void {
    this.isAbandoned = true;
  }

  /** The log's folder has been renamed to this. */
  movedTo(directory: string): void {
    this.directory = directory;
  }

  /** Takes over the history of another log, of which this one is a copy. Writes nothing. */
  copyFrom(other: LeaderEpochs): void {
    this.entries = other.entries;
  }

  /** Drops epochs that begin at or after `endOffset`; `persist` is to follow. */
  truncateFromEnd(endOffset: number): void {
    const kept = this.entries.filter(({ startOffset }) => startOffset < endOffset);
    if (kept.length < this.entries.length) this.entries = kept;
  }

  /** Whether the log start offset has moved past epochs that the file may still have. */
  get isStartRaised(): boolean {
    return this.startRaised;
  }

  /** Whether the history is fsynced. */
  get isWritten(): boolean {
    return this.hasWritten(this.entries);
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
   * Leaves the file as it is until `release`: the log was cut, and a power loss could bring back what had been
   * there, which must not count for an epoch that came later.
   */
  hold(): void {
    this.holds++;
  }

  release(): void {
    this.holds--;
  }

  /** Fsyncs the history if it has changed. Blocks, so only recovery may call it. */
  persist(): void {
    if (!this.isWritten && this.holds === 0) this.write();
  }

  /** The same off the event loop; fulfils once all that the history has now is there. */
  async persistInBackground(): Promise<void> {
    while (this.replacing !== null) await this.replacing;
    if (this.isWritten || this.isAbandoned || this.holds > 0) return;
    this.isBeside = false; // The write below uses the same temporary file.
    this.replacing = this.replace();
    try {
      await this.replacing;
    } finally {
      this.replacing = null;
    }
  }

  private async replace(): Promise<void> {
    const { entries, path } = this;
    this.written = null;
    const isWritten = await this.files.replaceInBackground(path, leaderEpochBytes(entries));
    if (isWritten) this.written ??= entries; // Unless `write` has come after it.
    else if (this.isAbandoned || this.written !== null) return;
    else if (path !== this.path) await this.replace(); // The log has moved meanwhile.
    else throw new MissingDirectoryError(path);
  }

  /** The same where the log's start was raised since, and not for what was only assigned. */
  async persistStart(): Promise<void> {
    if (!this.startRaised) return;
    this.startRaised = false;
    try {
      await this.persistInBackground();
    } catch (error) {
      this.startRaised = true;
      throw error;
    }
  }

  /**
   * First step of closing a log that ends at `endOffset`. An epoch without records is dropped, or the
   * next start would rewrite the files of thousands of idle partitions. The history goes to a temporary
   * file, which `endClosing` renames after one fsync of the whole disk.
   */
  beginClosing(endOffset: number): void {
    this.truncateFromEnd(endOffset);
    this.isBeside = !this.isWritten && this.replacing === null && this.holds === 0;
    if (!this.isBeside) return;
    this.files.writeFile(this.path + TEMPORARY_SUFFIX, leaderEpochBytes(this.entries));
  }

  /** False if a background write has interfered; then `persistInBackground` must follow. */
  get canEndClosing(): boolean {
    return this.isBeside || this.isWritten;
  }

  /** Throws if the file would be left out of date, so that the shutdown does not count as clean. */
  endClosing(): void {
    if (!this.canEndClosing && !this.isAbandoned) {
      throw new Error(`Failed to write ${this.path}: the log is still being truncated`);
    }
    if (!this.isBeside) return;
    this.files.rename(this.path + TEMPORARY_SUFFIX, this.path);
    this.isBeside = false;
    this.written = this.entries;
  }

  /**
   * Drops epochs that end at or before `startOffset`; the one it falls into begins there now.
   * `persistStart` may follow late: a crash may bring the records back that the log had before.
   */
  truncateFromStart(startOffset: number): void {
    const before = this.entries.filter((entry) => entry.startOffset <= startOffset);
    const first = before.at(-1);
    if (first === undefined || (before.length === 1 && first.startOffset === startOffset)) return;
    this.entries = [{ epoch: first.epoch, startOffset }, ...this.entries.slice(before.length)];
    this.startRaised = true;
  }

  /**
   * Where an epoch ends: the largest epoch at or below the requested one, and the offset at which
   * the next began. Both -1 where nothing is known of it.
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
