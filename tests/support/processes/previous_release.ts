/** The release that upgrade tests start from, and that benchmarks compare with. */
import { mustRun, succeeds } from "./run.ts";
import { PROJECT } from "./spawn.ts";

export const PREVIOUS_RELEASE = {
  version: "0.2.0",
  commit: "bfe3d6838aebdca066a06de7c16e6a470f4fc0fc",
} as const;

const GIT = ["git", "-C", PROJECT];

/** Returns false in a shallow clone or an exported source tree. */
export function hasPreviousRelease(): Promise<boolean> {
  return succeeds([...GIT, "cat-file", "-e", PREVIOUS_RELEASE.commit]);
}

/** Creates `directory` with the release's source, from this repository's history. */
export async function extractPreviousRelease(directory: string): Promise<void> {
  const archive = `${directory}.tar`;
  await Deno.mkdir(directory);
  await mustRun([...GIT, "archive", "--output", archive, PREVIOUS_RELEASE.commit]);
  await mustRun(["tar", "xf", archive], { cwd: directory });
  await Deno.remove(archive);
}
