import { assertEquals } from "../../../lib/testing/assert.ts";
import { AlterPartitionReassignments } from "../../../protocol/messages/45_alter_partition_reassignments.ts";
import { buildBatch } from "../../../protocol/records/builder.ts";
import { produceBatch } from "../../support/wire_records.ts";
import { ScriptedCluster } from "../../sim/clusters/scripted_cluster.ts";

const CLEANER = { "log.cleaner.enable": "true" };
const COMPACTED = {
  "cleanup.policy": "compact",
  "segment.ms": "1000",
  "min.cleanable.dirty.ratio": "0",
  "flush.messages": "1",
};
const encoder = new TextEncoder();

Deno.test("replicas that copied a compacted log lose nothing if all of them are killed", () =>
  ScriptedCluster.run(CLEANER, async (cluster) => {
    await cluster.createTopic("t", [1], COMPACTED);
    await cluster.until("t has a leader", () => cluster.leaderOf("t") === 1);
    {
      using client = await cluster.connect(1);
      for (const [i, key] of ["a", "k", "k", "b", "c"].entries()) {
        const timestamp = cluster.sim.clock.now() - 100_000 + i * 2000;
        const record = { timestamp, key: encoder.encode(key), value: encoder.encode(`${i}`) };
        assertEquals((await produceBatch(client, "t", buildBatch([record]))).errorCode, 0);
      }
    }
    await cluster.until("t is compacted", () => cluster.sim.eventLog.includes("compacted"));
    await cluster.sim.sleep(1000); // The other cleaners have now run, and back off for 15 s.
    await cluster.request(AlterPartitionReassignments, 0, {
      timeoutMs: 1000,
      topics: [{ name: "t", partitions: [{ partitionIndex: 0, replicas: [2, 3] }] }],
    });
    await cluster.until("node 1 has no replica", () => cluster.replicaOn(1, "t") === undefined);
    await cluster.inSync("t", [2, 3]);
    await cluster.sim.sleep(2000);
    for (const id of [2, 3]) cluster.node(id).crash("killed");
    await cluster.start(2, 3);
    await cluster.inSync("t", [2, 3]);
    await cluster.sim.sleep(500);
    const leader = cluster.leaderOf("t")!;
    assertEquals(cluster.replicaOn(leader, "t")!.log.logEndOffset, 5);
  }));
