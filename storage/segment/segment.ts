/**
 * One segment of a log: a `.log` file, its indexes, and its chunks in the tail cache.
 *
 * `size` counts appended bytes and `writtenSize` counts bytes written to the file. The next `flush`
 * writes the difference. Reads see all appended bytes.
 */
import { errorCodeOf, type FileHandle, type FileSystem, parentPath } from "../../lib/fs/files.ts";
import {
  BATCH_HEADER_BYTES,
  BatchView,
  CorruptBatchError,
  NO_TIMESTAMP,
} from "../../protocol/records/batch.ts";
import type { SendFile } from "../../protocol/schema/schema.ts";
import { unshareFile } from "../backup/copy_file.ts";
import { isBadSector, readAround } from "./bad_sectors.ts";
import type { IndexEntries } from "./index_entries.ts";
import { DamagedReadError, newIntegrity, type SegmentIntegrity } from "./segment_integrity.ts";
import type { DiskClient, DiskLoads } from "./disk_loads.ts";
import { segmentPaths } from "./file_names.ts";
import { currentRead } from "./nonblocking_read.ts";
import { SegmentLoader } from "./segment_loader.ts";
import { SegmentIndexes, type SegmentIndexOptions } from "./segment_indexes.ts";
import { syncFile } from "./sync_file.ts";
import type { TailCache, TailChunk } from "./tail_cache.ts";
import { TransactionIndex } from "./transaction_index.ts";
import type { DirectoryWriteback } from "../writeback/directory_writeback.ts";

/** The usual file system block size. With larger blocks, `writtenUpTo` cannot detect holes. */
const DISK_BLOCK_BYTES = 4096;

/**
 * Appends of at least this size bypass the tail cache. Copying them costs more than the write call
 * that small appends save by sharing one, and reads this large are served from the file anyway.
 */
const WRITE_THROUGH_BYTES_MIN = 256 << 10;

/** A relative offset is an int32 in the indexes. */
export const RELATIVE_OFFSET_MAX = 0x7fffffff;

/** Index entries store positions as int32. */
export const POSITION_MAX = 0x7fffffff;

/** If a segment is still unreadable after this many repairs, its disk has failed. */
const REWRITES_MAX = 3;

const NO_BYTES = new Uint8Array(0);

/** What the first batch of a segment implies about the whole segment. */
interface FirstBatch {
  /** The batch's max timestamp, or -1 if it has none. */
  readonly timestamp: number;
  /** Whether the segment is encrypted. */
  readonly isEncrypted: boolean;
}

const NO_BATCH: FirstBatch = { timestamp: NO_TIMESTAMP, isEncrypted: false };

function firstBatchOf(
  { recordsMaxTimestamp: timestamp, isEncrypted }: BatchView,
): FirstBatch {
  return { timestamp, isEncrypted };
}

export interface SegmentOptions extends SegmentIndexOptions {
  readonly tail: TailCache;
  readonly writeback?: DirectoryWriteback;
  /** Required only for reads that must not block. */
  readonly loads?: DiskLoads;
  readonly directory: string;
  /** An extra file name suffix, such as `.cleaned`. Live segments have none. */
  readonly suffix?: string;
  /** The initial size of the log file. Unused space is truncated when the segment is closed. */
  readonly preallocatedBytes?: number;
  /** Subtracted from `segment.ms`, so that many logs do not roll at the same time. */
  readonly rollJitterMs: number;
  /** The creation time, as Unix time in milliseconds. */
  readonly createdMs: number;
  /** Has an owner once the segment belongs to an open log that repairs corruption. */
  readonly log?: { readonly owner: { onSuspect(): void } | null };
  /** Whether bad sectors read as invalid bytes instead of failing, until the log is open. */
  readonly readsAroundErrors?: boolean;
}

