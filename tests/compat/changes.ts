/** Determines from git history which files have changed recently. */
import { run } from "../support/processes/run.ts";

/**
 * A clone of main has no merge base to compare with, so commits made within this many hours of HEAD
 * count as new.
 */
const RECENT_HOURS = 12;

export interface Changes {
  /** The hash of HEAD. */
  readonly head: string;
  /** The changed files, or null if unknown, in which case every file counts as changed. */
  readonly paths: readonly string[] | null;
}

/** Queries git. The paths are unknown outside a repository and in a clone without history. */
export async function findChanges(): Promise<Changes> {
  const head = await git("rev-parse", "HEAD");
  if (head === null) return { head: "0", paths: null };
  const base = await baseOf(head);
  const paths = base === null ? null : await git("diff", "--name-only", base, head);
  return { head, paths: paths?.split("\n") ?? null };
}

/**
 * Returns the branch's merge base with main or, on main itself, the last commit that is not recent.
 */
async function baseOf(head: string): Promise<string | null> {
  const mergeBase = await git("merge-base", head, "origin/main");
  if (mergeBase !== null && mergeBase !== head) return mergeBase;
  const committedAt = Number(await git("log", "-1", "--format=%ct", head));
  return await git("rev-list", "-1", `--before=${committedAt - RECENT_HOURS * 3600}`, head);
}

/** Returns git's output, or null if it fails or prints nothing. */
async function git(...args: readonly string[]): Promise<string | null> {
  const { code, stdout } = await run(["git", ...args]);
  const output = new TextDecoder().decode(stdout).trim();
  return code === 0 && output !== "" ? output : null;
}
