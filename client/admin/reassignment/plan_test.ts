import { assertEquals, assertNotEquals } from "../../../lib/testing/assert.ts";
import type { BrokerDisks } from "./disks.ts";
import { buildPlan, type ClusterSnapshot, durationMsMin, type Goal } from "./plan.ts";
import { planId } from "./read_plan.ts";

const DRAIN: Goal = { kind: "drain", broker: 1 };

interface Options {
  /** One letter for each broker (default: four brokers in one rack). */
  readonly racks?: string;
  readonly down?: readonly number[];
  readonly size?: number;
  readonly disks?: Readonly<Record<number, Partial<BrokerDisks>>>;
}

/** A cluster with one topic `t`, whose `min.insync.replicas` is 2. */
function snapshot(assignment: number[][], options: Options = {}): ClusterSnapshot {
  const { racks = "aaaa", down = [], size = 100, disks = {} } = options;
  const nodes = [...racks].map((rack, i) => ({
    id: i + 1,
    rack,
    host: "",
    port: 0,
    isUp: !down.includes(i + 1),
  }));
  const sizes = new Map([["t", new Map(assignment.map((_, i) => [i, size]))]]);
  return {
    nodes,
    partitions: assignment.map((replicas, partition) => {
      const inSync = replicas.filter((id) => !down.includes(id));
      return { topic: "t", partition, replicas, inSync, leader: inSync[0] ?? null };
    }),
    disks: new Map(
      nodes.filter(({ isUp }) => isUp).map(({ id }) => [
        id,
        { sizes, isComplete: true, freeBytes: 1e9, isCordoned: id === 1, ...disks[id] },
      ]),
    ),
    reassigning: new Set(),
    hiddenTopics: [],
    minIsr: new Map([["t", 2]]),
  };
}

const warningsOf = (cluster: ClusterSnapshot, goal: Goal = DRAIN) =>
  buildPlan(cluster, goal).warnings.map(({ code }) => code);

Deno.test("buildPlan(): a drain reports replicas, leaders and bytes per broker", () => {
  const plan = buildPlan(snapshot([[1, 2], [2, 1], [2, 3]], { racks: "aaa" }), DRAIN);
  assertEquals([plan.partitionsMoved, plan.newReplicas, plan.bytesToCopy, plan.warnings], [
    2,
    2,
    200,
    [],
  ]);
  assertEquals(
    plan.brokers.map(({ replicas, leaders, bytesIn, bytesOut }) => [
      replicas.before,
      replicas.after,
      leaders.before,
      leaders.after,
      bytesIn,
      bytesOut,
    ]),
    [[2, 0, 1, 0, 0, 100], [3, 3, 2, 2, 0, 100], [1, 3, 0, 1, 200, 0]],
  );
  assertEquals([durationMsMin(plan, 50), durationMsMin(plan, null)], [4_000, null]);
});

Deno.test("buildPlan(): an unknown size makes the total unknown", () => {
  const plan = buildPlan(snapshot([[1, 2], [2, 1]], { disks: { 2: { sizes: new Map() } } }), DRAIN);
  assertEquals([plan.bytesToCopy, durationMsMin(plan, 50)], [null, null]);
  assertEquals(plan.warnings.map(({ code }) => code), ["sizesUnknown"]);
});

Deno.test("buildPlan(): brokers that are down or cordoned receive no replicas", () => {
  const cordoned = { 3: { isCordoned: true } };
  assertEquals(buildPlan(snapshot([[1, 2]], { disks: cordoned }), DRAIN).changes[0].after, [4, 2]);
  const plan = buildPlan(snapshot([[1, 2]], { disks: cordoned, down: [4] }), DRAIN);
  assertEquals([plan.impossible?.code, plan.changes], ["tooFewBrokers", []]);
  assertEquals(
    plan.impossible?.remedy,
    "delete cordoned.log.dirs on the cordoned brokers (3), or start the brokers that are down (4), " +
      "or add a broker first",
  );
});

Deno.test("buildPlan(): a drain avoids the rack of a replica that is down", () => {
  const cluster = snapshot([[1, 2]], { racks: "abba", down: [2] });
  assertEquals(buildPlan(cluster, DRAIN).changes[0].after, [4, 2]);
  assertEquals(warningsOf(cluster), ["underMinIsr", "brokersDown"]);
});

Deno.test("buildPlan(): warns about racks, disk space, offline partitions and new topics", () => {
  assertEquals(warningsOf(snapshot([[1, 2]], { racks: "abb" })), ["fewerRacks"]);
  assertEquals(warningsOf(snapshot([[1, 2]], { disks: { 3: { freeBytes: 99 } } })), [
    "lowDiskSpace",
  ]);
  assertEquals(warningsOf(snapshot([[1], [2]], { down: [1] })), ["offlinePartitionsSkipped"]);
  assertEquals(warningsOf(snapshot([[1]], { disks: { 1: { isCordoned: false } } })), [
    "brokerStaysEligible",
  ]);
});

Deno.test("planId(): depends on the goal and the changes, but not on sizes", async () => {
  const idOf = (cluster: ClusterSnapshot, goal: Goal = DRAIN) => planId(buildPlan(cluster, goal));
  const id = await idOf(snapshot([[1, 2]]));
  assertEquals(await idOf(snapshot([[1, 2]], { size: 200 })), id);
  assertNotEquals(await idOf(snapshot([[1, 2], [1, 3]])), id);
  assertNotEquals(await idOf(snapshot([[1, 2]], { down: [3] })), id);
  assertNotEquals(await idOf(snapshot([[2]])), await idOf(snapshot([[2]]), { kind: "election" }));
});
