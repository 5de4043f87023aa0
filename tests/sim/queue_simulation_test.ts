/** Random histories of `takhin/queue`. QUEUE_RUNS and QUEUE_SEED select the seeds. */
import { assertEquals } from "../../lib/testing/assert.ts";
import { IS_FULL_SIZE, seedsOf } from "../../lib/testing/runs.ts";
import { prepareCluster } from "./clusters/prepared_cluster.ts";
import type { EventCounts } from "./core/simulation.ts";
import { simulateDeploy } from "./workloads/queue/deploy.ts";
import { simulateFailover } from "./workloads/queue/failover.ts";
import { NETWORK_FAULTS, QUEUE_FAULTS, simulateQueue } from "./workloads/queue/history.ts";

const SAMPLE_RUNS = 3;
const FULL_RUNS = 2 * QUEUE_FAULTS.length;
const SEEDS = seedsOf("QUEUE", IS_FULL_SIZE ? FULL_RUNS : SAMPLE_RUNS);

const SAMPLE_EVENTS = [
  ...NETWORK_FAULTS,
  "leader changes",
  "delayed job",
  "reported all network faults",
  "reported hung handler",
];

const FULL_EVENTS = [
  ...SAMPLE_EVENTS,
  "no fault",
  "backoff across a fault",
  "slow job",
  "reported refused leader",
  "reported unreachable leader",
];

Deno.test("queue simulation: jobs make progress or are reported, and never start early", async () => {
  const cluster = await prepareCluster();
  const counts: EventCounts = new Map();
  for (const seed of SEEDS) await simulateQueue(seed, cluster, counts);
  const hasSample = SEEDS[0] === 1 && SEEDS.length >= SAMPLE_RUNS;
  if (!hasSample && SEEDS.length < FULL_RUNS) return;
  const required = SEEDS.length >= FULL_RUNS ? FULL_EVENTS : SAMPLE_EVENTS;
  assertEquals(required.filter((event) => !counts.has(event)), [], "these events never occurred");
});

Deno.test("queue simulation: a rolling deploy delays no job beyond a heartbeat interval, and repeats none", async () => {
  const cluster = await prepareCluster();
  for (const seed of seedsOf("DEPLOY", IS_FULL_SIZE ? 30 : 2)) await simulateDeploy(seed, cluster);
});

Deno.test("queue simulation: long polls delay no job after a failover", async () => {
  const cluster = await prepareCluster();
  for (const seed of seedsOf("FAILOVER", IS_FULL_SIZE ? 20 : 3)) {
    await simulateFailover(seed, cluster);
  }
});
