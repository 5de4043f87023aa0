/**
 * Random histories of `takhin/client`. CLIENT_RUNS and CLIENT_SEED select the seeds. A run with at least
 * `FULL_RUNS` also checks the planted bugs, and that every fault occurred.
 */
import { assertEquals } from "../../lib/testing/assert.ts";
import { CLIENT_BUGS } from "./bugs/client_bugs.ts";
import { findBug } from "./bugs/planted_bug.ts";
import { prepareCluster } from "./clusters/prepared_cluster.ts";
import type { EventCounts } from "./core/simulation.ts";
import { CLIENT_FAULTS, simulateClients } from "./workloads/client/history.ts";
import { MODES } from "./workloads/client/readers.ts";
import { REQUEST_FAULTS } from "./workloads/client/request_faults.ts";

const RUNS = Number(Deno.env.get("CLIENT_RUNS") ?? 2);
const SEED = Number(Deno.env.get("CLIENT_SEED") ?? 1);
const FULL_RUNS = 60;

const REQUIRED_EVENTS = [
  ...CLIENT_FAULTS,
  ...REQUEST_FAULTS,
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
  for (let seed = SEED; seed < SEED + RUNS; seed++) await simulateClients(seed, cluster, counts);
  const required = RUNS >= FULL_RUNS ? REQUIRED_EVENTS : ["write acknowledged"];
  assertEquals(required.filter((event) => !counts.has(event)), [], "these events never occurred");
});

for (const [name, bug] of RUNS >= FULL_RUNS ? Object.entries(CLIENT_BUGS) : []) {
  Deno.test(`client simulation: detects that ${name}`, async () => {
    const cluster = await prepareCluster();
    console.log(await findBug(bug, (seed) => simulateClients(seed, cluster, new Map(), bug)));
  });
}
