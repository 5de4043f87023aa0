import { assertEquals } from "../../lib/testing/assert.ts";
import { inNextIteration } from "../../lib/async/clock.ts";
import { ManualClock } from "../../lib/testing/manual_clock.ts";
import { silentLog } from "../../lib/logging/log_output.ts";
import { metadataRecord } from "../../protocol/metadata_records/mod.ts";
import { TestController } from "../testing/test_controller.ts";
import type { ControllerContext } from "./operation.ts";
import { electPreferredLeaders, electUncleanLeaders } from "./periodic_elections.ts";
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

Deno.test("PeriodicWork: returns leaderships only on the active controller, and only if that is allowed", async () => {
  const cluster = imbalancedCluster();
  const clock = new ManualClock();
  const controller = {
    isActive: false,
    submit: <R>(operation: Parameters<typeof cluster.submit<R>>[0]) =>
      Promise.resolve(cluster.submit(operation)),
    inspect: <R>(query: (context: ControllerContext) => R) =>
      cluster.submit((context) => ({ records: [], response: query(context) })),
  };
  let slowId: number | null = null;
  const allowsReturn = (id: number) => id !== slowId;
  const { config } = cluster;
  const work = new PeriodicWork({ controller, allowsReturn, config, clock, logger: silentLog });
  const advance = async (isActive: boolean) => {
    controller.isActive = isActive;
    work.handleLeaderChange();
    clock.advance(300_000);
    await new Promise<void>(inNextIteration);
  };
  await advance(false);
  assertEquals(leadersOf(cluster), [2, 2, 2]);
  slowId = 1;
  await advance(true);
  assertEquals(leadersOf(cluster), [2, 2, 2]);
  slowId = 2;
  await advance(true);
  assertEquals(leadersOf(cluster), [1, 1, 2]);
  work.stop();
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
