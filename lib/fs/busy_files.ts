/**
 * Renames and removals on file systems that restrict them while a file is open: Windows, SMB and NFS.
 *
 * The runtime opens files with `FILE_SHARE_DELETE`, so an open file can be renamed, but the directory
 * that contains it cannot (KAFKA-1194). Closing the files first would require waiting for reads,
 * fsyncs and workers, so the files are moved one by one instead. The fallbacks start from an error,
 * not from the platform, because a Linux container can mount a Windows directory.
 */
import { basename, dirname } from "node:path";
import { type Clock, sleep } from "../async/clock.ts";
import type { FileSystem } from "./files.ts";

/**
 * `PENDING_RENAMES/FROM/TO` exists while the files of FROM are moved to TO. It consists of names
 * only, which the file system journals in order with the moves, so it needs no fsync.
 */
const PENDING_RENAMES = "takhin-pending-renames";

/** Virus scanners and indexers open new files briefly. These delays block the event loop. */
const BLOCKING_BACKOFFS_MS = [1, 4, 15, 40, 100, 200];

/** A removed file keeps an entry in its directory until its last handle is closed. */
const REMOVAL_BACKOFFS_MS = [10, 100, 1_000, 5_000, 15_000, 40_000];

/** Windows reports an open file as a sharing violation or as denied access. */
const BUSY_CODES = ["EBUSY", "EPERM", "ENOTEMPTY"];
const DIRECTORY_BUSY_CODES = ["EBUSY", "EPERM", "EACCES"];

function hasCode(error: unknown, codes: readonly string[]): boolean {
  return codes.includes((error as { code?: string }).code ?? "");
}

/** Runs a file operation, and retries it briefly while another program has the file open. */
export function retryWhileBusy(run: () => void): void {
  for (const backoffMs of BLOCKING_BACKOFFS_MS) {
    try {
      return run();
    } catch (error) {
      const isBusy = hasCode(error, Deno.build.os === "windows" ? DIRECTORY_BUSY_CODES : ["EBUSY"]);
      if (!isBusy) throw error;
      Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, backoffMs);
    }
  }
  run();
}

/** Runs a background removal, and retries it until the removed files have been closed. */
export async function removeWhenClosed(clock: Clock, remove: () => Promise<void>): Promise<void> {
  for (const backoffMs of REMOVAL_BACKOFFS_MS) {
    try {
      return await remove();
    } catch (error) {
      if (!hasCode(error, BUSY_CODES)) throw error;
      await sleep(clock, backoffMs);
    }
  }
  await remove();
}

/** Implements `files.rename` with the system's `rename`. After a crash, call `finishRenames`. */
export function renameWithOpenFiles(
  files: FileSystem,
  rename: (from: string, to: string) => void,
  from: string,
  to: string,
): void {
  try {
    rename(from, to);
  } catch (error) {
    if (!hasCode(error, DIRECTORY_BUSY_CODES)) throw error;
    if (!files.status(from)?.isDirectory) return retryWhileBusy(() => rename(from, to));
    const parent = dirname(from);
    if (dirname(to) !== parent || files.exists(to)) throw error;
    renameFileByFile(files, from, to);
  }
}

function renameFileByFile(files: FileSystem, from: string, to: string): void {
  const parent = dirname(from);
  const pending = `${parent}/${PENDING_RENAMES}`;
  finishRenames(files, parent);
  files.createDirectory(`${pending}/${basename(from)}/${basename(to)}`);
  try {
    finishRenames(files, parent);
  } catch (error) {
    // If nothing can be moved, as from a mount point, the rename must not fail every later start.
    if (files.exists(from) && (!files.exists(to) || files.list(to).length === 0)) {
      files.remove(to);
      files.remove(pending);
    }
    throw error;
  }
}

/** Completes the interrupted renames of a directory's subdirectories. The caller must hold its lock. */
export function finishRenames(files: FileSystem, parent: string): void {
  const pending = `${parent}/${PENDING_RENAMES}`;
  if (!files.exists(pending)) return;
  // File managers add files such as desktop.ini.
  const directoriesIn = (path: string) => files.list(path).filter(({ isDirectory }) => isDirectory);
  for (const { name: from } of directoriesIn(pending)) {
    for (const { name: to } of directoriesIn(`${pending}/${from}`)) {
      if (files.exists(`${parent}/${from}`)) {
        moveFiles(files, `${parent}/${from}`, `${parent}/${to}`);
      }
    }
  }
  files.remove(pending);
}

function moveFiles(files: FileSystem, from: string, to: string): void {
  files.createDirectory(to);
  for (const { name, isDirectory } of files.list(from)) {
    try {
      if (isDirectory) moveFiles(files, `${from}/${name}`, `${to}/${name}`);
      else files.rename(`${from}/${name}`, `${to}/${name}`);
    } catch (error) {
      // A background removal may have deleted the file since it was listed.
      if (files.exists(`${from}/${name}`)) throw error;
    }
  }
  files.remove(from);
}
