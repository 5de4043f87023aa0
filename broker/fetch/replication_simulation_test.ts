/**
 * Random histories of nodes that replicate a partition, and the same with something made wrong on purpose, which
 * must be seen.
 */
import { assert } from "../../lib/testing/assert.ts";
import { REPLICATION_FAULTS } from "../../tests/sim/bugs/replication_bugs.ts";
import { ReplicaHistory } from "../../tests/sim/replication/replica_history.ts";

/** How many histories run, and from which seed on: `REPLICAS_RUNS=500 REPLICAS_SEED=7`. */
const RUNS = Number(Deno.env.get("REPLICAS_RUNS") ?? 20);
const SEED = Number(Deno.env.get("REPLICAS_SEED") ?? 1);

/** In how many histories a fault has to be seen. */
const FAULT_RUNS = 200;

Deno.test("replication: nothing acknowledged is lost, doubled or out of order, whatever fails", async () => {
  let acknowledged = 0;
  for (let seed = SEED; seed < SEED + RUNS; seed++) {
    try {
      acknowledged += await new ReplicaHistory(seed).run();
    } catch (error) {
      const { message } = error as Error;
      throw new Error(`REPLICAS_SEED=${seed} REPLICAS_RUNS=1: ${message}`, { cause: error });
    }
  }
  assert(acknowledged > RUNS * 20, `only ${acknowledged} records were acknowledged`);
});

async function isSeen(): Promise<boolean> {
  for (let seed = 1; seed <= FAULT_RUNS; seed++) {
    try {
      await new ReplicaHistory(seed).run();
    } catch {
      return true;
    }
  }
  return false;
}

/** Those that random histories soon come upon; `replication_test.ts` leads to the others. */
const FAULTS = [
  "a follower cuts its log at its own high watermark (KIP-101)",
  "a leader takes an epoch that it never had for one of its own (KIP-279)",
  "records are committed with fewer replicas than min.insync.replicas (KIP-966)",
  "a follower that is to leave does not count any more",
  "a log that is cut keeps what it knew of its producers",
];

for (const name of FAULTS) {
  Deno.test(`replication: it is seen when ${name}`, async () => {
    const undo = REPLICATION_FAULTS[name]();
    try {
      assert(await isSeen());
    } finally {
      undo();
    }
  });
}
