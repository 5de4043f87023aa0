/** Share group membership and offset administration on real nodes. */
import type { SharePartitionKey } from "../../../coordinator/share/persister.ts";
import { assert, assertEquals, assertRejects } from "../../../lib/testing/assert.ts";
import { waitFor, waitUntil } from "../../../lib/testing/wait.ts";
import { ErrorCode, KafkaError } from "../../../protocol/errors.ts";
import { FindCoordinator } from "../../../protocol/messages/10_find_coordinator.ts";
import { ListGroups } from "../../../protocol/messages/16_list_groups.ts";
import { DeleteGroups } from "../../../protocol/messages/42_delete_groups.ts";
import { ShareGroupHeartbeat } from "../../../protocol/messages/76_share_group_heartbeat.ts";
import { ShareGroupDescribe } from "../../../protocol/messages/77_share_group_describe.ts";
import { DescribeShareGroupOffsets } from "../../../protocol/messages/90_describe_share_group_offsets.ts";
import { AlterShareGroupOffsets } from "../../../protocol/messages/91_alter_share_group_offsets.ts";
import { DeleteShareGroupOffsets } from "../../../protocol/messages/92_delete_share_group_offsets.ts";
import { createTopic, TestBroker } from "../../support/test_broker.ts";
import type { WireClient } from "../../support/wire_client.ts";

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

/** Joins again and again until the member has `count` partitions. */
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
