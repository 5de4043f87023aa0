import { assert, assertEquals, assertRejects } from "../../lib/testing/assert.ts";
import { ErrorCode, KafkaError } from "../../protocol/errors.ts";
import { FindCoordinator } from "../../protocol/messages/10_find_coordinator.ts";
import { DescribeGroups } from "../../protocol/messages/15_describe_groups.ts";
import { ListGroups } from "../../protocol/messages/16_list_groups.ts";
import { DeleteGroups } from "../../protocol/messages/42_delete_groups.ts";
import { ConsumerGroupDescribe } from "../../protocol/messages/69_consumer_group_describe.ts";
import { listGroups } from "./all_groups.ts";
import { deleteGroup, describeGroup } from "./groups.ts";
import { assignmentBytes, startFakeCluster } from "../testing/fake_groups.ts";

const ALL = { states: [], types: [] };

/** Returns a function that yields the given error codes in order, and then NONE. */
function codeSequence(...codes: number[]): () => number {
  return () => codes.shift() ?? ErrorCode.NONE;
}

Deno.test("groups: the lists of all brokers are merged, sorted and deduplicated", async () => {
  await using test = startFakeCluster({
    brokerCount: 3,
    groups: {
      b: { coordinator: 1, type: "consumer", state: "Stable" },
      a: { coordinator: 2 },
      c: { coordinator: 0, type: "share", protocolType: "share" },
    },
  });
  const { client, fake } = test;
  assertEquals(await listGroups(client, ALL), [
    { groupId: "a", type: "Classic", protocolType: "consumer", state: "Empty" },
    { groupId: "b", type: "Consumer", protocolType: "consumer", state: "Stable" },
    { groupId: "c", type: "Share", protocolType: "share", state: "Empty" },
  ]);
  const moving = { groups: [{ groupId: "a", protocolType: "consumer" }] };
  for (const broker of fake.brokers) broker.on(ListGroups, () => moving);
  assertEquals((await listGroups(client, ALL)).map(({ groupId }) => groupId), ["a"]);
});

Deno.test("groups: brokers apply the filters, and an older broker has only classic groups", async () => {
  await using test = startFakeCluster({ groups: { a: {}, b: { state: "Stable" } } });
  const { client, fake: { brokers: [broker] } } = test;
  const listed = await listGroups(client, { states: ["Stable"], types: ["Classic"] });
  assertEquals(listed.map(({ groupId }) => groupId), ["b"]);
  broker.disconnectAll();
  broker.on(ListGroups, () => ({ groups: [{ groupId: "a" }] }), { min: 0, max: 4 });
  const old = await client.withRetries(() => listGroups(client, { states: ["Empty"], types: [] }));
  assertEquals(old, [{ groupId: "a", type: "Classic", protocolType: "", state: "" }]);
  assertEquals(await listGroups(client, { states: [], types: ["Classic"] }), old);
  assertEquals(await listGroups(client, { states: [], types: ["Share"] }), []);
});

Deno.test("groups: list, delete and describe are retried while the coordinator is loading", async () => {
  await using test = startFakeCluster({ groups: { g: {} } });
  const { client, backoffs, fake: { brokers: [broker] } } = test;
  const busy = [ErrorCode.COORDINATOR_LOAD_IN_PROGRESS, ErrorCode.COORDINATOR_NOT_AVAILABLE];
  const nextListCode = codeSequence(...busy);
  const nextDeleteCode = codeSequence(...busy);
  const nextDescribeCode = codeSequence(...busy);
  const groupId = "g";
  const notConsumerGroup = { groupId, errorCode: ErrorCode.GROUP_ID_NOT_FOUND };
  broker
    .on(ListGroups, () => ({ errorCode: nextListCode(), groups: [{ groupId }] }))
    .on(DeleteGroups, () => ({ results: [{ groupId, errorCode: nextDeleteCode() }] }))
    .on(ConsumerGroupDescribe, () => ({ groups: [notConsumerGroup] }))
    .on(DescribeGroups, () => ({
      groups: [{ groupId, errorCode: nextDescribeCode(), groupState: "Empty" }],
    }));
  assertEquals((await listGroups(client, ALL)).length, 1);
  await deleteGroup(client, "g");
  assertEquals((await describeGroup(client, "g")).state, "Empty");
  assertEquals(backoffs, [250, 250, 250, 250, 250, 250]);
});

