import { assert, assertEquals } from "../../../lib/testing/assert.ts";
import type { GroupRecord } from "../../../protocol/group_records/mod.ts";
import { assertLoadableByKafka } from "./testing/kafka_replay.ts";
import { TestStreamsGroups } from "./testing/test_streams_groups.ts";
import {
  type HeartbeatFields,
  joinFields,
  NO_OWNED_TASKS,
  topologyOf,
} from "./testing/topologies.ts";
import { StatusCode } from "./topology/status.ts";

const TASKS = 1_200;
const TOPOLOGY = topologyOf({ sourceTopics: ["in"] });

/** A large group whose member `a` has all tasks. The test runs the background work itself. */
function setUp() {
  const test = new TestStreamsGroups();
  test.setTopic("in", TASKS);
  const started: Iterator<GroupRecord[]>[] = [];
  Object.assign(test.runtime.context, {
    writeInBackground: (parts: Iterable<GroupRecord[]>) => started.push(parts[Symbol.iterator]()),
  });
  const join = (memberId: string, rest: HeartbeatFields = {}) =>
    test.heartbeat({ ...joinFields(memberId, TOPOLOGY), ...rest });
  const beat = (memberId: string, rest: HeartbeatFields = {}) => {
    const { memberEpoch } = test.group.requireMember(memberId);
    return test.heartbeat({ memberId, memberEpoch, ...rest });
  };
  /** Continues the latest assignment until `isDone` returns true. Returns the number of steps. */
  const assign = (isDone = () => false) => {
    test.advance(0);
    let steps = 0;
    for (; !isDone(); steps++) {
      const { done, value: records } = started.at(-1)!.next();
      if (done) break;
      assert(records.length <= 1);
      test.runtime.run({ records, response: undefined });
    }
    return steps;
  };
  const first = join("a");
  assertEquals([first.activeTasks, first.status[0]?.statusCode], [
    [],
    StatusCode.ASSIGNMENT_DELAYED,
  ]);
  beat("a");
  assert(assign() >= TASKS, "the assignor yields for each task");
  assertEquals(beat("a").activeTasks![0].partitions!.length, TASKS);
  const targetSize = (memberId: string) => test.group.targetOf(memberId)?.active.get("0")?.size;
  return { test, join, beat, assign, targetSize };
}

Deno.test("streams assignment: members ignore a partly stored target, also after compaction and a failover", () => {
  const { test, join, beat, assign, targetSize } = setUp();
  join("b");
  assertEquals(beat("a").status, [], "a delay would pause the member's tasks");
  assign(() => targetSize("a") === TASKS / 2);
  test.compact();
  test.restart();
  for (const memberId of ["a", "b"]) assertEquals(beat(memberId).activeTasks, undefined);
  assertEquals(join("a").activeTasks![0].partitions!.length, TASKS);
  assign();
  assertEquals([targetSize("b"), test.group.assignmentEpoch], [TASKS / 2, test.group.groupEpoch]);
  assertEquals(beat("a").activeTasks![0].partitions!.length, TASKS / 2);
});

Deno.test("streams assignment: a revocation is accepted while the next target is partly stored", () => {
  const { test, join, beat, assign, targetSize } = setUp();
  join("b");
  assign();
  const { activeTasks } = beat("a");
  join("c");
  assign(() => targetSize("a") === TASKS / 3);
  // The client reports its tasks only once.
  const acknowledged = beat(
    "a",
    { activeTasks, standbyTasks: [], warmupTasks: [] } as HeartbeatFields,
  );
  assertEquals([acknowledged.memberEpoch, acknowledged.activeTasks], [3, undefined]);
  assertEquals(beat("b").activeTasks, undefined);
  assign();
  beat("a", { ...NO_OWNED_TASKS, activeTasks: beat("a").activeTasks } as HeartbeatFields);
  assertEquals(beat("b").activeTasks![0].partitions!.length, TASKS / 3);
  assertEquals(test.group.requireMember("b").memberEpoch, 4);
});

Deno.test("streams assignment: nothing is stored for a group that was deleted in the meantime", () => {
  const { test, join, beat, assign, targetSize } = setUp();
  join("b");
  assign(() => targetSize("a") === TASKS / 2);
  for (const memberId of ["a", "b"]) beat(memberId, { memberEpoch: -1 });
  test.runtime.run(test.shard.delete(["group"]));
  assign();
  assertLoadableByKafka(test.runtime.records);
  test.compact();
  assertEquals(test.runtime.records.filter(({ value }) => value !== null), []);
});

Deno.test("streams assignment: a static member that is replaced during an assignment gets its tasks", () => {
  const { join, beat, assign, targetSize } = setUp();
  const instance = { instanceId: "i", processId: "p" };
  join("b", instance);
  assign(() => targetSize("a") === TASKS / 2);
  beat("b", { ...instance, memberEpoch: -2 });
  join("c", instance);
  assign();
  beat("c");
  assign();
  assertEquals(targetSize("c"), TASKS / 2);
});

Deno.test("streams assignment: the assignment epoch of an emptied group does not move back", () => {
  const { test, join, beat, assign, targetSize } = setUp();
  join("b");
  assign(() => targetSize("a") === TASKS / 2);
  for (const memberId of ["a", "b"]) beat(memberId, { memberEpoch: -1 });
  assign();
  assertEquals(test.group.assignmentEpoch, test.group.groupEpoch);
});
