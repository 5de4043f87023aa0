/** A replica whose log is missing or unusable must neither lead nor make other replicas truncate. */
import { assertEquals } from "../../../lib/testing/assert.ts";
import { ErrorCode, errorName } from "../../../protocol/errors.ts";
import type { Machine } from "../../sim/core/machine.ts";
import { batchOf, produceBatch } from "../../support/wire_records.ts";
import { ScriptedCluster } from "../../sim/clusters/scripted_cluster.ts";

const DIRECTORIES = ["/a", "/b"];
const CONFIG = { "metadata.log.dir": "/metadata", "log.dirs": DIRECTORIES.join() };

function directoryOfTopic({ disk }: Machine): string {
  return DIRECTORIES.find((path) => disk.exists(`${path}/t-0`))!;
}

/** Writes one record with acks=all to the current leader, and returns its offset. */
async function produce(cluster: ScriptedCluster): Promise<number> {
  let offset = -1;
  await cluster.until("a write is acknowledged", async () => {
    const { leaderId } = (await cluster.partition(3, "t"))!;
    if (leaderId < 0 || cluster.node(leaderId).broker === null) return false;
    using client = await cluster.connect(leaderId);
    const { errorCode, baseOffset } = await produceBatch(client, "t", batchOf(["a"]));
    offset = baseOffset;
    return errorCode === ErrorCode.NONE;
  });
  return offset;
}

const LOSSES: Record<string, (node: Machine) => void> = {
  "its log directory is removed from log.dirs": (node) => {
    const removed = directoryOfTopic(node);
    node.config["log.dirs"] = DIRECTORIES.filter((path) => path !== removed).join();
  },
  "its partition directory is deleted": (node) => node.disk.remove(`${directoryOfTopic(node)}/t-0`),
};

for (const [loss, lose] of Object.entries(LOSSES)) {
  Deno.test(`an eligible replica is not elected after a clean stop if ${loss}`, () =>
    ScriptedCluster.run(CONFIG, async (cluster) => {
      await cluster.createTopic("t", [1, 2]);
      assertEquals(await produce(cluster), 0);
      await cluster.node(2).stop();
      await cluster.node(1).stop();
      lose(cluster.node(2));
      await cluster.node(2).start();
      await cluster.until("node 1 no longer leads", async () => {
        return (await cluster.partition(3, "t"))!.leaderId !== 1;
      });
      await cluster.node(1).start();
      assertEquals(await produce(cluster), 1);
    }));
}

Deno.test("a partition fails over if only its leader's log goes offline", () =>
  ScriptedCluster.run(CONFIG, async (cluster) => {
    await cluster.createTopic("t", [1, 2, 3]);
    assertEquals(await produce(cluster), 0);
    const leader = cluster.node(1);
    leader.mayExit = true;
    // An error without an error code does not take the whole directory offline.
    leader.disk.failure = (operation, path) =>
      operation === "write" && path.includes("/t-0/") ? new Error("invalid state") : null;
    using client = await cluster.connect(1);
    const { errorCode } = await produceBatch(client, "t", batchOf(["b"]));
    assertEquals(errorName(errorCode), "KAFKA_STORAGE_ERROR");
    await produce(cluster);
  }));
