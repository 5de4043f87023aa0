/** A share-partition whose leader has been replaced without knowing it. */
import { assertEquals } from "../../../lib/testing/assert.ts";
import { ScriptedCluster } from "../../sim/clusters/scripted_cluster.ts";
import { CONTROLLER_PORT, NODE_IDS } from "../../sim/core/machine.ts";
import { ACCEPT, ONE_STATE_PARTITION, WireMember } from "./wire_member.ts";

const TIMEOUT_MS = 1000;

Deno.test("share fetch: a deposed leader does not deliver a record that was accepted at its successor", () =>
  ScriptedCluster.run(ONE_STATE_PARTITION, async (cluster) => {
    const controller = await cluster.activeController();
    const [deposed, other] = NODE_IDS.filter((id) => id !== controller);
    await cluster.createTopic("t", [deposed, controller, other]);
    await cluster.produce("t", ["first"]);
    const { topicId } = cluster.replicaOn(deposed, "t")!;
    const { sharePersister } = cluster.node(controller).broker!["services"];
    await sharePersister.initialize({ groupId: "g", topicId, partition: 0 }, 1, 0);
    await cluster.elect("__share_group_state", [controller, other, deposed]);

    const stale = new WireMember(await cluster.connect(deposed), topicId, "stale");
    assertEquals(await stale.ranges(), ["0-0#1"]);
    await cluster.produce("t", ["second"]);
    assertEquals(await stale.acknowledge([[0, 0, ACCEPT]]), "NONE");
    cluster.network.block(controller, deposed, CONTROLLER_PORT);
    await cluster.elect("t", [controller, other, deposed]);

    const current = new WireMember(await cluster.connect(controller), topicId, "current");
    assertEquals(await current.ranges(), ["1-1#1"]);
    assertEquals(await current.acknowledge([[1, 1, ACCEPT]]), "NONE");
    const { error, ranges } = await stale.fetch();
    assertEquals({ error, ranges }, { error: "NOT_LEADER_OR_FOLLOWER", ranges: [] });
  }));

Deno.test("share fetch: a fetch that does not wait gets records after the leader's lease has ended", () =>
  ScriptedCluster.run(ONE_STATE_PARTITION, async (cluster) => {
    await cluster.createTopic("t");
    await cluster.produce("t", ["first"]);
    const leader = cluster.leaderOf("t")!;
    const { topicId } = cluster.replicaOn(leader, "t")!;
    const { sharePersister } = cluster.node(leader).broker!["services"];
    await sharePersister.initialize({ groupId: "g", topicId, partition: 0 }, 1, 0);
    const member = new WireMember(await cluster.connect(leader), topicId, "member");
    assertEquals(await member.ranges(), ["0-0#1"]);
    await cluster.produce("t", ["second"]);
    await cluster.sim.sleep(TIMEOUT_MS);
    assertEquals(await member.ranges({ maxWaitMs: 0 }), ["1-1#1"]);
  }));

Deno.test("share fetch: records are delivered if a state write takes longer than a fetch waits", () =>
  ScriptedCluster.run(ONE_STATE_PARTITION, async (cluster) => {
    await cluster.createTopic("t");
    await cluster.produce("t", ["first"]);
    const leader = cluster.leaderOf("t")!;
    const { topicId } = cluster.replicaOn(leader, "t")!;
    const { sharePersister } = cluster.node(leader).broker!["services"];
    await sharePersister.initialize({ groupId: "g", topicId, partition: 0 }, 1, 0);
    const member = new WireMember(await cluster.connect(leader), topicId, "member");
    assertEquals(await member.ranges(), ["0-0#1"]);
    const write = sharePersister.write.bind(sharePersister);
    for (const [i, writeMs] of [800, 1300, 4000].entries()) {
      sharePersister.write = (...args) => cluster.sim.sleep(writeMs).then(() => write(...args));
      await cluster.produce("t", ["next"]);
      await cluster.sim.sleep(TIMEOUT_MS);
      await cluster.until(
        `a record is delivered with writes of ${writeMs} ms`,
        async () => (await member.ranges({ maxWaitMs: 500 })).includes(`${i + 1}-${i + 1}#1`),
      );
    }
  }));
