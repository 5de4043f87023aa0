import { assert, assertEquals } from "../../lib/testing/assert.ts";
import { SeededRandom } from "../../lib/testing/seeded_random.ts";
import { voterEntry } from "./voter_set.ts";
import { type TestMember, TestQuorum } from "../testing/test_quorum.ts";

/** Returns the voter set in a member's log. */
function votersAt({ node }: TestMember): string[] {
  return node!.voters.map(({ id, directoryId }) => `${id} ${directoryId}`).toSorted();
}

const keyOf = ({ id, directoryId }: TestMember) => `${id} ${directoryId}`;

async function written(quorum: TestQuorum, value: string): Promise<void> {
  const isWritten = quorum.write(await quorum.elected(), value);
  await quorum.until(
    `${value} is replicated`,
    () => quorum.members.every((member) => member.node === null || member.values.includes(value)),
  );
  assertEquals(await isWritten, true);
}

/**
 * Removes a voter through the leader and waits for the result. Returns whether the change was
 * committed.
 */
async function removed(quorum: TestQuorum, { node }: TestMember, voter: TestMember) {
  const { id, directoryId } = voter;
  let isCommitted: boolean | null = null;
  node!.voterChanges!.remove({ id, directoryId }, { timeoutMs: 2000 })
    .then(() => isCommitted = true, () => isCommitted = false);
  await quorum.until("the removal completes", () => isCommitted !== null);
  return isCommitted;
}

function abandon({ members }: TestQuorum): void {
  for (const { node } of members) node?.abandon();
}

Deno.test("a new quorum starts once all voters are up, and records their directory ids", async () => {
  const quorum = new TestQuorum(new SeededRandom(1));
  const [first, second, third] = quorum.members;
  await quorum.start(first);
  await quorum.start(second);
  await quorum.run(20_000);
  assertEquals([quorum.leader?.id, first.problems, second.problems], [undefined, [], []]);
  await quorum.start(third);
  await written(quorum, "a");
  for (const member of quorum.members) {
    assertEquals(votersAt(member), quorum.members.map(keyOf).toSorted());
    assertEquals(member.node!.kraftVersionLevel, 1);
  }
  abandon(quorum);
});

Deno.test("a replaced disk does not vote as the old voter, and rejoins automatically", async () => {
  const quorum = await TestQuorum.started(new SeededRandom(2));
  await written(quorum, "a");
  const leader = quorum.leader!;
  const [replaced, other] = quorum.members.filter((member) => member !== leader);
  // No leader may be elected without the records that only the current leader has.
  quorum.blockedLinks.add(`${leader.id}>${replaced.id}`).add(`${other.id}>${leader.id}`);
  quorum.crash(replaced);
  quorum.wipe(replaced);
  await quorum.start(replaced);
  quorum.blockedLinks.clear();
  await quorum.until("it is a voter again", () => votersAt(leader).includes(keyOf(replaced)));
  await written(quorum, "b");
  assertEquals(replaced.values, ["a", "b"]);
  assertEquals(votersAt(replaced), quorum.members.map(keyOf).toSorted());
  abandon(quorum);
});

Deno.test("if a majority loses its disks, no leader is elected and the surviving log is not truncated", async () => {
  const quorum = await TestQuorum.started(new SeededRandom(3));
  await written(quorum, "a");
  const [left, ...lost] = quorum.members;
  for (const member of quorum.members) quorum.crash(member);
  for (const member of lost) quorum.wipe(member);
  for (const member of lost) await quorum.start(member);
  await quorum.run(10_000);
  await quorum.start(left);
  await quorum.run(30_000);
  assertEquals(quorum.leader?.id, undefined);
  assertEquals(lost.flatMap(({ values }) => values), []);
  assert(left.node!.logEndOffset > 3, "the surviving log was truncated");
  abandon(quorum);
});

Deno.test("a removed leader resigns and does not rejoin automatically", async () => {
  const quorum = await TestQuorum.started(new SeededRandom(4));
  await written(quorum, "a");
  const former = quorum.leader!;
  assertEquals(await removed(quorum, former, former), true);
  await written(quorum, "b");
  await quorum.run(10_000);
  const rest = quorum.members.filter((member) => member !== former);
  for (const member of quorum.members) {
    assertEquals(votersAt(member), rest.map(keyOf).toSorted());
  }
  abandon(quorum);
});

Deno.test("a leader whose own removal is not yet replicated is reelected to complete it", async () => {
  const quorum = await TestQuorum.started(new SeededRandom(5));
  await written(quorum, "a");
  const leader = quorum.leader!;
  const [dropped, other] = quorum.members.filter((member) => member !== leader);
  assertEquals(await removed(quorum, leader, dropped), true);
  await quorum.until("the removal is replicated", () => votersAt(other).length === 2);
  quorum.blockedLinks.add(`${leader.id}>${other.id}`);
  leader.node!.voterChanges!.append([voterEntry({ replica: other, endpoints: [other.endpoint] })]);
  await quorum.run(10);
  assertEquals([votersAt(leader), votersAt(other).length], [[keyOf(other)], 2]);
  quorum.blockedLinks.add(`${other.id}>${leader.id}`);
  await quorum.run(10_000);
  quorum.blockedLinks.clear();
  await quorum.until("the other voter is the leader", () => other.isLeader);
  assertEquals(votersAt(other), [keyOf(other)]);
  abandon(quorum);
});

Deno.test("the quorum recovers if the leader is killed at any point during a voter change", async () => {
  for (const kind of ["add", "remove"]) {
    for (let afterMs = 0; afterMs <= 40; afterMs += 4) {
      const quorum = await TestQuorum.started(new SeededRandom(afterMs));
      await written(quorum, "a");
      const leader = quorum.leader!;
      const [changed, other] = quorum.members.filter((member) => member !== leader);
      if (kind === "add") {
        assertEquals(await removed(quorum, leader, changed), true);
        await quorum.until("the removal is replicated", () => votersAt(changed).length === 2);
      }
      const entry = voterEntry({ replica: changed, endpoints: [changed.endpoint] });
      const rest = [leader, other].map((replica) =>
        voterEntry({ replica, endpoints: [replica.endpoint] })
      );
      leader.node!.voterChanges!.append(kind === "add" ? [...rest, entry] : rest);
      await quorum.run(afterMs);
      quorum.crash(leader);
      await quorum.run(500);
      await quorum.start(leader);
      await written(quorum, "b");
      assertEquals(new Set(quorum.members.map((member) => votersAt(member).join())).size, 1);
      abandon(quorum);
    }
  }
});

Deno.test("after a snapshot, a removed voter stays out and a new disk of a configured voter joins", async () => {
  using quorum = await TestQuorum.started(new SeededRandom(6));
  await written(quorum, "a");
  const leader = quorum.leader!;
  const member = quorum.members.find((each) => each !== leader)!;
  assertEquals(await removed(quorum, leader, member), true);
  for (const value of ["b", "c"]) {
    await written(quorum, value);
    for (const each of quorum.members) await each.snapshot();
  }
  quorum.crash(member, true);
  await quorum.start(member);
  await quorum.run(3000);
  assertEquals(votersAt(leader).length, 2);

  quorum.crash(member);
  quorum.wipe(member);
  await quorum.start(member);
  // It must still join if it is restarted after its log has stopped being empty.
  await quorum.until("it has the snapshot", () => member.values.includes("c"));
  quorum.crash(member, true);
  await quorum.start(member);
  await quorum.until("it is a voter", () => votersAt(leader).includes(keyOf(member)));
});
