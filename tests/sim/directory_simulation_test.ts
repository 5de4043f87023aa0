/**
 * Random histories with failing log directories. DIRECTORY_RUNS and DIRECTORY_SEED select the
 * seeds.
 */
import { simulateDirectories } from "./workloads/directory_history.ts";

const RUNS = Number(Deno.env.get("DIRECTORY_RUNS") ?? 3);
const SEED = Number(Deno.env.get("DIRECTORY_SEED") ?? 1);

for (let seed = SEED; seed < SEED + RUNS; seed++) {
  Deno.test(`directory simulation: no record is lost when disks fail during replica moves (seed ${seed})`, () =>
    simulateDirectories(seed));
}
