import { assertEquals } from "../../lib/testing/assert.ts";
import type { KnownLeader, PeerRequest, ReplicaKey } from "./messages.ts";
import { hasSay, type Listening } from "./non_voters.ts";

const VOTERS: ReplicaKey[] = [1, 2, 3].map((id) => ({ id, directoryId: `disk ${id}` }));
const STATIC = VOTERS.map(({ id }) => ({ id, directoryId: "" }));
const LEADER: KnownLeader = { epoch: 5, leaderId: 1 };

/** Requests of a replica that would each change who leads, if they were heard. */
function requestsOf(replica: ReplicaKey, epoch: number): PeerRequest[] {
  const place = { lastEpoch: epoch - 1, endOffset: 1e6 };
  const { id: leaderId } = replica;
  return [
    { kind: "vote", epoch, candidate: replica, voter: VOTERS[0], preVote: false, ...place },
    { kind: "beginEpoch", epoch, leaderId },
    { kind: "endEpoch", epoch, leaderId, successors: [] },
    { kind: "fetch", epoch, replica, lastEpoch: 0, fetchOffset: 0, highWatermark: 0 },
  ];
}

function heard(replica: ReplicaKey, listening: Listening, epoch = 1000): string[] {
  return requestsOf(replica, epoch).filter((request) => hasSay(request, listening))
    .map(({ kind }) => kind);
}

const ALL = ["vote", "beginEpoch", "endEpoch", "fetch"];
const stranger: ReplicaKey = { id: 9, directoryId: "disk 9" };

Deno.test("quorum: a stranger changes nothing, however high its epoch", () => {
  for (const voters of [VOTERS, STATIC]) {
    const listening = { voters, leader: LEADER, hasLeader: true };
    assertEquals(heard(stranger, listening), []);
    assertEquals(heard(VOTERS[1], listening), ALL);
  }
  assertEquals(heard(stranger, { voters: STATIC, leader: LEADER, hasLeader: false }), []);
});

Deno.test("quorum: whoever follows only may fetch, in an epoch that there is", () => {
  const listening = { voters: VOTERS, leader: LEADER, hasLeader: true };
  assertEquals(heard(stranger, listening, 5), ["fetch"]);
});

Deno.test("quorum: without a leader, a voter that a newer log may name can be elected (KIP-853)", () => {
  const listening = { voters: VOTERS, leader: LEADER, hasLeader: false };
  assertEquals(heard(stranger, listening), ["vote", "beginEpoch", "endEpoch"]);
});

Deno.test("quorum: a leader that was taken out of the quorum can resign", () => {
  const leader = { epoch: 5, leaderId: 9 };
  assertEquals(heard(stranger, { voters: VOTERS, leader, hasLeader: true }, 5), [
    "endEpoch",
    "fetch",
  ]);
});

Deno.test("quorum: a replaced disk has no say under the voter's id", () => {
  const listening = { voters: VOTERS, leader: LEADER, hasLeader: true };
  assertEquals(heard({ id: 2, directoryId: "new disk" }, listening).includes("vote"), false);
});
