/** Share group membership and offset administration on real nodes. */
import type { SharePartitionKey } from "../../../coordinator/share/persister.ts";
import { assert, assertEquals, assertRejects } from "../../../lib/testing/assert.ts";
import { waitFor, waitUntil } from "../../../lib/testing/wait.ts";
import { ErrorCode, KafkaError } from "../../../protocol/errors.ts";
import { FindCoordinator } from "../../../protocol/messages/10_find_coordinator.ts";
import { ListGroups } from "../../../protocol/messages/16_list_groups.ts";
import { CreateTopics } from "../../../protocol/messages/19_create_topics.ts";
import { DeleteRecords } from "../../../protocol/messages/21_delete_records.ts";
import { DeleteGroups } from "../../../protocol/messages/42_delete_groups.ts";
import { UpdateFeatures } from "../../../protocol/messages/57_update_features.ts";
import { ShareGroupHeartbeat } from "../../../protocol/messages/76_share_group_heartbeat.ts";
import { ShareGroupDescribe } from "../../../protocol/messages/77_share_group_describe.ts";
import { DescribeShareGroupOffsets } from "../../../protocol/messages/90_describe_share_group_offsets.ts";
import { AlterShareGroupOffsets } from "../../../protocol/messages/91_alter_share_group_offsets.ts";
import { DeleteShareGroupOffsets } from "../../../protocol/messages/92_delete_share_group_offsets.ts";
import { ClusterClient, GROUP } from "../../support/cluster_client.ts";
import { createTopic, TestBroker } from "../../support/test_broker.ts";
import { TestCluster } from "../../support/test_cluster.ts";
import type { WireClient } from "../../support/wire_client.ts";
import { batchOf, produceBatch } from "../../support/wire_records.ts";

const SETTINGS = {
  "offsets.topic.num.partitions": "1",
  "share.coordinator.state.topic.num.partitions": "1",
  "group.share.assignment.interval.ms": "0",
};
const groupId = "g";

async function waitForCoordinator(client: WireClient): Promise<void> {
  await waitUntil(async () => {
    await client.request(FindCoordinator, 6, { coordinatorKeys: [groupId] });
    const { groups } = await client.request(ShareGroupDescribe, 1, { groupIds: [groupId] });
    return groups[0].errorCode === ErrorCode.GROUP_ID_NOT_FOUND;
  });
}

const heartbeat = (client: WireClient, memberEpoch: number, subscribedTopicNames = ["t"]) =>
  client.request(ShareGroupHeartbeat, 1, {
    groupId,
    memberId: "m",
    memberEpoch,
    subscribedTopicNames,
  });

/** Joins repeatedly until the member has `count` partitions. */
const join = (client: WireClient, count: number) =>
  waitFor(async () => {
    const response = await heartbeat(client, 0);
    return response.assignment?.topicPartitions[0]?.partitions.length === count ? response : null;
  });

/** Returns `[partition, start offset, lag]` for all initialized partitions. */
async function offsetsOf(client: WireClient): Promise<number[][]> {
  const body = { groups: [{ groupId, topics: null }] };
  const { groups: [group] } = await client.request(DescribeShareGroupOffsets, 1, body);
  assertEquals(group.errorCode, ErrorCode.NONE);
  return group.topics.flatMap(({ partitions }) => partitions)
    .map(({ partitionIndex, startOffset, lag }) => [partitionIndex, startOffset, lag]).sort();
}

const alter = (client: WireClient, offsets: Record<number, number>) =>
  client.request(AlterShareGroupOffsets, 0, {
    groupId,
    topics: [{
      topicName: "t",
      partitions: Object.entries(offsets)
        .map(([index, startOffset]) => ({ partitionIndex: Number(index), startOffset })),
    }],
  });

