import { assert, assertEquals } from "../../../lib/testing/assert.ts";
import type { MemoryFiles } from "../../../lib/testing/memory_files.ts";
import { ErrorCode } from "../../../protocol/errors.ts";
import { ElectLeaders } from "../../../protocol/messages/43_elect_leaders.ts";
import { removeInventory } from "../../../storage/integrity/inventory.ts";
import { inspectLog } from "../../../storage/recovery/inspect_log.ts";
import { repairLog } from "../../../storage/recovery/repair_log.ts";
import { ScriptedCluster } from "../../sim/clusters/scripted_cluster.ts";
import { NODE_IDS } from "../../sim/core/machine.ts";

const PAGE_BYTES = 4096;
const UNCLEAN_ELECTION = 1;
const BATCH_BYTES = 1000;

/** Longer than every bounded wait of the simulated nodes, in virtual milliseconds. */
const LONG_WAIT_MS = 6000;

/** Each value makes a batch of `BATCH_BYTES`. */
const VALUES = Array.from({ length: 20 }, (_, i) => `${i}`.padEnd(BATCH_BYTES - 70, "."));

type Corruption = (disk: MemoryFiles, directory: string) => void;

const segmentIn = (directory: string) => `${directory}/00000000000000000000.log`;

function rewrite(change: (bytes: Uint8Array) => Uint8Array): Corruption {
  return (disk, directory) =>
    disk.put(segmentIn(directory), change(disk.readFile(segmentIn(directory)).slice()));
}

const zeroPage = rewrite((bytes) => bytes.fill(0, PAGE_BYTES, 2 * PAGE_BYTES));
const flipBit = rewrite((bytes) => bytes.fill(0x2f, BATCH_BYTES + 100, BATCH_BYTES + 101));
const shorten = rewrite((bytes) => bytes.slice(0, 5 * BATCH_BYTES));

const zeroLastBatch = rewrite((bytes) => bytes.fill(0, bytes.length - 100));

const badSector: Corruption = (disk, directory) => {
  flipBit(disk, directory);
  disk.remove(`${directory}/00000000000000000000.index`);
};

const AFTER_CLEAN_SHUTDOWN: Readonly<Record<string, Corruption>> = {
  "a bad sector and a lost index": badSector,
  "a zeroed tail": rewrite((bytes) => bytes.fill(0, bytes.length - PAGE_BYTES)),
  "zeros within the last batch": zeroLastBatch,
  "a segment that ends at an earlier batch": shorten,
  "a deleted partition directory": (disk, directory) => disk.remove(directory),
};

async function fill(cluster: ScriptedCluster, topic: string, minIsr: number): Promise<void> {
  await cluster.createTopic(topic, NODE_IDS, { "min.insync.replicas": `${minIsr}` });
  await cluster.produce(topic, VALUES);
}

/** A corrupt log is logged as an error. */
function corrupt(cluster: ScriptedCluster, id: number, how: Corruption, topic = "t"): void {
  cluster.node(id).mayExit = true;
  how(cluster.node(id).disk, `/data/${topic}-0`);
}

async function assertReplicated(cluster: ScriptedCluster, topic = "t", expected = VALUES) {
  const isIntact = (id: number) => cluster.replicaOn(id, topic)?.log.isUnderRepair === false;
  await cluster.until(`${topic} is repaired`, () => NODE_IDS.every(isIntact));
  await cluster.inSync(topic);
  const short = (values: readonly string[]) => values.map((value) => value.replace(/\.+$/, ""));
  for (const id of NODE_IDS) {
    assertEquals(short(cluster.valuesOn(id, topic)), short(expected), `${topic} on node ${id}`);
  }
}

for (const minIsr of [1, 2]) {
  for (const [what, how] of Object.entries(AFTER_CLEAN_SHUTDOWN)) {
    Deno.test(`${what} on the last replica to stop loses nothing at min.insync.replicas=${minIsr}`, () =>
      ScriptedCluster.run({}, async (cluster) => {
        await fill(cluster, "t", minIsr);
        await cluster.stop(3, 2, 1);
        corrupt(cluster, 1, how);
        await cluster.start(1, 3);
        await cluster.sim.sleep(500);
        await cluster.start(2);
        await assertReplicated(cluster);
      }));
  }

  for (const [what, how] of Object.entries({ "a hole": zeroPage, "a flipped bit": flipBit })) {
    Deno.test(`${what} in a different log of each killed node loses nothing at min.insync.replicas=${minIsr}`, () =>
      ScriptedCluster.run({}, async (cluster) => {
        for (const id of NODE_IDS) await fill(cluster, `t${id}`, minIsr);
        for (const id of NODE_IDS) cluster.node(id).crash("killed");
        for (const id of NODE_IDS) corrupt(cluster, id, how, `t${id}`);
        await cluster.start(...NODE_IDS);
        for (const id of NODE_IDS) await assertReplicated(cluster, `t${id}`);
      }));
  }
}

