/** Tests what a leader measures and reports, and how it acts on the controller's decision. */
import { BrokerConfig } from "../../config/broker_config.ts";
import { inNextIteration } from "../../lib/async/clock.ts";
import { Scheduler } from "../../lib/async/scheduler.ts";
import { silentLog } from "../../lib/logging/log_output.ts";
import { assert, assertEquals } from "../../lib/testing/assert.ts";
import { ErrorCode } from "../../protocol/errors.ts";
import {
  AlterPartitionRequest,
  AlterPartitionResponse,
} from "../../protocol/messages/56_alter_partition.ts";
import {
  decodeWaitReport,
  encodeWaitResponse,
  type SlowLeader,
  type WaitReport,
  type WaitResponse,
} from "../../protocol/wait_report.ts";
import { textBatch } from "../../storage/testing/batches.ts";
import { ACKS_ALL } from "../replicas/partition.ts";
import { requestOf } from "../testing/test_controller.ts";
import { errorOf } from "../testing/test_moves.ts";
import { ACKS_ONE, imageOf, TestPartition } from "../testing/test_partition.ts";
import { DEMOTION_KEY } from "./rules.ts";
import { WaitReporter } from "./wait_reporter.ts";
import { TICK_MS } from "./wait_timer.ts";

const NO_DECISION: WaitResponse = { slowBroker: null, newLeaders: [], bypassedIds: [] };

function demoting(id: number): WaitResponse {
  const flags = { hasBrokenLink: false, isDemoted: true, hasLostLeadership: false };
  return { ...NO_DECISION, slowBroker: { id, why: "", durationMs: 0, ...flags } };
}

/** Broker 1 leads one partition, whose followers 2 and 3 have fetched once. */
class Fixture {
  readonly leader = new TestPartition(imageOf({ replicas: [1, 2, 3], isr: [1, 2, 3] }));
  readonly reports: WaitReport[] = [];
  readonly reporter: WaitReporter;
  /** Null represents a controller without the extension. */
  response: WaitResponse | Error | null = NO_DECISION;
  unreachable: number[] = [];
  roundTripMs = 0;
  coreShare = 1;
  isFetching = true;
  sweeps = 0;
  /** How often all local partitions were listed. */
  scans = 0;
  slowLeaders: SlowLeader[] = [];
  partitionCount = 1;

  constructor(configs: Record<string, string> = {}) {
    const { host, partition, test: { clock } } = this.leader;
    this.reporter = new WaitReporter({
      nodeId: 1,
      brokerEpoch: () => 1,
      config: new BrokerConfig(new Map(Object.entries(configs))),
      clock,
      logger: silentLog,
      scheduler: new Scheduler(clock, inNextIteration),
      links: {
        unreachableBrokers: () => this.unreachable,
        roundTripMs: () => this.roundTripMs,
        coreShare: () => this.coreShare,
      },
      leaders: {
        slowLeaders: () => this.slowLeaders,
        offeredBy: (id) => id === partition.leaderId ? [partition] : [],
      },
      partitions: () => {
        this.scans++;
        return [partition];
      },
      partitionCount: () => this.partitionCount,
      isFetching: () => this.isFetching,
      lastProgressMs: (id) => host.lastProgressMs.get(id) ?? -Infinity,
      alterPartition: (request) => {
        const { response } = this;
        this.reports.push(decodeWaitReport(requestOf(AlterPartitionRequest, request))!);
        if (response instanceof Error) return Promise.reject(response);
        const fields = response === null ? {} : encodeWaitResponse(response);
        return Promise.resolve(requestOf(AlterPartitionResponse, fields));
      },
      onDemotionChanged: () => host.demotedId = this.reporter.demotedId,
      removeEverywhere: () => this.sweeps++,
      onLostLeadership: () => {},
    });
    host.sampleWaits = (each) => this.reporter.sample(each);
    for (const id of [2, 3]) this.leader.fetch(id, 0);
  }

  /** Appends and flushes a record, which these followers then acknowledge. */
  write(followers: readonly number[], acks = ACKS_ALL): void {
    this.leader.partition.append(textBatch(["a"]), "client", acks);
    this.leader.flush();
    for (const id of followers) this.leader.fetch(id, this.leader.log.logEndOffset);
  }

