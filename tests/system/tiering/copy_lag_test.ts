/** `remote.copy.lag.ms` and `remote.copy.lag.bytes`. */
import { assert, assertEquals } from "../../../lib/testing/assert.ts";
import type { Tiering } from "../../../cluster/tiering/tiering.ts";
import { internalsOf } from "../../sim/core/internals.ts";
import { TieredCluster } from "./tiered_cluster.ts";
import { EARLIEST_LOCAL, LATEST, LATEST_TIERED, SEGMENT_BYTES } from "./tiered_topic.ts";

const UNLIMITED = {
  "retention.ms": "-1",
  "local.retention.bytes": "-1",
  "takhin.remote.lag.ms": "1000",
};

TieredCluster.test("remote.copy.lag.ms delays closed segments, and excludes the active one", {
  nodes: 1,
}, async (cluster) => {
  const topic = await cluster.topic("t", { ...UNLIMITED, "remote.copy.lag.ms": "5000" });
  await topic.write(12);
  await cluster.sim.sleep(3000);
  assertEquals(await topic.offsetAt(LATEST_TIERED), -1);
  await cluster.sim.sleep(4000);
  assertEquals(topic.entries.length, 2);
  await topic.alter({ "remote.copy.lag.bytes": "0" });
  await cluster.runTasks(5);
  assertEquals(await topic.offsetAt(LATEST_TIERED), await topic.offsetAt(LATEST) - 1);
});

for (const key of ["remote.copy.lag.bytes", "local.retention.bytes"]) {
  TieredCluster.test(`a delayed segment is uploaded once ${key} of newer records follow it`, {
    nodes: 1,
  }, async (cluster) => {
    const limits = { "remote.copy.lag.ms": "-1", [key]: `${2 * SEGMENT_BYTES}` };
    const topic = await cluster.topic("t", { ...UNLIMITED, ...limits });
    await topic.write(14);
    await cluster.runTasks(20);
    assertEquals(await topic.offsetAt(LATEST_TIERED), -1);
    await topic.write(1);
    await cluster.runTasks(5);
    assertEquals(topic.entries.length, 1);
    await topic.assertReadable();
  });
}

TieredCluster.test("with the longest copy lag, an idle log is still uploaded and evicted", {
  nodes: 1,
}, async (cluster) => {
  const limits = { "remote.copy.lag.ms": "-1", "local.retention.ms": "2000" };
  const topic = await cluster.topic("t", { ...UNLIMITED, ...limits });
  await topic.write(2);
  await cluster.sim.sleep(4000);
  assertEquals(await topic.offsetAt(EARLIEST_LOCAL), await topic.offsetAt(LATEST));
  await topic.assertReadable();
});

TieredCluster.test("the wait that makes an upload overdue starts at the end of its copy lag", {
  nodes: 1,
}, async (cluster) => {
  const topic = await cluster.topic("t", { ...UNLIMITED, "remote.copy.lag.ms": "5000" });
  const tiering = internalsOf(cluster.node(1).broker!).replicas.tiering as Tiering;
  const lag = () =>
    [...tiering.partitions].find(({ partition }) => partition.topic === "t")!.status.uploadLag!;
  await topic.write(6);
  await cluster.sim.sleep(3000);
  assertEquals(lag().eligibleMs, 0);
  cluster.store.isDown = true;
  await cluster.until("the upload has waited", () => lag().eligibleMs! > 1000);
  assert(lag().ageMs > 5000);
  cluster.store.isDown = false;
  await cluster.until("the segment is uploaded", () => lag().eligibleMs === 0);
});
