/** An in-memory file that tracks which of its content would survive a power failure. */
import type { Random } from "../random.ts";

/** The unit in which the simulated disk writes and allocates. */
export const PAGE_BYTES = 4096;

/** The number of files created on all disks, which provides unique inode numbers. */
let filesCreated = 0;

function* pagesOf(position: number, length: number): Generator<number> {
  if (length === 0) return;
  const end = position + length;
  for (let page = Math.floor(position / PAGE_BYTES); page * PAGE_BYTES < end; page++) yield page;
}

export class MemoryFile {
  readonly inode = ++filesCreated;
  private bytes = new Uint8Array(0);
  private length = 0;
  private synced = new Uint8Array(0);
  /** The end of the written data. The rest of the file is a hole. */
  private written = 0;
  /** The minimum length of the file since the synced snapshot was taken. */
  private shortest = 0;
  /** The minimum length since each in-flight sync started. */
  private readonly syncsInFlight = new Set<{ shortest: number }>();
  /** The number of completed syncs. */
  private syncs = 0;
  /** The indexes of the pages that are not in the page cache. */
  private readonly evicted = new Set<number>();
  /** The byte ranges that cannot be read, each with an exclusive end. */
  private badSectors: readonly (readonly [from: number, to: number])[] = [];
  modifiedMs = 0;

  get size(): number {
    return this.length;
  }

  get allocatedBytes(): number {
    return Math.ceil(this.written / PAGE_BYTES) * PAGE_BYTES;
  }

  get content(): Uint8Array {
    return this.bytes.subarray(0, this.length);
  }

  write(source: Uint8Array, position: number): void {
    if (source.length === 0) return;
    this.resize(Math.max(this.length, position + source.length));
    this.bytes.set(source, position);
    this.cache(position, source.length);
    this.written = Math.max(this.written, position + source.length);
  }

  addBadSector(position: number, length: number): void {
    this.badSectors = [...this.badSectors, [position, Math.min(position + length, this.length)]];
  }

  isReadable(position: number, length: number): boolean {
    const end = Math.min(position + length, this.length);
    return this.badSectors.every(([from, to]) => Math.max(from, position) >= Math.min(to, end));
  }

  /** A disk remaps a bad sector when it is overwritten or freed. */
  remap(start: number, end: number): void {
    if (this.badSectors.length === 0) return;
    this.badSectors = this.badSectors
      .flatMap(([from, to]) => [[from, Math.min(to, start)], [Math.max(from, end), to]] as const)
      .filter(([from, to]) => from < to);
  }

  /** Drops the whole file from the page cache. */
  evict(): void {
    for (const page of pagesOf(0, this.length)) this.evicted.add(page);
  }

  cache(position: number, length: number): void {
    if (this.evicted.size === 0) return;
    for (const page of pagesOf(position, length)) this.evicted.delete(page);
  }

  isCached(position: number, length: number): boolean {
    const { evicted } = this;
    return evicted.size === 0 || !pagesOf(position, length).some((page) => evicted.has(page));
  }

  resize(length: number): void {
    if (length > this.bytes.length) {
      const grown = new Uint8Array(Math.max(length, this.bytes.length * 2));
      grown.set(this.content);
      this.bytes = grown;
    }
    if (length < this.length) this.bytes.fill(0, length, this.length);
    this.length = length;
    this.written = Math.min(this.written, length);
    this.shortest = Math.min(this.shortest, length);
    for (const sync of this.syncsInFlight) sync.shortest = Math.min(sync.shortest, length);
  }

  sync(): void {
    this.synced = this.content.slice();
    this.shortest = this.length;
    this.syncs++;
  }

  /**
   * Starts a sync and returns a function that completes it. The sync does not cover later writes,
   * unless another sync completes first.
   */
  startSync(): () => void {
    const { syncs } = this;
    const content = this.content.slice();
    const sync = { shortest: this.length };
    this.syncsInFlight.add(sync);
    return () => {
      this.syncsInFlight.delete(sync);
      if (syncs !== this.syncs) return this.sync();
      this.synced = content;
      this.shortest = sync.shortest;
      this.syncs++;
    };
  }

  copy(): MemoryFile {
    const file = new MemoryFile();
    file.write(this.content, 0);
    file.written = this.written;
    file.synced = this.synced;
    file.badSectors = this.badSectors;
    file.shortest = this.shortest;
    file.modifiedMs = this.modifiedMs;
    return file;
  }

  discardUnsynced(): void {
    this.resize(0);
    this.write(this.synced, 0);
    this.shortest = this.length;
  }

  /**
   * Returns a possible state after a power failure: the synced data plus all, part or none of the
   * later writes, possibly with zeros in place of unwritten pages.
   */
  afterPowerLoss(random: Random): MemoryFile {
    const file = new MemoryFile();
    const outcome = Math.floor(random.fraction() * 4);
    if (outcome === 0) file.write(this.content, 0);
    else {
      // A journaling file system persists a truncation before the writes that follow it.
      const isTruncated = outcome < 3 && this.shortest < this.synced.length;
      const from = isTruncated ? this.shortest : this.synced.length;
      file.write(this.synced.subarray(0, from), 0);
      const unsyncedBytes = this.length - from;
      if (outcome < 3 && unsyncedBytes > 0) {
        let end = from + Math.floor(random.fraction() * unsyncedBytes);
        if (outcome === 2) end = Math.max(from, end - end % PAGE_BYTES);
        file.write(this.content.subarray(from, end), from);
        if (outcome === 2) file.resize(this.length);
      }
    }
    file.sync();
    file.badSectors = this.badSectors;
    return file;
  }
}