Deno.test("groups: a group that has moved is described by its new coordinator", async () => {
  await using test = startFakeCluster({
    brokerCount: 2,
    groups: { g: { coordinator: 0, type: "consumer" } },
  });
  const { client, fake } = test;
  assertEquals((await describeGroup(client, "g")).coordinator.id, 0);
  fake.groups.g.coordinator = 1;
  const { id, port } = (await describeGroup(client, "g")).coordinator;
  assertEquals([id, port], [1, fake.brokers[1].port]);
});

Deno.test("groups: FindCoordinator is retried a limited number of times", async () => {
  await using test = startFakeCluster({ groups: { g: { type: "consumer" } } });
  const { client, fake: { brokers: [broker] }, backoffs } = test;
  let missing = 3;
  const coordinator = { key: "g", nodeId: 0, host: "127.0.0.1", port: broker.port };
  broker.on(FindCoordinator, () => ({
    coordinators: [
      missing-- > 0
        ? { ...coordinator, errorCode: ErrorCode.COORDINATOR_NOT_AVAILABLE, errorMessage: "" }
        : coordinator,
    ],
  }));
  await describeGroup(client, "g");
  assertEquals(backoffs.length, 3);
  missing = 1000;
  await client.withRetries(() => Promise.resolve()); // The cached coordinator is retained.
  await describeGroup(client, "g");
  assertEquals(backoffs.length, 3);
  const other = await assertRejects(() => describeGroup(client, "h"), KafkaError);
  assertEquals(other.errorName, "COORDINATOR_NOT_AVAILABLE");
  assert(other.message.length > 0);
  assertEquals(backoffs.length, 22);
});

Deno.test("groups: a consumer group is described with its epochs and target assignments", async () => {
  await using test = startFakeCluster({
    groups: {
      g: {
        type: "consumer",
        state: "Reconciling",
        assignor: "uniform",
        groupEpoch: 7,
        assignmentEpoch: 6,
        members: [
          { memberId: "m", memberEpoch: 5, memberType: 1, assignment: { t: [2, 0], a: [1] } },
          { memberId: "n", memberType: 0, targetAssignment: { t: [1] }, groupInstanceId: "i" },
        ],
      },
    },
  });
  const { members: [first, second], coordinator, ...group } = await describeGroup(
    test.client,
    "g",
  );
  assertEquals(group, {
    groupId: "g",
    type: "Consumer",
    state: "Reconciling",
    protocolType: "consumer",
    assignor: "uniform",
    groupEpoch: 7,
    assignmentEpoch: 6,
  });
  assertEquals(coordinator, { id: 0, host: "127.0.0.1", port: test.fake.brokers[0].port });
  assertEquals([...first.assignment!], [["a", [1]], ["t", [0, 2]]]);
  assertEquals([...second.targetAssignment!], [["t", [1]]]);
  assertEquals([first.memberType, second.memberType], ["consumer", "classic"]);
  assertEquals([first.memberEpoch, second.groupInstanceId], [5, "i"]);
});

Deno.test("groups: a classic group is described even if ConsumerGroupDescribe is unsupported", async () => {
  const member = { memberId: "m", assignment: { t: [1, 0] } };
  const options = { groups: { g: { state: "Stable", assignor: "range", members: [member] } } };
  await using modern = startFakeCluster(options);
  await using old = startFakeCluster(options);
  old.fake.brokers[0].on(ConsumerGroupDescribe, () => ({}), { min: 9, max: 9 });
  await using disabled = startFakeCluster(options);
  disabled.fake.brokers[0].on(ConsumerGroupDescribe, () => ({
    groups: [{ groupId: "g", errorCode: ErrorCode.UNSUPPORTED_VERSION }],
  }));
  for (const { client } of [modern, old, disabled]) {
    const group = await describeGroup(client, "g");
    assertEquals([group.type, group.state, group.assignor], ["Classic", "Stable", "range"]);
    assertEquals([group.groupEpoch, group.members[0].memberEpoch], [null, null]);
    assertEquals([...group.members[0].assignment!], [["t", [0, 1]]]);
  }
});