export class Segment {
  readonly baseOffset: number;
  readonly indexes: SegmentIndexes;
  readonly transactionIndex: TransactionIndex;
  readonly integrity: SegmentIntegrity = newIntegrity();
  readonly rollJitterMs: number;
  createdMs: number;
  size = 0;
  writtenSize = 0;
  private first: FirstBatch | null = null;
  /** The base offset and position of the last appended batch. The position is -1 if it is unknown. */
  private lastBatchOffset = 0;
  private lastBatchPosition = -1;
  /** Whether the segment is permanently closed. Remaining reads return no bytes. */
  private closed = false;
  /** Whether the log file is padded with zeros after the appended bytes. */
  private preallocated = false;
  /** Whether the index files may have entries that are not fsynced. */
  private indexesUnsynced = false;
  private readonly chunks: TailChunk[] = [];
  private loaderIfAny: SegmentLoader | null = null;
  /** The paths of the log file, offset index, time index and transaction index. */
  paths: readonly string[];

  constructor(private readonly options: SegmentOptions) {
    const { files, baseOffset, openFiles } = options;
    this.baseOffset = baseOffset;
    this.paths = segmentPaths(options.directory, baseOffset, options.suffix);
    this.rollJitterMs = options.rollJitterMs;
    this.createdMs = options.createdMs;
    this.indexes = new SegmentIndexes(this, options, this.paths);
    this.transactionIndex = new TransactionIndex(files, this.paths[3], openFiles.indexPages);
  }

  get logPath(): string {
    return this.paths[0];
  }

  get indexFiles(): readonly IndexEntries[] {
    return [this.indexes.offsets, this.indexes.times, this.transactionIndex];
  }

  /** Whether corruption in this segment is verified and repaired. */
  get isMonitored(): boolean {
    return Boolean(this.options.log?.owner);
  }

  /** Suspends reads until the segment is verified. Returns the error for the current operation. */
  suspect(reason: string): CorruptBatchError {
    if (!this.isMonitored) return new CorruptBatchError(reason);
    this.integrity.suspect(reason);
    this.first = null;
    this.options.log!.owner!.onSuspect();
    return new DamagedReadError(reason);
  }

  /** Converts the error of a read. A bad sector affects only this segment, not the whole disk. */
  private readError(error: unknown): unknown {
    if (!this.isMonitored || !isBadSector(error)) return error;
    if (this.integrity.rewrites >= REWRITES_MAX) return error;
    return this.suspect(`${this.logPath} is unreadable: ${errorCodeOf(error)}`);
  }

  /** Returns the count of a read, which is short only if the file has lost its end. */
  private requireComplete(count: number, length: number, position: number): number {
    const isShort = count < Math.min(length, this.writtenSize - position);
    if (!isShort || this.closed || !this.isMonitored) return count;
    throw this.suspect(`${this.logPath} was shortened`);
  }

  /** Creates the files of a new segment, replacing any with the same base offset. */
  create(preallocatedBytes = this.options.preallocatedBytes ?? 0): this {
    this.createFirst(preallocatedBytes);
    this.options.files.remove(this.paths[3]);
    return this;
  }

  /**
   * Like `create`, for an empty directory. The files are not held open, since most logs are idle.
   */
  createFirst(preallocatedBytes = this.options.preallocatedBytes ?? 0): this {
    const { files } = this.options;
    for (const path of this.paths.slice(0, 3)) files.writeFile(path, NO_BYTES);
    this.preallocated = preallocatedBytes > 0;
    if (this.preallocated) preallocate(files, this.logPath, preallocatedBytes);
    this.indexes.reset();
    this.transactionIndex.reset();
    return this;
  }

  /** Opens an existing segment. */
  open(): this {
    this.size = this.options.files.status(this.logPath)?.size ?? 0;
    this.writtenSize = this.size;
    this.integrity.onOpened(this.size);
    return this;
  }

  /**
   * Given that all bytes before `position` were written, returns where the hole left by
   * preallocation starts. Returns the segment size if that cannot be determined.
   */
  writtenUpTo(position: number): number {
    const allocatedBytes = this.options.files.status(this.logPath)?.allocatedBytes ?? 0;
    // Fewer bytes may mean a compressing file system, and extra bytes could be anywhere.
    const isAllBefore = allocatedBytes >= position && allocatedBytes < position + DISK_BLOCK_BYTES;
    return isAllBefore ? Math.min(allocatedBytes, this.size) : this.size;
  }

