/** Runs many random cases on the real runtime, and prints the failures and what the passed cases cover. */
import { parseArgs } from "node:util";
import { messageOf } from "../../../../sdk/runtime/thrown.ts";
import { sleep } from "../../../support/sleep.ts";
import { Coverage } from "../oracle/coverage.ts";
import { type CaseReport, runCase, startTakhin } from "./run_case.ts";

const USAGE =
  `Usage: deno run -A tests/compat/streams_library/deployed/main.ts [OPTIONS] SEED|FIRST-LAST...

  --concurrency N  Run at most this many cases concurrently (default: 40)
  --port PORT      Use the single broker on 127.0.0.1:PORT, such as Apache Kafka (default: start Takhin).
                   It needs group.min.session.timeout.ms=500 and log.retention.ms=-1. The topics are not deleted.`;

const CONCURRENCY_MIN = 4;
const PROBES = 40;
const PROBE_MS = 5;

function labelsOf(
  { testCase: { restrictions, rejected }, expectations, conditions }: CaseReport,
): Set<string> {
  return new Set([
    ...conditions,
    ...restrictions.order.topics.size > 0 ? ["ordered repartition"] : [],
    ...restrictions.order.cyclic.size > 0 ? ["task that feeds itself"] : [],
    ...rejected.map(({ violation }) => `step changed or removed: ${violation!.reason}`),
    ...expectations.map(({ traits }) =>
      `output compared as a ${
        traits.mayStayOpen ? "subset" : traits.disorder ? "multiset" : "sequence"
      }`
    ),
  ]);
}

const { values, positionals } = parseArgs({
  args: Deno.args,
  options: { concurrency: { type: "string", default: "40" }, port: { type: "string" } },
  allowPositionals: true,
});
if (positionals.length === 0 || !positionals.every((each) => /^\d+(-\d+)?$/.test(each))) {
  console.error(USAGE);
  Deno.exit(2);
}
const seeds = positionals.flatMap((range) => {
  const [first, last = first] = range.split("-").map(Number);
  return Array.from({ length: last - first + 1 }, (_, i) => first + i);
});
const coverage = new Coverage();
const labels: string[] = [];
let passed = 0;

async function run(seed: number): Promise<void> {
  try {
    // A shared broker would slow down as the topics of earlier cases add up.
    await using node = values.port ? null : await startTakhin();
    const report = await runCase(seed, node?.port ?? Number(values.port));
    const topics = Object.fromEntries(report.expectations.map(({ topic, rows }) => [topic, rows]));
    coverage.add({ steps: report.testCase.steps, inputs: [] }, { topics, stores: {} });
    labels.push(...labelsOf(report));
    passed++;
    console.log(`seed ${seed} passed: ${[...labelsOf(report)].join(", ")}`);
  } catch (error) {
    console.log(`seed ${seed} FAILED: ${messageOf(error)}`);
  }
}

/** On a saturated event loop, sessions expire and the cases only poll, so more of them would finish later. */
async function isSaturated(): Promise<boolean> {
  const startMs = performance.now();
  for (let i = 0; i < PROBES; i++) await sleep(PROBE_MS);
  return performance.now() - startMs > 2 * PROBES * PROBE_MS;
}

const running = new Set<Promise<unknown>>();
for (const seed of seeds) {
  if (running.size >= Number(values.concurrency)) await Promise.race(running);
  while (running.size >= CONCURRENCY_MIN && await isSaturated());
  const result: Promise<unknown> = run(seed).then(() => running.delete(result));
  running.add(result);
}
await Promise.all(running);
console.log([...coverage.table(), coverage.summary()].join("\n"));
for (const [label, { length }] of Map.groupBy(labels.sort(), (label) => label)) {
  console.log(`${label.padEnd(36)}${`${length}`.padStart(6)} cases`);
}
console.log(`${passed} of ${seeds.length} cases passed`);
Deno.exitCode = passed === seeds.length ? 0 : 1;
