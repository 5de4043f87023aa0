/** Churns three secured nodes, and fails if anything keeps growing, or a healthy node is failed over. */
import { resolve } from "node:path";
import { parseArgs } from "node:util";
import { assert } from "../../lib/testing/assert.ts";
import { GuideReader } from "../support/guides/security_guide.ts";
import { sleep } from "../support/sleep.ts";
import { SoakCluster } from "./cluster.ts";
import { isEarlyFailover, problemsOf } from "./failovers.ts";
import { growthOf, isConclusive } from "./growth.ts";
import { Load } from "./load.ts";
import { ALLOWANCES, type Measure, probeEnvironment, type Sample, Sampler } from "./sampler.ts";
import { prepare, WORKLOADS } from "./workloads.ts";

/** It is not a multiple of any cleanup interval, so the samples cover all phases of each. */
const SAMPLE_INTERVAL_MS = 17_000;
const SAMPLES_PER_PROGRESS_CHECK = 10;
const PLANTED_BYTES_PER_SAMPLE = 512 * 1024;

/** See docs/internals/testing.md. */
const { values: options, positionals } = parseArgs({
  allowPositionals: true,
  options: {
    "minutes": { type: "string", default: "60" },
    "speed": { type: "string", default: "1" },
    "output": { type: "string", default: "coverage/soak" },
    "snapshots": { type: "boolean" },
    "plant-leak": { type: "boolean" },
  },
});
const output = resolve(options.output);
const workloads = positionals.length > 0 ? positionals : Object.keys(WORKLOADS);

async function collect(sampler: Sampler, loads: readonly Load[]): Promise<Sample[]> {
  const count = Math.ceil(Number(options.minutes) * 60_000 / SAMPLE_INTERVAL_MS);
  const leakBytes = options["plant-leak"] ? PLANTED_BYTES_PER_SAMPLE : 0;
  const samples: Sample[] = [];
  const startMs = performance.now();
  for (let i = 1; i <= count; i++) {
    await sleep(Math.max(0, startMs + i * SAMPLE_INTERVAL_MS - performance.now()));
    const takesSnapshot = options.snapshots && [Math.ceil(count / 2), count].includes(i);
    const sample = await sampler.sample({ leakBytes, snapshot: takesSnapshot ? `${i}` : null });
    samples.push(sample);
    const cycles = Object.fromEntries(loads.map(({ name, completed }) => [name, completed]));
    const line = JSON.stringify({ time: new Date(), cycles, sample });
    await Deno.writeTextFile(`${output}/samples.jsonl`, `${line}\n`, { append: i > 1 });
    const isCheckDue = (count - i) % SAMPLES_PER_PROGRESS_CHECK === 0;
    if (!isCheckDue || i < Math.min(count, SAMPLES_PER_PROGRESS_CHECK)) continue;
    console.log(`sample ${i} of ${count}, cycles: ${JSON.stringify(cycles)}`);
    for (const load of loads) load.checkProgress();
  }
  return samples;
}

/** Prints the floors of every series, and returns the series that keep growing. */
function reportGrowth(samples: readonly Sample[]): string[] {
  const problems: string[] = [];
  console.log("The minimum in the second, third and last quarter:");
  const bySubject = Map.groupBy(samples.flatMap(Object.entries), ([subject]) => subject);
  for (const [subject, entries] of bySubject) {
    if (!isConclusive(entries.length, samples.length)) {
      console.log(`${subject} has only ${entries.length} samples`);
      continue;
    }
    for (const measure of Object.keys(entries[0][1]) as Measure[]) {
      const series = entries.map(([, measures]) => measures[measure]);
      const { floors, keepsGrowing } = growthOf(series, ALLOWANCES[measure]);
      const name = `${subject} ${measure}`;
      console.log(name.padEnd(48) + floors.map((floor) => String(floor).padStart(12)).join(""));
      if (keepsGrowing) problems.push(`${name} keeps growing: ${floors.join(", ")}`);
    }
  }
  return problems;
}

/** Prints the elections, and returns the failovers that should not have happened. */
async function reportFailovers(cluster: SoakCluster, sampler: Sampler): Promise<string[]> {
  const failovers = await cluster.failovers();
  console.log(`Elections: ${JSON.stringify(Object.fromEntries(failovers.elections))}`);
  console.log(`The longest pause of a broker by the probe: ${sampler.longestPauseMs} ms`);
  const problems = problemsOf(failovers);
  if (!options.snapshots) return problems;
  // A heap snapshot pauses its process for seconds, so it is an injected fault.
  for (const problem of problems) console.log(`Expected with --snapshots: ${problem}`);
  return [];
}

async function soak(): Promise<string[]> {
  await Deno.mkdir(output, { recursive: true });
  await using reader = await GuideReader.create();
  using cluster = new SoakCluster(reader);
  await cluster.start(output, probeEnvironment(output));
  using stack = new DisposableStack();
  // A crash appears only on standard error.
  for (const node of cluster.nodes) {
    stack.defer(() => void (node.stderrSoFar && console.error(node.stderrSoFar)));
  }
  // A failover may be the reason why a workload or a sample fails the run early.
  stack.defer(() => {
    const lines = cluster.nodes.flatMap(({ log }) => log.filter(isEarlyFailover));
    for (const line of lines) console.log(JSON.stringify(line));
  });
  await prepare(cluster);
  const sampler = await Sampler.create(cluster, output);
  const loads = workloads.map((name) => {
    const { periodMs, run } = WORKLOADS[name];
    const load = stack.adopt(new Load(name, console.log), (it) => it.stop());
    void load.run(periodMs / Number(options.speed), (cycle) => run(cluster, cycle));
    return load;
  });
  const samples = await collect(sampler, loads);
  return [...reportGrowth(samples), ...await reportFailovers(cluster, sampler)];
}

assert(Number(options.minutes) >= 1, `--minutes must be at least 1, but is ${options.minutes}`);
assert(Number(options.speed) > 0, `--speed must be positive, but is ${options.speed}`);
for (const name of workloads) {
  assert(name in WORKLOADS, `unknown workload "${name}": use ${Object.keys(WORKLOADS).join(", ")}`);
}
const problems = await soak();
for (const problem of problems) console.log(`FAILED: ${problem}`);
console.log(`soak ${problems.length === 0 ? "passed" : "failed"}; samples and logs: ${output}`);
// The clients of unfinished cycles would keep retrying.
Deno.exit(problems.length === 0 ? 0 : 1);
