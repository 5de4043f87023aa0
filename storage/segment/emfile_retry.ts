/**
 * Handles file descriptor exhaustion by closing cached handles and retrying.
 *
 * Reaching the descriptor limit is not a disk failure. So, unlike Kafka, Takhin deliberately does
 * not take a log directory offline for it.
 */
import { type FileSystem, isOutOfDescriptors } from "../../lib/fs/files.ts";

/**
 * Wraps `files` so that an operation that runs out of file descriptors calls `releaseHandle` and
 * retries. The error is thrown once `releaseHandle` returns false.
 */
export function withEmfileRetry(files: FileSystem, releaseHandle: () => boolean): FileSystem {
  const retry = <T>(open: () => T): T => {
    for (;;) {
      try {
        return open();
      } catch (error) {
        if (!isOutOfDescriptors(error) || !releaseHandle()) throw error;
      }
    }
  };
  const retryAsync = async <T>(run: () => Promise<T>): Promise<T> => {
    for (;;) {
      try {
        return await run();
      } catch (error) {
        if (!isOutOfDescriptors(error) || !releaseHandle()) throw error;
      }
    }
  };
  return {
    openRead: (path) => retry(() => files.openRead(path)),
    openExisting: (path) => retry(() => files.openExisting(path)),
    openWrite: (path) => retry(() => files.openWrite(path)),
    exists: (path) => files.exists(path),
    status: (path) => files.status(path),
    absolutePath: (path) => files.absolutePath(path),
    space: (path) => files.space(path),
    dirtyLimitBytes: () => files.dirtyLimitBytes(),
    readFile: (path) => retry(() => files.readFile(path)),
    writeFileAtomic: (path, content, sync) =>
      retry(() => files.writeFileAtomic(path, content, sync)),
    writeFile: (path, content) => retry(() => files.writeFile(path, content)),
    replaceInBackground: (path, content) =>
      retryAsync(() => files.replaceInBackground(path, content)),
    list: (directory) => retry(() => files.list(directory)),
    createDirectory: (path) => files.createDirectory(path),
    syncDirectory: (path) => retry(() => files.syncDirectory(path)),
    syncDirectoryInBackground: (path) => retryAsync(() => files.syncDirectoryInBackground(path)),
    get canSyncDisk() {
      return files.canSyncDisk;
    },
    syncDisk: (path) => retryAsync(() => files.syncDisk(path)),
    openDisk: (directory) => retry(() => files.openDisk(directory)),
    link: (from, to) => files.link(from, to),
    rename: (from, to) => files.rename(from, to),
    setModified: (path, modifiedMs) => files.setModified(path, modifiedMs),
    remove: (path) => retry(() => files.remove(path)),
    removeInBackground: (path) => retryAsync(() => files.removeInBackground(path)),
  };
}
