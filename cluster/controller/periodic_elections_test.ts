import { assert, assertEquals } from "../../lib/testing/assert.ts";
import { inNextIteration } from "../../lib/async/clock.ts";
import { ManualClock } from "../../lib/testing/manual_clock.ts";
import { silentLog } from "../../lib/logging/log_output.ts";
import { metadataRecord } from "../../protocol/metadata_records/mod.ts";
import { LOST_DIRECTORY } from "../directory_ids.ts";
import { directoryOf, TestController } from "../testing/test_controller.ts";
import type { ControllerContext } from "./operation.ts";
import {
  electPreferredLeaders,
  electReachableLeaders,
  electUncleanLeaders,
} from "./periodic_elections.ts";
import { PeriodicWork } from "./periodic_work.ts";

/**
 * Broker 1 is the preferred leader of all three partitions of `t`. It was fenced and has rejoined
 * the ISR of the first two.
 */
function imbalancedCluster(): TestController {
  const cluster = new TestController({ brokers: [1, 2] });
  const topicId = cluster.createTopic("t", [[1, 2], [1, 2], [1, 2]]);
  cluster.fence(1);
  cluster.heartbeat(1);
  for (const partitionId of [0, 1]) {
    cluster.apply([
      metadataRecord("PartitionChangeRecord", 2, { topicId, partitionId, isr: [2, 1] }),
    ]);
  }
  return cluster;
}

const leadersOf = ({ image }: TestController) =>
  image.topicsByName.get("t")!.partitions.map(({ leader }) => leader);

Deno.test("periodic elections: preferred replicas regain leadership once they are in the ISR", () => {
  const cluster = imbalancedCluster();
  assertEquals(leadersOf(cluster), [2, 2, 2]);
  assertEquals(cluster.submit(electPreferredLeaders), 2);
  assertEquals(leadersOf(cluster), [1, 1, 2]);
  assertEquals(cluster.submit(electPreferredLeaders), 0);
});

Deno.test("periodic elections: an out-of-sync replica is elected only if the topic enables it", () => {
  const cluster = new TestController({ brokers: [1, 2], elr: false });
  cluster.createTopic("t", [[1, 2]], { "unclean.leader.election.enable": "false" });
  cluster.fence(2);
  cluster.fence(1);
  cluster.heartbeat(2);
  assertEquals(cluster.submit(electUncleanLeaders), 0);
  cluster.apply([metadataRecord("ConfigRecord", 0, {
    resourceType: 2,
    resourceName: "t",
    name: "unclean.leader.election.enable",
    value: "true",
  })]);
  assertEquals(cluster.submit(electUncleanLeaders), 1);
  assertEquals(leadersOf(cluster), [2]);
});

Deno.test("PeriodicWork: runs only on the active controller", async () => {
  const cluster = imbalancedCluster();
  const clock = new ManualClock();
  const controller = {
    isActive: false,
    submit: <R>(operation: Parameters<typeof cluster.submit<R>>[0]) =>
      Promise.resolve(cluster.submit(operation)),
    inspect: <R>(query: (context: ControllerContext) => R) =>
      cluster.submit((context) => ({ records: [], response: query(context) })),
  };
  const work = new PeriodicWork({ controller, config: cluster.config, clock, logger: silentLog });
  const advance = async (isActive: boolean) => {
    controller.isActive = isActive;
    work.handleLeaderChange();
    clock.advance(300_000);
    await new Promise<void>(inNextIteration);
  };
  await advance(false);
  assertEquals(leadersOf(cluster), [2, 2, 2]);
  await advance(true);
  assertEquals(leadersOf(cluster), [1, 1, 2]);
  work.stop();
});

/** Repeats the followers' reports, and runs the elections after each round. */
function reportLinks(cluster: TestController, unreachable: Record<number, number[]>, rounds = 3) {
  for (let round = 0; round < rounds; round++) {
    for (const [id, ids] of Object.entries(unreachable)) cluster.links.report(Number(id), ids, 0);
    cluster.submit(electReachableLeaders);
    cluster.submit(electPreferredLeaders);
  }
}

