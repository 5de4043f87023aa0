/**
 * Rebuildable files that are held in memory because their disk has no space for them. A held file is
 * absent from the disk, so a restart finds it missing, but never stale or torn.
 */
import { type FileHandle, type FileSystem, parentPath } from "../../lib/fs/files.ts";
import { nameOf } from "./file_priority.ts";

const HELD_BYTES_MAX = 64 * 1024 * 1024;

export class HeldFiles {
  /** A change replaces the array, so that `restore` can detect it. */
  private readonly contents = new Map<string, Uint8Array>();
  private bytes = 0;

  constructor(private readonly files: FileSystem) {}

  get count(): number {
    return this.contents.size;
  }

  get(path: string): Uint8Array | undefined {
    return this.contents.size === 0 ? undefined : this.contents.get(path);
  }

  namesIn(directory: string): string[] {
    return [...this.contents.keys()].filter((path) => parentPath(path) === directory).map(nameOf);
  }

  /** Moves a file to memory, by default with its current content. Returns false at the limit. */
  hold(path: string, content?: Uint8Array): boolean {
    const { files } = this;
    if (this.bytes >= HELD_BYTES_MAX || !files.exists(parentPath(path))) return false;
    const held = content?.slice() ?? this.get(path) ??
      (files.exists(path) ? files.readFile(path) : new Uint8Array(0));
    files.remove(path);
    this.set(path, held);
    return true;
  }

  private set(path: string, content: Uint8Array): void {
    this.drop(path);
    this.contents.set(path, content);
    this.bytes += content.length;
  }

  drop(path: string): void {
    this.bytes -= this.get(path)?.length ?? 0;
    this.contents.delete(path);
  }

  /** Follows the renaming of a file or directory, or its removal if `to` is null. */
  move(from: string, to: string | null): void {
    if (this.contents.size === 0) return;
    if (to !== null) this.drop(to);
    for (const [path, content] of [...this.contents]) {
      if (path !== from && !path.startsWith(`${from}/`)) continue;
      this.drop(path);
      if (to !== null) this.set(to + path.slice(from.length), content);
    }
  }

  /** The handle may be written only in the event loop iteration in which it was opened. */
  open(path: string): FileHandle {
    let content = this.contents.get(path)!;
    const resize = (length: number): void => {
      const resized = new Uint8Array(length);
      resized.set(content.subarray(0, length));
      this.set(path, content = resized);
    };
    const readAt = (target: Uint8Array, position: number): number => {
      const source = content.subarray(position, position + target.length);
      target.set(source);
      return source.length;
    };
    return {
      descriptor: null,
      readAt,
      isCached: () => true,
      readInBackground: (target, position) => Promise.resolve(readAt(target, position)),
      writeAt(bytes, position) {
        resize(Math.max(content.length, position + bytes.length));
        content.set(bytes, position);
      },
      truncate: resize,
      size: () => content.length,
      syncData: () => Promise.resolve(),
      writeBack: () => Promise.resolve(true),
      sync() {},
      close() {},
    };
  }

  /** Writes the files back. Each is fsynced first, because its owner regards it as durable. */
  async restore(mayWrite: () => boolean): Promise<void> {
    const { files } = this;
    for (const [path, content] of [...this.contents]) {
      const isCurrent = (): boolean => mayWrite() && this.get(path) === content;
      if (!isCurrent()) continue;
      const temporary = `${path}.held.tmp`;
      const file = files.openWrite(temporary);
      try {
        file.writeAt(content, 0);
        file.truncate(content.length);
        await file.syncData();
      } finally {
        file.close();
      }
      if (isCurrent()) {
        files.rename(temporary, path);
        this.drop(path);
      } else if (mayWrite()) files.remove(temporary);
    }
  }
}
