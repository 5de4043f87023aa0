/**
 * One segment of a log: a `.log` file with its offset and time index, and the part of it that is
 * still in the memory tail.
 *
 * `size` counts what was appended, `writtenSize` what is on file; between them lies what the next
 * `flush` writes. Reads see everything that was appended.
 */
import type { FileHandle, FileSystem } from "../../lib/fs/files.ts";
import { BATCH_HEADER_BYTES, BatchView, NO_TIMESTAMP } from "../../protocol/records/batch.ts";
import type { SendFile } from "../../protocol/schema/schema.ts";
import { segmentPaths } from "./file_names.ts";
import { SegmentIndexes, type SegmentIndexOptions } from "./segment_indexes.ts";
import { syncFile } from "./sync_file.ts";
import type { TailCache, TailChunk } from "./tail_cache.ts";
import { TransactionIndex } from "./transaction_index.ts";

/** The room that a written byte takes on most disks, in bytes; where it is more, nothing is told. */
const DISK_BLOCK_BYTES = 4096;

/**
 * A batch of this size in bytes goes to the file at once, past the memory tail: to copy it costs more
 * than the write call that small ones save by sharing one, and reads this large come from the file anyway.
 */
const WRITTEN_THROUGH_BYTES = 256 << 10;

/** A relative offset is an int32 in the indexes. */
export const RELATIVE_OFFSET_MAX = 0x7fffffff;

const NO_BYTES = new Uint8Array(0);

/** What the first batch of a segment implies about the whole segment. */
interface FirstBatch {
  /** Its largest timestamp, or -1. */
  readonly timestamp: number;
  /** Whether the segment is encrypted. */
  readonly isSealed: boolean;
}

const NO_BATCH: FirstBatch = { timestamp: NO_TIMESTAMP, isSealed: false };

function firstBatchOf({ recordsMaxTimestamp: timestamp, isSealed }: BatchView): FirstBatch {
  return { timestamp, isSealed };
}

export interface SegmentOptions extends SegmentIndexOptions {
  readonly tail: TailCache;
  readonly directory: string;
  /** What the names of the files end with besides; a segment of the log has nothing there. */
  readonly suffix?: string;
  /** The length that the log file is made with; what nothing was appended to is cut off in the end. */
  readonly preallocatedBytes?: number;
  /** What is taken off `segment.ms`, so that segments of many logs do not roll at once. */
  readonly rollJitterMs: number;
  /** When the segment was made, in milliseconds since 1970. */
  readonly createdMs: number;
}

export class Segment {
  readonly baseOffset: number;
  readonly indexes: SegmentIndexes;
  readonly transactionIndex: TransactionIndex;
  readonly rollJitterMs: number;
  createdMs: number;
  size = 0;
  writtenSize = 0;
  private first: FirstBatch | null = null;
  /** Closed for good: what still reads from it finds nothing. */
  private closed = false;
  /** Whether the log file is longer than what was appended, with zeros behind it. */
  private preallocated = false;
  /** Whether the index files have entries that are not known to be on the device. */
  private indexesUnsynced = false;
  private readonly chunks: TailChunk[] = [];
  /** Log, offset index, time index, transaction index. */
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

  /** Makes the files of a new segment. What an earlier one of that name left is lost. */
  create(preallocatedBytes = this.options.preallocatedBytes ?? 0): this {
    this.createFirst(preallocatedBytes);
    this.options.files.remove(this.paths[3]);
    return this;
  }

  /** The same in an empty directory. The files are not kept open, since most logs are idle. */
  createFirst(preallocatedBytes = this.options.preallocatedBytes ?? 0): this {
    const { files } = this.options;
    for (const path of this.paths.slice(0, 3)) files.writeFile(path, NO_BYTES);
    this.preallocated = preallocatedBytes > 0;
    if (this.preallocated) preallocate(files, this.logPath, preallocatedBytes);
    this.indexes.reset();
    return this;
  }

