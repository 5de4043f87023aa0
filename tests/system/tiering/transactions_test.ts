/** Transactions whose records or markers are in the object store. */
import { assertEquals, assertLessOrEqual } from "../../../lib/testing/assert.ts";
import { ErrorCode, errorName } from "../../../protocol/errors.ts";
import { FindCoordinator } from "../../../protocol/messages/10_find_coordinator.ts";
import { InitProducerId } from "../../../protocol/messages/22_init_producer_id.ts";
import { AddPartitionsToTxn } from "../../../protocol/messages/24_add_partitions_to_txn.ts";
import { EndTxn } from "../../../protocol/messages/26_end_txn.ts";
import { READ_COMMITTED } from "../../support/committed_records.ts";
import { TieredCluster } from "./tiered_cluster.ts";
import { BATCH_BYTES, type TieredTopic } from "./tiered_topic.ts";

/** Starts a transaction on the topic. Returns the options for its batches, and its end. */
async function beginTransaction(cluster: TieredCluster, topic: TieredTopic, id: string) {
  let [producer, coordinator] = [{ producerId: -1, producerEpoch: -1 }, -1];
  await cluster.until("the producer is initialized", async () => {
    const found = await cluster.request(FindCoordinator, 4, { keyType: 1, coordinatorKeys: [id] });
    coordinator = found.coordinators[0].nodeId;
    if (coordinator < 0) return false;
    const body = { transactionalId: id, transactionTimeoutMs: 60_000 };
    const response = await topic.request(InitProducerId, 4, body, coordinator);
    producer = { producerId: response.producerId, producerEpoch: response.producerEpoch };
    return response.errorCode === ErrorCode.NONE;
  });
  await topic.request(AddPartitionsToTxn, 3, {
    v3AndBelowTransactionalId: id,
    v3AndBelowProducerId: producer.producerId,
    v3AndBelowProducerEpoch: producer.producerEpoch,
    v3AndBelowTopics: [{ name: topic.name, partitions: [0] }],
  }, coordinator);
  const end = async (committed: boolean) => {
    const body = { transactionalId: id, ...producer, committed };
    assertEquals(errorName((await topic.request(EndTxn, 3, body, coordinator)).errorCode), "NONE");
  };
  return { options: { ...producer, transactional: true, transactionalId: id }, end };
}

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
