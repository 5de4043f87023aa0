/** Tiered topics on a disk that another process has filled. */
import { assertEquals } from "../../../lib/testing/assert.ts";
import { DiskCapacity } from "../../../lib/testing/disk_capacity.ts";
import { TieredCluster } from "./tiered_cluster.ts";

const DISK_BYTES = 16 * 1024 * 1024;

async function fillDisk(cluster: TieredCluster): Promise<DiskCapacity> {
  const capacity = new DiskCapacity("/data", DISK_BYTES);
  cluster.node(1).disk.mount(capacity);
  await cluster.runTasks(20);
  capacity.foreignBytes = DISK_BYTES - cluster.node(1).disk.usage(capacity).bytes;
  await cluster.runTasks(10);
  return capacity;
}

TieredCluster.test("a full disk still uploads and evicts its segments", {}, async (cluster) => {
  const topic = await cluster.topic("t", { "remote.storage.enable": "false" });
  await topic.write(21);
  await fillDisk(cluster);
  await topic.alter({ "remote.storage.enable": "true" });
  await topic.untilEvicted();
  await topic.assertReadable();
});

TieredCluster.test(
  "a read whose chunk does not fit on the disk is retried",
  {},
  async (cluster) => {
    const topic = await cluster.topic("t");
    await topic.writeAndEvict(21);
    const capacity = await fillDisk(cluster);
    const { error, values } = await topic.fetch(0, { maxWaitMs: 1000 });
    assertEquals([error, values], ["NONE", []]);
    await cluster.untilProblem(/ENOSPC/);
    capacity.clear();
    await cluster.runTasks(20);
    await topic.assertReadable();
    await cluster.untilNoProblems();
  },
);
