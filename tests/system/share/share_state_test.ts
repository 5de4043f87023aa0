/** The share coordinator and its persister on real nodes. */
import { SHARE_GROUP_STATE_TOPIC } from "../../../config/internal_topics.ts";
import type { StateUpdate } from "../../../coordinator/share/persister.ts";
import { coordinatorKey } from "../../../coordinator/share/state/keys.ts";
import { assertEquals, assertRejects } from "../../../lib/testing/assert.ts";
import { waitFor, waitUntil } from "../../../lib/testing/wait.ts";
import { ErrorCode, KafkaError } from "../../../protocol/errors.ts";
import { FindCoordinator } from "../../../protocol/messages/10_find_coordinator.ts";
import { CreateTopics } from "../../../protocol/messages/19_create_topics.ts";
import { DeleteTopics } from "../../../protocol/messages/20_delete_topics.ts";
import { ReadShareGroupState } from "../../../protocol/messages/84_read_share_group_state.ts";
import { ClusterClient } from "../../support/cluster_client.ts";
import { createTopic, TestBroker } from "../../support/test_broker.ts";
import { TestCluster } from "../../support/test_cluster.ts";
import type { WireClient } from "../../support/wire_client.ts";

const ONE_PARTITION = { "share.coordinator.state.topic.num.partitions": "1" };

const acknowledged = (firstOffset: number, lastOffset = firstOffset) => [
  { firstOffset, lastOffset, deliveryState: 2, deliveryCount: 1 },
];

function ack(offset: number): StateUpdate {
  const stateBatches = acknowledged(offset);
  return { stateEpoch: 1, leaderEpoch: 3, startOffset: 0, deliveryCompleteCount: 1, stateBatches };
}

function findCoordinator(client: WireClient, key: string) {
  return waitFor(async () => {
    const body = { keyType: 2, coordinatorKeys: [key] };
    const { coordinators: [found] } = await client.request(FindCoordinator, 6, body);
    return found.errorCode === ErrorCode.COORDINATOR_NOT_AVAILABLE ? null : found;
  });
}

Deno.test("share state: survives pruning and a restart, and is deleted with its topic", async () => {
  await using node = await TestBroker.start({
    ...ONE_PARTITION,
    "share.coordinator.state.topic.prune.interval.ms": "20",
    "share.coordinator.cold.partition.snapshot.interval.ms": "20",
  });
  const services = () => node.broker["services"];
  const log = () => services().replicas.find(SHARE_GROUP_STATE_TOPIC, 0)!.log;
  const topicId = await createTopic(await node.connect(), "t", { partitions: 2 });
  const key = { groupId: "g", topicId, partition: 0 };
  await services().sharePersister.initialize(key, 1, 0);
  await Promise.all([0, 1, 2].map((offset) => services().sharePersister.write(key, ack(offset))));
  await waitUntil(() => log().logStartOffset > 0);
  await node.restart();
  const state = { stateEpoch: 1, startOffset: 0, stateBatches: acknowledged(0, 2) };
  assertEquals(await services().sharePersister.read(key, 3), state);

  const client = await node.connect();
  assertEquals((await findCoordinator(client, coordinatorKey(key))).port, node.port);
  assertEquals((await findCoordinator(client, "g")).errorCode, ErrorCode.INVALID_REQUEST);
  const partitions = [0, 1].map((partition) => ({ partition, leaderEpoch: -1 }));
  const body = { groupId: "g", topics: [{ topicId, partitions }] };
  const { results: [{ partitions: [found, missing] }] } = await client
    .request(ReadShareGroupState, 0, body);
  assertEquals(found.stateBatches.map(({ lastOffset }) => lastOffset), [2]);
  assertEquals(
    missing.errorMessage,
    "Read operation on uninitialized share partition not allowed.",
  );

  await client.request(DeleteTopics, 6, { topics: [{ name: "t" }], timeoutMs: 10_000 });
  await waitUntil(() => log().logStartOffset === log().logEndOffset);
  await services().sharePersister.delete(key);
});

Deno.test("share state: remote writes and the leader fence survive a coordinator failover", async () => {
  await using cluster = await TestCluster.start(3, () => ONE_PARTITION);
  const client = new ClusterClient(cluster);
  const { topics: [{ topicId }] } = await client.request(
    () => client.node(1),
    CreateTopics,
    7,
    { topics: [{ name: "t", numPartitions: 1, replicationFactor: 3 }], timeoutMs: 10_000 },
    ({ topics }) => topics[0].errorCode,
  );
  const key = { groupId: "g", topicId, partition: 0 };
  const { nodeId } = await findCoordinator(client.node(1), coordinatorKey(key));
  const [first, second] = cluster.nodes.filter(({ id }) => id !== nodeId)
    .map(({ broker }) => broker!["services"]);
  await waitUntil(() => first.image.topicsById.has(topicId));
  await first.sharePersister.initialize(key, 1, 0);
  await first.sharePersister.read(key, 3);
  await Promise.all([0, 1, 2].map((offset) => first.sharePersister.write(key, ack(offset))));
  const during = [3, 4, 5].map((offset) => first.sharePersister.write(key, ack(offset)));
  client.kill(nodeId);
  await Promise.all(during);
  const fenced = await assertRejects(() => second.sharePersister.read(key, 2), KafkaError);
  assertEquals(fenced.errorName, "FENCED_LEADER_EPOCH");
  for (const { sharePersister } of [first, second]) {
    assertEquals((await sharePersister.read(key, 4)).stateBatches, acknowledged(0, 5));
    assertEquals((await sharePersister.readSummary(key)).leaderEpoch, 4);
  }
  await first.sharePersister.delete(key);
  assertEquals((await second.sharePersister.readSummary(key)).startOffset, -1);
});
