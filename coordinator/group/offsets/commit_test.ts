import { assertEquals, assertThrows } from "../../../lib/testing/assert.ts";
import { ZERO_UUID } from "../../../protocol/codec/uuid.ts";
import { ErrorCode, KafkaError } from "../../../protocol/errors.ts";
import { type GroupRecord, groupRecords } from "../../../protocol/group_records/mod.ts";
import { runToCompletion } from "../../../lib/async/steps.ts";
import { StateBudget } from "../../runtime/state_budget.ts";
import { ClassicGroup } from "../classic/classic_group.ts";
import { prepareCommit } from "./commit.ts";
import { offsetRecord } from "./committed_offset.ts";
import {
  type CommitOptions,
  commitRequest,
  GROUP,
  METADATA_BYTES_MAX,
  originOf,
  TestOffsets,
} from "./testing/test_offsets.ts";

const TOPIC_ID = "dTUmRe_tSbeOeVGLK5nQPg";
const NOW = 1_700_000_000_000;

function commitError(test: TestOffsets, options: CommitOptions): string {
  return assertThrows(() => test.commit(options), KafkaError).errorName;
}

const hex = (bytes: Uint8Array | null) => bytes?.toHex() ?? null;

function encoded(record: GroupRecord) {
  const { key, value } = groupRecords.encode(record);
  return [hex(key), hex(value)];
}

Deno.test("offset commit: offsets are acknowledged, persisted and fetchable", () => {
  const test = new TestOffsets();
  const response = test.commit({ topics: { a: { 0: 5, 1: 6 }, b: { 2: 7 } } });
  assertEquals(response.topics, [
    {
      name: "a",
      topicId: ZERO_UUID,
      partitions: [{ partitionIndex: 0, errorCode: 0 }, { partitionIndex: 1, errorCode: 0 }],
    },
    { name: "b", topicId: ZERO_UUID, partitions: [{ partitionIndex: 2, errorCode: 0 }] },
  ]);
  assertEquals(test.runtime.records.length, 3);
  assertEquals(test.committed(), ["a-0: 5", "a-1: 6", "b-2: 7"]);
  assertEquals([test.offsets.size, test.offsets.offsetCount(GROUP)], [3, 3]);
});

Deno.test("offset commit: a later commit overwrites an earlier one", () => {
  const test = new TestOffsets();
  test.commit({ topics: { a: { 0: 5, 1: 6 } } });
  test.commit({ topics: { a: { 0: 3 } } });
  assertEquals(test.committed(), ["a-0: 3", "a-1: 6"]);
  assertEquals(test.offsets.size, 2);
});

Deno.test("offset commit: writes Kafka's latest record version, with leader epoch and topic ID", () => {
  const test = new TestOffsets();
  test.commit({
    groupId: "grp",
    leaderEpoch: 7,
    metadata: "m",
    topics: { top: { 3: 42 } },
    topicIds: { top: TOPIC_ID },
  });
  assertEquals(encoded(test.runtime.records[0]), [
    "0001" + "0003677270" + "0003746f70" + "00000003",
    "0004" + "000000000000002a" + "00000007" + "026d" + "0000018bcfe56800" +
    "01" + "00" + "10" + "75352645efed49b78e79518b2b99d03e",
  ]);
});

Deno.test("offset commit: a client-specified retention is stored as an expiration time", () => {
  const test = new TestOffsets();
  test.commit({
    groupId: "grp",
    version: 4,
    retentionTimeMs: 1000,
    topics: { top: { 3: 42 } },
    topicIds: { top: TOPIC_ID },
  });
  const [record] = test.runtime.records;
  assertEquals(encoded(record), [
    "0001" + "0003677270" + "0003746f70" + "00000003",
    "0001" + "000000000000002a" + "0000" + "0000018bcfe56800" + "0000018bcfe56be8",
  ]);
});

