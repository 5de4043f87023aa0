/** The file operations of an operator. */
import { basename } from "node:path";
import { joinPath, systemFiles } from "../../../lib/fs/files.ts";
import { mustRun } from "../../support/processes/run.ts";
import { filesBelow } from "../paths.ts";
import { requireTrue } from "../report.ts";

/** Returns the sorted paths of the matching entries of a directory. */
export function matching(directory: string, pattern: RegExp): string[] {
  return systemFiles.list(directory).map(({ name }) => name).filter((name) => pattern.test(name))
    .sort().map((name) => joinPath(directory, name));
}

/** Returns the base offsets of a partition's segments, as they appear in file names. */
export function segmentsOf(directory: string): string[] {
  return matching(directory, /^\d+\.log$/).map((path) => basename(path, ".log"));
}

/** Returns the files of a slice of the segments. */
export function segmentFiles(directory: string, from: number, to?: number, suffix = ""): string[] {
  const bases = segmentsOf(directory).slice(from, to);
  return bases.flatMap((base) => matching(directory, new RegExp(`^${base}\\.${suffix}`)));
}

export async function remove(paths: readonly string[]): Promise<void> {
  requireTrue(paths.length > 0, "the action matches no file");
  for (const path of paths) await Deno.remove(path, { recursive: true });
}

/** Replaces files of the same name in `directory`. */
export async function move(paths: readonly string[], directory: string): Promise<void> {
  requireTrue(paths.length > 0, "the action matches no file");
  await Deno.mkdir(directory, { recursive: true });
  for (const path of paths) await Deno.rename(path, joinPath(directory, basename(path)));
}

/** Files of `to` that `from` lacks remain. */
export async function copyOver(option: "-a" | "-r", from: string, to: string): Promise<void> {
  await mustRun(["cp", option, `${from}/.`, `${to}/`]);
}

export async function setModificationTimes(directory: string, time: Date): Promise<void> {
  for (const path of await filesBelow(directory)) await Deno.utime(path, time, time);
}
