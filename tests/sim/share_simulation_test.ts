/**
 * Random histories of a share group. To run other seeds, use `deno task simulate --scenario share`.
 */
import { assertEquals } from "../../lib/testing/assert.ts";
import { scaled } from "../../lib/testing/runs.ts";
import { findBug } from "./bugs/planted_bug.ts";
import { SHARE_BUGS } from "./bugs/share_bugs.ts";
import { prepareCluster } from "./clusters/prepared_cluster.ts";
import type { EventCounts } from "./core/simulation.ts";
import { simulateCluster } from "./workloads/scenarios.ts";

const RUNS = scaled(2);

/** Further histories run only while an event is missing. */
const RUNS_MAX = scaled(30);

const REQUIRED_EVENTS = [
  "dead letter",
  "disconnected with locks",
  "lock expired",
  "lock renewed",
  "record exhausted",
  "record redelivered",
  "record rejected",
  "state pruned",
  "topic compacted",
].map((event) => `share: ${event}`);

Deno.test("share simulation: no record is lost, held twice, or delivered after its acknowledgement", async () => {
  const cluster = await prepareCluster();
  const counts: EventCounts = new Map();
  const missing = () => REQUIRED_EVENTS.filter((event) => !counts.has(event));
  for (let seed = 1; seed <= (missing().length > 0 ? RUNS_MAX : RUNS); seed++) {
    await simulateCluster(seed, cluster, counts, { scenario: "share" });
  }
  assertEquals(missing(), [], "these events never occurred");
});

for (const [name, bug] of Object.entries(SHARE_BUGS)) {
  Deno.test(`share simulation: detects that ${name}`, async (t) => {
    const cluster = await prepareCluster();
    const options = { ...bug, scenario: "share" } as const;
    await findBug(t, bug, (seed) => simulateCluster(seed, cluster, new Map(), options));
  });
}
