/** Hard-links files, or copies them if the file system cannot link. */
import { errorCodeOf, type FileSystem, parentPath } from "../../lib/fs/files.ts";

/** The size of the copy buffer. */
const COPY_BYTES = 1024 * 1024;

/** Error codes for hard links that are unsupported, or not possible between the two paths. */
const LINK_UNSUPPORTED_CODES = new Set([
  "EXDEV",
  "EPERM",
  "EMLINK",
  "ENOSYS",
  "ENOTSUP",
  "EOPNOTSUPP",
]);

/** Creates a hard link. Returns false if the file systems do not allow it. */
export function tryLink(files: FileSystem, from: string, to: string): boolean {
  try {
    files.link(from, to);
    return true;
  } catch (error) {
    if (LINK_UNSUPPORTED_CODES.has(errorCodeOf(error))) return false;
    throw error;
  }
}

/**
 * Copies the bytes in `[start, end)` to the same position in another file, creating it if
 * necessary. Returns the position reached, which is below `end` if the source is shorter.
 */
export function copyBytes(
  files: FileSystem,
  from: string,
  to: string,
  start: number,
  end: number,
): number {
  const source = files.openRead(from);
  try {
    const target = files.openWrite(to);
    try {
      const buffer = new Uint8Array(Math.min(COPY_BYTES, Math.max(0, end - start)));
      let at = start;
      while (at < end) {
        const read = source.readAt(buffer.subarray(0, Math.min(buffer.length, end - at)), at);
        if (read === 0) break;
        target.writeAt(buffer.subarray(0, read), at);
        at += read;
      }
      return at;
    } finally {
      target.close();
    }
  } finally {
    source.close();
  }
}

/** Fsyncs a file. */
export function syncFile(files: FileSystem, path: string): void {
  const file = files.openExisting(path);
  try {
    file.sync();
  } finally {
    file.close();
  }
}

/**
 * Replaces a file that has other hard links with a durable copy of its first `length` bytes, and
 * returns whether it did. It blocks, which is acceptable because a snapshot has committed records,
 * and those are truncated only after an unclean election or corruption.
 */
export function unshareFile(files: FileSystem, path: string, length: number): boolean {
  if ((files.status(path)?.links ?? 1) <= 1) return false;
  const copy = `${path}.unshared.tmp`;
  try {
    copyBytes(files, path, copy, 0, length);
    syncFile(files, copy);
    files.rename(copy, path);
  } finally {
    files.remove(copy);
  }
  files.syncDirectory(parentPath(path));
  return true;
}
