import { RETURN_DELAY_MS } from "../../../cluster/slow_broker/cooldown.ts";
import { assert, assertEquals } from "../../../lib/testing/assert.ts";
import { errorName } from "../../../protocol/errors.ts";
import { batchOf, produceBatch } from "../../support/wire_records.ts";
import { DEFAULT_TIMEOUTS, ScriptedCluster } from "../clusters/scripted_cluster.ts";
import { CLIENT_PORT } from "../core/machine.ts";
import { FIREWALL_ACTIONS } from "../core/network.ts";
import { LINKS, peersOf, runWithLoad } from "./loaded_cluster.ts";

for (const action of FIREWALL_ACTIONS) {
  for (const role of ["active controller", "broker"]) {
    Deno.test(`handover: an unreachable ${role} leads nothing that is written or new until its port opens (${action})`, () =>
      runWithLoad(async (cluster, load) => {
        const controller = await cluster.activeController();
        const faulty = role === "broker" ? peersOf(controller)[0] : controller;
        const peers = peersOf(faulty);
        await cluster.createTopic("idle", [faulty, peers[0]]);
        await cluster.sim.sleep(1_000);
        for (const id of peers) cluster.network.closePort(id, faulty, CLIENT_PORT, action);
        await load.writesSucceed();
        await cluster.createTopic("new", [faulty, ...peers]);
        await cluster.sim.sleep(6_000);
        assertEquals(cluster.leaderOf("idle"), faulty);
        using client = await cluster.connect(faulty);
        const { errorCode } = await produceBatch(client, "idle", batchOf(["a"]));
        assertEquals(errorName(errorCode), "NOT_LEADER_OR_FOLLOWER");
        await cluster.sim.sleep(1_000);
        const topics = [`t${faulty}`, "idle", "new"];
        for (const topic of topics) {
          const { leaderEpoch, isrSize, replicaCount } = cluster.replicaOn(faulty, topic)!;
          assertEquals({ leaderEpoch, isrSize }, { leaderEpoch: 1, isrSize: replicaCount }, topic);
        }
        const lines = load.takeLines(/moved leadership|left the ISR|fenced/);
        assert(lines.length > 0);
        assertEquals(
          lines.filter((line) => !line.includes(`slow broker: {"broker":${faulty},`)),
          [],
        );
        cluster.network.heal();
        await cluster.sim.sleep(RETURN_DELAY_MS);
        const isBack = () => topics.every((topic) => cluster.leaderOf(topic) === faulty);
        await cluster.until("leadership returns", isBack);
      }));
  }

  Deno.test(`handover: a leader that is blocked in both directions also leaves the ISR (${action})`, () =>
    runWithLoad(async (cluster, load) => {
      for (const { from, to } of LINKS.filter(({ from, to }) => from === 2 || to === 2)) {
        cluster.network.closePort(from, to, CLIENT_PORT, action);
      }
      await load.writesSucceed();
      await cluster.inSync("t2", [1, 3]);
      await cluster.sim.sleep(4_000);
      assertEquals(load.leaderEpochs, [0, 1, 0]);
    }));

  Deno.test(`handover: no leader changes if every link is bad (${action})`, () =>
    runWithLoad(async ({ network, sim }, load) => {
      for (const { from, to } of LINKS) network.closePort(from, to, CLIENT_PORT, action);
      await sim.sleep(20_000);
      assertEquals(load.leaderEpochs, [0, 0, 0]);
    }));
}

Deno.test("handover: an unreachable leader without any traffic hands over a new partition before its ISR shrinks", () =>
  ScriptedCluster.run(DEFAULT_TIMEOUTS, async (cluster) => {
    for (const id of [1, 3]) cluster.network.closePort(id, 2, CLIENT_PORT, "reject");
    await cluster.createTopic("new", [2, 1, 3]);
    await cluster.sim.sleep(50_000);
    assertEquals(cluster.leaderOf("new"), 1);
    assertEquals(cluster.replicaOn(1, "new")!.isrSize, 3);
  }));

Deno.test("handover: a follower that reaches no broker takes over nothing, and its removal is logged", () =>
  runWithLoad(async (cluster, load) => {
    await cluster.createTopic("pair", [1, 3]);
    for (const id of [1, 2]) cluster.network.closePort(3, id, CLIENT_PORT, "drop");
    await cluster.sim.sleep(52_000);
    assertEquals(cluster.leaderOf("pair"), 1);
    assertEquals(load.leaderEpochs, [0, 0, 1]);
    assertEquals(load.takeLines(/ISR.*"t2-0"/), [
      'broker left the ISR: {"broker":3,"partitions":1,"example":"t2-0","why":"it delayed writes"}',
    ]);
  }));

Deno.test("handover: a leader keeps its partition if the only follower is paused", () =>
  runWithLoad(async (cluster, load) => {
    await cluster.createTopic("pair", [1, 3]);
    cluster.node(3).hang();
    await cluster.sim.sleep(6_000);
    cluster.node(3).resume();
    await cluster.sim.sleep(5_000);
    assertEquals(load.takeLines(/moved leadership.*"broker":[12]/), []);
    assertEquals(cluster.leaderOf("pair"), 1);
  }));

Deno.test("handover: a paused controller is replaced, and blames no other node when it resumes", () =>
  runWithLoad(async (cluster, load) => {
    const node = cluster.node(await cluster.activeController());
    node.hang();
    await cluster.sim.sleep(6_000);
    node.resume();
    await cluster.sim.sleep(5_000);
    assertEquals(load.takeLines(/moved leadership|failed to/), []);
  }));
