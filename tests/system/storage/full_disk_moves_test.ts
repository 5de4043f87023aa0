/** A replica move to a log directory that is too small for it. */
import { assertEquals } from "../../../lib/testing/assert.ts";
import { DiskCapacity } from "../../../lib/testing/disk_capacity.ts";
import { AlterReplicaLogDirs } from "../../../protocol/messages/34_alter_replica_log_dirs.ts";
import { ScriptedCluster } from "../../sim/clusters/scripted_cluster.ts";

const MIB = 1024 * 1024;

Deno.test("full disk: a replica move waits for space without filling its target", () =>
  ScriptedCluster.run({ "log.dirs": "/a,/b" }, async (cluster) => {
    const capacity = new DiskCapacity("/b", 8 * MIB);
    cluster.node(1).disk.mount(capacity);
    await cluster.createTopic("t", [1]);
    await cluster.createTopic("neighbor", [1]);
    const directoryOf = (topic: string): string => cluster.replicaOn(1, topic)!.log.directory;
    await cluster.produce("t", Array(20).fill("x".repeat(MIB / 2)));
    const dirs = [{ path: "/b", topics: [{ name: "t", partitions: [0] }] }];
    await cluster.request(AlterReplicaLogDirs, 2, { dirs });
    await cluster.sim.sleep(2000);
    assertEquals([directoryOf("t"), directoryOf("neighbor")], ["/a/t-0", "/b/neighbor-0"]);
    await cluster.produce("neighbor", ["accepted"]);
    capacity.bytes = 32 * MIB;
    await cluster.until("the move completes", () => directoryOf("t") === "/b/t-0");
    assertEquals(cluster.valuesOn(1, "t").length, 20);
  }));