  /** Whether the segment has records, or index files that are not fsynced. */
  get isWritten(): boolean {
    return this.size > 0 || this.indexesUnsynced;
  }

  private file(): FileHandle {
    if (this.closed) throw new Error(`${this.logPath} is closed`);
    const { files, openFiles } = this.options;
    try {
      return openFiles.use(this, this.logPath);
    } catch (error) {
      const isDeleted = errorCodeOf(error) === "ENOENT" && files.exists(parentPath(this.logPath));
      if (!isDeleted || !this.isMonitored) throw error;
      // Appends continue in an empty file, whose start is then repaired.
      files.writeFile(this.logPath, NO_BYTES);
      this.suspect(`${this.logPath} was deleted`);
      return openFiles.use(this, this.logPath);
    }
  }

  private get loader(): SegmentLoader {
    return this.loaderIfAny ??= new SegmentLoader(
      this,
      () => this.closed ? null : this.file(),
      this.options.loads!,
    );
  }

  /** Whether the indexes can hold this offset relative to the segment's base. */
  canHold(offset: number): boolean {
    const relative = offset - this.baseOffset;
    return relative >= 0 && relative <= RELATIVE_OFFSET_MAX;
  }

  /** The largest record timestamp, or the file's modification time if there is none. */
  get retentionTimeMs(): number {
    const { timestamp } = this.indexes.largestTime;
    // The index may have been rebuilt without the damaged batches.
    if (this.integrity.isDamaged) return Math.max(timestamp, this.modifiedMs);
    return timestamp >= 0 ? timestamp : this.modifiedMs;
  }

  /** See `RetainedSegment`. */
  get readableTimeMs(): number | undefined {
    if (this.size === 0) return -1;
    return this.integrity.isDamaged ? this.indexes.largestTime.timestamp : undefined;
  }

  /** When the log file was last written, as Unix time in milliseconds. */
  get modifiedMs(): number {
    return this.options.files.status(this.logPath)?.modifiedMs ?? this.createdMs;
  }

  /** The first batch's max timestamp, from which `segment.ms` is measured; -1 if there is none. */
  get firstBatchTimestamp(): number {
    return this.firstBatch.timestamp;
  }

  /** Whether the segment is encrypted. Encrypted and plaintext batches never share a segment. */
  get isEncrypted(): boolean {
    return this.firstBatch.isEncrypted;
  }

  private get firstBatch(): FirstBatch {
    if (this.integrity.isDamaged) return readFirstBatch(this) ?? NO_BATCH;
    if (this.first === null) {
      this.first = readFirstBatch(this);
      if (this.first !== null) currentRead()?.countSegmentRead(this.logPath);
    }
    return this.first ?? NO_BATCH;
  }

  /** Indexes a batch that was appended at `position`. */
  indexBatch(batch: BatchView, position: number): void {
    if (position === 0) this.first = firstBatchOf(batch);
    this.integrity.onBatch(batch);
    this.indexes.indexBatch(batch, position);
    this.lastBatchOffset = batch.baseOffset;
    this.lastBatchPosition = position;
  }

  /**
   * Returns the position from which to scan for `offset`. A consumer that is caught up needs only the
   * last batch, which saves it the headers of up to `index.interval.bytes`.
   */
  scanStart(offset: number): number {
    const isLast = offset >= this.lastBatchOffset && this.isInTail(this.lastBatchPosition);
    return isLast ? this.lastBatchPosition : this.indexes.lookup(offset).position;
  }

