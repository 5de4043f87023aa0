/** Wrong clocks, checkpoints and elections. `DELETION_SEED` and `DELETION_RUNS` select other histories. */
import { DELETION_BUGS } from "./bugs/deletion_bugs.ts";
import { findBug } from "./bugs/planted_bug.ts";
import {
  DELETION_FAULTS,
  type DeletionFault,
  simulateDeletion,
} from "./workloads/deletion/history.ts";

const FIRST_SEED = Number(Deno.env.get("DELETION_SEED") ?? 1);
const RUNS = Number(Deno.env.get("DELETION_RUNS") ?? 8);

for (const fault of Object.keys(DELETION_FAULTS) as DeletionFault[]) {
  Deno.test(`deletion simulation: all replicas keep their records after ${fault}`, async () => {
    for (let i = 0; i < RUNS; i++) await simulateDeletion(fault, FIRST_SEED + i);
  });
}

for (const [name, bug] of Object.entries(DELETION_BUGS)) {
  Deno.test(`deletion simulation: detects that ${name}`, async () => {
    console.log(await findBug(bug, (seed) => simulateDeletion(bug.fault, seed)));
  });
}