Deno.test("handover: any set of broken links moves a leader at most once, to a reachable ISR member", () => {
  const brokers = [1, 2, 3];
  const links = brokers.flatMap((from) =>
    brokers.filter((to) => to !== from).map((to) => [from, to])
  );
  for (let mask = 0; mask < 2 ** links.length; mask++) {
    const unreachable: Record<number, number[]> = { 1: [], 2: [], 3: [] };
    for (const [i, [from, to]] of links.entries()) if (mask >> i & 1) unreachable[from].push(to);
    const cluster = new TestController({ brokers });
    for (const size of brokers) cluster.createTopic(`t${size}`, [brokers.slice(0, size)]);
    reportLinks(cluster, unreachable, 25);
    const isFirstAtFault = unreachable[1].length === 2 && !unreachable[2].includes(3) &&
      !unreachable[3].includes(2);
    for (
      const { leader, leaderEpoch, isr, replicas } of brokers.map((size) =>
        cluster.partition(`t${size}`)
      )
    ) {
      const next = isFirstAtFault ? replicas.slice(1) : replicas;
      assertEquals([isr, leaderEpoch], leader === 1 ? [replicas, 0] : [next, 1], `mask ${mask}`);
      const failures = (to: number) => next.filter((id) => unreachable[id].includes(to)).length;
      const wouldHelp = failures(1) === replicas.length - 1 &&
        next.some((id) => failures(id) === 0);
      if (leader !== 1) assert(wouldHelp && failures(leader) === 0, `mask ${mask}`);
      else if (isr.length === 3) assert(!wouldHelp, `mask ${mask}`);
    }
  }
});

Deno.test("handover: moves up to 10,000 partitions in one operation", () => {
  const cluster = new TestController({ brokers: [1, 2] });
  for (const name of ["t", "u"]) cluster.createTopic(name, Array(5_001).fill([1, 2]));
  for (let i = 0; i < 3; i++) cluster.links.report(2, [1], 0);
  assertEquals(cluster.submit(electReachableLeaders).get(1)!.length, 10_000);
});

Deno.test("handover: never elects a replica outside the ISR, even if unclean elections are enabled", () => {
  const cluster = new TestController({ brokers: [1, 2] });
  const configs = { "min.insync.replicas": "2", "unclean.leader.election.enable": "true" };
  cluster.createTopic("t", [[1, 2]], configs);
  cluster.fence(2);
  cluster.heartbeat(2);
  reportLinks(cluster, { 2: [1] });
  assertEquals([leadersOf(cluster), cluster.partition("t").elr], [[1], [2]]);
});

Deno.test("handover: a recently unreachable broker takes over only after a longer fault", () => {
  const cluster = new TestController({ brokers: [1, 2] });
  reportLinks(cluster, { 1: [2] });
  cluster.createTopic("t", [[1, 2]]);
  reportLinks(cluster, { 1: [], 2: [1] }, 19);
  assertEquals(leadersOf(cluster), [1]);
  reportLinks(cluster, { 2: [1] }, 1);
  assertEquals(leadersOf(cluster), [2]);
});

Deno.test("failover: elects an unreachable replica only if there is no other", () => {
  const cluster = new TestController({ brokers: [1, 2, 3] });
  cluster.createTopic("t", [[1, 2, 3]]);
  reportLinks(cluster, { 1: [2], 3: [2] });
  cluster.fence(1);
  assertEquals(leadersOf(cluster), [3]);
  cluster.fence(3);
  assertEquals(leadersOf(cluster), [2]);
});

Deno.test("periodic elections: one operation elects at most 1,000 leaders", () => {
  const cluster = new TestController({ brokers: [1, 2] });
  const topicId = cluster.createTopic("t", Array(1_001).fill([1, 2]));
  cluster.apply(
    leadersOf(cluster).map((_, partitionId) =>
      metadataRecord("PartitionChangeRecord", 2, { topicId, partitionId, leader: 2 })
    ),
  );
  assertEquals([cluster.submit(electPreferredLeaders), cluster.submit(electPreferredLeaders)], [
    1_000,
    1,
  ]);
});

Deno.test("handover: a leader stays if its successor has lost its directory", () => {
  const cluster = new TestController({ brokers: [1, 2] });
  const topicId = cluster.createTopic("t", [[1, 2]]);
  const directories = [directoryOf(1), LOST_DIRECTORY];
  cluster.apply([
    metadataRecord("PartitionChangeRecord", 2, { topicId, partitionId: 0, directories }),
  ]);
  reportLinks(cluster, { 2: [1] });
  assertEquals([leadersOf(cluster), cluster.partition("t").leaderEpoch], [[1], 0]);
});
