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

/** Member 1 of a quorum, whose others are played by the test. */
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

  /** Lets something happen; what the member appends is on its device at once. */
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

  /** Lets time pass until the member has something to do. */
  tick(): QuorumEffect[] {
    this.nowMs = Math.max(this.nowMs, this.quorum.deadlineMs);
    return this.step({ kind: "tick" });
  }

  ask(request: PeerRequest, token = 0) {
    const effects = this.step({ kind: "request", request, token });
    return effects.flatMap((each) => each.kind === "reply" ? [each] : []);
  }

  fetch(id: number, fetchOffset = this.log.endOffset, highWatermark = 0): FetchRequest {
    const { epoch, log: { lastEpoch } } = { epoch: this.quorum.epoch, log: this.log };
    return { kind: "fetch", epoch, replica: keyOf(id), lastEpoch, fetchOffset, highWatermark };
  }

  /** Gets elected: the others would vote for it, and do. */
  static elected(members = 3): TestMember {
    const member = new TestMember(members);
    let effects: QuorumEffect[] = [];
    for (let round = 0; round < 10 && !member.quorum.isLeader; round++) {
      const asked = sentIn(effects).filter(({ request }) => request.kind === "vote");
      effects = asked.length === 0 ? member.tick() : asked.flatMap(({ to: from, request }) => {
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
    const place = { lastEpoch: 100, endOffset: 100 };
    const [asking, voter] = [keyOf(candidate), keyOf(1)];
    return {
      kind: "vote",
      epoch: preVote ? epoch : epoch + 1,
      candidate: asking,
      voter,
      ...place,
      preVote,
    };
  }
}

const leadersIn = (effects: readonly QuorumEffect[]) =>
  effects.flatMap((each) => each.kind === "leader" ? [each.leaderId] : []);

Deno.test("quorum: a single voter leads at once, and has no timer", () => {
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

Deno.test("quorum: nobody gets a vote beforehand from who hears a leader (KIP-996)", () => {
  const member = new TestMember(3);
  const ask = (preVote: boolean) => {
    const [{ response }] = member.ask(member.voteFor(3, preVote));
    return response.kind === "vote" && response.isGranted;
  };
  assertEquals(ask(true), true);
  const begin = { kind: "beginEpoch", epoch: 1, leaderId: 2 } as const;
  const [{ request }] = sentIn(member.step({ kind: "request", request: begin, token: 1 }));
  const outcome = { kind: "records", offset: 0 } as const;
  const response = { kind: "fetch", epoch: 1, leaderId: 2, highWatermark: 0, outcome } as const;
  member.step({ kind: "response", from: 2, request, response });
  assertEquals(ask(true), false);
  assertEquals(member.quorum.leader, { epoch: 1, leaderId: 2 });
  member.step({ kind: "disconnected", from: 2 });
  assertEquals(ask(true), true);
});

Deno.test("quorum: a leader that no majority fetches from resigns", () => {
  const member = TestMember.elected();
  member.ask(member.fetch(2));
  const heardMs = member.nowMs;
  let effects: QuorumEffect[] = [];
  while (member.quorum.isLeader) effects = member.tick();
  assert(member.nowMs - heardMs <= 2 * FETCH_MS, `after ${member.nowMs - heardMs} ms`);
  assertEquals(leadersIn(effects), [-1]);
  const told = sentIn(effects).flatMap(({ to, request }) =>
    request.kind === "endEpoch" ? [[to, request.successors]] : []
  );
  assertEquals(told, [[2, [2, 3]], [3, [2, 3]]]);
});

Deno.test("quorum: a fetch waits until there is something new, and no longer than a while", () => {
  const member = TestMember.elected();
  const { endOffset } = member.log;
  member.ask(member.fetch(2), 1);
  const upToDate = member.fetch(2, endOffset, endOffset);
  assertEquals(member.ask(upToDate, 2), []);
  member.log.append([{ epoch: member.quorum.epoch, value: "new" }]);
  const answers = member.step({ kind: "appended" }).flatMap((each) =>
    each.kind === "reply"
      ? [[each.token, each.response.kind === "fetch" && each.response.outcome]]
      : []
  );
  assertEquals(answers, [[2, { kind: "records", offset: endOffset }]]);

  assertEquals(member.ask(member.fetch(2, endOffset + 1, endOffset + 1), 3), []);
  const sinceMs = member.nowMs;
  let late: QuorumEffect[] = [];
  while (late.every(({ kind }) => kind !== "reply")) late = member.tick();
  assertEquals(member.nowMs - sinceMs, 500);
});

Deno.test("quorum: who has lost its leader as well, and has more, stands instead of the one that asks", () => {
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
  const asksIn = (effects: readonly QuorumEffect[]) =>
    sentIn(effects).filter(({ request }) => request.kind === "vote").map(({ to }) => to);
  const behind = { ...member.voteFor(2, true), lastEpoch: 1, endOffset: 0 } as PeerRequest;
  const ask = () => member.step({ kind: "request", request: behind, token: 2 });
  assertEquals(asksIn(ask()), [], "it hears the leader");
  member.step({ kind: "disconnected", from: 3 });
  assertEquals(asksIn(ask()), [2, 3]);
});

Deno.test("quorum: a candidate with a rival does not wait long for the voter that is silent", () => {
  const member = new TestMember(3);
  member.log.append([{ epoch: 0, value: null }]);
  const votesIn = (effects: QuorumEffect[]) =>
    sentIn(effects).filter(({ request }) => request.kind === "vote");
  const standsAgain = () => {
    for (;;) {
      const [first] = votesIn(member.tick());
      if (first !== undefined) return first;
    }
  };
  const { to: from, request } = standsAgain();
  const response = { kind: "vote", isGranted: true, epoch: 0, leaderId: -1 } as const;
  assertEquals(votesIn(member.step({ kind: "response", from, request, response })).length, 2);
  const sinceMs = member.nowMs;
  const rival = { candidate: keyOf(2), voter: keyOf(1), lastEpoch: 0, endOffset: 1 };
  member.ask({ kind: "vote", epoch: 1, preVote: false, ...rival });
  assertEquals(standsAgain().request.epoch, 1);
  assert(member.nowMs - sinceMs < ELECTION_MS);
});
