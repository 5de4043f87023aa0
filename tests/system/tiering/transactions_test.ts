/** Transactions whose records or markers are in the object store. */
import { assertEquals, assertLessOrEqual } from "../../../lib/testing/assert.ts";
import { READ_COMMITTED } from "../../support/committed_records.ts";
import { beginTransaction } from "./begin_transaction.ts";
import { TieredCluster } from "./tiered_cluster.ts";
import { BATCH_BYTES } from "./tiered_topic.ts";

TieredCluster.test(
  "read_committed skips an aborted transaction whose marker is in a later object",
  {},
  async (cluster) => {
    const topic = await cluster.topic("t");
    const { options, end } = await beginTransaction(cluster, topic, "x");
    await topic.write(7);
    await topic.write(1, { ...options, baseSequence: 0 });
    await topic.write(8);
    await topic.write(1, { ...options, baseSequence: 1 });
    await topic.write(5);
    await cluster.runTasks();
    assertLessOrEqual(topic.manifest.endOffset, 7);
    await end(false);
    await cluster.until("the marker is written", () => topic.log().lastStableOffset === 23);
    await topic.writeAndEvict(6);
    for (const from of [0, 8, 16]) {
      const expected = topic.values.filter((_, at) => at >= from && at !== 7 && at !== 16);
      const fetching = { isolationLevel: READ_COMMITTED, bytesMax: BATCH_BYTES };
      assertEquals(await topic.read(from, topic.values.length, fetching), expected);
    }
  },
);

for (const replicas of [[1], [1, 2]]) {
  const role = replicas.length === 1 ? "only replica" : "follower";
  TieredCluster.test(
    `a rebuilt ${role} knows the outcomes of transactions whose markers were not uploaded`,
    { nodes: 3 },
    async (cluster) => {
      const topic = await cluster.topic(
        "t",
        { "unclean.leader.election.enable": "true" },
        replicas,
      );
      const aborted = await beginTransaction(cluster, topic, "aborted");
      const committed = await beginTransaction(cluster, topic, "committed");
      await topic.write(1, { ...aborted.options, baseSequence: 0 });
      await topic.write(1, { ...committed.options, baseSequence: 0 });
      await topic.write(4);
      await topic.write(1, { ...aborted.options, baseSequence: 1 });
      await aborted.end(false);
      await committed.end(true);
      await cluster.until("the markers are written", () => topic.log().lastStableOffset === 9);
      await topic.untilEvicted();
      await cluster.wipeReplica(replicas.at(-1)!, topic);
      await cluster.inSync("t", replicas);
      if (role === "follower") await cluster.stop(1);
      await topic.write(1);
      const lost = role === "follower" ? [0, 6] : [0, 5, 6];
      const expected = topic.values.filter((_, at) => !lost.includes(at));
      const read = () => topic.read(0, topic.values.length, { isolationLevel: READ_COMMITTED });
      assertEquals(await read(), expected);
      await topic.writeAndEvict(5);
      assertEquals(await read(), [...expected, ...topic.values.slice(-5)]);
    },
  );
}
