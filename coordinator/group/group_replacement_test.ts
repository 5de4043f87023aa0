import { BrokerConfig, checkBrokerConfigs } from "../../config/broker_config.ts";
import { assertEquals, assertThrows } from "../../lib/testing/assert.ts";
import { ErrorCode, KafkaError } from "../../protocol/errors.ts";
import { type GroupRecord, groupRecords } from "../../protocol/group_records/mod.ts";
import { TestRuntime } from "../testing/test_runtime.ts";
import { GroupSettings } from "./group_settings.ts";
import { GroupShard } from "./group_shard.ts";

const ORIGIN = { clientId: "c", clientHost: "/h", version: 9 };
const KEY = { groupId: "g" };
const MEMBER_KEY = { groupId: "g", memberId: "m" };

const SHARE_GROUP = [
  groupRecords.record("ShareGroupMetadata", KEY, { epoch: 3 }),
  groupRecords.record("ShareGroupStatePartitionMetadata", KEY, {}),
];
const SHARE_MEMBER = [
  groupRecords.record("ShareGroupMemberMetadata", MEMBER_KEY, { subscribedTopicNames: ["t"] }),
  groupRecords.record("ShareGroupTargetAssignmentMember", MEMBER_KEY, {}),
  groupRecords.record("ShareGroupCurrentMemberAssignment", MEMBER_KEY, { memberEpoch: 3 }),
];
const CONSUMER_GROUP = [
  groupRecords.record("ConsumerGroupMemberMetadata", MEMBER_KEY, { subscribedTopicNames: ["t"] }),
  groupRecords.record("ConsumerGroupMetadata", KEY, { epoch: 2 }),
  groupRecords.record("ConsumerGroupTargetAssignmentMember", MEMBER_KEY, {}),
  groupRecords.record("ConsumerGroupTargetAssignmentMetadata", KEY, { assignmentEpoch: 2 }),
  groupRecords.record("ConsumerGroupCurrentMemberAssignment", MEMBER_KEY, { memberEpoch: 2 }),
];
const CLASSIC_GROUP = groupRecords.record("GroupMetadata", { group: "g" }, { generation: 1 }, 3);
const OFFSET = groupRecords.record(
  "OffsetCommit",
  { group: "g", topic: "t", partition: 0 },
  { offset: 1 },
  4,
);

function load(records: readonly GroupRecord[]) {
  const runtime = new TestRuntime<GroupRecord>();
  const settings = new GroupSettings(new BrokerConfig(checkBrokerConfigs([])), () => runtime.image);
  const shard = new GroupShard(runtime.context, settings);
  runtime.replay = (record, offset, producerId) => shard.replay(record, offset, producerId);
  runtime.run({ records, response: undefined });
  shard.onLoaded();
  runtime.clock.advance(0);
  return { runtime, shard };
}

function compact(records: readonly GroupRecord[]): GroupRecord[] {
  const keyOf = ({ type, key }: GroupRecord) => type + JSON.stringify(key);
  const latest = new Map(records.map((record, offset) => [keyOf(record), offset]));
  return records.filter((record, offset) => latest.get(keyOf(record)) === offset);
}

/** Whether Kafka can load a log of one group. It fails on a record of another group type. */
function isLoadableByKafka(records: readonly GroupRecord[]): boolean {
  let current: string | null = null;
  for (const { type, value } of records) {
    const kind = /^(Consumer|Share|Streams)Group/.exec(type)?.[1];
    if (type === "GroupMetadata") current = value === null ? null : "Classic";
    else if (kind === undefined) current ??= value === null ? null : "Simple";
    else if (current === null && value === null) continue;
    else if (current === null || current === kind || (current === "Simple" && kind !== "Share")) {
      current = value === null && type === `${kind}GroupMetadata` ? null : kind;
    } else return false;
  }
  return true;
}

const liveShareRecords = (records: readonly GroupRecord[]) =>
  compact(records).filter(({ type, value }) => type.startsWith("Share") && value !== null);

