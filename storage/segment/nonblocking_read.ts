/**
 * Runs synchronous code that reads a log, without letting it wait for the disk (ADR 2).
 *
 * During an attempt, a read of uncached bytes throws `UncachedError`. The caller loads them on
 * another thread and repeats the attempt, which sees the log as it is by then. The loaded bytes are
 * retained for it, so it makes progress even if the kernel has already evicted them. The code must
 * therefore read before it modifies anything. Outside an attempt, reads block.
 *
 * Even cached files take seconds to read if there are thousands, so a walk over the segments is
 * interrupted in the same way, to yield to the event loop.
 */
import { KafkaError } from "../../protocol/errors.ts";
import type { DiskClient, DiskLoads } from "./disk_loads.ts";

/** A miss loads at least this much, which covers the header scan between two index entries. */
const BLOCK_BYTES_MIN = 16 * 1024;

/** The number of loads that are retained. A fetch of one partition needs about ten. */
const LOADS_RETAINED_MAX = 64;

/** A lookup misses up to this many times in a segment. Further misses are treated as a scan. */
const LOOKUP_LOADS_MAX = 4;

/**
 * Only a scan of a file whose pages are evicted as fast as they are loaded needs this many loads.
 * The file is then read on the event loop, to guarantee progress.
 */
const LOADS_PER_FILE_MAX = 64;

/** The number of segments that a walk reads before it first yields, which takes a few milliseconds. */
export const FIRST_SEGMENT_READS_MAX = 32;

const NO_BYTES: Uint8Array = new Uint8Array(0);

/** A segment file or an index file. */
export interface LoadableFile {
  readonly path: string;
  /** The number of bytes that have been written to the file. */
  readonly size: number;
  /** Unique among all files, and replaced whenever existing bytes of the file change. */
  readonly version: unknown;
  /** Reads on another thread. */
  readInBackground(target: Uint8Array, position: number): Promise<number>;
  /** Loads a range into the page cache. */
  preload?(position: number, length: number, client: DiskClient): Promise<void>;
}

/** A completed load. */
interface Load {
  readonly version: unknown;
  readonly position: number;
  readonly length: number;
  /** Shorter than `length` at the end of the file. Null if only the page cache has the bytes. */
  readonly bytes: Uint8Array | null;
  readonly failure: { readonly error: unknown } | null;
}

/** An attempt needs bytes that are not cached. A client that receives this error retries. */
export class UncachedError extends KafkaError {
  override name = "UncachedError";

  /** @param load Loads the bytes. Never rejects: the next attempt throws the I/O error. */
  constructor(path: string, readonly load: () => Promise<void>) {
    super("REQUEST_TIMED_OUT", `${path} must be read from disk first`);
  }
}

/** The read whose attempt is on the call stack. */
let current: NonblockingRead | null = null;

/** Returns the read whose attempt is running, or null if reads may block. */
export function currentRead(): NonblockingRead | null {
  return current;
}

/** Runs `work` as an attempt of `read`, or with blocking reads if that is null. */
export function attempt<T>(read: NonblockingRead | null, work: () => T): T {
  const outer = current;
  current = read;
  if (read !== null) read.segmentReads = 0;
  try {
    return work();
  } finally {
    current = outer;
  }
}

export class NonblockingRead {
  /** Both are created on the first miss. */
  private loads: Load[] | null = null;
  private loadCounts: Map<unknown, number> | null = null;
  /** The calls of `countSegmentRead` in the current attempt. */
  segmentReads = 0;
  private segmentReadsMax = FIRST_SEGMENT_READS_MAX;

  constructor(private readonly disks: DiskLoads, readonly client?: DiskClient) {}

  /** Attempts `work` until it completes. Returns synchronously if everything is cached. */
  run<T>(work: () => T): T | Promise<T> {
    try {
      return attempt(this, work);
    } catch (error) {
      if (!(error instanceof UncachedError)) throw error;
      return this.resume(error, work);
    }
  }

