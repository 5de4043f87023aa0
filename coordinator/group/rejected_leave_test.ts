import { assertEquals, assertThrows } from "../../lib/testing/assert.ts";
import { KafkaError } from "../../protocol/errors.ts";
import type { GroupShard } from "./group_shard.ts";
import { ORIGIN, TestStreamsGroups } from "./streams/testing/test_streams_groups.ts";
import { heartbeatOf, joinFields, topologyOf } from "./streams/testing/topologies.ts";

const SESSION_MS = 45_000;
const MEMBER = { groupId: "group", memberId: "a", rackId: null, subscribedTopicNames: ["in"] };

const HEARTBEATS = {
  consumer: (shard: GroupShard, memberEpoch: number) =>
    shard.consumer.heartbeat(ORIGIN, {
      ...MEMBER,
      memberEpoch,
      instanceId: null,
      rebalanceTimeoutMs: 30_000,
      subscribedTopicRegex: null,
      serverAssignor: null,
      topicPartitions: [],
    }),
  share: (shard: GroupShard, memberEpoch: number) =>
    shard.share.heartbeats.handle(ORIGIN, { ...MEMBER, memberEpoch }),
  streams: (shard: GroupShard, memberEpoch: number) =>
    shard.streams.heartbeat(
      ORIGIN,
      heartbeatOf({ ...joinFields("a", topologyOf({ sourceTopics: ["in"] })), memberEpoch }),
    ),
};

for (const [kind, heartbeat] of Object.entries(HEARTBEATS)) {
  Deno.test(`${kind} group: a member whose leave could not be written still expires`, () => {
    const { runtime, shard } = new TestStreamsGroups();
    runtime.run<unknown>(heartbeat(shard, 0));
    runtime.rejectNext = new KafkaError("NOT_ENOUGH_REPLICAS");
    assertThrows(() => runtime.run<unknown>(heartbeat(shard, -1)), KafkaError);
    assertEquals(shard.groups.require("group").memberCount, 1);
    runtime.clock.advance(SESSION_MS);
    assertEquals(shard.groups.require("group").memberCount, 0);
  });
}