Deno.test("share groups: a group is joined, reset and deleted, and each reset fences the old state", async () => {
  await using node = await TestBroker.start(SETTINGS);
  const client = await node.connect();
  const topicId = await createTopic(client, "t", { partitions: 2 });
  await waitForCoordinator(client);
  const { sharePersister } = node.broker["services"];
  const key: SharePartitionKey = { groupId, topicId, partition: 0 };
  const fencesOldState = async (change: () => Promise<unknown>) => {
    const loaded = await sharePersister.read(key, 0);
    await change();
    const update = { ...loaded, leaderEpoch: 0, deliveryCompleteCount: 0 };
    const error = await assertRejects(() => sharePersister.write(key, update), KafkaError);
    assertEquals(error.errorName, "FENCED_STATE_EPOCH");
  };

  const first = await heartbeat(client, 0);
  assertEquals([first.memberEpoch, first.assignment?.topicPartitions], [2, []]);
  assert(first.heartbeatIntervalMs < 5000);
  const assigned = await join(client, 2);
  assertEquals([assigned.memberEpoch, assigned.heartbeatIntervalMs], [3, 5000]);
  assertEquals(await offsetsOf(client), [[0, -1, -1], [1, -1, -1]]);
  const { groups: [listed] } = await client.request(ListGroups, 5, { typesFilter: ["share"] });
  assertEquals([listed.protocolType, listed.groupType, listed.groupState], [
    "share",
    "share",
    "Stable",
  ]);
  const deleteGroup = async () =>
    (await client.request(DeleteGroups, 2, { groupsNames: [groupId] })).results[0].errorCode;
  assertEquals((await alter(client, { 0: 0 })).errorCode, ErrorCode.NON_EMPTY_GROUP);
  assertEquals(await deleteGroup(), ErrorCode.NON_EMPTY_GROUP);
  await heartbeat(client, -1);

  await fencesOldState(() => alter(client, { 0: 0 }));
  await fencesOldState(async () => {
    const { responses: [{ partitions }] } = await alter(client, { 0: 9, 2: 0 });
    assertEquals(partitions.map(({ errorCode }) => errorCode), [
      ErrorCode.NONE,
      ErrorCode.UNKNOWN_TOPIC_OR_PARTITION,
    ]);
  });
  assertEquals(await offsetsOf(client), [[0, 9, 0], [1, -1, -1]]);
  await fencesOldState(async () => {
    const topics = [{ topicName: "missing" }, { topicName: "t" }];
    const { responses } = await client.request(DeleteShareGroupOffsets, 0, { groupId, topics });
    assertEquals(responses.map(({ topicName, errorCode }) => [topicName, errorCode]), [
      ["t", ErrorCode.NONE],
      ["missing", ErrorCode.UNKNOWN_TOPIC_OR_PARTITION],
    ]);
    assertEquals(await offsetsOf(client), []);
    await alter(client, { 0: 0 });
  });
  await fencesOldState(async () => {
    assertEquals(await deleteGroup(), ErrorCode.NONE);
    assertEquals((await sharePersister.readSummary(key)).startOffset, -1);
    assertEquals(await deleteGroup(), ErrorCode.GROUP_ID_NOT_FOUND);
    await join(client, 2);
  });
});

Deno.test("share groups: the lag omits completed and deleted records, and share.version 0 disables the APIs", async () => {
  await using node = await TestBroker.start(SETTINGS);
  const client = await node.connect();
  const topicId = await createTopic(client, "t");
  await waitForCoordinator(client);
  await produceBatch(client, "t", batchOf([..."0123456789"]));
  await alter(client, { 0: 1 });
  assertEquals(await offsetsOf(client), [[0, 1, 9]]);
  await node.broker["services"].sharePersister.write({ groupId, topicId, partition: 0 }, {
    stateEpoch: 1,
    leaderEpoch: 0,
    startOffset: 1,
    deliveryCompleteCount: 4,
    stateBatches: [{ firstOffset: 3, lastOffset: 6, deliveryState: 2, deliveryCount: 1 }],
  });
  assertEquals(await offsetsOf(client), [[0, 1, 5]]);
  const topics = [{ name: "t", partitions: [{ partitionIndex: 0, offset: 5 }] }];
  await client.request(DeleteRecords, 2, { topics, timeoutMs: 10_000 });
  assertEquals(await offsetsOf(client), [[0, 1, 3]]);

  const featureUpdates = [{ feature: "share.version", maxVersionLevel: 0, upgradeType: 2 }];
  await client.request(UpdateFeatures, 2, { featureUpdates, timeoutMs: 10_000 });
  await waitUntil(async () =>
    (await alter(client, {})).errorCode === ErrorCode.UNSUPPORTED_VERSION
  );
  assertEquals((await heartbeat(client, 0)).errorCode, ErrorCode.UNSUPPORTED_VERSION);
});

Deno.test("share groups: members and offsets survive a coordinator failover, and a lost leader's lag is unknown", async () => {
  await using cluster = await TestCluster.start(3, () => SETTINGS);
  const client = new ClusterClient(cluster);
  const ids = cluster.nodes.map(({ id }) => id);
  const assignments = ids.map((id, partitionIndex) => ({ partitionIndex, brokerIds: [id] }));
  await client.request(
    () => client.node(1),
    CreateTopics,
    7,
    {
      topics: [{ name: "t", numPartitions: -1, replicationFactor: -1, assignments }],
      timeoutMs: 10_000,
    },
    ({ topics }) => topics[0].errorCode,
  );
  for (const [partition, id] of ids.entries()) {
    await waitUntil(async () =>
      (await produceBatch(client.node(id), "t", batchOf([..."012"]), { partition })).errorCode === 0
    );
  }
  const first = await client.coordinator(GROUP, groupId);
  await waitForCoordinator(client.node(first));
  await alter(client.node(first), { 0: 1, 1: 1, 2: 1 });
  const { memberEpoch } = await join(client.node(first), 3);
  const hasLags = (id: number, lags: number[]) =>
    waitUntil(async () =>
      String(await offsetsOf(client.node(id))) === String(lags.map((lag, i) => [i, 1, lag]))
    );
  await hasLags(first, [2, 2, 2]);

  client.kill(first);
  const request = { groupId, memberId: "m", memberEpoch };
  const resumed = await client
    .atCoordinator([GROUP, groupId], ShareGroupHeartbeat, 1, request, (each) => each.errorCode);
  assertEquals([resumed.errorCode, resumed.memberEpoch, resumed.assignment], [
    0,
    memberEpoch,
    null,
  ]);
  await hasLags(await client.coordinator(GROUP, groupId), ids.map((id) => id === first ? -1 : 2));
});