  /**
   * Appends complete batches. Large appends are written directly to the file. Smaller ones are
   * buffered in the tail cache until `flush`.
   */
  append(bytes: Uint8Array): void {
    if (bytes.length >= WRITE_THROUGH_BYTES_MIN) return this.writeThrough(bytes);
    let chunk = this.chunks.at(-1);
    const freeBytes = chunk === undefined ? 0 : chunk.buffer.length - chunk.length;
    if (chunk === undefined || freeBytes < bytes.length) {
      const sizeClass = chunk === undefined ? 0 : this.options.tail.nextSizeClass(chunk);
      chunk = this.newChunk(bytes.length, sizeClass);
    }
    chunk.buffer.set(bytes, chunk.length);
    chunk.length += bytes.length;
    this.size += bytes.length;
  }

  private writeThrough(bytes: Uint8Array): void {
    this.flush();
    this.dropChunks(); // The chunks must stay contiguous.
    this.file().writeAt(bytes, this.size);
    this.size += bytes.length;
    this.markWritten();
  }

  private markWritten(): void {
    this.options.writeback?.recordWrite(this, this.writtenSize, this.size);
    this.writtenSize = this.size;
  }

  private newChunk(needed: number, sizeClass: number): TailChunk {
    const chunk: TailChunk = this.options.tail.allocate(this.size, needed, sizeClass, () => {
      const at = this.chunks.indexOf(chunk);
      if (at >= 0) this.chunks.splice(at, 1);
    });
    this.chunks.push(chunk);
    return chunk;
  }

  /** Writes the bytes appended since the last flush to the file. */
  flush(): void {
    if (this.writtenSize === this.size) return;
    const { chunks, writtenSize } = this;
    // Usually only the last chunk has new bytes, and the others are not in the CPU's cache.
    let first = chunks.length - 1;
    while (first > 0 && chunks[first].position > writtenSize) first--;
    for (let i = first; i < chunks.length; i++) {
      const chunk = chunks[i];
      if (chunk.written === chunk.length) continue;
      const position = chunk.position + chunk.written;
      this.file().writeAt(chunk.buffer.subarray(chunk.written, chunk.length), position);
      chunk.written = chunk.length;
    }
    this.markWritten();
  }

  /**
   * A write to an uncached page first reads the rest of it. Loads the page that the next `flush`
   * starts in, or returns null if that is not necessary.
   */
  loadLastPage(): Promise<unknown> | null {
    const position = this.writtenSize - 1;
    if (position < 0 || this.writtenSize === this.size) return null;
    if (this.file().isCached(position, 1)) return null;
    return this.loader.read(new Uint8Array(1), position).catch((error) => {
      if (!(this.readError(error) instanceof DamagedReadError)) throw error;
    });
  }

  /** See `FileHandle.writeBack`. */
  async writeBack(position: number, length: number, waits: boolean): Promise<boolean> {
    const { openFiles } = this.options;
    const file = openFiles.pin(this, this.logPath);
    try {
      return await file.writeBack(position, length, waits);
    } finally {
      openFiles.unpin(this);
    }
  }

  /**
   * Fsyncs the segment off the event loop, including its indexes after `finalize`. Does nothing if
   * the segment has been deleted.
   */
  syncData(): Promise<void> {
    return this.options.writeback?.sync(this, () => this.syncFiles()) ?? this.syncFiles();
  }

  /** See `DirectoryWriteback.beginSync`. */
  beginSharedSync(): (() => void) | undefined {
    return this.options.writeback?.beginSync(this);
  }

  private async syncFiles(): Promise<void> {
    if (this.closed || !this.options.files.exists(this.logPath)) return;
    const { openFiles } = this.options;
    try {
      this.flush();
      await openFiles.pin(this, this.logPath).syncData();
      await this.syncIndexes();
    } catch (error) {
      if (!this.closed) throw error;
    } finally {
      openFiles.unpin(this);
    }
  }

  private async syncIndexes(): Promise<void> {
    const { files } = this.options;
    if (!this.indexesUnsynced) return;
    this.indexesUnsynced = false;
    for (const path of this.paths.slice(1)) await syncFile(files, path);
  }

  /** Fsyncs the records. Blocks, so only recovery may call it. */
  syncNow(): void {
    this.flush();
    this.file().sync();
  }

