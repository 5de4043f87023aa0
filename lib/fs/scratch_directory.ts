/**
 * Temporary directories whose files `systemFiles` never fsyncs, because nothing reads them after a
 * power failure. A directory can get that status only by being created here, and only on the thread
 * that created it.
 */
import { resolve, sep } from "node:path";

/** Absolute paths with a trailing separator. */
const prefixes = new Set<string>();

const prefixOf = (path: string): string => resolve(path) + sep;

/** Creates an empty directory that only this user can access, and returns its path. */
export function createScratchDirectory(): string {
  const path = Deno.makeTempDirSync({ prefix: "takhin_" });
  prefixes.add(prefixOf(path));
  return path;
}

/** Call this before deleting the directory, since its name can then be reused. */
export function releaseScratchDirectory(path: string): void {
  prefixes.delete(prefixOf(path));
}

/** Whether a path is a scratch directory or is inside one. */
export function isScratchPath(path: string): boolean {
  if (prefixes.size === 0) return false;
  const absolute = prefixOf(path);
  return prefixes.values().some((prefix) => absolute.startsWith(prefix));
}
