/** Long absences, rollbacks and power failures. `AGREEMENT_SEED` and `AGREEMENT_RUNS` select other histories. */
import { assertEquals } from "../../lib/testing/assert.ts";
import { seedsOf } from "../../lib/testing/runs.ts";
import { AGREEMENT_BUGS } from "./bugs/agreement_bugs.ts";
import { findBug } from "./bugs/planted_bug.ts";
import type { EventCounts } from "./core/simulation.ts";
import { FAULT_KINDS } from "./workloads/agreement/faults.ts";
import { simulateAgreement } from "./workloads/agreement/history.ts";
import { VARIANTS } from "./workloads/agreement/variant.ts";

const SEEDS = seedsOf("AGREEMENT", VARIANTS.length);

/** Two consecutive seeds cover one node and three. */
const CONTROL_SEEDS = seedsOf("AGREEMENT", 2);

/** The maximum number of extra histories if the first ones missed a kind of fault. */
const EXTRA_RUNS_MAX = 40;

Deno.test("agreement simulation: replicas agree and clients advance after all faults", async () => {
  const counts: EventCounts = new Map();
  const required = SEEDS.length < VARIANTS.length
    ? []
    : [...FAULT_KINDS.map((kind) => `fault: ${kind}`), "slow catch-up"];
  const missing = () => required.filter((event) => !counts.has(event));
  for (const seed of SEEDS) await simulateAgreement(seed, counts);
  for (let run = 0; run < EXTRA_RUNS_MAX && missing().length > 0; run++) {
    await simulateAgreement(SEEDS[0] + SEEDS.length + run, counts);
  }
  console.log(Object.fromEntries([...counts].sort()));
  assertEquals(missing(), [], "these faults never occurred");
});

Deno.test("agreement simulation: nothing is lost or reported without faults", async () => {
  for (const seed of CONTROL_SEEDS) await simulateAgreement(seed, new Map(), { kinds: [] });
});

Deno.test("agreement simulation: nothing is lost or reported with only kills", async () => {
  for (const seed of CONTROL_SEEDS) await simulateAgreement(seed, new Map(), { kinds: ["kill"] });
});

Deno.test("agreement simulation: the same seed produces the same history", async () => {
  const simulate = () => simulateAgreement(SEEDS[0], new Map(), { nodes: 1 });
  assertEquals(await simulate(), await simulate());
});

for (const [name, bug] of Object.entries(AGREEMENT_BUGS)) {
  Deno.test(`agreement simulation: detects that ${name}`, async (t) => {
    await findBug(t, bug, (seed) => simulateAgreement(seed, new Map(), bug.options));
  });
}
