import { assert, assertEquals } from "../../lib/testing/assert.ts";
import { SeededRandom } from "../../lib/testing/seeded_random.ts";
import type { QuorumEffect, QuorumEvent } from "./effects.ts";
import type { FetchRequest, PeerRequest, ReplicaKey } from "./messages.ts";
import { Quorum } from "./quorum.ts";
import { SimulatedLog } from "./testing/simulated_log.ts";

const ELECTION_MS = 1000;
const FETCH_MS = 2000;

const keyOf = (id: number): ReplicaKey => ({ id, directoryId: `disk ${id}` });

const sentIn = (effects: readonly QuorumEffect[]) =>
  effects.flatMap((each) => each.kind === "send" ? [each] : []);

/** Member 1 of a quorum. The test plays the other members. */
class TestMember {
  readonly log: SimulatedLog;
  readonly quorum: Quorum;
  nowMs = 0;

  constructor(members: number) {
    this.log = new SimulatedLog(Array.from({ length: members }, (_, i) => keyOf(i + 1)));
    this.quorum = new Quorum({
      self: keyOf(1),
      log: this.log,
      random: new SeededRandom(1),
      electionTimeoutMs: ELECTION_MS,
      fetchTimeoutMs: FETCH_MS,
      stored: null,
      nowMs: 0,
    });
  }

  /** Handles an event, and fsyncs any appended records immediately. */
  step(event: QuorumEvent): QuorumEffect[] {
    const effects = this.quorum.step(event, this.nowMs);
    for (const effect of effects) {
      if (effect.kind === "appendLeaderChange") {
        this.log.append([{ epoch: effect.epoch, value: null }]);
      }
    }
    const { endOffset, durableOffset } = this.log;
    if (endOffset === durableOffset) return effects;
    this.log.durableOffset = endOffset;
    return [...effects, ...this.step({ kind: "flushed", endOffset })];
  }

  /** Advances time to the member's next deadline. */
  tick(): QuorumEffect[] {
    this.nowMs = Math.max(this.nowMs, this.quorum.deadlineMs);
    return this.step({ kind: "tick" });
  }

  send(request: PeerRequest, token = 0) {
    const effects = this.step({ kind: "request", request, token });
    return effects.flatMap((each) => each.kind === "reply" ? [each] : []);
  }

  fetch(id: number, fetchOffset = this.log.endOffset, highWatermark = 0): FetchRequest {
    const { epoch, log: { lastEpoch } } = { epoch: this.quorum.epoch, log: this.log };
    return { kind: "fetch", epoch, replica: keyOf(id), lastEpoch, fetchOffset, highWatermark };
  }

  /** Returns a member that has won a pre-vote and an election. */
  static elected(members = 3): TestMember {
    const member = new TestMember(members);
    let effects: QuorumEffect[] = [];
    for (let round = 0; round < 10 && !member.quorum.isLeader; round++) {
      const requests = sentIn(effects).filter(({ request }) => request.kind === "vote");
      effects = requests.length === 0
        ? member.tick()
        : requests.flatMap(({ to: from, request }) => {
          const { epoch } = request;
          const response = { kind: "vote", isGranted: true, epoch, leaderId: -1 } as const;
          return member.step({ kind: "response", from, request, response });
        });
    }
    assert(member.quorum.isLeader);
    return member;
  }

  voteFor(candidate: number, preVote: boolean): PeerRequest {
    const { epoch } = this.quorum;
    const logEnd = { lastEpoch: 100, endOffset: 100 };
    const [candidateKey, voter] = [keyOf(candidate), keyOf(1)];
    return {
      kind: "vote",
      epoch: preVote ? epoch : epoch + 1,
      candidate: candidateKey,
      voter,
      ...logEnd,
      preVote,
    };
  }
}

const leadersIn = (effects: readonly QuorumEffect[]) =>
  effects.flatMap((each) => each.kind === "leader" ? [each.leaderId] : []);

Deno.test("quorum: a single voter becomes the leader immediately and sets no timer", () => {
  const member = new TestMember(1);
  assertEquals(member.quorum.deadlineMs, 0);
  const effects = member.step({ kind: "tick" });
  assertEquals(effects.map(({ kind }) => kind), [
    "persist",
    "persist",
    "appendLeaderChange",
    "commit",
    "leader",
  ]);
  assertEquals([member.quorum.leader, member.quorum.highWatermark], [{ epoch: 1, leaderId: 1 }, 1]);
  assertEquals(member.quorum.deadlineMs, Infinity);
});

Deno.test("quorum: a leader is announced once a majority has its first record", () => {
  const member = TestMember.elected();
  assertEquals(member.quorum.highWatermark, 0);
  const { endOffset } = member.log;
  const request = member.fetch(2, endOffset);
  const effects = member.step({ kind: "request", request, token: 1 });
  assertEquals(leadersIn(effects), [1]);
  assertEquals(member.quorum.highWatermark, endOffset);
});

