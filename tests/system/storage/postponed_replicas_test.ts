/** Topics that are created while a disk has no space for their directories. */
import { assertEquals } from "../../../lib/testing/assert.ts";
import { DiskCapacity } from "../../../lib/testing/disk_capacity.ts";
import { ErrorCode } from "../../../protocol/errors.ts";
import { OffsetCommit } from "../../../protocol/messages/08_offset_commit.ts";
import { FileSystemError } from "../../../lib/testing/memory_files.ts";
import { DEFAULT_TIMEOUTS, ScriptedCluster } from "../../sim/clusters/scripted_cluster.ts";

Deno.test("full disk: a replica that cannot be created gives up leadership, and serves once there is space", () =>
  ScriptedCluster.run(DEFAULT_TIMEOUTS, async (cluster) => {
    const { disk } = cluster.node(1);
    const capacity = new DiskCapacity("/data", 4 * 1024 * 1024);
    disk.mount(capacity);
    capacity.foreignBytes = capacity.bytes * 0.9;
    disk.failure = (operation, path) =>
      operation === "mkdir" ? new FileSystemError("ENOSPC", path) : null;
    await cluster.createTopic("t", [1, 2, 3]);
    await cluster.produce("t", ["a"]);
    // No metadata change announces this replica's recovery to the group coordinator.
    await cluster.createTopic("__consumer_offsets", [1]);
    await cluster.elect("t", [2, 3]);
    assertEquals(cluster.replicaOn(1, "__consumer_offsets"), undefined);
    disk.failure = () => null;
    capacity.clear();
    await cluster.until("an offset is committed", async () => {
      const topics = [{ name: "t", partitions: [{ partitionIndex: 0, committedOffset: 1 }] }];
      const response = await cluster.request(OffsetCommit, 8, { groupId: "g", topics });
      return response.topics[0].partitions[0].errorCode === ErrorCode.NONE;
    });
  }));

for (const [replicas, full] of [[[1], [1]], [[1, 2, 3], [1]], [[1, 2, 3], [1, 2, 3]]]) {
  Deno.test(`full disk: a log whose recovery does not fit opens once there is space (${full.length} of ${replicas.length} replicas)`, () =>
    ScriptedCluster.run(DEFAULT_TIMEOUTS, async (cluster) => {
      await cluster.createTopic("t", replicas);
      await cluster.produce("t", ["a", "b"]);
      const capacity = new DiskCapacity("/data", 4 * 1024 * 1024);
      capacity.foreignBytes = capacity.bytes * 0.88;
      for (const id of full) {
        cluster.node(id).crash("killed");
        const { disk } = cluster.node(id);
        disk.mount(capacity);
        disk.failure = (operation, path) =>
          operation === "open" && /t-0\/\d+\.log$/.test(path)
            ? new FileSystemError("ENOSPC", path)
            : null;
      }
      await cluster.start(...full);
      await cluster.sim.sleep(3000);
      assertEquals(cluster.replicaOn(1, "t")?.log.name, undefined);
      for (const id of full) cluster.node(id).disk.failure = () => null;
      capacity.clear();
      await cluster.until("the log is open", () => cluster.replicaOn(1, "t") !== undefined);
      await cluster.inSync("t", replicas);
      await cluster.produce("t", ["c"]);
      assertEquals(cluster.valuesOn(1, "t"), ["a", "b", "c"]);
    }));
}
