/**
 * Random histories with failing log directories. DIRECTORY_RUNS and DIRECTORY_SEED select the
 * seeds.
 */
import { seedsOf } from "../../lib/testing/runs.ts";
import { simulateDirectories } from "./workloads/directory_history.ts";

const SEEDS = seedsOf("DIRECTORY", 3);

for (const seed of SEEDS) {
  Deno.test(`directory simulation: no record is lost when disks fail during replica moves (seed ${seed})`, () =>
    simulateDirectories(seed));
}
