/**
 * Keeps a log directory's dirty pages below the level at which the kernel would block the event
 * loop in a write (docs/adr/0025-writeback-and-backpressure.md).
 *
 * There are two limits: the directory's share of the memory that the kernel allows, and the backlog
 * that its disk can write in a given time. Well before either, segments are written back in short
 * rounds. Above either, bulk writers wait in FIFO order after each write.
 */
import { type Clock, sleep, type Timer } from "../../lib/async/clock.ts";
import { schedulerOf } from "../../lib/async/scheduler.ts";
import { Semaphore } from "../../lib/async/semaphore.ts";
import { isOutOfDescriptors } from "../../lib/fs/files.ts";
import { BacklogLimit, ROUND_BYTES_MIN } from "./backlog_limit.ts";
import {
  type DirtyRange,
  DirtyRanges,
  lengthOf,
  SMALL_RANGE_BYTES_MAX,
  writeEnd,
} from "./dirty_ranges.ts";

const MIB = 1024 * 1024;

/** The memory limit is at least this, and is not looked up until half of it is dirty. */
const MEMORY_BYTES_MIN = 4 * MIB;

/** How long a looked-up memory limit is used. */
const MEMORY_LIMIT_AGE_MS_MAX = 10_000;

/** Writes are refused once dirty bytes exceed the memory limit by 100 %, and by at least this. */
export const OVERSHOOT_BYTES_MIN = 64 * MIB;

const ROUND_FILES_MAX = 128;

/** The delay between rounds that wrote nothing, while writers wait or descriptors are exhausted. */
export const IDLE_ROUND_MS = 10;

/** An append-only file. */
export interface WritebackFile {
  /** See `FileHandle.writeBack`. */
  writeBack(position: number, length: number, waits: boolean): Promise<boolean>;
}

export interface DirectoryWritebackOptions {
  readonly clock: Clock;
  /** How long the disk may need for the backlog before writers wait. */
  readonly backlogMs: number;
  /** Returns how many dirty bytes this directory may have. */
  readonly memoryBytesMax: () => number;
  /** The maximum number of concurrent calls, each of which occupies a thread. */
  readonly callsMax: number;
  /** Called if a write fails, after which the file's contents on disk are unknown. */
  readonly onFailure: (error: Error) => void;
}

interface Waiter {
  readonly bytes: number;
  readonly resume: () => void;
}

/** An fsync that waits until its file is written back up to about `end`. */
interface PendingSync {
  readonly range: DirtyRange<WritebackFile>;
  readonly end: number;
  readonly start: () => void;
}

interface Write {
  readonly range: DirtyRange<WritebackFile>;
  /** The end of the bytes that are on disk once the write has completed. */
  end: number;
  isWholeFile: boolean;
}

export class DirectoryWriteback {
  private readonly dirty = new DirtyRanges<WritebackFile>();
  private readonly backlog: BacklogLimit;
  private readonly calls: Semaphore;
  private readonly waiters = new Set<Waiter>();
  private readonly pendingSyncs = new Set<PendingSync>();
  private memoryBytesMax = MEMORY_BYTES_MIN;
  private memoryCheckedMs = -Infinity;
  private isRunning = false;
  private isStopped = false;
  /** The totals of all rounds. */
  writtenBytes = 0;
  busyMs = 0;

  constructor(private readonly options: DirectoryWritebackOptions) {
    this.backlog = new BacklogLimit(options.backlogMs);
    this.calls = new Semaphore(options.callsMax, schedulerOf(options.clock));
  }

  get dirtyBytes(): number {
    return this.dirty.bytes;
  }

  get waiterCount(): number {
    return this.waiters.size;
  }

  /** Whether a bulk writer must call `waitForCapacity` before it writes again. */
  get isCongested(): boolean {
    return this.waiters.size > 0 || (this.freeBytes <= 0 && !this.isStopped);
  }

  /** Whether bulk writes must be rejected, because waiting has not slowed the writers enough. */
  get isOverloaded(): boolean {
    const { memoryBytesMax } = this;
    return this.dirty.bytes >= memoryBytesMax + Math.max(memoryBytesMax, OVERSHOOT_BYTES_MIN);
  }

  private get freeBytes(): number {
    const { bytes, backlogBytes } = this.dirty;
    return Math.min(this.memoryBytesMax - bytes, this.backlog.bytesMax - backlogBytes);
  }

  private get isShortOfMemory(): boolean {
    return this.dirty.bytes > this.memoryBytesMax / 2;
  }

  private get needsWriteback(): boolean {
    return this.isShortOfMemory || this.dirty.backlogBytes > this.backlog.startBytes;
  }

  /**
   * Calls `resume` when it is this writer's turn to write about `bytes` again, or when the directory
   * has stopped. Never calls it synchronously.
   */
  waitForCapacity(bytes: number, resume: () => void): Timer {
    if (this.isStopped) return this.options.clock.schedule(0, resume);
    const waiter = { bytes, resume };
    this.waiters.add(waiter);
    this.start();
    return { cancel: () => void this.waiters.delete(waiter) };
  }

  /** Records an append to the file from `start` to `end`. */
  recordWrite(file: WritebackFile, start: number, end: number): void {
    this.dirty.add(file, start, end);
    if (this.dirty.bytes <= MEMORY_BYTES_MIN / 2) return;
    this.refreshMemoryLimit();
    if (this.needsWriteback) this.start();
  }

