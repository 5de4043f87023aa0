import { assertEquals } from "../../lib/testing/assert.ts";
import type { SlowLeader, Wait } from "../../protocol/wait_report.ts";
import { TestController } from "../testing/test_controller.ts";
import { busy, past, stalled, waitReport } from "../testing/wait_reports.ts";
import { SlowBrokerDetector } from "./slow_broker_detector.ts";

const REPORT_MS = 500;

/** The waits that each leader reports. */
type Waits = Readonly<Record<number, readonly Wait[]>>;

const SLOW_FOLLOWER: Waits = { 1: [stalled(3, 1_000)], 2: [stalled(3, 1_000)] };
const STALLED_LEADER: Waits = { 1: [stalled(2, 1_000), stalled(3, 1_000)] };

function slowLeadersOf(follower: number, waits: Waits): SlowLeader[] {
  return Object.entries(waits)
    .filter(([, each]) =>
      each.some(({ brokerId, hasStalled }) => brokerId === follower && hasStalled)
    )
    .map(([leader]) => ({ brokerId: Number(leader), isSilent: false }))
    .filter(({ brokerId }) => brokerId !== follower);
}

class Fixture {
  readonly cluster = new TestController({ brokers: [1, 2, 3] });
  readonly cleared: string[] = [];
  copyTarget: number | null = null;
  /** Whether the followers report the fetches that a stalled leader delays. */
  hasWitnesses = true;
  readonly detector = new SlowBrokerDetector({
    isCopyTarget: (id) => id === this.copyTarget,
    onDetected: () => {},
    onCleared: (_, why) => this.cleared.push(why),
  });
  private nowMs = 0;

  /** Lets the brokers repeat these reports. Returns the slow broker at the end. */
  run(waits: Waits, durationMs = 2 * REPORT_MS): number | null {
    const { detector, cluster: { image } } = this;
    for (const endMs = this.nowMs + durationMs; this.nowMs < endMs;) {
      this.nowMs += REPORT_MS;
      for (const id of image.brokers.keys()) {
        const slowLeaders = this.hasWitnesses ? slowLeadersOf(id, waits) : [];
        const report = waitReport({ waits: waits[id] ?? [], slowLeaders });
        const hasNews = id in waits || slowLeaders.length > 0 || detector.slowBrokerId !== null;
        if (hasNews) detector.report(id, report, image, this.nowMs);
      }
      detector.check(image, this.nowMs);
    }
    return detector.slowBrokerId;
  }

  /** Returns how long the slow broker stays named once nothing is delayed. */
  measureProbationMs(): number {
    const startMs = this.nowMs;
    while (this.detector.slowBrokerId !== null) this.run({}, REPORT_MS);
    return this.nowMs - startMs;
  }

  get slowBroker() {
    return this.detector.describe(this.nowMs);
  }
}

const DECISIONS: { reason: string; waits: Waits; id: number | null; losesLeadership?: true }[] = [
  { reason: "two leaders wait for it", waits: SLOW_FOLLOWER, id: 3, losesLeadership: true },
  { reason: "a single late link names its follower", waits: { 1: [stalled(3, 1_000)] }, id: 3 },
  { reason: "no wait is late", waits: { 1: [stalled(3, 900)], 2: [stalled(3, 900)] }, id: null },
  { reason: "the late wait has ended", waits: { 1: [past(3, 4_000)] }, id: null },
  { reason: "both its followers stall", waits: STALLED_LEADER, id: 1, losesLeadership: true },
  { reason: "its flush stalls", waits: { 2: [stalled(2, 1_000)] }, id: 2, losesLeadership: true },
  {
    reason: "a second link shows that the leader is the cause",
    waits: { 1: [stalled(3, 1_000), past(2, 300)] },
    id: 1,
    losesLeadership: true,
  },
  {
    reason: "a hot partition progresses steadily",
    waits: { 1: [busy(2, 20_000), busy(3, 20_000)] },
    id: null,
  },
  {
    reason: "a hot leader's link also delays its own fetches",
    waits: { 1: [busy(2, 3_000), busy(3, 3_000)], 2: [busy(1, 300)] },
    id: null,
  },
  { reason: "a busy follower is a little behind", waits: { 1: [busy(3, 2_900)] }, id: null },
  { reason: "a busy follower alone is far behind", waits: { 1: [busy(3, 3_000)] }, id: 3 },
  {
    reason: "every link is delayed",
    waits: { 1: [stalled(3, 3_000), past(2, 300)], 2: [stalled(3, 3_000)] },
    id: null,
  },
  {
    reason: "the other waits are under a tenth of its own",
    waits: { 1: [stalled(3, 3_100), past(2, 300)], 2: [stalled(3, 3_100)] },
    id: 3,
    losesLeadership: true,
  },
  {
    reason: "every disk stalls",
    waits: { 1: [stalled(1, 5_000)], 2: [stalled(2, 5_000)], 3: [stalled(3, 5_000)] },
    id: null,
  },
];

for (const { reason, waits, id, losesLeadership = false } of DECISIONS) {
  Deno.test(`SlowBrokerDetector: names ${id === null ? "no broker" : "one"} if ${reason}`, () => {
    const fixture = new Fixture();
    assertEquals(fixture.run(waits), id);
    assertEquals(fixture.run(waits), id);
    assertEquals(fixture.detector.losesLeadership, losesLeadership);
  });
}

Deno.test("SlowBrokerDetector: a broker's first report decides nothing, because others may follow", () => {
  assertEquals(new Fixture().run(SLOW_FOLLOWER, REPORT_MS), null);
});

