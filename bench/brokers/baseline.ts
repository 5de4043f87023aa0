/** A fixed earlier commit of Takhin that published results are compared with. */
import { existsSync } from "node:fs";
import { joinPath } from "../../lib/fs/files.ts";
import { mustRun, succeeds } from "../../tests/support/processes/run.ts";
import { PROJECT } from "../../tests/support/processes/spawn.ts";
import { UnsupportedError } from "../programs.ts";
import type { BrokerKind } from "./broker.ts";
import { takhin } from "./takhin.ts";

const COMMIT = "bfe3d6838aebdca066a06de7c16e6a470f4fc0fc";
export const BASELINE = COMMIT.slice(0, 7);
const CHECKOUT = joinPath(PROJECT, `.cache/bench/takhin-${BASELINE}`);

async function extract(scratch: string): Promise<void> {
  const git = ["git", "-C", PROJECT];
  if (!await succeeds([...git, "cat-file", "-e", COMMIT])) {
    throw new UnsupportedError(
      `git cannot find the baseline commit ${BASELINE}; run "git fetch --unshallow", or pass a ` +
        `copy of it with --against ${BASELINE}=DIR`,
    );
  }
  const archive = joinPath(scratch, "baseline.tar");
  await mustRun([...git, "archive", "--prefix=baseline/", "--output", archive, COMMIT]);
  await mustRun(["tar", "xf", archive], { cwd: scratch });
  await Deno.rename(joinPath(scratch, "baseline"), CHECKOUT);
}

/** Adds the baseline, unless `--against` already has. Throws `UnsupportedError` if git lacks it. */
export async function withBaseline(
  kinds: readonly BrokerKind[],
  scratch: string,
): Promise<readonly BrokerKind[]> {
  if (kinds.some(({ name }) => name === BASELINE)) return kinds;
  if (!existsSync(CHECKOUT)) await extract(scratch);
  return kinds.toSpliced(1, 0, takhin(BASELINE, CHECKOUT));
}
