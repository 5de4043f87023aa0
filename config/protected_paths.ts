/** Adds the files that only a node's launcher knows, such as its config file, to those that connectors cannot use. */
import { dirname, resolve } from "node:path";
import { listOf } from "./parse.ts";

export const PROTECTED_PATHS_KEY = "takhin.connect.protected.paths";

/** A list entry cannot contain a comma, so such a path is replaced by a directory above it. */
function listablePath(path: string): string {
  return path.includes(",") ? listablePath(dirname(path)) : path;
}

/** Returns `PROTECTED_PATHS_KEY` with more paths, or null if connectors cannot reach any file. */
export function withProtectedPaths(
  valueOf: (key: string) => string | undefined,
  paths: Iterable<string>,
): string | null {
  const hasDirectories = ["takhin.connect.file.dirs", "takhin.connect.secret.dirs"]
    .some((key) => valueOf(key)?.trim());
  if (!hasDirectories) return null;
  const added = Array.from(paths, (path) => listablePath(resolve(path)));
  return [...new Set([...listOf(valueOf(PROTECTED_PATHS_KEY) ?? ""), ...added])].join(",");
}