Deno.test("groups: a classic assignment is decoded in any version, and is null if malformed", async () => {
  const assignmentOf = async (bytes: Uint8Array, protocolType = "consumer") => {
    const members = [{ memberId: "m", assignmentBytes: bytes }];
    await using test = startFakeCluster({ groups: { g: { protocolType, members } } });
    const { assignment } = (await describeGroup(test.client, "g")).members[0];
    return assignment && [...assignment];
  };
  for (const version of [0, 1, 2, 3, 9]) {
    assertEquals(await assignmentOf(assignmentBytes({ t: [3] }, version)), [["t", [3]]]);
  }
  assertEquals(await assignmentOf(new Uint8Array(0)), []);
  assertEquals(await assignmentOf(assignmentBytes({ t: [3] }).subarray(0, 9)), null);
  assertEquals(await assignmentOf(Uint8Array.of(7)), null);
  assertEquals(await assignmentOf(Uint8Array.of(0xff, 0xff, 0, 0, 0, 0)), null);
  assertEquals(await assignmentOf(assignmentBytes({ t: [3] }), "connect"), null);
});

Deno.test("groups: a nonexistent group causes GROUP_ID_NOT_FOUND in all versions", async () => {
  await using modern = startFakeCluster({ groups: { s: { type: "share" } } });
  for (const groupId of ["unknown", "s"]) {
    const error = await assertRejects(() => describeGroup(modern.client, groupId), KafkaError);
    assertEquals(error.errorName, "GROUP_ID_NOT_FOUND");
    assertEquals(error.message, `Group ${groupId} is not a consumer group.`);
  }
  await using old = startFakeCluster({});
  old.fake.brokers[0]
    .on(ConsumerGroupDescribe, () => ({}), { min: 9, max: 9 })
    .on(DescribeGroups, () => ({ groups: [{ groupId: "unknown", groupState: "Dead" }] }), {
      min: 0,
      max: 5,
    });
  const error = await assertRejects(() => describeGroup(old.client, "unknown"), KafkaError);
  assertEquals([error.errorName, error.message], [
    "GROUP_ID_NOT_FOUND",
    "Group unknown not found.",
  ]);
});

Deno.test("groups: other errors are thrown without falling back to DescribeGroups", async () => {
  await using test = startFakeCluster({});
  const errorCode = ErrorCode.GROUP_AUTHORIZATION_FAILED;
  const [broker] = test.fake.brokers;
  broker.on(ConsumerGroupDescribe, () => ({ groups: [{ groupId: "g", errorCode }] }));
  const error = await assertRejects(() => describeGroup(test.client, "g"), KafkaError);
  assertEquals(error.errorName, "GROUP_AUTHORIZATION_FAILED");
  assertEquals(broker.requestsOf(DescribeGroups), []);
});

Deno.test("groups: deleting a nonempty or nonexistent group throws the specific error", async () => {
  await using test = startFakeCluster({
    groups: { empty: {}, used: { members: [{ memberId: "m" }] } },
  });
  const { client, fake } = test;
  await deleteGroup(client, "empty");
  assertEquals(Object.keys(fake.groups), ["used"]);
  for (
    const [groupId, expected] of [["used", "NON_EMPTY_GROUP"], ["unknown", "GROUP_ID_NOT_FOUND"]]
  ) {
    const error = await assertRejects(() => deleteGroup(client, groupId), KafkaError);
    assertEquals(error.errorName, expected);
  }
});
