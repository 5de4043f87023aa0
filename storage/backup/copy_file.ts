/** Giving a file a second name, or copying it where its file system cannot. */
import { errorCodeOf, type FileSystem } from "../../lib/fs/files.ts";

/** How much is copied at once, in bytes. */
const COPY_BYTES = 1024 * 1024;

/** What a file system says that has no links, or none to there. */
const LINK_REFUSED = new Set(["EXDEV", "EPERM", "EMLINK", "ENOSYS", "ENOTSUP", "EOPNOTSUPP"]);

/** Gives a file a second name. Returns false where the file systems do not allow it. */
export function tryLink(files: FileSystem, from: string, to: string): boolean {
  try {
    files.link(from, to);
    return true;
  } catch (error) {
    if (LINK_REFUSED.has(errorCodeOf(error))) return false;
    throw error;
  }
}

/**
 * Copies the bytes of a file from `start` up to `end`, to the same place of another, which is made
 * where it is not there. Returns up to where the other has them now: the file may be shorter.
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

/** Forces a file to the device. */
export function syncFile(files: FileSystem, path: string): void {
  const file = files.openExisting(path);
  try {
    file.sync();
  } finally {
    file.close();
  }
}
