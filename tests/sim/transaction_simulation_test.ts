/**
 * Transactions on a single node that is killed in every coordinator state, after the state's record
 * is written and before the next step.
 *
 * TRANSACTION_RUNS and TRANSACTION_SEED select the seeds.
 */
import { assertEquals } from "../../lib/testing/assert.ts";
import { seedsOf } from "../../lib/testing/runs.ts";
import { findBug } from "./bugs/planted_bug.ts";
import { TRANSACTION_BUGS } from "./bugs/transaction_bugs.ts";
import type { EventCounts } from "./core/simulation.ts";
import { KILL_POINTS } from "./faults/kill_points.ts";
import { simulateCoordinatorCrashes as simulate } from "./workloads/coordinator_crash/history.ts";
import { prepareDisk } from "./workloads/coordinator_crash/prepared_disk.ts";

const DEFAULT_RUNS = 20;
const SEEDS = seedsOf("TRANSACTION", DEFAULT_RUNS);

/** The maximum number of extra histories if the first ones missed a kill point. */
const EXTRA_RUNS_MAX = 20;

Deno.test("transaction simulation: transactions are atomic and exactly-once at every kill point", async () => {
  const disk = await prepareDisk();
  const counts: EventCounts = new Map();
  const required = SEEDS.length < DEFAULT_RUNS ? [] : KILL_POINTS;
  const missing = () => required.filter((point) => !counts.has(`killed after ${point}`));
  for (const seed of SEEDS) await simulate(seed, disk, counts);
  for (let run = 0; run < EXTRA_RUNS_MAX && missing().length > 0; run++) {
    await simulate(SEEDS[0] + SEEDS.length + run, disk, counts);
  }
  console.log(Object.fromEntries([...counts].sort()));
  assertEquals(missing(), [], "the node was never killed at these points");
});

Deno.test("transaction simulation: the same seed produces the same history", async () => {
  const disk = await prepareDisk();
  assertEquals(
    await simulate(SEEDS[0], disk, new Map()),
    await simulate(SEEDS[0], disk, new Map()),
  );
});

for (const [name, bug] of Object.entries(TRANSACTION_BUGS)) {
  Deno.test(`transaction simulation: detects that ${name}`, async (t) => {
    const disk = await prepareDisk();
    await findBug(t, bug, (seed) => simulate(seed, disk, new Map()));
  });
}
