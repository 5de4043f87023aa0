/** The retention of a restored node that lacks the old configuration, on virtual time. */
import { assertEquals } from "../../../lib/testing/assert.ts";
import { restoreNode } from "../tiering/restore_node.ts";
import { TieredCluster } from "../tiering/tiered_cluster.ts";

const MONTH_MS = 30 * 86_400_000;
const CONFIG = { "takhin.remote.lag.ms": "0", "offsets.retention.minutes": "99999" };

for (
  const [key, value] of [["log.retention.ms", "-1"], ["log.retention.hours", "1000"], [
    "log.cleanup.policy",
    "compact",
  ]]
) {
  TieredCluster.test(`a restored node keeps old records without the static ${key}`, {
    config: { ...CONFIG, [key]: value },
  }, async (cluster) => {
    const topic = await cluster.topic("t");
    await topic.write(12, { key: "k", timestamp: cluster.sim.clock.now() - MONTH_MS });
    await cluster.runTasks(10);
    cluster.kill();
    await restoreNode(cluster, [1]);
    Object.assign(cluster.node(1).config, { [key]: null, "offsets.retention.minutes": null });
    await cluster.start(1);
    await cluster.runTasks(20);
    await topic.assertReadable();
    assertEquals(cluster.tiering().config.number("offsets.retention.minutes"), 99_999);
  });
}

TieredCluster.test(
  "a restore keeps the records that have expired since, and still evicts new ones",
  {
    config: CONFIG,
  },
  async (cluster) => {
    const topic = await cluster.topic("t", {
      "retention.ms": "5000",
      "local.retention.bytes": "-2",
    });
    await topic.write(12);
    await cluster.runTasks(10);
    cluster.kill();
    await cluster.sim.sleep(5000);
    const { plan } = await restoreNode(cluster, [1]);
    assertEquals(plan.topics[0].liftedLimits, { "retention.ms": "5000" });
    await cluster.start(1);
    await topic.writeAndEvict(12);
    await topic.assertReadable();
  },
);

TieredCluster.test(
  "a restore without the config file keeps records that the node's defaults would delete",
  {
    config: CONFIG,
  },
  async (cluster) => {
    const topic = await cluster.topic("t");
    await topic.write(12);
    await cluster.runTasks(10);
    cluster.kill();
    await restoreNode(cluster, [1], { isConfigUnknown: true });
    Object.assign(cluster.node(1).config, { "log.retention.ms": "1", "log.retention.bytes": "1" });
    await cluster.start(1);
    await cluster.runTasks(20);
    await topic.assertReadable();
  },
);
