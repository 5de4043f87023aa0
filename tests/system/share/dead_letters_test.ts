/** Dead-letter topics from a share consumer's acknowledgement to the stored dead letter. */
import { DEAD_LETTER_COPY, DEAD_LETTER_TOPIC } from "../../../config/dead_letter_configs.ts";
import { DeliveryState } from "../../../coordinator/share/persister.ts";
import { assertEquals } from "../../../lib/testing/assert.ts";
import { waitFor, waitUntil } from "../../../lib/testing/wait.ts";
import { CreateTopics } from "../../../protocol/messages/19_create_topics.ts";
import { DeleteRecords } from "../../../protocol/messages/21_delete_records.ts";
import { ClusterClient } from "../../support/cluster_client.ts";
import { type Configs, createTopic } from "../../support/test_broker.ts";
import { TestCluster } from "../../support/test_cluster.ts";
import type { WireClient } from "../../support/wire_client.ts";
import { batchOf, produceBatch } from "../../support/wire_records.ts";
import { CONSENT, readLetters, setConfigs } from "./dead_letter_support.ts";
import {
  ACCEPT,
  GAP,
  ONE_STATE_PARTITION,
  REJECT,
  RELEASE,
  ShareNode,
  WireMember,
} from "./wire_member.ts";

const GROUP_CONFIGS = {
  [DEAD_LETTER_TOPIC]: "dlq.t",
  [DEAD_LETTER_COPY]: "true",
  "share.delivery.count.limit": "2",
};

/** Waits for this many dead letters, and returns each one's value and delivery count. */
function untilLetters(client: WireClient, count: number): Promise<string[]> {
  return waitFor(async () => {
    const letters = await readLetters(client, "dlq.t");
    return letters.length < count
      ? null
      : letters.map((each) => `${each.value}#${each["delivery.count"]}`);
  });
}

Deno.test("dead letters: rejected and exhausted records are written, and accepted ones and gaps are not", async () => {
  await using node = await ShareNode.start();
  await node.configure(GROUP_CONFIGS);
  await createTopic(node.admin, "dlq.t", { configs: CONSENT });
  await produceBatch(node.admin, "t", batchOf(["accepted", "rejected", "released", "gap"]));
  const member = await node.member("a");
  assertEquals(await member.ranges(), ["0-3#1"]);
  assertEquals(await member.ranges({ acks: [[0, 3, ACCEPT, REJECT, RELEASE, GAP]] }), ["2-2#2"]);
  assertEquals(await untilLetters(node.admin, 1), ["rejected#1"]);
  // Closing the session ends the last attempt, and nothing fetches afterward.
  assertEquals(await member.close(), "NONE");
  assertEquals(await untilLetters(node.admin, 2), ["rejected#1", "released#2"]);
  await waitUntil(async () => {
    const { startOffset, deliveryCompleteCount } = await node.services.sharePersister.readSummary(
      node.key,
    );
    return startOffset + deliveryCompleteCount === 4;
  });
});

Deno.test("dead letters: a pending dead letter is written even if retention deletes its record", async () => {
  await using node = await ShareNode.start();
  await node.configure(GROUP_CONFIGS);
  await produceBatch(node.admin, "t", batchOf(["deleted", "rejected", "released"]));
  const member = await node.member("a");
  assertEquals(await member.ranges(), ["0-2#1"]);
  assertEquals(await member.acknowledge([[1, 2, REJECT, RELEASE]]), "NONE");
  const topics = [{ name: "t", partitions: [{ partitionIndex: 0, offset: 3 }] }];
  await node.admin.request(DeleteRecords, 2, { topics, timeoutMs: 10_000 });
  await produceBatch(node.admin, "t", batchOf(["new"]));
  const next = member.ranges();
  await createTopic(node.admin, "dlq.t", { configs: CONSENT });
  assertEquals(await next, ["3-3#1"]);
  const letters = await readLetters(node.admin, "dlq.t");
  assertEquals(letters.map((each) => [each.offset, each["copy.omitted"]]), [["1", "deleted"]]);
});

Deno.test("dead letters: a record waits for its topic, and the next leader writes it to another broker", async () => {
  await using cluster = await TestCluster.start(3, () => ONE_STATE_PARTITION);
  const client = new ClusterClient(cluster);
  const services = (id: number) => cluster.nodes[id - 1].broker!["services"];
  const create = async (name: string, brokerIds: number[], values: Configs = {}) => {
    const configs = Object.entries(values).map(([name, value]) => ({ name, value }));
    const assignments = [{ partitionIndex: 0, brokerIds }];
    const topics = [{ name, numPartitions: -1, replicationFactor: -1, assignments, configs }];
    const body = { topics, timeoutMs: 10_000 };
    const codeOf = ({ topics }: { topics: readonly { errorCode: number }[] }) =>
      topics[0].errorCode;
    return (await client.request(() => client.node(3), CreateTopics, 7, body, codeOf)).topics[0]
      .topicId;
  };
  await waitUntil(() =>
    [1, 2, 3].every((id) =>
      services(id).image.brokers.values().filter(({ fenced }) => !fenced).toArray().length === 3
    )
  );
  assertEquals(await setConfigs(client.node(3), "group", "g", GROUP_CONFIGS), null);
  const topicId = await create("t", [1, 2], { "min.insync.replicas": "1" });
  const key = { groupId: "g", topicId, partition: 0 };
  await waitUntil(() => services(1).replicas.find("t", 0)?.isLeader === true);
  await services(1).sharePersister.initialize(key, 1, 0);
  assertEquals((await produceBatch(client.node(1), "t", batchOf(["poison"]))).errorCode, 0);
  const member = new WireMember(cluster.connect(cluster.nodes[0]), topicId, "a");
  assertEquals(await member.ranges(), ["0-0#1"]);
  assertEquals(await member.acknowledge([[0, 0, REJECT]]), "NONE");
  await waitUntil(() => services(1).deadLetters.failures.list().length === 1);
  const { stateBatches } = await services(1).sharePersister.read(key, -1);
  assertEquals(stateBatches.map(({ deliveryState }) => deliveryState), [DeliveryState.ARCHIVING]);

  client.kill(1);
  await waitUntil(() => services(2).replicas.find("t", 0)!.isLeader);
  await create("dlq.t", [3, 2], CONSENT);
  const next = new WireMember(cluster.connect(cluster.nodes[1]), topicId, "b");
  await waitUntil(async () => {
    assertEquals((await next.fetch({ maxWaitMs: 10 })).ranges, []);
    return services(2).deadLetters.stats.records > 0;
  });
  assertEquals((await untilLetters(client.node(3), 1))[0], "poison#1");
});
