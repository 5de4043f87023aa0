/**
 * Files for logs while descriptors are short: handles that are open only to be there when they are
 * wanted again are given back for those that are needed now.
 *
 * A process with as many open files and connections as it may have says nothing about the disk: that
 * no directory goes offline for it is where Takhin differs from Kafka on purpose.
 */
import { type FileSystem, isOutOfDescriptors } from "../../lib/fs/files.ts";

/**
 * The same files; where one cannot be opened for lack of descriptors, `giveBack` is called and it is
 * tried again, until that returns false: nothing is left to give.
 */
export function sparingFiles(files: FileSystem, giveBack: () => boolean): FileSystem {
  const spared = <T>(open: () => T): T => {
    for (;;) {
      try {
        return open();
      } catch (error) {
        if (!isOutOfDescriptors(error) || !giveBack()) throw error;
      }
    }
  };
  const sparedInBackground = async <T>(run: () => Promise<T>): Promise<T> => {
    for (;;) {
      try {
        return await run();
      } catch (error) {
        if (!isOutOfDescriptors(error) || !giveBack()) throw error;
      }
    }
  };
  return {
    openRead: (path) => spared(() => files.openRead(path)),
    openExisting: (path) => spared(() => files.openExisting(path)),
    openWrite: (path) => spared(() => files.openWrite(path)),
    exists: (path) => files.exists(path),
    status: (path) => files.status(path),
    absolutePath: (path) => files.absolutePath(path),
    space: (path) => files.space(path),
    readFile: (path) => spared(() => files.readFile(path)),
    writeFileAtomic: (path, content, sync) =>
      spared(() => files.writeFileAtomic(path, content, sync)),
    writeFile: (path, content) => spared(() => files.writeFile(path, content)),
    replaceInBackground: (path, content) =>
      sparedInBackground(() => files.replaceInBackground(path, content)),
    list: (directory) => spared(() => files.list(directory)),
    makeDirectory: (path) => files.makeDirectory(path),
    syncDirectory: (path) => spared(() => files.syncDirectory(path)),
    syncDirectoryInBackground: (path) =>
      sparedInBackground(() => files.syncDirectoryInBackground(path)),
    get canSyncDisk() {
      return files.canSyncDisk;
    },
    syncDisk: (path) => sparedInBackground(() => files.syncDisk(path)),
    link: (from, to) => files.link(from, to),
    rename: (from, to) => files.rename(from, to),
    setModified: (path, modifiedMs) => files.setModified(path, modifiedMs),
    remove: (path) => spared(() => files.remove(path)),
    removeInBackground: (path) => sparedInBackground(() => files.removeInBackground(path)),
  };
}
