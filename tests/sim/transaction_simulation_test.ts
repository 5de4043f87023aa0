/**
 * Transactions on a single node that is killed in every coordinator state, after the state's record
 * is written and before the next step.
 *
 * TRANSACTION_RUNS and TRANSACTION_SEED select the seeds.
 */
import { assertEquals } from "../../lib/testing/assert.ts";
import { findBug } from "./bugs/planted_bug.ts";
import { TRANSACTION_BUGS } from "./bugs/transaction_bugs.ts";
import type { EventCounts } from "./core/simulation.ts";
import { KILL_POINTS } from "./faults/kill_points.ts";
import { simulateCoordinatorCrashes as simulate } from "./workloads/coordinator_crash/history.ts";
import { prepareDisk } from "./workloads/coordinator_crash/prepared_disk.ts";

const DEFAULT_RUNS = 20;
const RUNS = Number(Deno.env.get("TRANSACTION_RUNS") ?? DEFAULT_RUNS);
const SEED = Number(Deno.env.get("TRANSACTION_SEED") ?? 1);

/** The maximum number of extra histories if the first ones missed a kill point. */
const EXTRA_RUNS_MAX = 20;

Deno.test("transaction simulation: transactions are atomic and exactly-once at every kill point", async () => {
  const disk = await prepareDisk();
  const counts: EventCounts = new Map();
  const required = RUNS < DEFAULT_RUNS ? [] : KILL_POINTS;
  const missing = () => required.filter((point) => !counts.has(`killed after ${point}`));
  for (let run = 0; run < RUNS || (missing().length > 0 && run < RUNS + EXTRA_RUNS_MAX); run++) {
    await simulate(SEED + run, disk, counts);
  }
  console.log(Object.fromEntries([...counts].sort()));
  assertEquals(missing(), [], "the node was never killed at these points");
});

Deno.test("transaction simulation: the same seed produces the same history", async () => {
  const disk = await prepareDisk();
  assertEquals(await simulate(SEED, disk, new Map()), await simulate(SEED, disk, new Map()));
});

for (const [name, bug] of Object.entries(TRANSACTION_BUGS)) {
  Deno.test(`transaction simulation: detects that ${name}`, async () => {
    const disk = await prepareDisk();
    console.log(await findBug(bug, (seed) => simulate(seed, disk, new Map())));
  });
}
