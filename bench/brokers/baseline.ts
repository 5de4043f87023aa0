/** The previous release of Takhin, which published results are compared with. */
import { existsSync } from "node:fs";
import { joinPath } from "../../lib/fs/files.ts";
import {
  extractPreviousRelease,
  hasPreviousRelease,
  PREVIOUS_RELEASE,
} from "../../tests/support/processes/previous_release.ts";
import { PROJECT } from "../../tests/support/processes/spawn.ts";
import { UnsupportedError } from "../programs.ts";
import type { BrokerKind } from "./broker.ts";
import { takhin } from "./takhin.ts";

export const BASELINE: string = PREVIOUS_RELEASE.version;
const CHECKOUT = joinPath(PROJECT, `.cache/bench/takhin-${BASELINE}`);

async function extract(scratch: string): Promise<void> {
  if (!await hasPreviousRelease()) {
    throw new UnsupportedError(
      `git cannot find the commit of ${BASELINE}; run "git fetch --unshallow", or pass a ` +
        `copy of it with --against ${BASELINE}=DIR`,
    );
  }
  const source = joinPath(scratch, "baseline");
  await extractPreviousRelease(source);
  await Deno.rename(source, CHECKOUT);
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