  /** Like `run`, after an attempt has thrown `miss`. */
  async resume<T>(miss: UncachedError, work: () => T): Promise<T> {
    await miss.load();
    return await this.run(work);
  }

  /**
   * Serves a read of uncached bytes from an earlier load, and returns the count. Returns null if the
   * caller must block. Throws `UncachedError`, or the error with which the load failed.
   */
  readUncached(file: LoadableFile, target: Uint8Array, position: number): number | null {
    const end = position + target.length;
    const load = this.loads?.findLast((each) =>
      each.version === file.version && (each.bytes !== null || each.failure !== null) &&
      each.position <= position && end <= each.position + each.length
    );
    if (load !== undefined) {
      if (load.failure !== null) throw load.failure.error;
      const bytes = load.bytes!.subarray(position - load.position, end - load.position);
      target.set(bytes);
      return bytes.length;
    }
    if (this.loadCountOf(file) >= LOADS_PER_FILE_MAX) return null;
    throw new UncachedError(file.path, () => this.loadBlock(file, position, target.length));
  }

  /**
   * Throws `UncachedError` for an uncached range, unless this read has already loaded from that
   * position. The bytes are not retained, so the caller must be prepared for their eviction.
   */
  requirePreloaded(file: LoadableFile, position: number, length: number): void {
    const load = this.loads?.findLast((each) =>
      each.version === file.version && each.bytes === null && each.position === position
    );
    if (load?.failure) throw load.failure.error;
    if (load !== undefined) return;
    throw new UncachedError(file.path, () =>
      this.record(file, position, length, async () => {
        await file.preload?.(position, length, this.client);
        return null;
      }));
  }

  /**
   * Throws `UncachedError` if the attempt must yield. Call it after a segment has stored the value
   * that it read from `path`, so that the next attempt gets further.
   */
  countSegmentRead(path: string): void {
    if (++this.segmentReads < this.segmentReadsMax) return;
    // Each attempt passes the earlier segments again, so a fixed limit would take quadratic time.
    this.segmentReadsMax++;
    throw new UncachedError(path, () => this.disks.admitWalk());
  }

  private loadCountOf({ version }: LoadableFile): number {
    return this.loadCounts?.get(version) ?? 0;
  }

  /** Returns the lowest position whose bytes are retained, or 0 if there is none. */
  private scanStartOf({ version }: LoadableFile): number {
    const blocks = this.loads?.filter((each) => each.version === version && each.bytes !== null);
    return blocks?.length ? Math.min(...blocks.map(({ position }) => position)) : 0;
  }

  private loadBlock(file: LoadableFile, position: number, lengthMin: number): Promise<void> {
    const length = Math.max(lengthMin, Math.min(BLOCK_BYTES_MIN, file.size - position));
    const earlierLoads = this.loadCountOf(file);
    // Each attempt repeats a scan from its start, so its readahead doubles to keep attempts few.
    const scannedBytes = earlierLoads < LOOKUP_LOADS_MAX ? 0 : position - this.scanStartOf(file);
    (this.loadCounts ??= new Map()).set(file.version, earlierLoads + 1);
    return this.record(file, position, length, async () => {
      let bytes = NO_BYTES;
      const count = await this.disks.run(
        file.path,
        () => file.readInBackground(bytes = new Uint8Array(length), position),
      );
      if (scannedBytes > 0) await file.preload?.(position + length, scannedBytes, this.client);
      return bytes.subarray(0, count);
    });
  }

  private async record(
    { version }: LoadableFile,
    position: number,
    length: number,
    load: () => Promise<Uint8Array | null>,
  ): Promise<void> {
    const outcome = await load().then(
      (bytes) => ({ bytes, failure: null }),
      (error) => ({ bytes: null, failure: { error } }),
    );
    const loads = this.loads ??= [];
    if (loads.push({ version, position, length, ...outcome }) > LOADS_RETAINED_MAX) loads.shift();
  }
}
