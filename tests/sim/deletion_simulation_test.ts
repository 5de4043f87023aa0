/** Wrong clocks, checkpoints and elections. `DELETION_SEED` and `DELETION_RUNS` select other histories. */
import { seedsOf } from "../../lib/testing/runs.ts";
import { DELETION_BUGS } from "./bugs/deletion_bugs.ts";
import { findBug } from "./bugs/planted_bug.ts";
import {
  DELETION_FAULTS,
  type DeletionFault,
  simulateDeletion,
} from "./workloads/deletion/history.ts";

const SEEDS = seedsOf("DELETION", 8);

for (const fault of Object.keys(DELETION_FAULTS) as DeletionFault[]) {
  Deno.test(`deletion simulation: all replicas keep their records after ${fault}`, async () => {
    for (const seed of SEEDS) await simulateDeletion(fault, seed);
  });
}

for (const [name, bug] of Object.entries(DELETION_BUGS)) {
  Deno.test(`deletion simulation: detects that ${name}`, async (t) => {
    await findBug(t, bug, (seed) => simulateDeletion(bug.fault, seed));
  });
}
