/** Determines the commit that a build records. */
import { spawnSync } from "node:child_process";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import process from "node:process";
import { COMMIT_HASH, readGitHead } from "../lib/git_head.js";
import { COMMIT_MODULE } from "./contents.js";

/**
 * Whether the text is a full commit hash, optionally followed by `-dirty`.
 * @param {string} text
 */
export const isCommit = (text) => COMMIT_HASH.test(text.replace(/-dirty$/, ""));

/**
 * @param {string} root
 * @param {string[]} args
 * @returns {string | null} Null if Git is not installed, or `root` is not the top of a work tree.
 */
function git(root, ...args) {
  // Variables such as GIT_INDEX_FILE describe the user's repository if npm runs in one of its hooks.
  const env = Object.fromEntries(
    Object.entries(process.env).filter(([name]) => !name.startsWith("GIT_")),
  );
  // With an explicit directory, Git does not search the parents for a repository.
  const options = ["--git-dir=.git", "--work-tree=.", "--no-optional-locks"];
  const result = spawnSync("git", [...options, ...args], { cwd: root, env, encoding: "utf8" });
  return result.status === 0 ? result.stdout.trim() : null;
}

/**
 * Returns the commit of the source in `root`, or null if it is unknown. As in `git describe`, the suffix
 * `-dirty` means that tracked files are modified. Only Git can detect that, and a container build lacks it.
 *
 * @param {string} root
 * @returns {string | null}
 */
export function buildCommit(root) {
  const source = readFileSync(join(root, COMMIT_MODULE), "utf8");
  const archived = /ARCHIVED_COMMIT = "(\w+)"/.exec(source);
  if (archived !== null) return archived[1];
  const head = git(root, "rev-parse", "--verify", "HEAD");
  if (head === null) return readGitHead(root);
  return git(root, "status", "--porcelain", "--untracked-files=no") ? `${head}-dirty` : head;
}
