/**
 * Runs test tiers with `deno test`.
 *
 * Usage: main.ts TIER[,TIER] [PATH | OPTION]...
 *
 * A PATH selects files or directories of any tier instead, and each file then has its own isolate.
 * The options are those of `deno test`.
 */
import { join } from "node:path";
import { readSourceFiles } from "../layers/import_graph.ts";
import { denoTestArguments, hasPath } from "./arguments.ts";
import { groupFiles, sourceOf } from "./entry_modules.ts";
import { assignTiers, type Tier, TIERS } from "./tiers.ts";

const ROOT = new URL("../../", import.meta.url);

/** Tests wait for timers, disks and processes, so one worker per core would leave the cores idle. */
const EXTRA_WORKERS: Readonly<Record<Tier, number>> = {
  quick: 1,
  integration: 2,
  system: 2,
  simulation: 0,
};

/** Each worker can run a cluster, so this bounds the memory on a machine with many cores. */
const WORKERS_MAX = 8;

function workerCount(extraWorkers: number): number {
  return Math.min(navigator.hardwareConcurrency + extraWorkers, WORKERS_MAX);
}

async function denoTest(args: readonly string[], extraWorkers: number): Promise<number> {
  const child = new Deno.Command(Deno.execPath(), {
    args: denoTestArguments(args),
    env: { DENO_JOBS: Deno.env.get("DENO_JOBS") ?? String(workerCount(extraWorkers)) },
  }).spawn();
  for (const signal of ["SIGINT", "SIGTERM"] as const) {
    Deno.addSignalListener(signal, () => child.kill(signal));
  }
  return (await child.status).code;
}

async function runTiers(tiers: readonly Tier[], options: readonly string[]): Promise<number> {
  const all = assignTiers(readSourceFiles(ROOT));
  const paths = [...all].filter(([, tier]) => tiers.includes(tier)).map(([path]) => path);
  console.log(`Running ${paths.length} of ${all.size} test files (${tiers.join(", ")})`);
  const directory = await Deno.makeTempDir({ prefix: "tests_" });
  try {
    // Each isolate loads and compiles the node's code again. Quick tests are short enough to stay
    // balanced with about one module per worker.
    const isQuick = tiers.every((tier) => tier === "quick");
    const shareMax = isQuick ? 1 / workerCount(EXTRA_WORKERS.quick) : undefined;
    const modules = groupFiles(paths, shareMax).map((module) => {
      const path = join(directory, module.name);
      Deno.writeTextFileSync(path, sourceOf(module, ROOT));
      return path;
    });
    const extraWorkers = Math.max(...tiers.map((tier) => EXTRA_WORKERS[tier]));
    return await denoTest([...modules, ...options], extraWorkers);
  } finally {
    await Deno.remove(directory, { recursive: true });
  }
}

function parseTier(name: string): Tier {
  const tier = TIERS.find((each) => each === name);
  if (tier === undefined) throw new Error(`unknown tier "${name}": use ${TIERS.join(", ")}`);
  return tier;
}

const [names = "", ...args] = Deno.args;
const tiers = names.split(",").map(parseTier);
Deno.exit(hasPath(args) ? await denoTest(args, 0) : await runTiers(tiers, args));
