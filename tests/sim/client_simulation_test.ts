/**
 * Random histories of `takhin/client`. CLIENT_RUNS and CLIENT_SEED select the seeds. A run with at least
 * `FULL_RUNS` also checks that every fault occurred.
 */
import { assertEquals } from "../../lib/testing/assert.ts";
import { IS_FULL_SIZE, seedsOf } from "../../lib/testing/runs.ts";
import { CLIENT_BUGS } from "./bugs/client_bugs.ts";
import { findBug } from "./bugs/planted_bug.ts";
import { prepareCluster } from "./clusters/prepared_cluster.ts";
import type { EventCounts } from "./core/simulation.ts";
import { CLIENT_FAULTS, simulateClients } from "./workloads/client/history.ts";
import { MODES } from "./workloads/client/readers.ts";
import { REQUEST_FAULTS } from "./workloads/client/request_faults.ts";
import { STALLS } from "./workloads/client/stalls.ts";

const SEEDS = seedsOf("CLIENT", IS_FULL_SIZE ? 12 : 2);
const FULL_RUNS = 60;

const REQUIRED_EVENTS = [
  ...CLIENT_FAULTS,
  ...REQUEST_FAULTS,
  ...STALLS,
  ...MODES,
  "aborted call",
  "aborted transaction",
  "expired transaction",
  "partition added",
  "partitions lost",
  "seek",
  "slow handler",
  "throwing handler",
  "topic re-created",
  "write failed",
  "write unknown",
];

Deno.test("client simulation: records and commits stay correct under faults", async () => {
  const cluster = await prepareCluster();
  const counts: EventCounts = new Map();
  for (const seed of SEEDS) await simulateClients(seed, cluster, counts);
  const required = SEEDS.length >= FULL_RUNS ? REQUIRED_EVENTS : ["write acknowledged"];
  assertEquals(required.filter((event) => !counts.has(event)), [], "these events never occurred");
});

Deno.test("client simulation: a history without faults reports nothing", async () => {
  await simulateClients(SEEDS[0], await prepareCluster(), new Map(), { stall: "no fault" });
});

Deno.test("client simulation: silently dropped connections cost only a reconnect", async () => {
  await simulateClients(SEEDS[0], await prepareCluster(), new Map(), {
    stall: "dropped connections",
  });
});

for (const [name, bug] of Object.entries(CLIENT_BUGS)) {
  Deno.test(`client simulation: detects that ${name}`, async (t) => {
    const cluster = await prepareCluster();
    await findBug(
      t,
      bug,
      (seed) => simulateClients(seed, cluster, new Map(), { stall: null, ...bug }),
    );
  });
}
