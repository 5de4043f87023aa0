/** What a cluster changes while one of its brokers hangs, and what it leaves alone (ADR 69). */
import { assert, assertEquals, assertNotEquals } from "../../../lib/testing/assert.ts";
import { errorName } from "../../../protocol/errors.ts";
import { batchOf, produceBatch } from "../../support/wire_records.ts";
import { DEFAULT_TIMEOUTS, ScriptedCluster } from "../clusters/scripted_cluster.ts";
import { internalsOf } from "../core/internals.ts";
import { CLIENT_PORT, NODE_IDS } from "../core/machine.ts";

/** Long enough for a controller election and an early move, and shorter than the session. */
const PAUSE_MS = 6_000;

for (const role of ["active controller", "broker"]) {
  Deno.test(`a hung ${role} loses only the partitions that are written with acks=all`, () =>
    ScriptedCluster.run(DEFAULT_TIMEOUTS, async (cluster) => {
      const controller = await cluster.activeController();
      const hung = role === "broker" ? NODE_IDS.find((id) => id !== controller)! : controller;
      const peers = NODE_IDS.filter((id) => id !== hung);
      const topics = ["all", "one", "mixed", "idle"];
      for (const topic of topics) await cluster.createTopic(topic, [hung, ...peers]);
      for (const topic of ["all", "mixed"]) await cluster.produce(topic, ["a"]);
      await cluster.produce("mixed", ["b"], 1);
      // This record is acknowledged, but only the leader has it.
      for (const id of peers) cluster.network.block(hung, id);
      await cluster.produce("one", ["a"], 1);
      cluster.node(hung).hang();
      await cluster.sim.sleep(PAUSE_MS);
      const moved = topics.filter((topic) => cluster.replicaOn(peers[0], topic)!.leaderId !== hung);
      assertEquals(moved, ["all"]);
      assertEquals(cluster.replicaOn(peers[0], "idle")!.image!.partitionEpoch, 0);
      const { image } = internalsOf(cluster.node(peers[0]).broker!).metadata.loader;
      assert(!image.brokers.get(hung)!.fenced);
      cluster.network.heal();
      cluster.node(hung).resume();
      await cluster.until(
        "the record is replicated",
        () => peers.every((id) => cluster.valuesOn(id, "one").length === 1),
      );
    }));
}

/** Returns the active controller, followed by the other nodes. */
async function controllerFirst(cluster: ScriptedCluster): Promise<number[]> {
  const controller = await cluster.activeController();
  return [controller, ...NODE_IDS.filter((id) => id !== controller)];
}

Deno.test("an unreachable new leader keeps a partition whose inherited acks=1 records a follower lacks", () =>
  ScriptedCluster.run(DEFAULT_TIMEOUTS, async (cluster) => {
    const { network, sim } = cluster;
    const [lagging, first, second] = await controllerFirst(cluster);
    await cluster.createTopic("t", [first, second, lagging], { "min.insync.replicas": "1" });
    await cluster.produce("t", ["a"], 1);
    await sim.sleep(1_000);
    for (const id of [first, second]) network.closePort(lagging, id, CLIENT_PORT, "drop");
    await cluster.produce("t", ["b"], 1);
    await sim.sleep(100);
    cluster.node(first).crash("killed");
    await sim.sleep(2 * PAUSE_MS);
    network.heal();
    await sim.sleep(PAUSE_MS);
    for (const id of [second, lagging]) assertEquals(cluster.valuesOn(id, "t"), ["a", "b"]);
  }));

Deno.test("a leader holds acks=1 writes if its only follower may have joined the ISR", () =>
  ScriptedCluster.run(DEFAULT_TIMEOUTS, async (cluster) => {
    const { network, sim } = cluster;
    const [controller, leader, follower] = await controllerFirst(cluster);
    await cluster.createTopic("t", [leader, follower], { "min.insync.replicas": "1" });
    await cluster.stop(follower);
    await cluster.produce("t", ["a"]);
    network.block(follower, leader);
    await cluster.start(follower);
    await sim.sleep(700);
    network.heal();
    // The controller commits the larger ISR, but the leader does not learn of that.
    network.block(controller, leader);
    await cluster.until("the ISR grows", () => cluster.replicaOn(follower, "t")!.isrSize === 2);
    await cluster.produce("t", ["b"]);
    assertEquals(cluster.replicaOn(leader, "t")!.isrSize, 1);
    cluster.isolateFromPeers(leader);
    using client = await cluster.connect(leader);
    const { errorCode } = await produceBatch(client, "t", batchOf(["c"]), { acks: 1 });
    assertNotEquals(errorName(errorCode), "NONE");
    network.heal();
  }));
