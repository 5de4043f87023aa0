/** Requests that decide whether a disk counts as full. */
import { assertEquals } from "../../../lib/testing/assert.ts";
import { DiskCapacity } from "../../../lib/testing/disk_capacity.ts";
import { errorName } from "../../../protocol/errors.ts";
import { DescribeLogDirs } from "../../../protocol/messages/35_describe_log_dirs.ts";
import { DEFAULT_TIMEOUTS, ScriptedCluster } from "../../sim/clusters/scripted_cluster.ts";
import { SecuredBroker } from "../../support/secured_broker.ts";
import { batchOf, produceBatch } from "../../support/wire_records.ts";

const MIB = 1024 * 1024;

Deno.test("full disk: a batch above max.message.bytes does not make a directory full", () =>
  ScriptedCluster.run(DEFAULT_TIMEOUTS, async (cluster) => {
    await cluster.createTopic("t", [1], { "max.message.bytes": "1000" });
    const { disk } = cluster.node(1);
    const capacity = new DiskCapacity("/data", 4 * MIB);
    disk.mount(capacity);
    await cluster.sim.sleep(3000);
    capacity.foreignBytes = 3 * MIB - disk.usage(capacity).bytes;
    await cluster.produce("t", ["a"]);
    using client = await cluster.connect(1);
    const { errorCode } = await produceBatch(client, "t", batchOf(["x".repeat(0.75 * MIB)]));
    assertEquals(errorName(errorCode), "MESSAGE_TOO_LARGE");
    await cluster.produce("t", ["b"]);
  }));

Deno.test("full disk: ClusterAction lets a node, but no other client, query the free space", async () => {
  await using secured = await SecuredBroker.start();
  const query = async (clientId: string): Promise<string> => {
    const client = await secured.as("alice");
    Object.assign(client, { clientId });
    return errorName((await client.request(DescribeLogDirs, 4, { topics: [] })).errorCode);
  };
  assertEquals(await query("node-2"), "CLUSTER_AUTHORIZATION_FAILED");
  await secured.allow({ type: "CLUSTER", name: "kafka-cluster", operation: "CLUSTER_ACTION" });
  assertEquals(await query("node-2"), "NONE");
  assertEquals(await query("admin-2"), "CLUSTER_AUTHORIZATION_FAILED");
});
