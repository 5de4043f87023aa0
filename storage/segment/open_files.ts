/**
 * An LRU cache of segment file handles. Files are opened on demand, so a node can host many more
 * partitions than its file descriptor limit.
 */
import type { FileHandle, FileSystem } from "../../lib/fs/files.ts";
import { IndexPageCache } from "./index_page_cache.ts";
import { withEmfileRetry } from "./emfile_retry.ts";

/** The cache key of a handle. */
export type FileOwner = object;

interface OpenFile {
  readonly handle: FileHandle;
  /** The number of users that need the handle to stay open. */
  pins: number;
}

export class OpenFiles {
  /** Ordered from least to most recently used. */
  private readonly open = new Map<FileOwner, OpenFile>();
  private latest: FileOwner | null = null;
  /** A file system that closes cached handles and retries if it runs out of file descriptors. */
  readonly retryingFiles: FileSystem;
  /** Recently read index pages. Index files are not held open. */
  readonly indexPages = new IndexPageCache();

  constructor(files: FileSystem, private readonly filesMax: number) {
    this.retryingFiles = withEmfileRetry(files, () => this.closeOne());
  }

  /** The number of open files. */
  get count(): number {
    return this.open.size;
  }

  has(owner: FileOwner): boolean {
    return this.open.has(owner);
  }

  /** Returns the owner's handle, valid until another file is opened. The file must exist. */
  use(owner: FileOwner, path: string): FileHandle {
    const cached = this.open.get(owner);
    if (cached === undefined) return this.openFile(owner, path).handle;
    // The order matters only near the limit.
    if (this.latest !== owner && this.open.size * 2 >= this.filesMax) {
      this.open.delete(owner);
      this.open.set(owner, cached);
      this.latest = owner;
    }
    return cached.handle;
  }

  private openFile(owner: FileOwner, path: string): OpenFile {
    this.evict();
    const opened = { handle: this.retryingFiles.openExisting(path), pins: 0 };
    this.open.set(owner, opened);
    this.latest = owner;
    return opened;
  }

  /** Pinned files stay open, even if that exceeds the limit. */
  private evict(): void {
    while (this.open.size >= this.filesMax && this.closeOne()) { /* Keep evicting. */ }
  }

  /** Closes the least recently used unpinned file. Returns false if all files are pinned. */
  private closeOne(): boolean {
    for (const [owner, { pins }] of this.open) {
      if (pins > 0) continue;
      this.close(owner);
      return true;
    }
    return false;
  }

  /** Returns the owner's handle and holds it open until `unpin`. */
  pin(owner: FileOwner, path: string): FileHandle {
    const handle = this.use(owner, path);
    this.open.get(owner)!.pins++;
    return handle;
  }

  unpin(owner: FileOwner): void {
    const cached = this.open.get(owner);
    if (cached !== undefined) cached.pins--;
  }

  /** Switches to the file that has replaced the owner's. Its pins remain. */
  reopen(owner: FileOwner, path: string): void {
    const pins = this.open.get(owner)?.pins ?? 0;
    this.close(owner);
    this.openFile(owner, path).pins = pins;
  }

  /** Closes the owner's file, if it is open. */
  close(owner: FileOwner): void {
    const cached = this.open.get(owner);
    if (cached === undefined) return;
    this.open.delete(owner);
    if (this.latest === owner) this.latest = null;
    cached.handle.close();
  }
}
