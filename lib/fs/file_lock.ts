/**
 * File locks that are visible to other processes, including Java. These are POSIX record locks
 * taken with `lockf`, which Linux and macOS implement with `fcntl`. (Java ignores `flock` locks.)
 * The OS releases a lock when the process exits for any reason.
 */
import { statSync } from "node:fs";
import { constants } from "node:os";
import { libc } from "../os/libc.ts";
import { PRIVATE_FILE_MODE } from "./file_permissions.ts";

export interface FileLock {
  /** Releases the lock. Idempotent. */
  release(): void;
}

/** The file system cannot lock a file, so it is unknown whether another process uses it. */
export class LockUnavailableError extends Error {
  override name = "LockUnavailableError";
  constructor(path: string, reason: string) {
    super(
      `failed to lock ${path} (${reason}); use a file system that supports locks, such as a ` +
        "local disk, NFSv4, or NFSv3 with rpc.statd running",
    );
  }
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
 * Locks a file, creating or truncating it. Returns null if it is already locked. Throws
 * `LockUnavailableError` if the file system cannot lock it.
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
  if (library === null) return lockWithRuntime(path);
  const fd = library.creat(new TextEncoder().encode(`${path}\0`), PRIVATE_FILE_MODE);
  if (fd < 0) throw new Error(`Cannot open ${path} for locking`);
  // Binding a function could change errno, so its address is resolved first.
  const errno = new Deno.UnsafePointerView(library.errnoLocation()!);
  if (library.lockf(fd, F_TLOCK, 0n) === 0) return { release: () => void library.close(fd) };
  const failure = lockFailure(path, errno.getInt32());
  library.close(fd);
  if (failure !== null) throw failure;
  return null;
}

/** Returns the error for a failed `lockf`, or null if another process holds the lock. */
export function lockFailure(path: string, errno: number): LockUnavailableError | null {
  if (errno === constants.errno.EAGAIN || errno === constants.errno.EACCES) return null;
  const name = Object.entries(constants.errno).find(([, number]) => number === errno)?.[0];
  return new LockUnavailableError(path, name ?? `errno ${errno}`);
}

/** On Windows, the runtime calls `LockFileEx`, as Java does. */
export function lockWithRuntime(path: string): FileLock | null {
  const file = Deno.openSync(path, {
    read: true,
    write: true,
    create: true,
    mode: PRIVATE_FILE_MODE,
  });
  let isLocked = false;
  try {
    isLocked = file.tryLockSync(true);
  } catch (error) {
    throw new LockUnavailableError(path, (error as Error).message);
  } finally {
    if (!isLocked) file.close();
  }
  return isLocked ? { release: () => file.close() } : null;
}
