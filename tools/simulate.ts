/**
 * `deno task simulate`: many histories of whole clusters, on all processors. What goes wrong is told with its
 * seed, by which `tests/sim/cluster_simulation_test.ts` does it again.
 */
import { ArgumentError, readArguments } from "../lib/text/args.ts";
import { SCENARIO_NAMES } from "../tests/sim/workloads/scenarios.ts";
import type { HistoryDone, HistoryWanted } from "../tests/sim/worker.ts";

const SCENARIOS = [...SCENARIO_NAMES, "operator"] as const;

const OPTIONS = {
  runs: { value: "N", summary: "short histories; 1000 unless given" },
  long: { value: "N", summary: "long histories; none unless given" },
  seed: { value: "N", summary: "the first seed; 1 unless given" },
  threads: { value: "N", summary: "one for each processor unless given" },
  scenario: { value: "NAME", summary: `run only one of ${SCENARIOS.join(", ")}` },
} as const;

/** How many troubles there are in a long history. */
const LONG_TROUBLES = 40;

/** One in this many short histories simulates operator actions. */
const OPERATOR_PERIOD = 20;

/** Of so many failures all is told, of others the seed. */
const TOLD_MAX = 3;

/** After so many failures the rest is not tried. */
const FAILURES_MAX = 50;

const PROGRESS_MS = 30_000;

const WORKER = new URL("../tests/sim/worker.ts", import.meta.url);

class Simulations {
  private done = 0;
  private failures = 0;
  private readonly counts = new Map<string, number>();

  constructor(private readonly wanted: readonly HistoryWanted[]) {}

  /** Does all of them. Returns whether none went wrong. */
  async run(threads: number): Promise<boolean> {
    const began = performance.now();
    const seconds = () => Math.round((performance.now() - began) / 1000);
    const tell = () =>
      console.log(`${this.done} of ${this.wanted.length}, ${this.failures} failed, ${seconds()} s`);
    const progress = setInterval(tell, PROGRESS_MS);
    const queue = this.wanted.values();
    await Promise.all(Array.from({ length: threads }, () => this.work(queue)));
    clearInterval(progress);
    tell();
    console.log(Object.fromEntries([...this.counts].sort()));
    return this.failures === 0;
  }

  /** One thread takes whatever is next. */
  private async work(queue: Iterable<HistoryWanted>): Promise<void> {
    const worker = new Worker(WORKER, { type: "module" });
    for (const wanted of queue) {
      const { counts, failure } = await new Promise<HistoryDone>((resolve, reject) => {
        worker.onmessage = ({ data }) => resolve(data);
        worker.onerror = ({ message }) => reject(new Error(`seed ${wanted.seed}: ${message}`));
        worker.postMessage(wanted);
      });
      this.done++;
      for (const [what, n] of counts) this.counts.set(what, (this.counts.get(what) ?? 0) + n);
      if (failure !== null) this.tellFailure(failure);
      if (this.failures >= FAILURES_MAX) break;
    }
    worker.terminate();
  }

  private tellFailure(failure: string): void {
    console.log(++this.failures <= TOLD_MAX ? failure : failure.split("\n", 1)[0]);
  }
}

function main(): Promise<boolean> {
  const given = readArguments(Deno.args, OPTIONS);
  const seed = given.integer("seed", 0) ?? 1;
  const name = given.text("scenario");
  const scenario = SCENARIOS.find((each) => each === name);
  if (name !== undefined && scenario === undefined) {
    throw new ArgumentError(`--scenario must be one of ${SCENARIOS.join(", ")}, not ${name}`);
  }
  const histories = (count: number, troubles?: number) =>
    Array.from(
      { length: count },
      (_, i): HistoryWanted => ({ seed: seed + i, troubles, scenario }),
    );
  const long = histories(given.integer("long", 0) ?? 0, LONG_TROUBLES);
  const short = histories(given.integer("runs", 0) ?? 1000).map((history): HistoryWanted =>
    history.seed % OPERATOR_PERIOD === 0
      ? { ...history, scenario: scenario ?? "operator" }
      : history
  );
  const threads = given.integer("threads", 1) ?? navigator.hardwareConcurrency;
  return new Simulations([...long, ...short]).run(threads);
}

if (import.meta.main) {
  try {
    Deno.exitCode = await main() ? 0 : 1;
  } catch (error) {
    if (!(error instanceof ArgumentError)) throw error;
    console.error(error.message);
    for (const [name, { value, summary }] of Object.entries(OPTIONS)) {
      console.error(`  --${name} ${value}  ${summary}`);
    }
    Deno.exitCode = 2;
  }
}
