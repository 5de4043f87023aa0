/** A file of a disk in memory: what it holds, and what of it would be there after a power loss. */
import type { Random } from "../random.ts";

/** A device writes whole pages, and gives room in them, in bytes. */
const PAGE_BYTES = 4096;

/** How many files there have been, on any disk. */
let filesMade = 0;

export class MemoryFile {
  readonly inode = ++filesMade;
  private bytes = new Uint8Array(0);
  private length = 0;
  private synced = new Uint8Array(0);
  /** Behind it there is a hole: nothing was ever written there. */
  private written = 0;
  /** The shortest that the file was since what is synced was written. */
  private shortest = 0;
  /** The same for each sync that is under way. */
  private readonly underWay = new Set<{ shortest: number }>();
  /** How many syncs have ended. */
  private syncs = 0;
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
    this.written = Math.max(this.written, position + source.length);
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
    for (const sync of this.underWay) sync.shortest = Math.min(sync.shortest, length);
  }

  sync(): void {
    this.synced = this.content.slice();
    this.shortest = this.length;
    this.syncs++;
  }

  /**
   * Begins a sync that ends when what is returned is called. What was written meanwhile is left out,
   * unless another sync has ended in between.
   */
  beginSync(): () => void {
    const { syncs } = this;
    const content = this.content.slice();
    const sync = { shortest: this.length };
    this.underWay.add(sync);
    return () => {
      this.underWay.delete(sync);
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
    file.shortest = this.shortest;
    file.modifiedMs = this.modifiedMs;
    return file;
  }

  forgetUnsynced(): void {
    this.resize(0);
    this.write(this.synced, 0);
    this.shortest = this.length;
  }

  /**
   * What a power loss may leave: what was synced, all, or part of what was written since, with or
   * without zeros where pages were not written.
   */
  afterPowerLoss(random: Random): MemoryFile {
    const file = new MemoryFile();
    const outcome = Math.floor(random.fraction() * 4);
    if (outcome === 0) file.write(this.content, 0);
    else {
      // A journal has a file cut before it has what was written there since.
      const isCut = outcome < 3 && this.shortest < this.synced.length;
      const from = isCut ? this.shortest : this.synced.length;
      file.write(this.synced.subarray(0, from), 0);
      const more = this.length - from;
      if (outcome < 3 && more > 0) {
        let end = from + Math.floor(random.fraction() * more);
        if (outcome === 2) end = Math.max(from, end - end % PAGE_BYTES);
        file.write(this.content.subarray(from, end), from);
        if (outcome === 2) file.resize(this.length);
      }
    }
    file.sync();
    return file;
  }
}
