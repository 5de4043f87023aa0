/** Checks that a build is of the expected version and commit. */
import { VERSION } from "../../tools/release/artifacts.ts";
import { mustRun } from "../support/processes/run.ts";

/** `command` runs Takhin. Throws unless it reports this project's version and the commit. */
export async function checkIdentity(command: readonly string[], commit: string): Promise<void> {
  const output = await mustRun([...command, "version", "--json"]);
  const reported = JSON.parse(new TextDecoder().decode(output));
  if (reported.version === VERSION && reported.commit === commit) return;
  throw new Error(
    `the build reports version ${reported.version} and commit ${reported.commit}, ` +
      `but ${VERSION} and ${commit} are expected; rebuild it, or pass --commit`,
  );
}