Deno.test("holes in different committed records of each killed node lose nothing", () =>
  ScriptedCluster.run({}, async (cluster) => {
    await fill(cluster, "t", 2);
    await cluster.sim.sleep(LONG_WAIT_MS); // The high watermark is checkpointed.
    for (const id of NODE_IDS) cluster.node(id).crash("killed");
    for (const id of NODE_IDS) {
      corrupt(
        cluster,
        id,
        rewrite((bytes) => bytes.fill(0, id * PAGE_BYTES, (id + 1) * PAGE_BYTES)),
      );
    }
    await cluster.start(...NODE_IDS);
    await assertReplicated(cluster);
  }));

Deno.test("a replica with an unreadable leader epoch checkpoint and no inventory is replicated again", () =>
  ScriptedCluster.run({}, async (cluster) => {
    for (const id of NODE_IDS) await fill(cluster, `t${id}`, 2);
    for (const id of NODE_IDS) cluster.node(id).crash("killed");
    const garble: Corruption = (disk, directory) => {
      removeInventory(disk, directory);
      disk.putText(`${directory}/leader-epoch-checkpoint`, "garbage\n");
    };
    for (const id of NODE_IDS) corrupt(cluster, id, garble, `t${id}`);
    await cluster.start(...NODE_IDS);
    for (const id of NODE_IDS) await assertReplicated(cluster, `t${id}`);
    const strays = cluster.node(1).disk.paths.filter((path) =>
      /t1-0\.\w+-stray\/0+\.log$/.test(path)
    );
    assertEquals(strays.length, 1, "the corrupt log is kept");
  }));

Deno.test("a replica that detected its own data loss waits for a stopped replica, even after a restart", () =>
  ScriptedCluster.run({}, async (cluster) => {
    await cluster.createTopic("t", [1, 2], { "min.insync.replicas": "1" });
    await cluster.produce("t", VALUES);
    await cluster.stop(2, 1);
    corrupt(cluster, 1, shorten);
    await cluster.start(1);
    await cluster.stop(1);
    await cluster.start(1);
    await cluster.sim.sleep(LONG_WAIT_MS);
    assertEquals(cluster.leaderOf("t"), undefined);
    await cluster.start(2);
    await cluster.inSync("t", [1, 2]);
    assertEquals(cluster.valuesOn(1, "t"), VALUES);
  }));

Deno.test("the last ISR member leads again after a kill even if another replica stays stopped", () =>
  ScriptedCluster.run({}, async (cluster) => {
    await cluster.createTopic("t", [1, 2], { "min.insync.replicas": "1" });
    await cluster.stop(2);
    await cluster.produce("t", VALUES);
    cluster.node(1).crash("killed");
    await cluster.start(1);
    await cluster.inSync("t", [1]);
    assertEquals(cluster.valuesOn(1, "t"), VALUES);
  }));

Deno.test("a corrupt log with records that no other replica has stays untouched until an unclean election", () =>
  ScriptedCluster.run({}, async (cluster) => {
    await cluster.createTopic("t", [1, 2], { "min.insync.replicas": "1" });
    await cluster.produce("t", VALUES.slice(0, 10));
    await cluster.stop(2);
    await cluster.produce("t", VALUES.slice(10));
    await cluster.stop(1);
    corrupt(cluster, 1, zeroLastBatch);
    await cluster.start(1, 2);
    await cluster.sim.sleep(LONG_WAIT_MS);
    assertEquals(cluster.leaderOf("t"), undefined);
    const { size } = cluster.node(1).disk.status(segmentIn("/data/t-0"))!;
    assertEquals(size, VALUES.length * BATCH_BYTES);
    const { replicaElectionResults } = await cluster.request(ElectLeaders, 2, {
      electionType: UNCLEAN_ELECTION,
      topicPartitions: [{ topic: "t", partitions: [0] }],
      timeoutMs: 1000,
    });
    assertEquals(replicaElectionResults[0].partitionResult[0].errorCode, ErrorCode.NONE);
    await cluster.inSync("t", [1, 2]);
    assertEquals(cluster.valuesOn(1, "t"), VALUES.slice(0, 10));
  }));

Deno.test("a replicated log is truncated at a hole even if no other replica has the records", () =>
  ScriptedCluster.run({}, async (cluster) => {
    await cluster.createTopic("t", [1, 2], { "min.insync.replicas": "1" });
    await cluster.produce("t", VALUES.slice(0, 10));
    await cluster.stop(2);
    await cluster.produce("t", VALUES.slice(10));
    cluster.node(1).crash("killed");
    corrupt(cluster, 1, zeroPage);
    await cluster.start(1, 2);
    await cluster.inSync("t", [1, 2]);
    for (const id of [1, 2]) assertEquals(cluster.valuesOn(id, "t"), VALUES.slice(0, 10));
    assert(cluster.sim.eventLog.includes("a replicated log cannot have a hole"));
  }));

Deno.test("a follower whose log was repaired does not rejoin the ISR with the gap", () =>
  ScriptedCluster.run({}, async (cluster) => {
    await fill(cluster, "t", 2);
    await cluster.stop(3);
    corrupt(cluster, 3, flipBit);
    const { disk } = cluster.node(3);
    repairLog(disk, cluster.sim.clock, inspectLog(disk, "/data/t-0"));
    await cluster.start(3);
    await assertReplicated(cluster);
  }));
