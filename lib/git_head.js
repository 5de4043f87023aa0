/**
 * Reads the commit that a Git work tree has checked out, without running Git (gitrepository-layout(5)).
 * This module is JavaScript because Node reads it when npm builds the package.
 */
import { readFileSync, statSync } from "node:fs";
import { join, resolve } from "node:path";

/** A full SHA-1 or SHA-256 object name. */
export const COMMIT_HASH = /^(?:[0-9a-f]{40}|[0-9a-f]{64})$/;

/**
 * @param {string} path
 * @returns {string | null} Null if the file does not exist.
 */
function readIfPresent(path) {
  const exists = statSync(path, { throwIfNoEntry: false }) !== undefined;
  return exists ? readFileSync(path, "utf8").trim() : null;
}

/**
 * @param {string} root
 * @returns {string | undefined}
 */
function resolveHead(root) {
  let directory = join(root, ".git");
  // In a linked worktree or a submodule, `.git` is a file that names the directory.
  if (statSync(directory).isFile()) {
    directory = resolve(root, readFileSync(directory, "utf8").trim().replace(/^gitdir: /, ""));
  }
  const head = readFileSync(join(directory, "HEAD"), "utf8").trim();
  if (!head.startsWith("ref: ")) return head;
  const branch = head.slice("ref: ".length);
  const common = resolve(directory, readIfPresent(join(directory, "commondir")) ?? ".");
  // A loose ref overrides a packed one, which may be stale.
  return readIfPresent(join(common, branch)) ??
    readIfPresent(join(common, "packed-refs"))?.split("\n")
      .find((line) => line.endsWith(` ${branch}`))?.split(" ")[0];
}

/**
 * Never searches the parent directories, whose repository would be another project's.
 *
 * @param {string} root The top directory of the work tree.
 * @returns {string | null} Null if there is no readable repository, or if it stores refs in a reftable.
 */
export function readGitHead(root) {
  try {
    const hash = resolveHead(root) ?? "";
    return COMMIT_HASH.test(hash) ? hash : null;
  } catch (error) {
    // A missing or unreadable repository must not prevent a start or a build.
    if (error instanceof Error && "code" in error) return null;
    throw error;
  }
}