  /** Records that the file was truncated to `size`. A closed or deleted file has size 0. */
  recordTruncation(file: WritebackFile, size: number): void {
    this.dirty.truncate(file, size);
    this.startPendingSyncs();
  }

  /**
   * Runs `sync`, which fsyncs the file. A long range is written back in rounds first, because an
   * fsync submits it all at once, and the metadata log's fsyncs would queue behind it.
   */
  async sync(file: WritebackFile, sync: () => Promise<void>): Promise<void> {
    const range = this.dirty.of(file);
    if (range === undefined) return await sync();
    if (lengthOf(range) > ROUND_BYTES_MIN && !this.isStopped) {
      const { promise, resolve } = Promise.withResolvers<void>();
      this.pendingSyncs.add({ range, end: range.end, start: resolve });
      this.start();
      await promise;
    }
    const markClean = this.beginSync(file);
    await sync();
    markClean?.();
  }

  /** Call it before an fsync that includes the file, and its result once that has succeeded. */
  beginSync(file: WritebackFile): (() => void) | undefined {
    const range = this.dirty.of(file);
    if (range === undefined) return undefined;
    const { end } = range;
    return () => this.dirty.markClean(range, end);
  }

  /** Stops writing back and releases everything that waits. */
  stop(): void {
    this.isStopped = true;
    this.startPendingSyncs();
    this.resumeWaiters(Infinity);
  }

  private refreshMemoryLimit(): void {
    const nowMs = this.options.clock.monotonic();
    if (nowMs - this.memoryCheckedMs < MEMORY_LIMIT_AGE_MS_MAX) return;
    this.memoryCheckedMs = nowMs;
    this.memoryBytesMax = Math.max(MEMORY_BYTES_MIN, this.options.memoryBytesMax());
  }

  private start(): void {
    if (this.isRunning || this.isStopped) return;
    this.isRunning = true;
    // The caller is in the middle of an append.
    queueMicrotask(() => this.run());
  }

  private async run(): Promise<void> {
    const hasWork = () => this.needsWriteback || this.waiters.size + this.pendingSyncs.size > 0;
    while (!this.isStopped && hasWork()) {
      if (await this.writeRound(this.nextRound()) === 0) {
        await sleep(this.options.clock, IDLE_ROUND_MS);
      }
      this.startPendingSyncs();
      this.resumeWaiters(this.freeBytes);
    }
    this.isRunning = false;
  }

  /** Chooses the files that an fsync waits for, and then those with the most dirty bytes. */
  private nextRound(): Write[] {
    const ranges = new Set(this.pendingSyncs.values().map(({ range }) => range));
    if (this.needsWriteback) {
      const longest = this.dirty.longerThan(this.isShortOfMemory ? 0 : SMALL_RANGE_BYTES_MAX);
      for (const range of longest.slice(0, ROUND_FILES_MAX)) ranges.add(range);
    }
    const writes: Write[] = [];
    let bytesLeft = this.backlog.roundBytes;
    for (const range of ranges.values().take(ROUND_FILES_MAX)) {
      if (bytesLeft < Math.min(lengthOf(range), SMALL_RANGE_BYTES_MAX)) break;
      const end = writeEnd(range, bytesLeft);
      writes.push({ range, end, isWholeFile: false });
      bytesLeft -= end - range.start;
    }
    return writes;
  }

  /** Returns the number of bytes written. */
  private async writeRound(writes: readonly Write[]): Promise<number> {
    const { clock, callsMax } = this.options;
    const startMs = clock.monotonic();
    // A few threads keep the disk's queue full if they submit everything before they wait.
    if (writes.length > callsMax) await Promise.all(writes.map((each) => this.write(each, false)));
    const lengths = await Promise.all(writes.map((each) => this.write(each, true)));
    const bytes = lengths.reduce((sum, length) => sum + length, 0);
    if (bytes === 0) return 0;
    const elapsedMs = clock.monotonic() - startMs;
    this.writtenBytes += bytes;
    this.busyMs += elapsedMs;
    const isWholeFile = writes.some((each) => each.isWholeFile);
    this.backlog.record(bytes, elapsedMs, this.dirty.backlogBytes, isWholeFile);
    for (const [i, { range, end }] of writes.entries()) {
      if (lengths[i] > 0) this.dirty.markClean(range, end);
    }
    return bytes;
  }

  /** Returns the number of bytes written. Never rejects. */
  private write(write: Write, waits: boolean): Promise<number> {
    return this.calls.run(async () => {
      const { file, start, end } = write.range;
      if (this.isStopped || start >= Math.min(end, write.end)) return 0;
      try {
        write.isWholeFile = await file.writeBack(start, write.end - start, waits);
        if (write.isWholeFile) write.end = end;
        return write.end - start;
      } catch (error) {
        if (isOutOfDescriptors(error)) return 0;
        this.options.onFailure(error as Error);
        this.stop();
        return 0;
      }
    });
  }

  private startPendingSyncs(): void {
    for (const pending of this.pendingSyncs) {
      const { range, end, start } = pending;
      if (!this.isStopped && Math.min(end, range.end) - range.start > ROUND_BYTES_MIN) continue;
      this.pendingSyncs.delete(pending);
      start();
    }
  }

  private resumeWaiters(freeBytes: number): void {
    const resumed: Waiter[] = [];
    for (const waiter of this.waiters) {
      if (freeBytes <= 0) break;
      freeBytes -= waiter.bytes;
      this.waiters.delete(waiter);
      resumed.push(waiter);
    }
    for (const { resume } of resumed) resume();
  }
}
