/**
 * Locks on files that other processes see, Java's included: POSIX record locks, by `lockf`, which
 * Linux and macOS build on `fcntl`. (`flock` would not do: Java does not look at it.) A lock goes
 * with the process, however that ends.
 */
import { statSync } from "node:fs";
import { libc } from "../os/libc.ts";

/** A lock that is held. */
export interface FileLock {
  /** Gives the lock up; a second call does nothing. */
  release(): void;
}

/** Take the lock, or fail at once where another process has it. */
const F_TLOCK = 2;

/**
 * Files that this process has locked, by path and by what the system knows them by. The system would
 * let a process lock a file twice, and drops its lock as soon as any handle of that file is closed: so
 * a file that is held here must not even be opened again, whatever it is called this time.
 */
const held = new Set<string>();

/** What is the same for all names of a file: its device and its inode; null where there is none. */
function identityOf(path: string): string | null {
  const status = statSync(path, { bigint: true, throwIfNoEntry: false });
  return status === undefined ? null : `${status.dev}:${status.ino}`;
}

/**
 * Locks a file, which is created where it does not exist and left empty. Returns null where it is
 * locked already. On platforms without such locks (Windows) other processes are not seen.
 */
export function lockFile(path: string): FileLock | null {
  if (held.has(path) || held.has(identityOf(path) ?? "")) return null;
  const lock = lockForProcess(path);
  if (lock === null) return null;
  const names = [path, identityOf(path) ?? path];
  for (const name of names) held.add(name);
  let isHeld = true;
  return {
    release() {
      if (!isHeld) return;
      isHeld = false;
      for (const name of names) held.delete(name);
      lock.release();
    },
  };
}

function lockForProcess(path: string): FileLock | null {
  const library = libc();
  if (library === null) return { release() {} };
  const fd = library.creat(new TextEncoder().encode(`${path}\0`), 0o644);
  if (fd < 0) throw new Error(`Cannot open ${path} for locking`);
  if (library.lockf(fd, F_TLOCK, 0n) !== 0) {
    library.close(fd);
    return null;
  }
  return { release: () => void library.close(fd) };
}