Deno.test("group types: no other protocol can take the ID of an empty share group", () => {
  const { runtime, shard } = load(SHARE_GROUP);
  const rejection = (run: () => unknown) => assertThrows(run, KafkaError).errorName;
  const heartbeat = () =>
    shard.consumer.heartbeat(ORIGIN, {
      ...MEMBER_KEY,
      memberEpoch: 0,
      instanceId: null,
      rackId: null,
      rebalanceTimeoutMs: 1000,
      subscribedTopicNames: ["t"],
      subscribedTopicRegex: null,
      serverAssignor: null,
      topicPartitions: [],
    });
  assertEquals(rejection(heartbeat), "GROUP_ID_NOT_FOUND");
  const commit = () =>
    shard.offsets.commit(ORIGIN, {
      ...KEY,
      generationIdOrMemberEpoch: -1,
      memberId: "",
      groupInstanceId: null,
      retentionTimeMs: -1,
      topics: [],
    });
  assertEquals(rejection(commit), "GROUP_ID_NOT_FOUND");
  const errors: unknown[] = [];
  runtime.run(shard.classic.join(ORIGIN, {
    ...KEY,
    sessionTimeoutMs: 10_000,
    rebalanceTimeoutMs: 10_000,
    memberId: "",
    groupInstanceId: null,
    protocolType: "consumer",
    protocols: [{ name: "range", metadata: new Uint8Array() }],
    reason: null,
  }, ({ errorCode }) => errors.push(errorCode)));
  assertEquals(errors, [ErrorCode.INCONSISTENT_GROUP_PROTOCOL]);
  runtime.clock.advance(3_600_000);
  assertEquals([shard.groups.find("g")?.kind, runtime.records], ["share", SHARE_GROUP]);
});

Deno.test("group types: a consumer group that took a share group's ID replaces it, and the log is repaired", () => {
  const damaged = [...SHARE_GROUP, ...SHARE_MEMBER, ...CONSUMER_GROUP, OFFSET];
  assertEquals(isLoadableByKafka(compact(damaged)), false);
  const { runtime, shard } = load(damaged);
  const described = shard.consumer.describe("g");
  assertEquals([described.groupEpoch, described.members?.length], [2, 1]);
  assertEquals(runtime.context.timers.size, 2, "offset expiration and one session");
  assertEquals(liveShareRecords(runtime.records), []);
  assertEquals(isLoadableByKafka(compact(runtime.records)), true);
  for (const log of [runtime.records, compact(runtime.records)]) {
    const reloaded = load(log);
    assertEquals(reloaded.shard.consumer.describe("g"), described);
    assertEquals(reloaded.runtime.records.length, log.length, "repaired only once");
  }
});

Deno.test("group types: a share group that a classic group replaced gets its tombstones when that group is deleted", () => {
  for (const later of [[CLASSIC_GROUP, OFFSET], [OFFSET]]) {
    const log = [...SHARE_GROUP, ...SHARE_MEMBER, ...later];
    const { runtime, shard } = load(log);
    assertEquals([shard.groups.find("g")?.kind, runtime.records], ["classic", log]);
    runtime.run(shard.delete(["g"]));
    assertEquals(liveShareRecords(runtime.records), []);
    assertEquals([runtime.records, compact(runtime.records)].map(isLoadableByKafka), [true, true]);
    assertEquals(load(runtime.records).shard.groups.size, 0);
  }
});

Deno.test("group types: a replaced share group does not return after its successor's tombstone expires", () => {
  const deleted = groupRecords.tombstone("GroupMetadata", { group: "g" });
  const { runtime, shard } = load([...SHARE_GROUP, CLASSIC_GROUP, deleted]);
  assertEquals([shard.groups.size, liveShareRecords(runtime.records)], [0, []]);
  assertEquals(isLoadableByKafka(runtime.records), true);
});

Deno.test("group types: a consumer group that took a streams group's ID stays loadable after its tombstones expire", () => {
  const streams = groupRecords.record("StreamsGroupMetadata", KEY, { epoch: 3 });
  const freed = groupRecords.tombstone("GroupMetadata", { group: "g" });
  const log = [streams, OFFSET, freed, ...CONSUMER_GROUP];
  const cleaned = (records: readonly GroupRecord[]) =>
    compact(records).filter(({ value }) => value !== null);
  assertEquals(isLoadableByKafka(cleaned(log)), false);
  const { runtime: { records }, shard } = load(log);
  assertEquals([shard.groups.find("g")?.kind, shard.offsets.size], ["consumer", 1]);
  const stages = [records, compact(records), cleaned(records)];
  assertEquals(stages.map(isLoadableByKafka), [true, true, true]);
});
