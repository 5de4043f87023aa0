/** The health problems of held leaders and open transactions, on virtual time. */
import type { Tiering } from "../../../cluster/tiering/tiering.ts";
import { assertEquals } from "../../../lib/testing/assert.ts";
import { tieringHealthInput, tieringProblems } from "../../../server/monitoring/tiering_health.ts";
import { internalsOf } from "../../sim/core/internals.ts";
import { TieredCluster } from "../tiering/tiered_cluster.ts";

function problemCodes(cluster: TieredCluster): string[] {
  const steps = tieringHealthInput(
    internalsOf(cluster.node(1).broker!).replicas.tiering as Tiering,
  );
  for (;;) {
    const step = steps.next();
    if (step.done) return Array.from(tieringProblems(step.value), ({ code }) => code);
  }
}

TieredCluster.test("health reports an open transaction that blocks uploads", {
  config: { "transaction.partition.verification.enable": "false" },
}, async (cluster) => {
  const topic = await cluster.topic("t", { "takhin.remote.lag.ms": "100" });
  await topic.write(2);
  await topic.write(1, {
    producerId: 7,
    producerEpoch: 0,
    baseSequence: 0,
    transactional: true,
    transactionalId: "x",
  });
  await cluster.until("a problem is reported", () => problemCodes(cluster).length > 0);
  assertEquals(problemCodes(cluster), ["uploadsBlocked"]);
});

TieredCluster.test("health reports a leader that waits for the store", {}, async (cluster) => {
  const topic = await cluster.topic("t", { "unclean.leader.election.enable": "true" });
  await topic.writeAndEvict(7);
  cluster.store.isDown = true;
  await cluster.wipeReplica(1, topic);
  await cluster.until("both problems are reported", () => problemCodes(cluster).length === 2);
  assertEquals(problemCodes(cluster), ["remoteStoreUnavailable", "leaderAwaitsStore"]);
  cluster.store.isDown = false;
  await cluster.until("the problems end", () => problemCodes(cluster).length === 0);
});