  async advance(ms: number): Promise<void> {
    for (let passedMs = 0; passedMs < ms; passedMs += TICK_MS) {
      this.leader.test.clock.advance(TICK_MS);
      await new Promise<void>(inNextIteration);
    }
  }

  /** The longest reported wait, by broker. */
  get waits(): Record<number, number> {
    const waits = this.reports.at(-1)?.waits ?? [];
    return Object.fromEntries(waits.map(({ brokerId, longestMs }) => [brokerId, longestMs]));
  }
}

Deno.test("WaitReporter: prompt writes cause no report, and end the sampling", async () => {
  const fixture = new Fixture();
  for (let i = 0; i < 20; i++) {
    fixture.write([2]);
    await fixture.advance(200);
    fixture.leader.fetch(3, fixture.leader.log.logEndOffset);
  }
  await fixture.advance(200);
  assertEquals(fixture.reports, []);
  let checks = 0;
  Object.defineProperty(fixture, "unreachable", {
    get() {
      checks++;
      return [];
    },
  });
  await fixture.advance(1_000);
  assertEquals(checks, 0, "an idle broker has no timer");
});

Deno.test("WaitReporter: reports a wait once it is delayed, again once it is late, and for five seconds", async () => {
  const fixture = new Fixture();
  fixture.write([2]);
  await fixture.advance(400);
  assertEquals(fixture.waits, { 3: 300 });
  await fixture.advance(700);
  assertEquals(fixture.waits, { 3: 1_000 });
  fixture.leader.fetch(3, 1);
  await fixture.advance(4_900);
  assertEquals(fixture.reports.at(-1)!.waits.map(({ currentMs }) => currentMs), [0]);
  fixture.reports.length = 0;
  await fixture.advance(5_000);
  assertEquals(fixture.reports, []);
});

Deno.test("WaitReporter: reports its own flush under its own ID", async () => {
  const fixture = new Fixture();
  fixture.leader.partition.append(textBatch(["a"]), "client", ACKS_ALL);
  for (const id of [2, 3]) fixture.leader.fetch(id, 1);
  await fixture.advance(1_100);
  assertEquals(fixture.waits, { 1: 1_000 });
});

Deno.test("WaitReporter: neither a local pause nor three round trips count as a wait", async () => {
  const fixture = new Fixture();
  fixture.roundTripMs = 200;
  fixture.write([]);
  fixture.leader.test.clock.jump(60_000);
  await fixture.advance(800);
  assertEquals(fixture.reports, []);
  await fixture.advance(200);
  assertEquals(fixture.waits, { 2: 300, 3: 300 });
});

Deno.test("WaitReporter: the time for which it delays small fetches is not a wait", async () => {
  const configs = { "replica.fetch.min.bytes": "1024", "replica.fetch.wait.max.ms": "2000" };
  const fixture = new Fixture(configs);
  fixture.write([]);
  await fixture.advance(2_300);
  assertEquals(fixture.reports, []);
});

Deno.test("WaitReporter: under a CPU limit, a write is late after proportionally longer", async () => {
  for (const [coreShare, lateMs] of [[1, 1_000], [0.5, 2_000], [1 / 6, 6_000], [0.01, 11_000]]) {
    const fixture = new Fixture();
    fixture.coreShare = coreShare;
    fixture.write([2]);
    await fixture.advance(lateMs + TICK_MS);
    assertEquals(fixture.waits, { 3: 1_000 });
  }
});

Deno.test("WaitReporter: a follower that acknowledges other partitions has not stalled", async () => {
  const fixture = new Fixture();
  fixture.write([]);
  for (let i = 0; i < 11; i++) {
    fixture.leader.host.onFollowerProgress(2);
    await fixture.advance(TICK_MS);
  }
  const stalled = fixture.reports.at(-1)!.waits.filter(({ hasStalled }) => hasStalled);
  assertEquals(fixture.waits, { 2: 1_000, 3: 1_000 });
  assertEquals(stalled.map(({ brokerId }) => brokerId), [3]);
});

Deno.test("WaitReporter: a slow leader lists a partition for ten seconds after an acks=all write", async () => {
  for (const slowId of [1, 2]) {
    const fixture = new Fixture();
    fixture.response = demoting(slowId);
    fixture.write([2, 3]);
    fixture.reporter.requestReport();
    await fixture.advance(9_900);
    assertEquals(fixture.reports.at(-1)!.movablePartitions.length, slowId === 1 ? 1 : 0);
    await fixture.advance(1_000);
    assertEquals(fixture.reports.at(-1)!.movablePartitions, []);
    assertEquals(fixture.scans, 0, "idle partitions cost nothing");
  }
});

