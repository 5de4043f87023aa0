/** `console`: end-to-end tests of the web console in Chromium against a real node. */
import { run, succeeds } from "../../support/processes/run.ts";
import type { Outcome } from "../../web/main.ts";
import type { SuiteName } from "../../web/scenarios.ts";
import { CheckError, type Report } from "../report.ts";

const SUITES: readonly SuiteName[] = [
  "topics",
  "messages",
  "filters",
  "produce",
  "groups",
  "schemas",
  "connectors",
  "looks",
  "restart",
  "proxy",
  "keys",
  "cluster",
];

/** The number of suites that run at small size. */
const SUITES_SMALL = 1;

/** Each suite has its own process, because all of them together exceed a process's timeout. */
async function runSuite(report: Report, suite: SuiteName): Promise<void> {
  const { code, stdout, stderr } = await run([
    ...[Deno.execPath(), "run", "--allow-all", "--no-check", "tests/web/main.ts"],
    suite,
  ]);
  const lines = new TextDecoder().decode(stdout).split("\n").filter((line) => line !== "");
  for (const line of lines) {
    const { name, seconds, failure }: Outcome = JSON.parse(line);
    await report.check(name, () => {
      if (failure !== null) throw new CheckError(failure);
      return `${seconds} s`;
    });
  }
  await report.check(`the ${suite} suite completes`, () => {
    if (code !== 0) throw new CheckError(stderr.slice(-2_000));
  });
}

export async function console(report: Report): Promise<void> {
  if (!await succeeds([Deno.env.get("CHROMIUM") ?? "chromium", "--version"])) {
    return report.skip("console pages", "Chromium is not installed; set CHROMIUM to its path");
  }
  for (const suite of report.sample(SUITES, SUITES_SMALL)) await runSuite(report, suite);
}
