import { ReplicaManager } from "../../../cluster/replicas/replica_manager.ts";
import { assertEquals } from "../../../lib/testing/assert.ts";
import { patchMethod } from "../../../lib/testing/patches.ts";
import { ErrorCode } from "../../../protocol/errors.ts";
import { DeleteTopics } from "../../../protocol/messages/20_delete_topics.ts";
import { IncrementalAlterConfigs } from "../../../protocol/messages/44_incremental_alter_configs.ts";
import { ScriptedCluster } from "../../sim/clusters/scripted_cluster.ts";
import { NODE_IDS } from "../../sim/core/machine.ts";

const TOPIC_RESOURCE = 2;
const BROKER_RESOURCE = 4;

/** Enough virtual time for a node to replay a committed change, in milliseconds. */
const REPLAY_MS = 200;

/** Restarts node 3, and runs `change` after it has loaded its logs and before it uses them. */
async function duringStartup(cluster: ScriptedCluster, change: () => Promise<void>): Promise<void> {
  await cluster.stop(3);
  const restore = patchMethod(
    ReplicaManager,
    "recover",
    (recover) =>
      async function (...args: Parameters<typeof recover>) {
        await recover.apply(this, args);
        await cluster.sim.watch(change());
        await cluster.sim.sleep(REPLAY_MS);
      },
  )();
  await cluster.start(3).finally(restore);
}

async function deleteTopic(cluster: ScriptedCluster, name: string): Promise<void> {
  const body = { topics: [{ name }], timeoutMs: 1000 };
  const { responses } = await cluster.request(DeleteTopics, 6, body);
  assertEquals(responses[0].errorCode, ErrorCode.NONE);
}

async function setConfig(
  cluster: ScriptedCluster,
  [resourceType, resourceName]: readonly [number, string],
  name: string,
  value: string,
): Promise<void> {
  const { responses } = await cluster.request(IncrementalAlterConfigs, 1, {
    resources: [{ resourceType, resourceName, configs: [{ name, configOperation: 0, value }] }],
  });
  assertEquals(responses[0].errorCode, ErrorCode.NONE);
}

for (const when of ["during", "after"]) {
  Deno.test(`a topic deleted during startup and created again ${when} it has none of the old records`, () =>
    ScriptedCluster.run({}, async (cluster) => {
      await cluster.createTopic("t");
      await cluster.produce("t", ["old 1", "old 2"]);
      await duringStartup(cluster, async () => {
        await deleteTopic(cluster, "t");
        if (when === "after") return;
        await cluster.createTopic("t");
        await cluster.produce("t", ["new 1", "new 2", "new 3"]);
      });
      if (when === "after") await cluster.createTopic("t", [3, 1, 2]);
      await cluster.inSync("t");
      const expected = when === "after" ? [] : ["new 1", "new 2", "new 3"];
      for (const id of NODE_IDS) assertEquals(cluster.valuesOn(id, "t"), expected, `node ${id}`);
    }));
}

Deno.test("topic configs and broker defaults that change during startup take effect", () =>
  ScriptedCluster.run({}, async (cluster) => {
    await cluster.createTopic("t", NODE_IDS, { "max.message.bytes": "1000" });
    await duringStartup(cluster, async () => {
      await setConfig(cluster, [TOPIC_RESOURCE, "t"], "max.message.bytes", "100000");
      await setConfig(cluster, [BROKER_RESOURCE, ""], "log.retention.ms", "123456789");
    });
    const { config } = cluster.replicaOn(3, "t")!.log;
    assertEquals([config.maxMessageBytes, config.retentionMs], [100_000, 123_456_789]);
  }));