Deno.test("WaitReporter: any leader lists a partition in which an acks=all write is delayed", async () => {
  const fixture = new Fixture();
  fixture.write([]);
  await fixture.advance(400);
  const { delayedPartitions, movablePartitions } = fixture.reports[0];
  assertEquals(movablePartitions.length, 1);
  assertEquals(movablePartitions, delayedPartitions);
});

Deno.test("WaitReporter: a follower lists a partition only while its leader is silent", async () => {
  const cases = [
    { slowLeader: { brokerId: 2, isSilent: true }, isListed: true },
    { slowLeader: { brokerId: 2, isSilent: false }, isListed: false },
    { slowLeader: { brokerId: 3, isSilent: true }, isListed: false },
  ];
  for (const { slowLeader, isListed } of cases) {
    const fixture = new Fixture();
    fixture.leader.apply({ leader: 2, leaderEpoch: 1 });
    fixture.slowLeaders = [slowLeader];
    fixture.reporter.checkLinks();
    await fixture.advance(TICK_MS);
    const [{ slowLeaders, movablePartitions }] = fixture.reports;
    assertEquals(slowLeaders.map(({ brokerId }) => brokerId), [slowLeader.brokerId]);
    assertEquals(movablePartitions.map(({ leaderEpoch }) => leaderEpoch), isListed ? [1] : []);
  }
});

Deno.test("WaitReporter: with acks=1, only a follower that makes no progress is reported", async () => {
  const fixture = new Fixture();
  for (let offset = 1; offset <= 50; offset++) {
    for (let i = 0; i < 3; i++) fixture.write([], ACKS_ONE);
    fixture.leader.fetch(2, offset);
    await fixture.advance(TICK_MS);
  }
  assertEquals(Object.keys(fixture.waits), ["3"]);
  assertEquals(fixture.reports.at(-1)!.movablePartitions, []);
});

Deno.test("WaitReporter: a follower that is still opening the partition is not reported", async () => {
  for (const isFetching of [true, false]) {
    const fixture = new Fixture();
    fixture.isFetching = isFetching;
    fixture.leader.apply({ leader: 2, leaderEpoch: 1 });
    fixture.leader.apply({ leader: 1, leaderEpoch: 2 });
    fixture.write([2]);
    await fixture.advance(2_000);
    assertEquals(fixture.waits, {});
    await fixture.advance(1_000);
    assertEquals(Object.keys(fixture.waits), isFetching ? [] : ["3"]);
  }
});

Deno.test("WaitReporter: a new leader learns the decision, and removes a demoted broker that never fetches", async () => {
  const fixture = new Fixture();
  fixture.response = demoting(3);
  fixture.leader.apply({ leader: 3, leaderEpoch: 1 });
  fixture.leader.apply({ leader: 1, leaderEpoch: 2 });
  fixture.write([2]);
  await fixture.advance(500);
  assertEquals(fixture.leader.proposedIsrs, [[1, 2]]);
});

Deno.test("WaitReporter: removes a follower only if it is demoted and the others have the write", async () => {
  const cases = [
    { reason: "it is demoted", response: demoting(3), fetching: [2], isrs: [[1, 2]] },
    { reason: "no broker is", response: NO_DECISION, fetching: [2], isrs: [] },
    { reason: "another broker is", response: demoting(2), fetching: [2], isrs: [] },
    { reason: "both followers lag", response: demoting(3), fetching: [], isrs: [] },
  ];
  for (const { reason, response, fetching, isrs } of cases) {
    const fixture = new Fixture();
    fixture.response = response;
    fixture.write(fetching);
    await fixture.advance(5_000);
    assertEquals(fixture.leader.proposedIsrs, isrs, reason);
  }
});

