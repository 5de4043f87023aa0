import { assertEquals } from "../../lib/testing/assert.ts";
import {
  candidate,
  follower,
  keyOf,
  leader,
  newFollower,
  prospective,
  unattached,
} from "./testing/test_replica.ts";

Deno.test("voting: a candidate's log must be as up-to-date as the voter's, including lost records", () => {
  for (const preVote of [false, true]) {
    for (
      const [lostOffset, lastEpoch, endOffset, expected] of [
        [null, 2, 3, "grant"],
        [null, 2, 2, "reject"],
        [null, 3, 1, "grant"],
        [null, 1, 9, "reject"],
        [5, 2, 5, "grant"],
        [5, 2, 4, "reject"],
        [2, 2, 2, "reject"],
      ] as const
    ) {
      const lostEnd = lostOffset === null ? undefined : { epoch: 2, endOffset: lostOffset };
      const effects = unattached({ lostEnd }).receiveVote(2, { lastEpoch, endOffset, preVote });
      const writes = expected === "grant" && !preVote ? ["persist epoch 3 voted 2"] : [];
      assertEquals(effects, [...writes, expected], `${[lostOffset, lastEpoch, endOffset]}`);
    }
  }
});

Deno.test("voting: a voter grants one candidate per epoch", () => {
  const replica = unattached({ stored: { voted: keyOf(2) } });
  assertEquals(replica.receiveVote(2), ["grant"]);
  assertEquals(replica.receiveVote(3), ["reject"]);
  assertEquals(replica.receiveVote(2, { candidate: { id: 2, directoryId: "new" } }), ["reject"]);
  assertEquals(replica.receiveVote(3, { preVote: true }), ["grant"]);
  assertEquals(replica.receiveVote(3, { epoch: 4 }), [
    "persist epoch 4",
    "persist epoch 4 voted 3",
    "grant",
    "fetch to 3",
  ]);
});

Deno.test("voting: a vote ends the voter's own pre-vote, and postpones its next one", () => {
  const replica = prospective();
  replica.receiveVote(2);
  assertEquals(replica.respond("pre-vote", 3, true), []);
  assertEquals(replica.msUntil("pre-vote"), 1500);
});

Deno.test("voting: no vote is granted in a past epoch, or in one that has had a leader", () => {
  assertEquals(unattached().receiveVote(3, { epoch: 2 }), ["reject"]);
  for (const leaderId of [0, 1, 2]) {
    assertEquals(unattached({ stored: { leaderId } }).receiveVote(3), ["reject"]);
  }
});

Deno.test("voting: a replaced disk ignores the requests for its predecessor", () => {
  const voter = { id: 1, directoryId: "old" };
  for (const epoch of [3, 4]) {
    assertEquals(unattached().receiveVote(2, { voter, epoch }), ["reject"]);
  }
});

Deno.test("voting: pre-votes are rejected while the leader is alive (KIP-996)", () => {
  const replica = follower();
  assertEquals(leader().receiveVote(3, { preVote: true }), ["reject"]);
  assertEquals(replica.receiveVote(3, { preVote: true }), ["reject"]);
  replica.step({ kind: "disconnected", from: 2 });
  assertEquals(replica.receiveVote(3, { preVote: true }), ["grant"]);
});

Deno.test("voting: a candidate needs a majority, or every vote if its log is empty", () => {
  for (
    const [voters, epochs, grantsToWin, rejectionsToLose] of [
      [[1, 2], [1], 1, 1],
      [[1, 2, 3], [1], 1, 2],
      [[1, 2, 3, 4], [1], 2, 2],
      [[1, 2, 3, 4, 5], [1], 2, 3],
      [[1, 2, 3], [], 2, 1],
    ] as const
  ) {
    for (const [isGranted, needed] of [[true, grantsToWin], [false, rejectionsToLose]] as const) {
      const replica = candidate({ voters, epochs });
      const deciding = voters.findIndex((id) =>
        id > 1 && replica.respond("vote", id, isGranted).length > 0
      );
      assertEquals([deciding, replica.quorum.isLeader], [needed, isGranted], `${voters}`);
    }
  }
});

Deno.test("voting: an observer or a voter that lost records only looks for another leader", () => {
  for (const options of [{ voters: [2, 3] }, { lostEnd: { epoch: 2, endOffset: 5 } }]) {
    const replica = follower(options);
    assertEquals([replica.msUntil("announce -1"), replica.msUntil("pre-vote")], [1900, Infinity]);
  }
});

Deno.test("voting: a removed voter starts elections until its removal is committed", () => {
  for (
    const [voters, highWatermark, electionMs] of [[[1, 2, 3], 3, 1900], [[1, 2, 3], 4, Infinity], [
      [2, 3, 4],
      3,
      Infinity,
    ]] as const
  ) {
    const replica = newFollower({ voters });
    replica.respondToFetch({ highWatermark });
    replica.appendVoters(2, 3);
    replica.flush();
    assertEquals(replica.msUntil("pre-vote"), electionMs);
  }
});
