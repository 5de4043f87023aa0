/**
 * The temporary files of tiered storage: cached chunks and spooled uploads. They are in a directory
 * that Kafka also uses for its cache and skips at startup.
 */
import type { Timer } from "../../lib/async/clock.ts";
import { joinPath } from "../../lib/fs/files.ts";
import { KafkaError } from "../../protocol/errors.ts";
import type { LogEnvironment } from "../log/log_environment.ts";
import { type LogDirectory, REMOTE_INDEX_CACHE } from "../manager/log_directory.ts";
import { Segment } from "../segment/segment.ts";
import { isCacheFileName } from "../segment/file_names.ts";
import { randomId } from "./layout.ts";

/** The cache takes at most this fraction of the disk space that would be free without it. */
const FREE_SPACE_FRACTION_MAX = 0.1;

/** A discarded file stays open this long, for the responses that are still being sent from it. */
const DISCARDED_MS_MAX = 30_000;
const DISCARDED_FILES_MAX = 16;

export interface CacheFilesOptions {
  readonly environment: LogEnvironment;
  readonly directories: readonly LogDirectory[];
  readonly bytesMax: number;
  /** Called if a file cannot be removed, or the disk cannot be measured. */
  readonly onError: (error: unknown) => void;
}

export class CacheFiles {
  /** The log directory in use, and the path of its cache. */
  private current: { directory: LogDirectory; path: string } | null = null;
  private freeBytes = Infinity;
  private lastId = 0;
  private readonly discarded = new Map<Segment, Timer>();
  private isClosed = false;

  /** Removes the files of earlier runs in the background. */
  constructor(private readonly options: CacheFilesOptions) {
    const { files } = options.environment;
    for (const directory of options.directories) {
      const cache = joinPath(directory.path, REMOTE_INDEX_CACHE);
      try {
        if (!directory.isWritable || !files.exists(cache)) continue;
        for (const { name, isDirectory } of files.list(cache)) {
          if (!isDirectory && isCacheFileName(name)) this.remove(joinPath(cache, name));
        }
      } catch (error) {
        options.onError(error);
      }
    }
  }

  get bytesMax(): number {
    return Math.min(this.options.bytesMax, this.freeBytes * FREE_SPACE_FRACTION_MAX);
  }

  /** Measures the free space again, given the current size of the cache. */
  measure(cachedBytes: number): void {
    try {
      const directory = this.current?.directory;
      if (directory?.isWritable) this.freeBytes = directory.space().usableBytes + cachedBytes;
    } catch (error) {
      this.options.onError(error);
    }
  }

  /** Throws if no log directory is online. */
  private get directory(): string {
    if (this.current?.directory.isWritable) return this.current.path;
    const directory = this.options.directories.find(({ isWritable }) => isWritable);
    if (directory === undefined) {
      throw new KafkaError("KAFKA_STORAGE_ERROR", "No log directory is online");
    }
    this.freeBytes = directory.space().usableBytes;
    this.current = { directory, path: joinPath(directory.path, REMOTE_INDEX_CACHE) };
    return this.current.path;
  }

  /**
   * Unique across runs, so that the removal of old files cannot hit a new one. Kafka with tiered
   * storage deletes `.tmp` files in this directory, and does not start if it finds other unknown files.
   */
  private newName(): string {
    return `.${randomId(this.options.environment.random)}.tmp`;
  }

  /** The directory is created by the writer of the file, off the event loop. */
  newSpoolPath(): string {
    return joinPath(this.directory, `upload${this.newName()}`);
  }

  /** Returns a file that does not exist yet. It is read like a segment, but has no indexes. */
  newFile(): Segment {
    const { files, openFiles, tail, loads } = this.options.environment;
    return new Segment({
      files,
      openFiles,
      tail,
      loads,
      directory: this.directory,
      baseOffset: ++this.lastId,
      suffix: this.newName(),
      indexIntervalBytes: 0,
      indexBytesMax: 0,
      rollJitterMs: 0,
      createdMs: 0,
    });
  }

  discard(file: Segment): void {
    if (this.isClosed) return file.close();
    file.retire();
    this.remove(file.logPath);
    const timer = this.options.environment.clock.schedule(
      DISCARDED_MS_MAX,
      () => this.release(file),
    );
    this.discarded.set(file, timer);
    const [oldest] = this.discarded.keys();
    if (this.discarded.size > DISCARDED_FILES_MAX) this.release(oldest);
  }

  private remove(path: string): void {
    this.options.environment.files.removeInBackground(path).catch(this.options.onError);
  }

  private release(file: Segment): void {
    this.discarded.get(file)?.cancel();
    this.discarded.delete(file);
    file.close();
  }

  close(): void {
    this.isClosed = true;
    for (const file of this.discarded.keys()) this.release(file);
  }
}
