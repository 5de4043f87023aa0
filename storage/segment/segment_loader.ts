/** Loads the log file of one segment on other threads. It exists once a read has missed the cache. */
import type { FileHandle } from "../../lib/fs/files.ts";
import type { DiskClient, DiskLoads } from "./disk_loads.ts";
import type { LoadableFile } from "./nonblocking_read.ts";
import type { SegmentIntegrity } from "./segment_integrity.ts";
import { CHUNK_BYTES } from "./unchecked_chunks.ts";

/** The number of chunks that one range has in the queue of its disk. */
const QUEUED_CHUNKS_MAX = 16;

/** Readahead covers this many reads of the same size, so the disk works while a client consumes. */
const READAHEAD_FACTOR = 4;
const READAHEAD_BYTES_MAX = QUEUED_CHUNKS_MAX * CHUNK_BYTES;

/**
 * The clients of a disk share this many pending chunks. One that has used its share keeps the disk
 * busy anyway, and readahead would delay the chunks that it needs.
 */
const READAHEAD_PENDING_MAX = 24;

/** The target of all loads into the page cache. Nothing reads it. */
let discarded: Uint8Array | undefined;

export interface LoadedSegment {
  readonly logPath: string;
  readonly writtenSize: number;
  readonly integrity?: Pick<SegmentIntegrity, "unchecked">;
}

export class SegmentLoader implements LoadableFile {
  version = {};
  /** The chunks that are queued or being read, by position. */
  private readonly chunks = new Map<number, Promise<unknown>>();

  /** @param file Returns the segment's handle, or null once the segment is closed. */
  constructor(
    private readonly segment: LoadedSegment,
    private readonly file: () => FileHandle | null,
    private readonly disks: DiskLoads,
  ) {}

  get path(): string {
    return this.segment.logPath;
  }

  get size(): number {
    return this.segment.writtenSize;
  }

  /** Invalidates all loaded bytes. */
  onTruncated(): void {
    this.version = {};
  }

  async readInBackground(target: Uint8Array, position: number): Promise<number> {
    this.segment.integrity?.unchecked.onLoad(position, position + target.length);
    return await this.file()?.readInBackground(target, position) ?? 0;
  }

  /** Reads written bytes as they are when the promise resolves, like a synchronous read then. */
  async read(target: Uint8Array, position: number): Promise<number> {
    for (;;) {
      const { version } = this;
      const count = await this.disks.run(this.path, () => {
        const length = Math.max(0, this.size - position);
        return this.readInBackground(target.subarray(0, length), position);
      });
      if (version === this.version) return count;
    }
  }

  async preload(position: number, length: number, client: DiskClient): Promise<void> {
    const end = Math.min(position + length, this.size);
    for (let at = position - position % CHUNK_BYTES; at < end;) {
      const queued: Promise<unknown>[] = [];
      for (let i = 0; i < QUEUED_CHUNKS_MAX && at < end; i++, at += CHUNK_BYTES) {
        queued.push(this.loadChunk(at, client));
      }
      await Promise.all(queued);
    }
  }

  /** Starts loading the bytes that follow a read of `length` bytes that ends at `position`. */
  readAhead(position: number, length: number, client: DiskClient): void {
    // The read that needs them reports the error.
    this.loadAhead(position, length, client).catch(() => {});
  }

  private async loadAhead(position: number, length: number, client: DiskClient): Promise<void> {
    const bytes = Math.min(length * READAHEAD_FACTOR, READAHEAD_BYTES_MAX, this.size - position);
    if (this.chunks.size === 0 && this.file()?.isCached(position, bytes)) return;
    const { bulkCounts } = this.disks.ofFile(this.path);
    if ((bulkCounts.get(client) ?? 1) * bulkCounts.size >= READAHEAD_PENDING_MAX) return;
    await this.preload(position, bytes, client);
  }

  private async loadChunk(position: number, client: DiskClient): Promise<void> {
    let loading = this.chunks.get(position);
    if (loading === undefined) {
      const length = Math.min(CHUNK_BYTES, this.size - position);
      if (length <= 0 || (this.file()?.isCached(position, length) ?? true)) return;
      const target = (discarded ??= new Uint8Array(CHUNK_BYTES)).subarray(0, length);
      const read = () => this.readInBackground(target, position);
      loading = this.disks.runBulk(this.path, read, client)
        .finally(() => this.chunks.delete(position));
      this.chunks.set(position, loading);
    }
    await loading;
  }
}
