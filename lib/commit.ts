/** Identifies the running source. A build replaces this module with a constant (`npm/build.js`). */
import { fileURLToPath } from "node:url";
import { COMMIT_HASH, readGitHead } from "./git_head.js";

/** `git archive` replaces this placeholder with the commit (`export-subst` in `.gitattributes`). */
const ARCHIVED_COMMIT = "$Format:%H$";

function sourceCommit(): string | null {
  if (COMMIT_HASH.test(ARCHIVED_COMMIT)) return ARCHIVED_COMMIT;
  const root = new URL("../", import.meta.url);
  // Querying first avoids a permission prompt.
  const mayRead = Deno.permissions.querySync({ name: "read" }).state === "granted";
  return root.protocol === "file:" && mayRead ? readGitHead(fileURLToPath(root)) : null;
}

/**
 * The full hash of the commit, or null if it is unknown. A build from a modified work tree appends `-dirty`.
 * It is read at startup, so that a later `git pull` does not change what a running node reports.
 */
export const COMMIT: string | null = sourceCommit();
