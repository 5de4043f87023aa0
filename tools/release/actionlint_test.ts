import { CondaPackage } from "../../tests/support/conda_package.ts";
import { mustRun } from "../../tests/support/processes/run.ts";
import { PROJECT } from "../../tests/support/processes/spawn.ts";

const ACTIONLINT = new CondaPackage("actionlint", "1.7.12", undefined, ["shellcheck=0.11.0"]);

ACTIONLINT.test("workflows: actionlint and ShellCheck report nothing", async () => {
  await ACTIONLINT.install();
  const workflows = [...Deno.readDirSync(`${PROJECT}.github/workflows`)]
    .map(({ name }) => `.github/workflows/${name}`);
  // actionlint silently omits ShellCheck if it cannot find the program.
  const shellcheck = ACTIONLINT.program("shellcheck");
  await mustRun([shellcheck, "--version"]);
  await mustRun([ACTIONLINT.program("actionlint"), `-shellcheck=${shellcheck}`, ...workflows]);
});
