/**
 * The entries of an index file, all of one size and in ascending order: read in pages, as they are
 * asked for, and written in pages too. So an index takes next to no memory, whatever its file holds.
 *
 * After a crash the indexes of what was written last are built anew from the log, which recovery
 * reads anyway: nothing here needs to be on the device at a certain time.
 */
import type { FileSystem } from "../../lib/fs/files.ts";
import type { IndexPages } from "./index_pages.ts";

/** How many entries are read, and written, at once. */
export const PAGE_ENTRIES = 512;

/** An index begins with room for so many new entries. */
const FIRST_ENTRIES = 32;

const NO_ENTRIES = new DataView(new ArrayBuffer(0));

/** An index file is not what it must be, and has to be rebuilt. */
export class CorruptIndexError extends Error {
  override name = "CorruptIndexError";
}

/** What the entries of one kind of index are like. */
export interface EntryKind {
  readonly bytes: number;
  /** Says in words what is wrong with entries that were read, from an entry's place in bytes on. */
  readonly fault: (entries: DataView) => string | null;
}

export class IndexEntries {
  /** How many entries the file has that count; -1 until somebody asks. */
  private fileCount = -1;
  /** What was added since the file was written. */
  protected added = NO_ENTRIES;
  private addedCount = 0;
  private key: number;

  constructor(
    protected readonly files: FileSystem,
    public path: string,
    private readonly pages: IndexPages,
    private readonly kind: EntryKind,
  ) {
    this.key = pages.newKey();
  }

  /** Checks the file without reading it. Throws `CorruptIndexError`. */
  checkFile(): void {
    const { path, kind } = this;
    const status = this.files.status(path);
    if (status === null) throw new CorruptIndexError(`${path} does not exist`);
    if (status.size % kind.bytes === 0) return;
    throw new CorruptIndexError(
      `${path} has ${status.size} bytes, not a multiple of ${kind.bytes}`,
    );
  }

  private get onFile(): number {
    if (this.fileCount < 0) {
      this.fileCount = Math.floor((this.files.status(this.path)?.size ?? 0) / this.kind.bytes);
    }
    return this.fileCount;
  }

  get count(): number {
    return this.onFile + this.addedCount;
  }

  /** Calls `read` with where the entry stands. Throws `CorruptIndexError`. */
  protected read<T>(index: number, read: (entries: DataView, at: number) => T): T {
    const { onFile, kind } = this;
    if (index >= onFile) return read(this.added, (index - onFile) * kind.bytes);
    const page = Math.floor(index / PAGE_ENTRIES);
    return read(this.page(page), (index - page * PAGE_ENTRIES) * kind.bytes);
  }

  /**
   * How many entries come before the first one that the condition does not hold for; behind that it must
   * hold for none. Throws `CorruptIndexError`.
   */
  protected countWhile(holds: (entries: DataView, at: number) => boolean): number {
    const { onFile, addedCount, kind } = this;
    if (addedCount > 0 && holds(this.added, 0)) {
      return onFile + searchIn(this.added, addedCount, kind.bytes, holds);
    }
    let low = 0;
    let high = Math.ceil(onFile / PAGE_ENTRIES);
    while (low < high) {
      const middle = (low + high) >>> 1;
      if (holds(this.page(middle), 0)) low = middle + 1;
      else high = middle;
    }
    if (low === 0) return 0;
    const page = this.page(low - 1);
    return (low - 1) * PAGE_ENTRIES +
      searchIn(page, page.byteLength / kind.bytes, kind.bytes, holds);
  }

  private page(page: number): DataView {
    return this.pages.get(this.key, page) ?? this.readPage(page);
  }

  private readPage(page: number): DataView {
    const { path, kind, onFile } = this;
    const first = page * PAGE_ENTRIES;
    const bytes = new Uint8Array(Math.min(PAGE_ENTRIES, onFile - first) * kind.bytes);
    const file = this.files.openRead(path);
    try {
      if (file.readAt(bytes, first * kind.bytes) < bytes.length) {
        throw new CorruptIndexError(`${path} was cut`);
      }
    } finally {
      file.close();
    }
    const entries = new DataView(bytes.buffer);
    const fault = kind.fault(entries);
    if (fault !== null) throw new CorruptIndexError(`${path} says that ${fault}`);
    this.pages.add(this.key, page, entries);
    return entries;
  }

  /** Adds an entry, which is to be written to `added`. Returns where it begins there. */
  protected addEntry(): number {
    const { bytes } = this.kind;
    if (this.addedCount === PAGE_ENTRIES) this.persist();
    const at = this.addedCount * bytes;
    if (at === this.added.byteLength) {
      const grown = new Uint8Array(Math.max(FIRST_ENTRIES * bytes, at * 2));
      grown.set(new Uint8Array(this.added.buffer));
      this.added = new DataView(grown.buffer);
    }
    this.addedCount++;
    return at;
  }

  /** Forgets all entries but the first `count`; the file has them until it is written. */
  protected truncate(count: number): void {
    const { onFile } = this;
    if (count >= onFile) {
      this.addedCount = Math.min(this.addedCount, count - onFile);
      return;
    }
    this.fileCount = count;
    this.addedCount = 0;
    this.key = this.pages.newKey();
  }

  /** Goes by what the file holds from now on. */
  protected forget(): void {
    this.reset();
    this.fileCount = -1;
  }

  /** Starts empty, whatever the file holds. */
  reset(): void {
    this.fileCount = 0;
    this.addedCount = 0;
    this.key = this.pages.newKey();
  }

  /** Brings the file to what it has to hold. Throws `CorruptIndexError` where it was cut or removed. */
  persist(): void {
    const { files, path, onFile, addedCount, kind } = this;
    const size = files.status(path)?.size ?? -1;
    const kept = onFile * kind.bytes;
    if (size < kept && onFile > 0) throw new CorruptIndexError(`${path} was cut or removed`);
    if (addedCount === 0 && size === kept) return;
    const file = files.openWrite(path);
    try {
      file.writeAt(new Uint8Array(this.added.buffer, 0, addedCount * kind.bytes), kept);
      if (size > kept) file.truncate(kept + addedCount * kind.bytes);
    } finally {
      file.close();
    }
    this.pages.remove(this.key, Math.floor(onFile / PAGE_ENTRIES));
    this.fileCount = onFile + addedCount;
    this.addedCount = 0;
    this.added = NO_ENTRIES;
  }
}

function searchIn(
  entries: DataView,
  count: number,
  entryBytes: number,
  holds: (entries: DataView, at: number) => boolean,
): number {
  let low = 0;
  let high = count;
  while (low < high) {
    const middle = (low + high) >>> 1;
    if (holds(entries, middle * entryBytes)) low = middle + 1;
    else high = middle;
  }
  return low;
}
