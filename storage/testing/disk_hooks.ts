/** Fails, records or delays the operations of an in-memory disk. */
import {
  type DiskOperation,
  FileSystemError,
  type MemoryFiles,
} from "../../lib/testing/memory_files.ts";
import { settle } from "./settle.ts";

/** Makes one kind of operation fail with an OS error code, on the paths that end with `suffix`. */
export function failWith(
  files: MemoryFiles,
  code: string,
  operation: DiskOperation,
  suffix = "",
): void {
  files.failure = (each, path) =>
    each === operation && path.endsWith(suffix) ? new FileSystemError(code, path) : null;
}

/** Returns a list that receives the file name of each later operation, without leading zeros. */
export function traceOf(files: MemoryFiles, ...operations: DiskOperation[]): string[] {
  const names: string[] = [];
  files.failure = (operation, path) => {
    if (operations.includes(operation)) names.push(path.replace(/^.*\/(0+(?=\d))?/, ""));
    return null;
  };
  return names;
}

/** Stalls background I/O until the returned function is called. */
export function stallDisk(files: MemoryFiles): () => void {
  const { promise, resolve } = Promise.withResolvers<void>();
  files.diskDelay = promise;
  return () => {
    files.diskDelay = null;
    resolve();
  };
}

/** Whether `work` still waits after in-memory work has completed. */
export function isPending(work: Promise<unknown>): Promise<boolean> {
  return Promise.race([work.then(() => false), settle().then(() => true)]);
}
