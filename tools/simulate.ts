/**
 * `deno task simulate` runs many cluster histories on all cores. Each failure prints the
 * environment variables that reproduce it in the simulation tests in `tests/sim/`.
 */
import { ArgumentError, readArguments } from "../lib/text/args.ts";
import { SHAPE_NAMES } from "../tests/sim/clusters/shape.ts";
import { SCENARIO_NAMES } from "../tests/sim/workloads/scenarios.ts";
import { SLOW_SCENARIO_NAMES } from "../tests/sim/workloads/slow_nodes/history.ts";
import type { HistoryRequest, HistoryResult } from "../tests/sim/worker.ts";

const SCENARIOS = [...SCENARIO_NAMES, "operator", "shapes", "slow"] as const;

const OPTIONS = {
  runs: { value: "N", summary: "Number of short histories (default: 1000)" },
  long: { value: "N", summary: "Number of long histories (default: 0)" },
  seed: { value: "N", summary: "First seed (default: 1)" },
  threads: { value: "N", summary: "Number of worker threads (default: one per core)" },
  scenario: { value: "NAME", summary: `Run only one of ${SCENARIOS.join(", ")} (default: all)` },
  shape: {
    value: "NAME",
    summary: `Run only the shapes scenario, starting as one of ${SHAPE_NAMES.join(", ")}`,
  },
  slow: {
    value: "NAME",
    summary: `Run only this part of the slow scenario: ${SLOW_SCENARIO_NAMES.join(", ")}`,
  },
} as const;

/** The number of faults in a long history. */
const LONG_HISTORY_FAULTS = 40;

/** One in this many short histories simulates operator actions. */
const OPERATOR_PERIOD = 20;

/** One in this many short histories changes the cluster's shape. It is prime, so all shapes occur. */
const SHAPES_PERIOD = 19;

/** Only the first failures are printed with their event log. Later ones get one line each. */
const DETAILED_FAILURES_MAX = 3;

/** The run stops after this many failures. */
const FAILURES_MAX = 50;

const PROGRESS_MS = 30_000;

const WORKER = new URL("../tests/sim/worker.ts", import.meta.url);

class HistoryRunner {
  private done = 0;
  private failures = 0;
  private readonly counts = new Map<string, number>();

  constructor(private readonly requests: readonly HistoryRequest[]) {}

  /** Runs all histories. Returns whether all passed. */
  async run(threads: number): Promise<boolean> {
    const startMs = performance.now();
    const seconds = () => Math.round((performance.now() - startMs) / 1000);
    const printProgress = () =>
      console.log(
        `${this.done} of ${this.requests.length}, ${this.failures} failed, ${seconds()} s`,
      );
    const progress = setInterval(printProgress, PROGRESS_MS);
    const queue = this.requests.values();
    await Promise.all(Array.from({ length: threads }, () => this.work(queue)));
    clearInterval(progress);
    printProgress();
    console.log(Object.fromEntries([...this.counts].sort()));
    return this.failures === 0;
  }

  /** Runs histories from the shared queue on one worker thread. */
  private async work(queue: Iterable<HistoryRequest>): Promise<void> {
    const worker = new Worker(WORKER, { type: "module" });
    for (const request of queue) {
      const { counts, failure } = await new Promise<HistoryResult>((resolve, reject) => {
        worker.onmessage = ({ data }) => resolve(data);
        worker.onerror = ({ message }) => reject(new Error(`seed ${request.seed}: ${message}`));
        worker.postMessage(request);
      });
      this.done++;
      for (const [event, n] of counts) this.counts.set(event, (this.counts.get(event) ?? 0) + n);
      if (failure !== null) this.reportFailure(failure);
      if (this.failures >= FAILURES_MAX) break;
    }
    worker.terminate();
  }

  private reportFailure(failure: string): void {
    console.log(++this.failures <= DETAILED_FAILURES_MAX ? failure : failure.split("\n", 1)[0]);
  }
}

function requireOneOf<Name extends string>(
  option: string,
  names: readonly Name[],
  text: string | undefined,
): Name | undefined {
  const name = names.find((each) => each === text);
  if (text !== undefined && name === undefined) {
    throw new ArgumentError(`--${option} must be one of ${names.join(", ")}, not ${text}`);
  }
  return name;
}

/** Returns undefined if the worker selects a three-node scenario by the seed. */
function defaultShortScenario(seed: number): HistoryRequest["scenario"] {
  if (seed % OPERATOR_PERIOD === 0) return "operator";
  return seed % SHAPES_PERIOD === 0 ? "shapes" : undefined;
}

function main(): Promise<boolean> {
  const args = readArguments(Deno.args, OPTIONS);
  const seed = args.integer("seed", 0) ?? 1;
  const shape = requireOneOf("shape", SHAPE_NAMES, args.text("shape"));
  const slow = requireOneOf("slow", SLOW_SCENARIO_NAMES, args.text("slow"));
  const scenario = requireOneOf("scenario", SCENARIOS, args.text("scenario")) ??
    (shape && "shapes") ?? (slow && "slow");
  if (shape !== undefined && scenario !== "shapes") {
    throw new ArgumentError(`--shape applies only to --scenario shapes, not ${scenario}`);
  }
  if (slow !== undefined && scenario !== "slow") {
    throw new ArgumentError(`--slow applies only to --scenario slow, not ${scenario}`);
  }
  const histories = (count: number, faults?: number) =>
    Array.from(
      { length: count },
      (_, i): HistoryRequest => ({ seed: seed + i, faults, scenario, shape, slow }),
    );
  const long = histories(args.integer("long", 0) ?? 0, LONG_HISTORY_FAULTS);
  const short = histories(args.integer("runs", 0) ?? 1000).map((history): HistoryRequest => ({
    ...history,
    scenario: scenario ?? defaultShortScenario(history.seed),
  }));
  const threads = args.integer("threads", 1) ?? navigator.hardwareConcurrency;
  return new HistoryRunner([...long, ...short]).run(threads);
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
