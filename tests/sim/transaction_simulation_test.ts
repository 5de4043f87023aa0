/**
 * Transactions on a whole node that is killed all the time, at every state of the coordinator between its
 * record and its next step, held against what producers did and were told; and the same with something
 * made wrong on purpose, which must be seen.
 *
 * TRANSACTION_RUNS and TRANSACTION_SEED make it try more, and other things.
 */
import { assert, assertEquals, assertRejects } from "../../lib/testing/assert.ts";
import { KILL_POINTS } from "./faults/kill_points.ts";
import { type PreparedDisk, prepareDisk } from "./workloads/coordinator_crash/prepared_disk.ts";
import { OLD_ID, simulate } from "./workloads/coordinator_crash/history.ts";
import { TRANSACTION_FAULTS } from "./bugs/transaction_bugs.ts";
import { BrokenPromiseError, type Counts } from "./core/simulation.ts";

const RUNS_MIN = 20;
const RUNS = Number(Deno.env.get("TRANSACTION_RUNS") ?? RUNS_MIN);
const SEED = Number(Deno.env.get("TRANSACTION_SEED") ?? 1);

/** Runs in which each fault has to be seen. */
const FAULT_RUNS = 100;

/** Has `run` do its runs on a disk that is prepared for them. */
async function withDisk(run: (disk: PreparedDisk) => Promise<void>): Promise<void> {
  const folder = await Deno.makeTempDir({ prefix: "takhin_" });
  try {
    await run(await prepareDisk(folder, OLD_ID));
  } finally {
    await Deno.remove(folder, { recursive: true });
  }
}

Deno.test("transactions: what is committed is there once and whole, wherever the node is killed", () =>
  withDisk(async (disk) => {
    const counts: Counts = new Map();
    for (let seed = SEED; seed < SEED + RUNS; seed++) await simulate(seed, disk, counts);
    console.log(Object.fromEntries([...counts].sort()));
    if (RUNS < RUNS_MIN) return;
    for (const point of KILL_POINTS) assert(counts.has(`killed after ${point}`), point);
  }));

Deno.test("transactions: a seed of the simulation gives the same run again", () =>
  withDisk(async (disk) => {
    const [first, second] = [
      await simulate(SEED, disk, new Map()),
      await simulate(SEED, disk, new Map()),
    ];
    assertEquals(first, second);
  }));

for (const [name, plant] of Object.entries(TRANSACTION_FAULTS)) {
  Deno.test(`transactions: the simulation sees it when ${name}`, () =>
    withDisk(async (disk) => {
      const undo = plant();
      try {
        await assertRejects(async () => {
          for (let seed = 1; seed <= FAULT_RUNS; seed++) await simulate(seed, disk, new Map());
        }, BrokenPromiseError);
      } finally {
        undo();
      }
    }));
}