Deno.test("WaitReporter: removes a demoted follower from the idle ISRs only after a share of all ISRs", async () => {
  for (
    const { partitionCount, needed } of [{ partitionCount: 1, needed: 8 }, {
      partitionCount: 2_000,
      needed: 20,
    }]
  ) {
    const fixture = new Fixture();
    fixture.partitionCount = partitionCount;
    fixture.response = demoting(3);
    fixture.write([2]);
    await fixture.advance(400);
    for (let removals = 1; removals <= needed; removals++) {
      await fixture.advance(TICK_MS);
      assertEquals(fixture.leader.proposedIsrs.length, removals);
      assertEquals(fixture.sweeps, removals < needed ? 0 : 1);
      fixture.leader.host.proposed.at(-1)!.rejected("INELIGIBLE_REPLICA");
    }
  }
});

Deno.test("WaitReporter: with an older controller, removes a follower that has stopped fetching", async () => {
  for (const isEnabled of [true, false]) {
    const fixture = new Fixture({ [DEMOTION_KEY]: String(isEnabled) });
    fixture.response = null;
    fixture.write([2]);
    await fixture.advance(5_000);
    assertEquals(fixture.leader.proposedIsrs, []);
    fixture.isFetching = false;
    await fixture.advance(TICK_MS);
    assertEquals(fixture.leader.proposedIsrs, isEnabled ? [[1, 2]] : []);
  }
});

/** Returns a leader that has removed the demoted broker 3, which has then caught up. */
async function withDemotedFollower(): Promise<Fixture> {
  const fixture = new Fixture();
  fixture.response = demoting(3);
  fixture.write([2]);
  await fixture.advance(600);
  fixture.leader.apply({ isr: [1, 2] });
  fixture.leader.host.proposed.length = 0;
  fixture.leader.fetch(3, 1);
  return fixture;
}

Deno.test("WaitReporter: a demoted follower neither rejoins nor delays commits, but is still measured", async () => {
  const fixture = await withDemotedFollower();
  fixture.write([2]);
  assertEquals(fixture.leader.log.highWatermark, 2);
  await fixture.advance(1_100);
  assertEquals(fixture.waits, { 3: 1_000 });
  assertEquals(fixture.leader.proposedIsrs, []);
});

Deno.test("WaitReporter: a demoted follower is not measured while a throttle may slow it down", async () => {
  const fixture = await withDemotedFollower();
  fixture.leader.host.isThrottled = true;
  fixture.write([2]);
  await fixture.advance(6_000);
  assertEquals(fixture.waits, {});
});

Deno.test("WaitReporter: a demoted follower rejoins once the ISR needs it, or the decision ends", async () => {
  const endings: Record<string, (fixture: Fixture) => Promise<void> | void> = {
    "another member fails": ({ leader }) => leader.apply({ isr: [1] }),
    "the controller clears it": (fixture) => {
      fixture.response = NO_DECISION;
      return fixture.advance(500);
    },
    "the controller stays unreachable": (fixture) => {
      fixture.response = new Error("timed out");
      return fixture.advance(11_000);
    },
  };
  for (const [reason, end] of Object.entries(endings)) {
    const fixture = await withDemotedFollower();
    await end(fixture);
    fixture.leader.fetch(3, 1);
    assert(fixture.leader.proposedIsrs.at(0)?.includes(3), reason);
  }
});

Deno.test("WaitReporter: a leader fails its writes once it learns of a successor, until its metadata arrives", async () => {
  const fixture = new Fixture();
  const { leader, reporter } = fixture;
  const { partition } = leader;
  const successor = { topicId: partition.topicId, index: 0, leaderId: 2, leaderEpoch: 1 };
  fixture.response = { ...NO_DECISION, newLeaders: [successor] };
  fixture.write([]);
  await fixture.advance(400);
  assertEquals(partition.replicationResult(1), ErrorCode.NOT_LEADER_OR_FOLLOWER);
  assertEquals(errorOf(() => fixture.write([], ACKS_ONE)), "NOT_LEADER_OR_FOLLOWER");
  assertEquals(reporter.hasMissedElection, true);
  leader.apply({ leader: 1, leaderEpoch: 2 });
  assertEquals(reporter.hasMissedElection, false);
  assertEquals(errorOf(() => fixture.write([])), undefined);
});

Deno.test("WaitReporter: reports a broker that stays unreachable, even without writes", async () => {
  const fixture = new Fixture();
  fixture.unreachable = [2];
  fixture.reporter.checkLinks();
  await fixture.advance(1_000);
  assertEquals(fixture.reports, []);
  await fixture.advance(1_000);
  assertEquals(fixture.reports.map(({ unreachable }) => unreachable), [[2], [2]]);
});
