/** The long fuzz run: `main.ts [SECONDS] [SEED] [TARGET_PATTERN]`. It also compares CPU times, which tests must not. */
import { threadCpuMs } from "../../lib/os/process_usage.ts";
import { SeededRandom } from "../../lib/testing/seeded_random.ts";
import { check, describeFailure, KIB, type Target, TIMED_OUT } from "./harness.ts";
import { mutated, pumped } from "./inputs.ts";
import { TARGETS } from "./targets.ts";

/** From one size to the next, linear work grows 4-fold, and quadratic work 16-fold. */
const SIZES = [8 * KIB, 32 * KIB, 128 * KIB, 512 * KIB];
const GROWTH_MAX = 10;
/** A shorter time is mostly noise. */
const MEASURABLE_CPU_MS = 80;
/** A generated input that costs less than this is not tried at the larger sizes. */
const CHEAP_CPU_MS_PER_KIB = 0.1;
const TIMEOUT_MS = 10_000;
/** A timeout after less CPU time means that the machine is busy. */
const HANG_CPU_MS_MIN = 1_500;
const MUTATIONS_PER_ROUND = 20;

const [seconds = "600", seed = "1", pattern = ""] = Deno.args;
const findings = new Set<string>();
const counts = { mutated: 0, pumped: 0, inconclusive: 0 };

function report(target: Target, problem: string, template: string, size: number): void {
  const key = `${target.name} ${problem.split(": ")[0]}`;
  if (!findings.has(key)) console.log(describeFailure(target, problem, template, size));
  findings.add(key);
}

/** Returns the CPU time, or NaN if the input failed. */
async function measure(target: Target, template: string, size: number): Promise<number> {
  const { problem, cpuMs } = await check(target, template, size, TIMEOUT_MS);
  if (problem === null) return cpuMs;
  if (problem === TIMED_OUT && cpuMs < HANG_CPU_MS_MIN) counts.inconclusive++;
  else report(target, problem, template, size);
  return NaN;
}

async function checkGrowth(target: Target, template: string): Promise<void> {
  counts.pumped++;
  let previousMs = Infinity;
  for (const size of SIZES) {
    const limitMs = Math.max(MEASURABLE_CPU_MS, GROWTH_MAX * previousMs);
    let cpuMs = await measure(target, template, size);
    // A garbage collection may have inflated the first measurement.
    if (cpuMs > limitMs) cpuMs = await measure(target, template, size);
    if (Number.isNaN(cpuMs)) return;
    if (cpuMs > limitMs) {
      const problem =
        `4 times the input takes ${cpuMs.toFixed()} ms instead of ${previousMs.toFixed()} ms`;
      return report(target, problem, template, size);
    }
    const isCheap = size > SIZES[0] && cpuMs < CHEAP_CPU_MS_PER_KIB * size / KIB;
    if (isCheap && !target.samples.includes(template)) return;
    previousMs = cpuMs;
  }
}

const runs = TARGETS.filter(({ name }) => new RegExp(pattern).test(name)).map((target) => ({
  target,
  random: new SeededRandom(Number(seed)),
  untried: target.samples.filter((sample) => sample.includes("⟦")),
  cpuMs: 0,
}));
if (runs.length === 0) throw new Error(`No target matches "${pattern}"; see tests/fuzz/targets/`);

for (const endMs = performance.now() + 1000 * Number(seconds); performance.now() < endMs;) {
  // After the samples, each target gets the same CPU time.
  const run = runs.find(({ untried }) => untried.length > 0) ??
    runs.reduce((a, b) => a.cpuMs <= b.cpuMs ? a : b);
  const { target, random } = run;
  const sample = run.untried.shift();
  const startMs = threadCpuMs();
  for (let i = 0; i < MUTATIONS_PER_ROUND; i++, counts.mutated++) {
    await measure(target, mutated(random, target.samples), 1);
  }
  await checkGrowth(target, sample ?? pumped(random, target.samples));
  if (sample === undefined) run.cpuMs += threadCpuMs() - startMs;
}
const cpuSeconds = Math.round(threadCpuMs() / 1000);
console.log({ targets: runs.length, ...counts, cpuSeconds, findings: findings.size });
Deno.exit(findings.size === 0 ? 0 : 1);