Deno.test("offset commit: oversized metadata is rejected per partition", () => {
  const test = new TestOffsets();
  const longest = "é".repeat(METADATA_BYTES_MAX);
  const { topics } = test.commit({ metadata: `${longest}x`, topics: { a: { 0: 5 } } });
  assertEquals(topics![0].partitions, [
    { partitionIndex: 0, errorCode: ErrorCode.OFFSET_METADATA_TOO_LARGE },
  ]);
  assertEquals(test.runtime.records, []);
  test.commit({ metadata: longest, topics: { a: { 0: 5 } } });
  assertEquals(test.fetch().topics![0].partitions![0].metadata, longest);
});

Deno.test("offset commit: null metadata is stored as an empty string", () => {
  const test = new TestOffsets();
  test.commit({ metadata: null, topics: { a: { 0: 5 } } });
  assertEquals(test.fetch().topics![0].partitions![0].metadata, "");
});

Deno.test("offset commit: a commit by a non-member creates the group", () => {
  const test = new TestOffsets();
  test.commit({ topics: { a: { 0: 5 } } });
  assertEquals(test.groupIds, [GROUP]);
});

Deno.test("offset commit: creates the group even if no offset is accepted", () => {
  const test = new TestOffsets();
  test.commit({ metadata: "far too long", topics: { a: { 0: 5 } } });
  assertEquals(test.groupIds, [GROUP]);
});

Deno.test("offset commit: does not create the group if the log rejects its first offsets", () => {
  const test = new TestOffsets();
  test.runtime.rejectNext = new KafkaError("RECORD_LIST_TOO_LARGE");
  assertEquals(commitError(test, { topics: { a: { 0: 5 } } }), "RECORD_LIST_TOO_LARGE");
  assertEquals(test.groupIds, []);
});

Deno.test("offset commit: a member of an unknown group gets a version-specific error", () => {
  const test = new TestOffsets();
  const options = { memberId: "m", generation: 0, topics: { a: { 0: 5 } } };
  assertEquals(commitError(test, { ...options, version: 9 }), "GROUP_ID_NOT_FOUND");
  assertEquals(commitError(test, { ...options, version: 8 }), "ILLEGAL_GENERATION");
  assertEquals(test.groupIds, []);
});

Deno.test("offset commit: the group validates the committer", () => {
  const test = new TestOffsets();
  const group = test.group();
  const options = {
    memberId: "m",
    instanceId: "i",
    generation: 4,
    version: 9,
    topics: { a: { 0: 5 } },
    topicIds: { a: TOPIC_ID },
  };
  test.commit(options);
  assertEquals(group.commits, [{
    memberId: "m",
    instanceId: "i",
    generationOrEpoch: 4,
    isTransactional: false,
    version: 9,
  }]);
  assertEquals(group.checked, [["a", TOPIC_ID, 0]]);
  group.validationError = "FENCED_INSTANCE_ID";
  assertEquals(commitError(test, options), "FENCED_INSTANCE_ID");
});

Deno.test("offset commit: one partition rejected by the group fails the whole commit", () => {
  const test = new TestOffsets();
  test.group().rejectedPartition = { partition: 1, error: "STALE_MEMBER_EPOCH" };
  assertEquals(commitError(test, { topics: { a: { 0: 5, 1: 6 } } }), "STALE_MEMBER_EPOCH");
  assertEquals(test.committed(), []);
});

Deno.test("offset commit: a partition with oversized metadata skips group validation", () => {
  const test = new TestOffsets();
  test.group().rejectedPartition = { partition: 0, error: "STALE_MEMBER_EPOCH" };
  const { topics } = test.commit({ metadata: "far too long", topics: { a: { 0: 5 } } });
  assertEquals(topics![0].partitions![0].errorCode, ErrorCode.OFFSET_METADATA_TOO_LARGE);
});

