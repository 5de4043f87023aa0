/**
 * File locks that are visible to other processes, including Java. These are POSIX record locks
 * taken with `lockf`, which Linux and macOS implement with `fcntl`. (Java ignores `flock` locks.)
 * The OS releases a lock when the process exits for any reason.
 */
import { statSync } from "node:fs";
import { libc } from "../os/libc.ts";

export interface FileLock {
  /** Releases the lock. Idempotent. */
  release(): void;
}

/** Acquires the lock, or fails immediately if another process holds it. */
const F_TLOCK = 2;

/**
 * The paths and identities of the files that this process has locked. POSIX lets a process lock a
 * file twice, and drops the lock when any descriptor of that file is closed. So a locked file must
 * not be opened again under any name.
 */
const held = new Set<string>();

/**
 * Returns the device and inode, which all names of a file share, or null if the file does not
 * exist.
 */
function identityOf(path: string): string | null {
  const status = statSync(path, { bigint: true, throwIfNoEntry: false });
  return status === undefined ? null : `${status.dev}:${status.ino}`;
}

/**
 * Locks a file, creating or truncating it. Returns null if it is already locked. On Windows, locks
 * held by other processes are not detected.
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
