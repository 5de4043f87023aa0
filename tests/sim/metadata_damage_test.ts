/** Damaged metadata files on simulated nodes. METADATA_DAMAGE_RUNS and METADATA_DAMAGE_SEED select the seeds. */
import { seedsOf } from "../../lib/testing/runs.ts";
import { METADATA_DAMAGE_BUGS } from "./bugs/metadata_damage_bugs.ts";
import { findBug } from "./bugs/planted_bug.ts";
import { DAMAGE_CASES, simulateMetadataDamage } from "./workloads/metadata_damage/history.ts";

const SEEDS = seedsOf("METADATA_DAMAGE", 3);

for (const name of DAMAGE_CASES) {
  Deno.test(`metadata damage: nothing is lost silently in case ${name}`, async () => {
    for (const seed of SEEDS) await simulateMetadataDamage(seed, name);
  });
}

for (const [name, bug] of Object.entries(METADATA_DAMAGE_BUGS)) {
  Deno.test(`metadata damage: the simulation detects that ${name}`, async (t) => {
    await findBug(t, bug, (seed) => simulateMetadataDamage(seed, bug.damageCase));
  });
}