Deno.test("quorum: a follower with a live leader rejects pre-votes (KIP-996)", () => {
  const member = new TestMember(3);
  const send = (preVote: boolean) => {
    const [{ response }] = member.send(member.voteFor(3, preVote));
    return response.kind === "vote" && response.isGranted;
  };
  assertEquals(send(true), true);
  const begin = { kind: "beginEpoch", epoch: 1, leaderId: 2 } as const;
  const [{ request }] = sentIn(member.step({ kind: "request", request: begin, token: 1 }));
  const outcome = { kind: "records", offset: 0 } as const;
  const response = { kind: "fetch", epoch: 1, leaderId: 2, highWatermark: 0, outcome } as const;
  member.step({ kind: "response", from: 2, request, response });
  assertEquals(send(true), false);
  assertEquals(member.quorum.leader, { epoch: 1, leaderId: 2 });
  member.step({ kind: "disconnected", from: 2 });
  assertEquals(send(true), true);
});

Deno.test("quorum: a leader resigns if a majority stops fetching", () => {
  const member = TestMember.elected();
  member.send(member.fetch(2));
  const fetchedMs = member.nowMs;
  let effects: QuorumEffect[] = [];
  while (member.quorum.isLeader) effects = member.tick();
  assert(member.nowMs - fetchedMs <= 2 * FETCH_MS, `after ${member.nowMs - fetchedMs} ms`);
  assertEquals(leadersIn(effects), [-1]);
  const resignations = sentIn(effects).flatMap(({ to, request }) =>
    request.kind === "endEpoch" ? [[to, request.successors]] : []
  );
  assertEquals(resignations, [[2, [2, 3]], [3, [2, 3]]]);
});

Deno.test("quorum: a fetch is delayed until there is new data or the maximum wait elapses", () => {
  const member = TestMember.elected();
  const { endOffset } = member.log;
  member.send(member.fetch(2), 1);
  const upToDate = member.fetch(2, endOffset, endOffset);
  assertEquals(member.send(upToDate, 2), []);
  member.log.append([{ epoch: member.quorum.epoch, value: "new" }]);
  const responses = member.step({ kind: "appended" }).flatMap((each) =>
    each.kind === "reply"
      ? [[each.token, each.response.kind === "fetch" && each.response.outcome]]
      : []
  );
  assertEquals(responses, [[2, { kind: "records", offset: endOffset }]]);

  assertEquals(member.send(member.fetch(2, endOffset + 1, endOffset + 1), 3), []);
  const sinceMs = member.nowMs;
  let late: QuorumEffect[] = [];
  while (late.every(({ kind }) => kind !== "reply")) late = member.tick();
  assertEquals(member.nowMs - sinceMs, 500);
});

Deno.test("quorum: a leaderless voter starts an election if a less up-to-date voter requests a pre-vote", () => {
  const member = new TestMember(3);
  const leader = { kind: "beginEpoch", epoch: 1, leaderId: 3 } as const;
  const fetched = (fetch: PeerRequest) =>
    member.step({
      kind: "response",
      from: 3,
      request: fetch,
      response: {
        kind: "fetch",
        epoch: 1,
        leaderId: 3,
        highWatermark: 0,
        outcome: { kind: "records", offset: 0 },
      },
    });
  const [{ request: fetch }] = sentIn(member.step({ kind: "request", request: leader, token: 1 }));
  fetched(fetch);
  member.log.append([{ epoch: 1, value: null }]);
  const voteRecipients = (effects: readonly QuorumEffect[]) =>
    sentIn(effects).filter(({ request }) => request.kind === "vote").map(({ to }) => to);
  const behind = { ...member.voteFor(2, true), lastEpoch: 1, endOffset: 0 } as PeerRequest;
  const send = () => member.step({ kind: "request", request: behind, token: 2 });
  assertEquals(voteRecipients(send()), [], "the leader is still alive");
  member.step({ kind: "disconnected", from: 3 });
  assertEquals(voteRecipients(send()), [2, 3]);
});

Deno.test("quorum: after a split vote, a candidate retries without waiting for an unresponsive voter", () => {
  const member = new TestMember(3);
  member.log.append([{ epoch: 0, value: null }]);
  const votesIn = (effects: QuorumEffect[]) =>
    sentIn(effects).filter(({ request }) => request.kind === "vote");
  const nextVoteRequest = () => {
    for (;;) {
      const [first] = votesIn(member.tick());
      if (first !== undefined) return first;
    }
  };
  const { to: from, request } = nextVoteRequest();
  const response = { kind: "vote", isGranted: true, epoch: 0, leaderId: -1 } as const;
  assertEquals(votesIn(member.step({ kind: "response", from, request, response })).length, 2);
  const sinceMs = member.nowMs;
  const rival = { candidate: keyOf(2), voter: keyOf(1), lastEpoch: 0, endOffset: 1 };
  member.send({ kind: "vote", epoch: 1, preVote: false, ...rival });
  assertEquals(nextVoteRequest().request.epoch, 1);
  assert(member.nowMs - sinceMs < ELECTION_MS);
});