  /**
   * Reads from `position` into `target` and returns the byte count, which is short only at the end
   * of the segment. During a `NonblockingRead`, throws `UncachedError` instead of blocking.
   */
  readInto(target: Uint8Array, position: number): number {
    const length = Math.min(target.length, this.size - position);
    if (length <= 0 || this.closed) return 0;
    if (this.copyFromTail(target, position, length)) return length;
    const flushedBytes = Math.min(length, this.writtenSize - position);
    const read = flushedBytes > 0 ? this.readFile(target.subarray(0, flushedBytes), position) : 0;
    if (read < length && this.copyFromTail(target.subarray(read), position + read, length - read)) {
      return length;
    }
    return read;
  }

  private readFile(target: Uint8Array, position: number): number {
    const file = this.file();
    const read = currentRead();
    try {
      const count = read === null || file.isCached(position, target.length)
        ? null
        : read.readUncached(this.loader, target, position);
      return this.requireComplete(count ?? file.readAt(target, position), target.length, position);
    } catch (error) {
      // A scan of headers also reads past the batches that it needs, into known damage.
      const isExpected = this.isMonitored
        ? this.integrity.damage.length > 0
        : this.options.readsAroundErrors;
      if (isExpected && isBadSector(error)) return readAround(file, target, position);
      throw this.readError(error);
    }
  }

  /** Whether `readInto` can read this range without waiting for the disk. */
  isCached(position: number, length: number): boolean {
    const flushedBytes = Math.min(length, this.writtenSize - position);
    if (flushedBytes <= 0 || this.closed) return true;
    return this.isInTail(position) || this.file().isCached(position, flushedBytes);
  }

  /** Whether the tail cache has all bytes from `position`. */
  isInTail(position: number): boolean {
    return position >= (this.chunks[0]?.position ?? Infinity);
  }

  /** During a `NonblockingRead`, throws `UncachedError` if this range should be loaded first. */
  requireCached(position: number, length: number): void {
    const read = currentRead();
    if (read === null || this.isCached(position, length)) return;
    try {
      read.requirePreloaded(this.loader, position, length);
    } catch (error) {
      // A load covers whole chunks, so it also fails next to a bad sector that is already known.
      if (this.integrity.damage.length === 0 || !isBadSector(error)) throw this.readError(error);
    }
  }

  /** Reads flushed bytes off the event loop and returns the count. */
  async readInBackground(target: Uint8Array, position: number): Promise<number> {
    const length = Math.min(target.length, this.writtenSize - position);
    const { version } = this.integrity;
    try {
      const count = await this.loader.read(target, position);
      if (version !== this.integrity.version) return count;
      return this.requireComplete(count, length, position);
    } catch (error) {
      throw this.readError(error);
    }
  }

  /**
   * Starts loading the bytes after a read of `length` bytes that ends at `position`, if the segment
   * has ever been uncached.
   */
  readAhead(position: number, length: number, client?: DiskClient): void {
    if (position < this.writtenSize) this.loaderIfAny?.readAhead(position, length, client);
  }

  /**
   * Sends up to `length` flushed bytes from `position` and returns how many were sent. Sends nothing
   * unless all of them are cached.
   */
  sendFrom(position: number, length: number, send: SendFile): number {
    const flushedBytes = Math.min(length, this.writtenSize - position);
    if (flushedBytes <= 0 || this.closed) return 0;
    const file = this.file();
    const { descriptor } = file;
    if (descriptor === null || !file.isCached(position, flushedBytes)) return 0;
    return send(descriptor, position, flushedBytes);
  }

  private copyFromTail(target: Uint8Array, position: number, length: number): boolean {
    const first = this.chunks[0];
    if (first === undefined || position < first.position) return false;
    let at = this.chunks.length - 1;
    while (this.chunks[at].position > position) at--;
    for (let done = 0; done < length; at++) {
      const chunk = this.chunks[at];
      const from = position + done - chunk.position;
      const part = Math.min(length - done, chunk.length - from);
      target.set(chunk.buffer.subarray(from, from + part), done);
      done += part;
    }
    return true;
  }

