/**
 * `differential`: sends the same requests to Apache Kafka and Takhin and compares the responses.
 * Every suite runs at both sizes. The small size reads Kafka's responses from
 * `tests/testdata/differential/` and starts no Kafka broker (ADR 4).
 *
 * Environment variables:
 * - `COMPAT_RECORD=1` compares with live Kafka brokers and rewrites the recordings.
 * - `COMPAT_AGAINST=kafka` compares Apache Kafka with itself, to check that the cases are
 *   deterministic. Differences count as failures.
 * - `COMPAT_SETS=classicGroups,groupOffsets` checks only these suites.
 */
import { type Mode, SuiteSetRun } from "../differential/run.ts";
import { selectSuites, SUITE_SETS } from "../differential/suites/mod.ts";
import type { Report } from "../report.ts";

/** Enough to overlap the suites' waits, but few enough that the brokers do not starve each other. */
const CONCURRENT_SETS_MAX = 5;

export async function differential(report: Report): Promise<void> {
  const selected = selectSuites(Deno.env.get("COMPAT_SETS")?.split(","));
  const mode = modeOf(report);
  const waiting = SUITE_SETS.values();
  const work = async () => {
    for (const set of waiting) await new SuiteSetRun(set, selected, mode, report).run();
  };
  await Promise.all(Array.from({ length: CONCURRENT_SETS_MAX }, work));
}

function modeOf({ isSmall }: Report): Mode {
  if (Deno.env.get("COMPAT_RECORD") === "1") return "record";
  return isSmall ? "replay" : "live";
}