Deno.test("SlowBrokerDetector: one late pair of brokers moves leadership only if no other link follows", () => {
  const fixture = new Fixture();
  const pair = { 1: [stalled(2, 1_000)], 2: [stalled(1, 1_000)] };
  assertEquals(fixture.run(pair), 2);
  assertEquals(fixture.detector.losesLeadership, false);
  assertEquals(fixture.run(pair), 2);
  assertEquals(fixture.detector.losesLeadership, true);
});

Deno.test("SlowBrokerDetector: ignores the waits for a fenced broker", () => {
  const fixture = new Fixture();
  fixture.cluster.fence(3);
  assertEquals(fixture.run(SLOW_FOLLOWER), null);
});

Deno.test("SlowBrokerDetector: gives the reason", () => {
  const reasonFor = (waits: Waits) => {
    const fixture = new Fixture();
    fixture.run(waits);
    return fixture.slowBroker?.why;
  };
  assertEquals(
    reasonFor(SLOW_FOLLOWER),
    "replication between it and brokers 1, 2 has taken up to 1000 ms",
  );
  assertEquals(
    reasonFor({ 2: [stalled(2, 1_200)] }),
    "its disk has delayed writes by up to 1200 ms",
  );
});

Deno.test("SlowBrokerDetector: the probation doubles with each relapse, and is forgotten after five minutes", () => {
  const fixture = new Fixture();
  const probations = Array.from({ length: 7 }, () => {
    fixture.run(SLOW_FOLLOWER);
    return fixture.measureProbationMs() / 1_000;
  });
  assertEquals(probations, [10, 20, 40, 80, 160, 300, 300]);
  fixture.run({}, 300_000);
  fixture.run(SLOW_FOLLOWER);
  assertEquals(fixture.measureProbationMs(), 10_000);
});

Deno.test("SlowBrokerDetector: short delays extend the probation, unless other links have them too", () => {
  const fixture = new Fixture();
  fixture.run(SLOW_FOLLOWER);
  assertEquals(fixture.run({ 1: [busy(3, 300)] }, 60_000), 3);
  assertEquals(fixture.run({ 1: [busy(2, 300), busy(3, 300)] }, 11_000), null);
});

Deno.test("SlowBrokerDetector: a restart ends the probation, but fencing does not", () => {
  const fixture = new Fixture();
  fixture.run(SLOW_FOLLOWER);
  fixture.cluster.fence(3);
  assertEquals(fixture.run({}), 3);
  fixture.cluster.addBroker(3);
  assertEquals(fixture.run({}), null);
  assertEquals(fixture.cleared, ["it has restarted"]);
});

Deno.test("SlowBrokerDetector: corrects its decision once another broker explains all delays", () => {
  const fixture = new Fixture();
  assertEquals(fixture.run({ 1: [stalled(3, 1_000)] }), 3);
  assertEquals(fixture.run(STALLED_LEADER), 1);
  assertEquals(fixture.cleared, ["broker 1 is the cause"]);
});

Deno.test("SlowBrokerDetector: withdraws for a minute if other brokers stay late, but not for one late write", () => {
  const fixture = new Fixture();
  const disputed = { ...SLOW_FOLLOWER, 1: [stalled(2, 1_000), stalled(3, 1_000)] };
  fixture.run(SLOW_FOLLOWER);
  assertEquals(fixture.run(disputed, 7_000), 3);
  fixture.run(SLOW_FOLLOWER);
  assertEquals(fixture.run(disputed, 10_500), null);
  assertEquals(fixture.run(SLOW_FOLLOWER, 59_000), null);
  assertEquals(fixture.run(SLOW_FOLLOWER), 3);
});

Deno.test("SlowBrokerDetector: a leader's own report needs a witness, unless it is about its disk", () => {
  const fixture = new Fixture();
  fixture.hasWitnesses = false;
  assertEquals(fixture.run(STALLED_LEADER, 10_000), null);
  assertEquals(fixture.run({ 1: [stalled(1, 1_000)] }), 1);
});

Deno.test("SlowBrokerDetector: a pause that has ended moves no leadership", () => {
  const fixture = new Fixture();
  const { detector, cluster: { image } } = fixture;
  for (let nowMs = 0; nowMs < 5_000; nowMs += REPORT_MS) {
    const wait = nowMs <= 2_500 ? stalled(3, 300 + nowMs) : past(3, 2_800);
    for (const id of [1, 2]) detector.report(id, waitReport({ waits: [wait] }), image, nowMs);
    if (nowMs >= 2_000) detector.report(3, waitReport(), image, nowMs);
  }
  assertEquals(detector.slowBrokerId, 3);
  assertEquals(detector.losesLeadership, false);
});

Deno.test("SlowBrokerDetector: the target of an unthrottled copy is named only for its disk", () => {
  const fixture = new Fixture();
  fixture.copyTarget = 3;
  assertEquals(fixture.run(SLOW_FOLLOWER, 10_000), null);
  assertEquals(fixture.run({ 3: [stalled(3, 1_000)] }), 3);
});

Deno.test("SlowBrokerDetector: a successor is not named while it stays late after an early move", () => {
  const fixture = new Fixture();
  const successor = { 2: [stalled(1, 1_000), stalled(3, 1_000)] };
  fixture.detector.cooldown.onFailover([1], 0);
  assertEquals(fixture.run(successor, 299_000), null);
  assertEquals(fixture.run(successor, 2_000), 2);
});