  /**
   * Returns bytes from `position` as a view into the tail cache if one chunk contains them all, and
   * otherwise copies them to `scratch`. The result is valid until the next append or read.
   */
  view(position: number, length: number, scratch: Uint8Array): Uint8Array {
    const available = Math.min(length, this.size - position);
    for (let at = this.chunks.length - 1; at >= 0; at--) {
      const chunk = this.chunks[at];
      if (position < chunk.position) continue;
      const from = position - chunk.position;
      if (from + available <= chunk.length) return chunk.buffer.subarray(from, from + available);
      break;
    }
    const target = available <= scratch.length
      ? scratch.subarray(0, available)
      : new Uint8Array(available);
    return target.subarray(0, this.readInto(target, position));
  }

  /** Truncates the log file to `position` and the indexes to `offset`. */
  truncate(position: number, offset: number): void {
    this.flush();
    this.dropChunks();
    this.transactionIndex.truncateTo(offset);
    this.indexes.truncateTo(offset, () => {
      const { files, openFiles } = this.options;
      // A snapshot may have hard-linked the file.
      if (unshareFile(files, this.logPath, position)) openFiles.reopen(this, this.logPath);
      this.file().truncate(position);
      this.loaderIfAny?.onTruncated();
      this.integrity.onTruncated(position, offset);
      this.preallocated = false;
      this.size = position;
      this.writtenSize = position;
      this.options.writeback?.recordTruncation(this, position);
    });
    if (position === 0) this.first = null;
  }

  /** Clears the indexes before they are rebuilt from the log file. */
  resetIndexes(): void {
    this.indexes.reset();
    this.first = null;
  }

  /** Writes the log and indexes to their files. Called when the segment is rolled or closed. */
  finalize(): void {
    this.flush();
    if (this.preallocated) this.file().truncate(this.size);
    this.preallocated = false;
    this.indexes.finalize();
    this.indexesUnsynced = true;
  }

  /** Marks rebuilt index files to be fsynced with the segment. */
  markIndexesUnsynced(): void {
    this.indexesUnsynced = true;
  }

  /** Updates paths after the directory has been renamed. Open files stay open. */
  movedTo(directory: string): void {
    this.paths = segmentPaths(directory, this.baseOffset, this.options.suffix);
    this.indexes.movedTo(this.paths);
    this.transactionIndex.path = this.paths[3];
  }

  /** Releases the segment's tail cache chunks if they are all flushed. */
  releaseTail(): void {
    if (this.writtenSize === this.size) this.dropChunks();
  }

  private dropChunks(): void {
    this.lastBatchPosition = -1;
    for (const chunk of [...this.chunks]) this.options.tail.release(chunk);
  }

  /** Releases the file and memory without writing. Unflushed bytes are lost. */
  close(): void {
    this.closed = true;
    this.dropChunks();
    for (const index of this.indexFiles) index.releasePages();
    this.options.openFiles.close(this);
    this.options.writeback?.recordTruncation(this, 0);
  }

  /**
   * Called before the files are renamed for removal. An open handle is pinned so that reads in
   * progress can continue. Without one, no read is in progress, so the segment is closed.
   */
  retire(): void {
    const { openFiles } = this.options;
    if (this.closed) return;
    this.options.writeback?.recordTruncation(this, 0);
    if (openFiles.has(this)) openFiles.pin(this, this.logPath);
    else this.closed = true;
  }
}

function preallocate(files: FileSystem, path: string, length: number): void {
  const file = files.openExisting(path);
  try {
    file.truncate(length);
  } finally {
    file.close();
  }
}

/** Returns null if the segment is empty. */
function readFirstBatch(segment: Segment): FirstBatch | null {
  const range = segment.integrity.damage.at(0);
  const position = range?.position === 0 ? range.end : 0;
  const header = segment.view(position, BATCH_HEADER_BYTES, new Uint8Array(BATCH_HEADER_BYTES));
  return header.length < BATCH_HEADER_BYTES ? null : firstBatchOf(new BatchView(header));
}
