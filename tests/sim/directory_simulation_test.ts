/** Set DIRECTORY_RUNS and DIRECTORY_SEED to run more or other histories. */
import { simulateDirectories } from "./workloads/directory_history.ts";

const RUNS = Number(Deno.env.get("DIRECTORY_RUNS") ?? 3);
const SEED = Number(Deno.env.get("DIRECTORY_SEED") ?? 1);

for (let seed = SEED; seed < SEED + RUNS; seed++) {
  Deno.test(`failed disks, moves and reassignments lose no record (seed ${seed})`, () =>
    simulateDirectories(seed));
}