  /** Takes over the files that are there. */
  open(): this {
    this.size = this.options.files.status(this.logPath)?.size ?? 0;
    this.writtenSize = this.size;
    return this;
  }

  /**
   * Up to where the log file may hold more than zeros, when all of it up to `position` was written:
   * behind that preallocation has left a hole. The size where that cannot be told.
   */
  writtenUpTo(position: number): number {
    const allocatedBytes = this.options.files.status(this.logPath)?.allocatedBytes ?? 0;
    // Less may be a file system that compresses, more may lie anywhere.
    const isAllBefore = allocatedBytes >= position && allocatedBytes < position + DISK_BLOCK_BYTES;
    return isAllBefore ? Math.min(allocatedBytes, this.size) : this.size;
  }

  /** Whether there is anything of it to be brought to the device, or was. */
  get isWritten(): boolean {
    return this.size > 0 || this.indexesUnsynced;
  }

  private file(): FileHandle {
    if (this.closed) throw new Error(`${this.logPath} is closed`);
    return this.options.openFiles.use(this, this.logPath);
  }

  /** Whether the indexes can hold this offset relative to the segment's base. */
  canHold(offset: number): boolean {
    const relative = offset - this.baseOffset;
    return relative >= 0 && relative <= RELATIVE_OFFSET_MAX;
  }

  /** The largest timestamp, or when the file was last written where no record has one. */
  get retentionTimeMs(): number {
    const { timestamp } = this.indexes.largestTime;
    if (timestamp >= 0) return timestamp;
    return this.options.files.status(this.logPath)?.modifiedMs ?? this.createdMs;
  }

  /** The largest timestamp of the first batch: what rolling by time counts from; -1 for none. */
  get firstBatchTimestamp(): number {
    return this.firstBatch.timestamp;
  }

  /** Whether what it holds is encrypted: all of it, or nothing. */
  get isSealed(): boolean {
    return this.firstBatch.isSealed;
  }

  private get firstBatch(): FirstBatch {
    return (this.first ??= readFirstBatch(this)) ?? NO_BATCH;
  }

  /** Notes a batch that was appended at `position` in the indexes. */
  noteBatch(batch: BatchView, position: number): void {
    if (position === 0) this.first = firstBatchOf(batch);
    this.indexes.note(batch, position);
  }

  /**
   * Appends the bytes of whole batches: large ones to the file, others to the memory tail, from which
   * `flush` brings them there.
   */
  append(bytes: Uint8Array): void {
    if (bytes.length >= WRITTEN_THROUGH_BYTES) return this.writeThrough(bytes);
    let chunk = this.chunks.at(-1);
    const room = chunk === undefined ? 0 : chunk.buffer.length - chunk.length;
    if (chunk === undefined || room < bytes.length) {
      const grown = chunk === undefined ? 0 : chunk.sizeClass + 1;
      chunk = this.newChunk(bytes.length, Math.max(0, grown));
    }
    chunk.buffer.set(bytes, chunk.length);
    chunk.length += bytes.length;
    this.size += bytes.length;
  }

