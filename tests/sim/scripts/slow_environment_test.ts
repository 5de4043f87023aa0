/** Fast failure detection must not keep failing nodes that Kafka's timeouts would tolerate. */
import { assertEquals } from "../../../lib/testing/assert.ts";
import { InSyncProbe } from "../../../server/monitoring/in_sync_probe.ts";
import type { NodeView } from "../../../server/monitoring/node_view.ts";
import type { ScriptedCluster } from "../clusters/scripted_cluster.ts";
import { internalsOf } from "../core/internals.ts";
import { CLIENT_PORT, NODE_IDS } from "../core/machine.ts";
import { LINKS, type Load, peersOf, runWithLoad } from "./loaded_cluster.ts";

const ALARM = /^(fenced broker|bypassed|moved leadership)/;

/** Repeats a disturbance, which must raise no alarm after `toleratedRounds`. */
async function assertSettles(load: Load, toleratedRounds: number, disturb: () => Promise<void>) {
  for (let round = 0; round < toleratedRounds + 2; round++) {
    await disturb();
    await load.writesSucceed();
    const alarms = load.takeLines(ALARM);
    if (round >= toleratedRounds) assertEquals(alarms, []);
  }
}

const inactiveVoter = async (cluster: ScriptedCluster) =>
  peersOf(await cluster.activeController())[0];

Deno.test("slow environment: a node that pauses regularly stops being fenced, unless it is killed", () =>
  runWithLoad(async (cluster, load) => {
    const node = cluster.node(await inactiveVoter(cluster));
    await assertSettles(load, 2, async () => {
      node.hang();
      await cluster.sim.sleep(3_000);
      node.resume();
      await cluster.sim.sleep(2_000);
    });
    node.crash("killed");
    await load.writesSucceed();
    assertEquals(load.takeLines(/^fenced broker.*process is dead/).length, 1);
  }));

Deno.test("slow environment: a node that rejects probes is not found dead at every reconnect", () =>
  runWithLoad(async (cluster, load) => {
    const id = await inactiveVoter(cluster);
    for (const peer of peersOf(id)) cluster.network.closePort(peer, id, CLIENT_PORT, "reject");
    await load.writesSucceed();
    await assertSettles(load, 2, async () => {
      for (const peer of peersOf(id)) cluster.network.resetConnections(id, peer);
      await cluster.sim.sleep(3_000);
    });
  }));

Deno.test("slow environment: connects of 5 seconds stop causing alarms", () =>
  runWithLoad(async (cluster, load) => {
    for (const { from, to } of LINKS) cluster.network.delay(from, to, { connectMs: 5_000 });
    await assertSettles(load, 2, async () => {
      for (const { from, to } of LINKS) cluster.network.resetConnections(from, to, CLIENT_PORT);
      await cluster.sim.sleep(7_000);
    });
  }));

Deno.test("slow environment: a controller that loses every connection fences no broker", () =>
  runWithLoad(async (cluster, load) => {
    for (const { from, to } of LINKS) {
      cluster.network.delay(from, to, { connectMs: 5_000 });
      cluster.network.resetConnections(from, to);
    }
    await cluster.sim.sleep(12_000);
    await load.writesSucceed();
    assertEquals(load.leaderEpochs, [0, 0, 0]);
  }));

for (const roundTripMs of [150, 500, 1_000]) {
  Deno.test(`slow environment: leaders keep serving with a round trip of ${roundTripMs} ms`, () =>
    runWithLoad(async (cluster, load) => {
      for (const { from, to } of LINKS) {
        cluster.network.delay(from, to, { packetMs: roundTripMs / 2 });
      }
      await cluster.sim.sleep(10_000);
      load.takeLines(ALARM); // The sudden change can look like a pause.
      const probes = NODE_IDS.map((id) => {
        const { services } = internalsOf(cluster.node(id).broker!);
        return new InSyncProbe({ services, state: { name: "running" } } as unknown as NodeView);
      });
      for (let i = 0; i < 100; i++) {
        await cluster.sim.sleep(100);
        assertEquals(NODE_IDS.filter((id) => cluster.replicaOn(id, `t${id}`)!.isIsolated), []);
        for (const probe of probes) assertEquals(await probe.pendingReason(), null);
      }
      await load.writesSucceed();
      assertEquals(load.takeLines(ALARM), []);
    }));
}
