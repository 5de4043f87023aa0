/** A process with a voter's node id and another disk is either a replaced disk or a duplicate. */
import { ConfigError } from "../../config/parse.ts";
import { assert, assertEquals, assertStringIncludes } from "../../lib/testing/assert.ts";
import { patchMethod } from "../../lib/testing/patches.ts";
import { seeds } from "../../lib/testing/runs.ts";
import { SeededRandom } from "../../lib/testing/seeded_random.ts";
import { type TestMember, TestQuorum } from "../testing/test_quorum.ts";
import { VoterChanges } from "./voter_changes.ts";

/** Whether the leader's log names this disk as a voter. */
function isVoter({ leader }: TestQuorum, { directoryId }: TestMember): boolean {
  return leader?.node?.voters.some((voter) => voter.directoryId === directoryId) ?? false;
}

async function started(seed: number) {
  const quorum = await TestQuorum.started(new SeededRandom(seed));
  const leader = await quorum.elected();
  await quorum.run(100);
  const follower = quorum.members.find((member) => member !== leader)!;
  return { quorum, leader, follower, [Symbol.dispose]: () => quorum[Symbol.dispose]() };
}

for (const role of ["follower", "leader"] as const) {
  Deno.test(`a duplicate of a running ${role} exits and changes no voter`, async () => {
    for (const hasCopiedAddress of [true, false]) {
      using test = await started(1);
      const { quorum, leader, [role]: original } = test;
      const endOffset = leader.node!.logEndOffset;
      const duplicate = quorum.duplicate(original);
      await quorum.start(duplicate, (hasCopiedAddress ? original : duplicate).endpoint);
      await quorum.until("the duplicate exits", () => duplicate.fatalError !== null);
      assert(duplicate.fatalError instanceof ConfigError, String(duplicate.fatalError));
      assertStringIncludes(
        duplicate.fatalError.message,
        `node.id=${original.id} is already in use`,
      );
      assertEquals([leader.isLeader, leader.node!.logEndOffset], [true, endOffset]);
      assertEquals(original.fatalError, null);
    }
  });

  Deno.test(`the replaced disk of a ${role} is a voter within two fetch timeouts`, async () => {
    for (const seed of seeds(3)) {
      using test = await started(seed);
      const { quorum, [role]: replaced } = test;
      quorum.crash(replaced);
      quorum.wipe(replaced);
      await quorum.start(replaced);
      await quorum.run(100);
      void replaced.node!.waitUntilVoter();
      await quorum.run(4000);
      assertEquals([isVoter(quorum, replaced), replaced.fatalError], [true, null], `seed ${seed}`);
    }
  });
}

Deno.test("a duplicate that the leader cannot reach does not remove a stopped voter", async () => {
  using test = await started(2);
  const { quorum, follower } = test;
  quorum.crash(follower);
  await quorum.start(quorum.duplicate(follower), follower.endpoint);
  await quorum.run(8000);
  assertEquals(isVoter(quorum, follower), true);
});

Deno.test("a voter that was displaced during a network partition rejoins once the duplicate stops", async () => {
  using test = await started(3);
  const { quorum, follower } = test;
  const duplicate = quorum.duplicate(follower);
  quorum.isolate(follower);
  await quorum.start(duplicate);
  await quorum.until("the duplicate is a voter", () => isVoter(quorum, duplicate));
  quorum.blockedLinks.clear();
  await quorum.run(6000);
  assertEquals([isVoter(quorum, duplicate), follower.fatalError], [true, null]);
  assertStringIncludes(follower.problems.join(), "is already in use");
  quorum.crash(duplicate);
  await quorum.until("the original is a voter again", () => isVoter(quorum, follower));
});

Deno.test("a voter rejoins if a duplicate dies in the middle of displacing it", async () => {
  using test = await started(4);
  const { quorum, follower } = test;
  const duplicate = quorum.duplicate(follower);
  quorum.crash(follower);
  await quorum.start(duplicate);
  await quorum.until("the original is removed", () => !isVoter(quorum, follower));
  quorum.crash(duplicate);
  await quorum.start(follower);
  await quorum.until("the original is a voter again", () => isVoter(quorum, follower));
});

Deno.test("a replaced disk removes the old voter itself if the leader, like Kafka, does not", async () => {
  using test = await started(5);
  const { quorum, follower } = test;
  const undo = patchMethod(VoterChanges, "isFetching", () => () => true)();
  try {
    quorum.crash(follower);
    quorum.wipe(follower);
    await quorum.start(follower);
    await quorum.until("it is a voter", () => isVoter(quorum, follower));
  } finally {
    undo();
  }
});
