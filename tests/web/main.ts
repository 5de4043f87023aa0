/**
 * Runs the console's browser tests: `deno run --allow-all tests/web/main.ts [SUITE...]`. Prints one
 * line of JSON per scenario. It is a separate program, because Playwright needs more permissions
 * than `compat` has.
 */
import { findBrowser, openBrowser } from "./browser.ts";
import { type Suite, SUITES } from "./scenarios.ts";
import { CLUSTER } from "./cluster.ts";
import { CLUSTER_CONFIGS } from "./cluster_configs.ts";
import { ClusterFixture } from "./cluster_fixture.ts";
import { ConsoleFixture, type PageFixture } from "./console_fixture.ts";
import type { Scenarios } from "./steps.ts";

/** A scenario's result. */
export interface Outcome {
  readonly name: string;
  readonly seconds: number;
  /** Null if the scenario passed. */
  readonly failure: string | null;
}

async function runScenario<F extends PageFixture>(
  name: string,
  fixture: F,
  run: (fixture: F) => Promise<void>,
): Promise<Outcome> {
  const startedAt = performance.now();
  let failure: string | null = null;
  fixture.pageErrors.length = 0;
  try {
    await run(fixture);
    fixture.pageErrors.push(...await fixture.cutCells());
    if (fixture.pageErrors.length > 0) {
      failure = `errors on the page: ${fixture.pageErrors.join("\n")}`;
    }
  } catch (error) {
    failure = error instanceof Error ? error.stack ?? error.message : String(error);
  }
  await fixture.closePages();
  return { name, seconds: Math.round((performance.now() - startedAt) / 1000), failure };
}

async function runSuite<F extends PageFixture>(
  suite: string,
  open: () => Promise<F>,
  scenarios: Scenarios<F>,
): Promise<void> {
  if (Deno.args.length > 0 && !Deno.args.includes(suite)) return;
  await using fixture = await open();
  for (const [name, run] of Object.entries(scenarios)) {
    const outcome = await runScenario(name, fixture, run);
    console.log(JSON.stringify(outcome));
    if (outcome.failure !== null) Deno.exitCode = 1;
  }
}

const path = findBrowser();
if (path === null) throw new Error("Chromium not found; install it or set CHROMIUM to its path");
const browser = await openBrowser(path);
try {
  for (const [suite, { settings, fileDirectoryKey, scenarios }] of Object.entries<Suite>(SUITES)) {
    await runSuite(
      suite,
      () => ConsoleFixture.open(browser, settings, fileDirectoryKey),
      scenarios,
    );
  }
  await runSuite("cluster", () => ClusterFixture.open(browser), { ...CLUSTER_CONFIGS, ...CLUSTER });
} finally {
  await browser.close();
}
