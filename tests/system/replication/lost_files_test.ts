import { assertEquals } from "../../../lib/testing/assert.ts";
import type { MemoryFiles } from "../../../lib/testing/memory_files.ts";
import { NODE_IDS } from "../../sim/core/machine.ts";
import { batchOf, produceBatch } from "../../support/wire_records.ts";
import { ScriptedCluster } from "../../sim/clusters/scripted_cluster.ts";

const VALUES = Array.from({ length: 12 }, (_, i) => `${i}`.padEnd(930, "."));
const DIRECTORY = "/data/t-0";

const segmentsOf = (disk: MemoryFiles) =>
  disk.list(DIRECTORY).map(({ name }) => name).filter((name) => name.endsWith(".log")).sort()
    .map((name) => `${DIRECTORY}/${name}`);

/** Rolls a segment after every third record. */
async function fill(cluster: ScriptedCluster): Promise<void> {
  await cluster.createTopic("t", NODE_IDS, { "segment.ms": "1000" });
  for (let i = 0; i < VALUES.length; i += 3) {
    await cluster.produce("t", VALUES.slice(i, i + 3));
    const end = i + 3;
    if (end === VALUES.length) break;
    await cluster.until(
      "all replicas have the records",
      () => NODE_IDS.every((id) => cluster.replicaOn(id, "t")!.log.logEndOffset === end),
    );
    for (const id of NODE_IDS) cluster.replicaOn(id, "t")!.log.skipTo(end);
  }
}

const LOSSES: Record<string, (disk: MemoryFiles) => void> = {
  "a deleted first segment": (disk) => disk.remove(segmentsOf(disk)[0]),
  "a deleted middle segment": (disk) => disk.remove(segmentsOf(disk)[1]),
  "an emptied middle segment": (disk) => disk.put(segmentsOf(disk)[1], new Uint8Array(0)),
  "a deleted last segment": (disk) => disk.remove(segmentsOf(disk).at(-1)!),
  "a deleted epoch checkpoint": (disk) => disk.remove(`${DIRECTORY}/leader-epoch-checkpoint`),
  "a garbled epoch checkpoint": (disk) =>
    disk.putText(`${DIRECTORY}/leader-epoch-checkpoint`, "x\n"),
  "a garbled partition.metadata": (disk) => disk.putText(`${DIRECTORY}/partition.metadata`, "x\n"),
};

for (const [what, lose] of Object.entries(LOSSES)) {
  Deno.test(`${what} on the last replica to stop loses nothing`, () =>
    ScriptedCluster.run({}, async (cluster) => {
      await fill(cluster);
      await cluster.stop(3, 2, 1);
      assertEquals(segmentsOf(cluster.node(1).disk).length, 4);
      cluster.node(1).mayExit = true;
      lose(cluster.node(1).disk);
      await cluster.start(1, 3);
      await cluster.sim.sleep(500);
      await cluster.start(2);
      await cluster.inSync("t");
      await cluster.sim.sleep(500);
      const all = VALUES.map((value) => parseInt(value)).join();
      const stored = NODE_IDS.map((id) => cluster.valuesOn(id, "t").map((v) => parseInt(v)).join());
      assertEquals(stored.join(" | "), [all, all, all].join(" | "));
    }));
}

Deno.test("a former leader without its leader epoch checkpoint does not keep uncommitted records", () =>
  ScriptedCluster.run({}, async (cluster) => {
    await cluster.createTopic("t");
    await cluster.produce("t", ["a"]);
    const { network } = cluster;
    {
      using client = await cluster.connect(1);
      cluster.isolateFromPeers(1);
      await produceBatch(client, "t", batchOf(["x"]), { timeoutMs: 10 });
      assertEquals(cluster.valuesOn(1, "t").join(), "a,x");
    }
    await cluster.stop(1);
    network.heal();
    await cluster.until("t fails over", () => cluster.leaderOf("t") !== undefined);
    await cluster.inSync("t", [2, 3]);
    await cluster.produce("t", ["b", "c"]);
    cluster.node(1).mayExit = true;
    cluster.node(1).disk.remove("/data/t-0/leader-epoch-checkpoint");
    await cluster.start(1);
    await cluster.inSync("t");
    for (const id of NODE_IDS) assertEquals(cluster.valuesOn(id, "t").join(), "a,b,c");
  }));
