/** What a cluster changes while one of its brokers hangs, and what it leaves alone (ADR 69). */
import { assert, assertEquals } from "../../../lib/testing/assert.ts";
import { DEFAULT_TIMEOUTS, ScriptedCluster } from "../clusters/scripted_cluster.ts";
import { internalsOf } from "../core/internals.ts";
import { NODE_IDS } from "../core/machine.ts";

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