Deno.test("offset commit: counts as a heartbeat only for classic members", () => {
  const test = new TestOffsets();
  const group = test.group();
  group.members.add("m");
  test.commit({ memberId: "m", generation: 1, topics: { a: { 0: 5 } } });
  assertEquals(test.heartbeats, ["m"]);
  test.commit({ memberId: "unknown", generation: 1, topics: { a: { 0: 5 } } });
  group.kind = "consumer";
  test.commit({ memberId: "m", generation: 1, topics: { a: { 0: 5 } } });
  assertEquals(test.heartbeats, ["m"]);
});

Deno.test("offset commit: a rejected commit does not count as a heartbeat", () => {
  const test = new TestOffsets();
  const group = test.group();
  group.members.add("m");
  group.validationError = "ILLEGAL_GENERATION";
  commitError(test, { memberId: "m", generation: 1, topics: { a: { 0: 5 } } });
  assertEquals(test.heartbeats, []);
});

Deno.test("offset commit: stores offsets at the limits of int64", () => {
  const test = new TestOffsets();
  test.commit({ topics: { a: { 0: Infinity, 1: -Infinity, 2: -1, 3: 2 ** 53 - 1 } } });
  assertEquals(test.committed(), [
    "a-0: Infinity",
    "a-1: -Infinity",
    "a-2: -1",
    `a-3: ${2 ** 53 - 1}`,
  ]);
});

Deno.test("offset commit: the commit timestamp comes from the coordinator's clock", () => {
  const test = new TestOffsets();
  test.commit({ topics: { a: { 0: 5 } } });
  const [record] = test.runtime.records;
  assertEquals(record.type === "OffsetCommit" && record.value?.commitTimestamp, NOW);
});

Deno.test("offset commit: records are prepared only up to a total size, and not with long metadata", () => {
  const preparedCount = (metadataLength: number) => {
    const topics = { a: { ...Array(600).fill(1) } };
    const request = commitRequest({ topics, metadata: "x".repeat(metadataLength) });
    return runToCompletion(prepareCommit(request, NOW)).get(ZERO_UUID)!.size;
  };
  assertEquals([preparedCount(0), preparedCount(4097)], [600, 0]);
  assertEquals((preparedCount(4096) * 4096 / 2 ** 20).toFixed(1), "2.0", "MiB");
});

Deno.test("offset commit: a prepared record is used, unless it would lose a mirror's last copy", () => {
  const test = new TestOffsets();
  const find = (topic: string) => test.offsets.find(GROUP, topic, 0)!;
  test.setMirror("mirrored", "promoted");
  test.commit({ topics: { a: { 0: 3 } } });
  const copy = offsetRecord(GROUP, "mirrored", 0, {
    ...find("a"),
    origin: { isCopy: true, copiedOffset: 3 },
  });
  test.runtime.run({ records: [copy], response: undefined });
  const request = commitRequest({ topics: { a: { 0: 5 }, mirrored: { 0: 5 } } });
  test.runtime.run(
    test.offsets.commit(originOf(), request, runToCompletion(prepareCommit(request, NOW - 1))),
  );
  assertEquals([find("a").commitTimeMs, find("mirrored").origin], [NOW - 1, {
    isCopy: false,
    copiedOffset: 3,
  }]);
});

Deno.test("offset commit: at the state limit, only a new group is rejected", () => {
  const test = new TestOffsets();
  const { context, clock } = test.runtime;
  const options = { name: "groups", remedy: "", bytesMax: () => 0 };
  Object.assign(context, { budget: new StateBudget("offsets", options, context.logger, clock) });
  const topics = { a: { 0: 5 } };
  assertEquals(commitError(test, { topics }), "POLICY_VIOLATION");
  test.group();
  test.commit({ topics });
  assertEquals(test.committed(), ["a-0: 5"]);
});

Deno.test("offset commit: a commit without offsets does not replace its group", () => {
  const test = new TestOffsets();
  const group = new ClassicGroup(GROUP, { stateSinceMs: NOW });
  test.groups.set(group);
  test.commit({ topics: {} });
  assertEquals(test.groups.find(GROUP), group);
});