  private writeThrough(bytes: Uint8Array): void {
    this.flush();
    this.dropChunks(); // Chunks follow each other without a gap.
    this.file().writeAt(bytes, this.size);
    this.size += bytes.length;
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

  /** Writes to the file what was appended since the last time. */
  flush(): void {
    if (this.writtenSize === this.size) return;
    for (const chunk of this.chunks) {
      if (chunk.written === chunk.length) continue;
      const position = chunk.position + chunk.written;
      this.file().writeAt(chunk.buffer.subarray(chunk.written, chunk.length), position);
      chunk.written = chunk.length;
    }
    this.writtenSize = this.size;
  }

  /**
   * Forces the segment to the device, off the event loop, once it is sealed its indexes too. One that
   * was deleted meanwhile has no need of it.
   */
  async syncData(): Promise<void> {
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
   * Reads from `position` into `target`. Returns how many bytes there were: fewer than the target
   * takes only at the end of the segment.
   */
  readInto(target: Uint8Array, position: number): number {
    const length = Math.min(target.length, this.size - position);
    if (length <= 0 || this.closed) return 0;
    if (this.copyFromTail(target, position, length)) return length;
    const onFile = Math.min(length, this.writtenSize - position);
    const read = onFile > 0 ? this.file().readAt(target.subarray(0, onFile), position) : 0;
    if (read < length && this.copyFromTail(target.subarray(read), position + read, length - read)) {
      return length;
    }
    return read;
  }

  /** Has `send` send at most `length` bytes from `position` on, as far as they are on file. */
  sendFrom(position: number, length: number, send: SendFile): number {
    const onFile = Math.min(length, this.writtenSize - position);
    if (onFile <= 0 || this.closed) return 0;
    const { descriptor } = this.file();
    return descriptor === null ? 0 : send(descriptor, position, onFile);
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
   * Bytes from `position`, as a view into the tail where one chunk has them all, else into
   * `scratch`. They are valid until the next append or read.
   */
  view(position: number, length: number, scratch: Uint8Array): Uint8Array {
    const wanted = Math.min(length, this.size - position);
    for (let at = this.chunks.length - 1; at >= 0; at--) {
      const chunk = this.chunks[at];
      if (position < chunk.position) continue;
      const from = position - chunk.position;
      if (from + wanted <= chunk.length) return chunk.buffer.subarray(from, from + wanted);
      break;
    }
    const target = wanted <= scratch.length ? scratch.subarray(0, wanted) : new Uint8Array(wanted);
    return target.subarray(0, this.readInto(target, position));
  }

  /** Cuts the log file at `position` and the indexes at `offset`. */
  truncate(position: number, offset: number): void {
    this.flush();
    this.dropChunks();
    this.transactionIndex.truncateTo(offset);
    this.indexes.truncateTo(offset, () => {
      this.file().truncate(position);
      this.preallocated = false;
      this.size = position;
      this.writtenSize = position;
    });
    if (position === 0) this.first = null;
  }

  /** Forgets what the indexes hold, before they are built anew from the log. */
  resetIndexes(): void {
    this.indexes.reset();
    this.first = null;
  }

  /** Brings log and indexes to their files; called when the segment is rolled or closed. */
  seal(): void {
    this.flush();
    if (this.preallocated) this.file().truncate(this.size);
    this.preallocated = false;
    this.indexes.seal();
    this.indexesUnsynced = true;
  }

  /** Notes that the index files were built anew: they are to go to the device with the segment. */
  noteIndexesWritten(): void {
    this.indexesUnsynced = true;
  }

  /** The files have been moved to another folder; those that are open stay so. */
  movedTo(directory: string): void {
    this.paths = segmentPaths(directory, this.baseOffset, this.options.suffix);
    this.indexes.movedTo(this.paths);
    this.transactionIndex.path = this.paths[3];
  }

  /** Gives up the memory of what is on file. */
  releaseTail(): void {
    if (this.writtenSize === this.size) this.dropChunks();
  }

  private dropChunks(): void {
    for (const chunk of [...this.chunks]) this.options.tail.release(chunk);
  }

  /** Gives up file and memory. Writes nothing: what was not flushed is lost. */
  close(): void {
    this.closed = true;
    this.dropChunks();
    this.options.openFiles.close(this);
  }

  /**
   * The file is about to be moved out of its place. Whoever still reads goes on with the handle that
   * is open; without one there is nobody who does, and nothing more is read.
   */
  retire(): void {
    const { openFiles } = this.options;
    if (this.closed) return;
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

/** Null where the segment has none. */
function readFirstBatch(segment: Segment): FirstBatch | null {
  const header = segment.view(0, BATCH_HEADER_BYTES, new Uint8Array(BATCH_HEADER_BYTES));
  return header.length < BATCH_HEADER_BYTES ? null : firstBatchOf(new BatchView(header));
}
