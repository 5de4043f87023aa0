/** Random histories of `takhin/queue`. QUEUE_RUNS and QUEUE_SEED select the seeds. */
import { assertEquals } from "../../lib/testing/assert.ts";
import { IS_FULL_SIZE, seedsOf } from "../../lib/testing/runs.ts";
import { prepareCluster } from "./clusters/prepared_cluster.ts";
import type { EventCounts } from "./core/simulation.ts";
import { QUEUE_FAULTS, simulateQueue } from "./workloads/queue/history.ts";

const FULL_RUNS = 2 * QUEUE_FAULTS.length;
const SEEDS = seedsOf("QUEUE", IS_FULL_SIZE ? FULL_RUNS : 3);

const REQUIRED_EVENTS = [
  ...QUEUE_FAULTS,
  "backoff across a fault",
  "slow job",
  "reported hung handler",
  "reported refused leader",
  "reported unreachable leader",
];

Deno.test("queue simulation: jobs make progress or are reported, and never start early", async () => {
  const cluster = await prepareCluster();
  const counts: EventCounts = new Map();
  for (const seed of SEEDS) await simulateQueue(seed, cluster, counts);
  const required = SEEDS.length >= FULL_RUNS ? REQUIRED_EVENTS : ["delayed job"];
  assertEquals(required.filter((event) => !counts.has(event)), [], "these events never occurred");
});
