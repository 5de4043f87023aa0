/** A topic is deleted and created again while no coordinator serves the groups that consume it. */
import { assertEquals } from "../../lib/testing/assert.ts";
import { ErrorCode } from "../../protocol/errors.ts";
import { OffsetCommit } from "../../protocol/messages/08_offset_commit.ts";
import { OffsetFetch } from "../../protocol/messages/09_offset_fetch.ts";
import { DeleteTopics } from "../../protocol/messages/20_delete_topics.ts";
import { InitProducerId } from "../../protocol/messages/22_init_producer_id.ts";
import { EndTxn } from "../../protocol/messages/26_end_txn.ts";
import { TxnOffsetCommit } from "../../protocol/messages/28_txn_offset_commit.ts";
import { ScriptedCluster } from "../../tests/sim/clusters/scripted_cluster.ts";
import type { WireClient } from "../../tests/support/wire_client.ts";

const OFFSET = 100;
const topics = [{ name: "t", partitions: [{ partitionIndex: 0, committedOffset: OFFSET }] }];

async function commit(client: WireClient): Promise<void> {
  await client.request(OffsetCommit, 8, { groupId: "g", topics });
}

async function commitInTransaction(client: WireClient): Promise<void> {
  const init = { transactionalId: "tx", transactionTimeoutMs: 60_000 };
  const { producerId, producerEpoch } = await client.request(InitProducerId, 5, init);
  const producer = { transactionalId: "tx", producerId, producerEpoch };
  await client.request(TxnOffsetCommit, 5, { ...producer, groupId: "g", topics });
  await client.request(EndTxn, 5, { ...producer, committed: true });
}

/** Fetches the offset by topic name, as all but the newest clients do. */
async function committedOffset(cluster: ScriptedCluster): Promise<number> {
  using client = await cluster.connect(1);
  let offset = NaN;
  await cluster.until("the offset is stable", async () => {
    const { groups: [group] } = await client.request(OffsetFetch, 8, {
      groups: [{ groupId: "g", topics: [{ name: "t", partitionIndexes: [0] }] }],
      requireStable: true,
    });
    const partition = group.topics[0]?.partitions[0];
    offset = partition?.committedOffset;
    return (group.errorCode || partition.errorCode) === ErrorCode.NONE;
  });
  return offset;
}

for (const commitOffset of [commit, commitInTransaction]) {
  Deno.test(`a re-created topic does not inherit the offset of ${commitOffset.name}`, () =>
    ScriptedCluster.run({}, async (cluster) => {
      await cluster.createTopic("__consumer_offsets", [1]);
      await cluster.createTopic("__transaction_state", [1]);
      await cluster.createTopic("t", [2, 3]);
      using coordinator = await cluster.connect(1);
      await commitOffset(coordinator);
      assertEquals(await committedOffset(cluster), OFFSET);
      await cluster.node(1).stop();
      using admin = await cluster.connect(2);
      await admin.request(DeleteTopics, 5, { topicNames: ["t"], timeoutMs: 10_000 });
      await cluster.node(1).start();
      await cluster.createTopic("t", [2, 3]);
      assertEquals(await committedOffset(cluster), -1);
    }));
}
