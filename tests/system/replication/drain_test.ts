/** Throttled drains on virtual time: the rate, failures halfway, cancellation and the cleanup. */
import {
  cancelReassignments,
  setThrottle,
  startPlan,
} from "../../../client/admin/reassignment/execute.ts";
import { listReassignments, readPartitions } from "../../../client/admin/reassignment/layout.ts";
import {
  NO_OPERATION,
  readOperationConfigs,
} from "../../../client/admin/reassignment/operation_configs.ts";
import type { Goal } from "../../../client/admin/reassignment/plan.ts";
import {
  ProgressMeter,
  type ProgressSummary,
} from "../../../client/admin/reassignment/progress.ts";
import { readPlan } from "../../../client/admin/reassignment/read_plan.ts";
import { readReplicationThrottles } from "../../../client/admin/reassignment/replication_throttles.ts";
import type { ClusterClient } from "../../../client/cluster.ts";
import { CLEANUP_CHECK_MS } from "../../../cluster/controller/reassignment_cleanup.ts";
import { assert, assertEquals, assertRejects } from "../../../lib/testing/assert.ts";
import { ScriptedCluster } from "../../sim/clusters/scripted_cluster.ts";

const VALUES = Array.from({ length: 60 }, (_, i) => `${i}`.padEnd(930, "x"));
const THROTTLE = 5_000;
const DRAIN: Goal = { kind: "drain", broker: 1 };

const CONFIG = {
  "replica.fetch.max.bytes": "1000", // One batch per response.
  "auto.leader.rebalance.enable": "false",
};

/** An operator's throttle, which a drain must neither use nor remove. */
const OPERATOR_LIST = { "leader.replication.throttled.replicas": "0:2" };

interface Fixture {
  readonly cluster: ScriptedCluster;
  readonly client: ClusterClient;
  readonly summary: () => Promise<ProgressSummary | null>;
  /** Waits until the controller or the client has deleted the throttle. */
  readonly cleanedUp: () => Promise<void>;
}

/** Starts to move topic `t` from brokers 1 and 2 to brokers 3 and 2, and waits for a fifth of it. */
function withDrain(script: (fixture: Fixture) => Promise<void>): Promise<void> {
  return ScriptedCluster.run(CONFIG, async (cluster) => {
    await cluster.createTopic("t", [1, 2], OPERATOR_LIST);
    await cluster.produce("t", VALUES);
    using client = cluster.client();
    const plan = await readPlan(client, DRAIN);
    assertEquals(plan.bytesToCopy, cluster.replicaOn(1, "t")!.log.size);
    assert(await startPlan(client, plan, THROTTLE));
    const meter = new ProgressMeter();
    const summary = async () => (await client.withRetries(() => meter.read(client))).summary;
    const cleanedUp = () =>
      cluster.until("the configs are deleted", async () => {
        await cluster.sim.sleep(200);
        const configs = await client.withRetries(() => readOperationConfigs(client));
        return JSON.stringify(configs) === JSON.stringify(NO_OPERATION);
      });
    await cluster.until("a fifth is copied", async () => {
      await cluster.sim.sleep(200);
      return (await summary())!.bytesCopied! > plan.bytesToCopy! / 5;
    });
    await script({ cluster, client, summary, cleanedUp });
  });
}

async function assertDrained({ cluster, client, cleanedUp }: Fixture): Promise<void> {
  await cleanedUp();
  const [{ replicas, leader }] = await readPartitions(client, ["t"]);
  assertEquals([replicas, leader], [[3, 2], 3]);
  assertEquals(cluster.valuesOn(3, "t"), VALUES);
}

Deno.test("drain: copies at the throttle, and the controller removes only that throttle", () =>
  withDrain(async (fixture) => {
    await fixture.cluster.sim.sleep(4_000);
    const { bytesPerSecond, etaMs, operation, throttleBytesPerSecond } = (await fixture.summary())!;
    assert(bytesPerSecond! > THROTTLE / 2 && bytesPerSecond! < THROTTLE * 1.5, `${bytesPerSecond}`);
    assert(etaMs! > 0);
    assertEquals([operation?.kind, operation?.broker, throttleBytesPerSecond], [
      "drain",
      1,
      THROTTLE,
    ]);
    assertEquals(
      (await readPlan(fixture.client, DRAIN)).impossible?.code,
      "reassignmentsInProgress",
    );
    await assertDrained(fixture);
    const { topics } = await readReplicationThrottles(fixture.client, ["t"]);
    assertEquals(topics, [{ topic: "t", leaderReplicas: "0:2", followerReplicas: null }]);
  }));

Deno.test("drain: completes and elects the preferred leader if the source is killed halfway", () =>
  withDrain(async (fixture) => {
    fixture.cluster.node(1).crash("killed");
    await assertDrained(fixture);
  }));

Deno.test("drain: waits for a target that is killed halfway, and completes after all nodes restart", () =>
  withDrain(async (fixture) => {
    const { cluster, client, summary } = fixture;
    cluster.node(3).crash("killed");
    await cluster.until(
      "the target is reported",
      async () => `${(await summary())!.waitingFor}` === "3",
    );
    const { bytesCopied, etaMs } = (await summary())!;
    assertEquals([bytesCopied, etaMs], [null, null]);
    await cluster.stop(1, 2);
    await cluster.start(1, 2, 3);
    assertEquals(
      await client.withRetries(() => setThrottle(client, THROTTLE * 10, false)),
      THROTTLE,
    );
    await assertDrained(fixture);
  }));

Deno.test("drain: canceling restores the replicas and removes the throttle", () =>
  withDrain(async ({ cluster, client, summary, cleanedUp }) => {
    const { partitions, warnings } = await cancelReassignments(
      client,
      await listReassignments(client),
      false,
    );
    assertEquals([partitions.map(({ after }) => after.toSorted()), warnings], [[[1, 2]], []]);
    assertEquals(await summary(), null);
    await cleanedUp();
    const [{ replicas, leader }] = await readPartitions(client, ["t"]);
    assertEquals([replicas.toSorted(), leader], [[1, 2], 1]);
    assertEquals(cluster.valuesOn(1, "t"), VALUES);
  }));

Deno.test("rebalance: the throttle limits the total that a leader sends to two new replicas", () =>
  ScriptedCluster.run(CONFIG, async (cluster) => {
    await cluster.createTopic("t", [1]);
    await cluster.produce("t", VALUES);
    using client = cluster.client();
    await startPlan(
      client,
      await readPlan(client, { kind: "rebalance", replicationFactor: 3 }),
      THROTTLE,
    );
    const seconds = 8;
    await cluster.sim.sleep(seconds * 1000);
    const copied = (await new ProgressMeter().read(client)).summary!.bytesCopied!;
    assert(copied > THROTTLE * seconds / 2 && copied < THROTTLE * seconds * 1.4, `${copied}`);
  }));

Deno.test("drain: if it is rejected, the controller elects no leaders", () =>
  ScriptedCluster.run(CONFIG, async (cluster) => {
    await cluster.createTopic("t", [1, 2]);
    await cluster.stop(1);
    await cluster.start(1);
    await cluster.inSync("t", [1, 2]);
    using client = cluster.client();
    const plan = await readPlan(client, DRAIN);
    const changes = plan.changes.map((each) => ({ ...each, after: [99, 2] }));
    await assertRejects(
      () => startPlan(client, { ...plan, changes }, THROTTLE),
      Error,
      "Failed to reassign",
    );
    await cluster.sim.sleep(3 * CLEANUP_CHECK_MS);
    assertEquals(cluster.leaderOf("t"), 2);
  }));
