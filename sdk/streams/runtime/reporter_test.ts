import { assertEquals, assertStringIncludes } from "../../../lib/testing/assert.ts";
import { Reporter } from "./reporter.ts";
import type { Settings } from "./settings.ts";

function reporterWith(warnings: string[]): Reporter {
  const logger = { info() {}, warn: (text: string) => void warnings.push(text) };
  return new Reporter("app", { logger, sessionTimeoutMs: 45_000 } as unknown as Settings);
}

Deno.test("streams event loop: an eviction names the operator that starved the heartbeats", () => {
  const warnings: string[] = [];
  const reporter = reporterWith(warnings);
  reporter.slow("map #1", 60_000);
  reporter.slow("filter #2", 1_000);
  reporter.evicted();
  assertStringIncludes(warnings[2], "because map #1 blocked the event loop for 60000 ms");
});

Deno.test("streams warnings: repeats are suppressed for each subject", () => {
  const warnings: string[] = [];
  const reporter = reporterWith(warnings);
  for (const subject of ["a", "b", "a", "b"]) reporter.warn(subject, () => subject);
  assertEquals(warnings, ["app: a", "app: b"]);
});
