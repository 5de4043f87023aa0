import { assert, assertEquals } from "../../../lib/testing/assert.ts";
import type { GroupRecord } from "../../../protocol/group_records/mod.ts";
import { TestShareGroups } from "./testing/test_share_groups.ts";

const TOPICS = Array.from({ length: 100 }, (_, i) => `t${i}`);
const MEMBERS = Array.from({ length: 60 }, (_, i) => `m${i}`);

type Parts = Iterator<readonly GroupRecord[]>;

/** Each member subscribes to all topics but one. The test runs the background work itself. */
async function largeGroup(): Promise<{ test: TestShareGroups; started: Parts[] }> {
  const test = new TestShareGroups({ "group.share.assignment.interval.ms": "1000" });
  for (const name of TOPICS) test.setTopic(name, 2);
  for (const [i, memberId] of MEMBERS.entries()) await test.join(memberId, TOPICS.toSpliced(i, 1));
  const started: Parts[] = [];
  Object.assign(test.runtime.context, {
    writeInBackground: (parts: Iterable<GroupRecord[]>) => started.push(parts[Symbol.iterator]()),
  });
  test.runtime.clock.advance(1000);
  const { length } = test.runtime.records;
  await test.heartbeat("m0");
  assertEquals(test.runtime.records.length, length, "the heartbeat stores no targets");
  test.runtime.clock.advance(0);
  return { test, started };
}

/** Writes parts until `isDone` returns true or none are left. */
function write(test: TestShareGroups, parts: Parts, isDone = () => false): void {
  while (!isDone()) {
    const { done, value: records } = parts.next();
    if (done) return;
    assert(records.length <= 1);
    test.runtime.run({ records, response: undefined });
  }
}

Deno.test("share assignment: a large one is computed and stored incrementally, while members join and leave", async () => {
  const { test, started } = await largeGroup();
  const group = test.group!;
  const { groupEpoch } = group;
  write(test, started[0], () => group.targetOf("m1") !== undefined);
  await test.leave("m50");
  await test.join("new", TOPICS);
  test.runtime.clock.advance(0);
  write(test, started[0]);
  assertEquals([started.length, group.assignmentEpoch], [1, groupEpoch]);
  assertEquals(group.targetOf("m50"), undefined, "Kafka rejects the deletion of such a group");
  await test.heartbeat("m0");
  assertEquals(group.requireMember("m0").assigned.size, TOPICS.length - 1);
  test.runtime.clock.advance(1000);
  await test.heartbeat("new");
  test.runtime.clock.advance(0);
  write(test, started[1]);
  await test.heartbeat("new");
  assertEquals([group.requireMember("new").assigned.size, group.assignmentEpoch], [
    100,
    group.groupEpoch,
  ]);
});

Deno.test("share assignment: an interrupted one starts again at the next heartbeat", async () => {
  const { test, started } = await largeGroup();
  write(test, started[0], () => test.group!.targetOf("m1") !== undefined);
  started[0].return!();
  await test.heartbeat("m0");
  test.runtime.clock.advance(0);
  write(test, started[1]);
  assertEquals(test.group!.assignmentEpoch, test.group!.groupEpoch);
});

Deno.test("share assignment: nothing is stored for a group that was deleted in the meantime", async () => {
  const { test, started } = await largeGroup();
  write(test, started[0], () => test.group!.targetOf("m1") !== undefined);
  for (const memberId of MEMBERS) await test.leave(memberId);
  await test.operations.deleteGroup(test.group!.groupId);
  write(test, started[0]);
  assertEquals(test.compacted(), []);
});
