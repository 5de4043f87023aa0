import { assertEquals } from "../../lib/testing/assert.ts";
import { waitUntil } from "../../lib/testing/wait.ts";
import { ZERO_UUID } from "../../protocol/codec/uuid.ts";
import { ErrorCode } from "../../protocol/errors.ts";
import { FindCoordinator } from "../../protocol/messages/10_find_coordinator.ts";
import { ShareGroupHeartbeat } from "../../protocol/messages/76_share_group_heartbeat.ts";
import { ShareGroupDescribe } from "../../protocol/messages/77_share_group_describe.ts";
import { DescribeShareGroupOffsets } from "../../protocol/messages/90_describe_share_group_offsets.ts";
import { AlterShareGroupOffsets } from "../../protocol/messages/91_alter_share_group_offsets.ts";
import { DeleteShareGroupOffsets } from "../../protocol/messages/92_delete_share_group_offsets.ts";
import { SecuredBroker } from "../../tests/support/secured_broker.ts";
import { createTopic } from "../../tests/support/test_broker.ts";

const { NONE, GROUP_AUTHORIZATION_FAILED, TOPIC_AUTHORIZATION_FAILED: DENIED } = ErrorCode;

Deno.test("authorization: the share group APIs neither reveal nor change unauthorized topics", async () => {
  await using secured = await SecuredBroker.start({
    "offsets.topic.num.partitions": "1",
    "share.coordinator.state.topic.num.partitions": "1",
    "group.share.assignment.interval.ms": "0",
  });
  const { admin } = secured;
  const names = ["open", "secret"];
  for (const name of names) await createTopic(admin, name);
  await secured.allow(
    { user: "alice", type: "GROUP", name: "g", operation: "ALL" },
    { user: "alice", type: "TOPIC", name: "open", operation: "READ" },
  );
  const alice = await secured.as("alice");
  const join = { groupId: "g", memberId: "m", memberEpoch: 0, subscribedTopicNames: names };
  await waitUntil(async () => {
    await admin.request(FindCoordinator, 6, { coordinatorKeys: ["g"] });
    const { assignment } = await admin.request(ShareGroupHeartbeat, 1, join);
    return assignment?.topicPartitions.length === 2;
  });
  assertEquals((await alice.request(ShareGroupHeartbeat, 1, join)).errorCode, DENIED);
  const { groups: [described] } = await alice.request(ShareGroupDescribe, 1, { groupIds: ["g"] });
  assertEquals([described.errorCode, described.members], [DENIED, []]);
  await admin.request(ShareGroupHeartbeat, 1, { ...join, memberEpoch: -1 });

  const partitions = [{ partitionIndex: 0, startOffset: 3 }];
  const change = { groupId: "g", topics: names.map((topicName) => ({ topicName, partitions })) };
  const altered = await alice.request(AlterShareGroupOffsets, 0, change);
  assertEquals(
    altered.responses.map((t) => [t.topicName, t.topicId === ZERO_UUID, t.partitions[0].errorCode]),
    [["secret", true, DENIED], ["open", false, NONE]],
  );
  const offsets = async (client: typeof admin, ...groups: [string, string[] | null][]) => {
    const response = await client.request(DescribeShareGroupOffsets, 1, {
      groups: groups.map(([groupId, names]) => ({
        groupId,
        topics: names?.map((topicName) => ({ topicName, partitions: [0] })) ?? null,
      })),
    });
    return response.groups.map(({ errorCode, topics }) =>
      errorCode ||
      topics.map(({ topicName, partitions: [p] }) => [topicName, p.errorCode, p.startOffset])
    );
  };
  assertEquals(await offsets(alice, ["other", null], ["g", null], ["g", names]), [
    GROUP_AUTHORIZATION_FAILED,
    [["open", NONE, 3]],
    [["open", NONE, 3], ["secret", DENIED, -1]],
  ]);
  const deleted = await alice.request(DeleteShareGroupOffsets, 0, change);
  assertEquals(deleted.responses.map(({ errorCode }) => errorCode), [DENIED, NONE]);
  assertEquals(await offsets(admin, ["g", null]), [[["secret", NONE, -1]]]);
});
