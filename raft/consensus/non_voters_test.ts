import { assertEquals } from "../../lib/testing/assert.ts";
import type { KnownLeader, PeerRequest, ReplicaKey } from "./messages.ts";
import { isAdmissible, type QuorumView } from "./non_voters.ts";

const VOTERS: ReplicaKey[] = [1, 2, 3].map((id) => ({ id, directoryId: `disk ${id}` }));
const STATIC = VOTERS.map(({ id }) => ({ id, directoryId: "" }));
const LEADER: KnownLeader = { epoch: 5, leaderId: 1 };

/** Returns one request of each kind, each of which would change the leader if it were accepted. */
function requestsOf(replica: ReplicaKey, epoch: number): PeerRequest[] {
  const logEnd = { lastEpoch: epoch - 1, endOffset: 1e6 };
  const { id: leaderId } = replica;
  return [
    { kind: "vote", epoch, candidate: replica, voter: VOTERS[0], preVote: false, ...logEnd },
    { kind: "beginEpoch", epoch, leaderId },
    { kind: "endEpoch", epoch, leaderId, successors: [] },
    { kind: "fetch", epoch, replica, lastEpoch: 0, fetchOffset: 0, highWatermark: 0 },
  ];
}

function accepted(replica: ReplicaKey, view: QuorumView, epoch = 1000): string[] {
  return requestsOf(replica, epoch).filter((request) => isAdmissible(request, view))
    .map(({ kind }) => kind);
}

const ALL = ["vote", "beginEpoch", "endEpoch", "fetch"];
const nonVoter: ReplicaKey = { id: 9, directoryId: "disk 9" };

Deno.test("quorum: requests from a non-voter are rejected, however high its epoch", () => {
  for (const voters of [VOTERS, STATIC]) {
    const view = { voters, leader: LEADER, hasLeader: true };
    assertEquals(accepted(nonVoter, view), []);
    assertEquals(accepted(VOTERS[1], view), ALL);
  }
  assertEquals(accepted(nonVoter, { voters: STATIC, leader: LEADER, hasLeader: false }), []);
});

Deno.test("quorum: an observer may fetch in the current epoch", () => {
  const view = { voters: VOTERS, leader: LEADER, hasLeader: true };
  assertEquals(accepted(nonVoter, view, 5), ["fetch"]);
});

Deno.test("quorum: without a leader, a replica that may be a voter in a newer log can be elected (KIP-853)", () => {
  const view = { voters: VOTERS, leader: LEADER, hasLeader: false };
  assertEquals(accepted(nonVoter, view), ["vote", "beginEpoch", "endEpoch"]);
});

Deno.test("quorum: a leader that was removed from the voter set can resign", () => {
  const leader = { epoch: 5, leaderId: 9 };
  assertEquals(accepted(nonVoter, { voters: VOTERS, leader, hasLeader: true }, 5), [
    "endEpoch",
    "fetch",
  ]);
});

Deno.test("quorum: a replaced disk cannot request votes under the old voter's id", () => {
  const view = { voters: VOTERS, leader: LEADER, hasLeader: true };
  assertEquals(accepted({ id: 2, directoryId: "new disk" }, view).includes("vote"), false);
});
