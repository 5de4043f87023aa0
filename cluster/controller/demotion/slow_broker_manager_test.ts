/** Tests which leaderships the controller moves in response to the brokers' reports. */
import { inNextIteration } from "../../../lib/async/clock.ts";
import { assert, assertEquals, assertRejects } from "../../../lib/testing/assert.ts";
import { LogRecorder } from "../../../lib/testing/log_recorder.ts";
import { ManualClock } from "../../../lib/testing/manual_clock.ts";
import { KafkaError } from "../../../protocol/errors.ts";
import { metadataRecord } from "../../../protocol/metadata_records/mod.ts";
import type { ReportedPartition, WaitReport, WaitResponse } from "../../../protocol/wait_report.ts";
import { LOST_DIRECTORY } from "../../directory_ids.ts";
import type { MayLead } from "../../partition_change.ts";
import { DEMOTION_KEY } from "../../slow_broker/rules.ts";
import { directoryOf, TestController } from "../../testing/test_controller.ts";
import { stalled, waitReport } from "../../testing/wait_reports.ts";
import { partitionsOf } from "../partition_updates.ts";
import { electPreferredLeaders } from "../periodic_elections.ts";
import { SlowBrokerManager } from "./slow_broker_manager.ts";

const REPORT_MS = 500;
const CONTROLLER_ID = 3;

/** The report of each broker. */
type Reports = Readonly<Record<number, Partial<WaitReport>>>;

const WITNESSES: Reports = { 2: { waits: [stalled(1, 1_000)] }, 3: { waits: [stalled(1, 1_000)] } };

/** Broker 1 is slow, but still reports. */
const SLOW_LEADER: Reports = { ...WITNESSES, 1: {} };

class Fixture {
  readonly clock = new ManualClock();
  readonly logger = new LogRecorder();
  readonly cluster: TestController;
  readonly manager: SlowBrokerManager;
  /** If set, operations that may write records fail with it. */
  failure: Error | null = null;
  unresponsive: number[] = [];
  /** The topics that are idle, or have acks=1 producers. */
  readonly unmovable = new Set<string>();

  constructor(brokers = [1, 2, 3], config: Record<string, string> = {}) {
    const cluster = new TestController({ brokers, config });
    this.cluster = cluster;
    this.manager = new SlowBrokerManager({
      nodeId: CONTROLLER_ID,
      unresponsiveBrokers: () => this.unresponsive,
      config: cluster.config,
      clock: this.clock,
      logger: this.logger,
      controller: {
        inspect: (query) => query(cluster.context),
        read: (query) => Promise.resolve(query(cluster.context)),
        submitUnconfirmed: (operation) =>
          this.failure ? Promise.reject(this.failure) : Promise.resolve(cluster.submit(operation)),
        onLeadersChanged: undefined,
        set mayLead(mayLead: MayLead) {
          cluster.mayLead = mayLead;
        },
      },
    });
  }

  report(id: number, fields: Partial<WaitReport>): Promise<WaitResponse> {
    const { epoch } = this.cluster.image.brokers.get(id)!;
    const leaders = [id, ...(fields.slowLeaders ?? []).map(({ brokerId }) => brokerId)];
    const movablePartitions = this.partitionsLedBy(leaders, this.unmovable);
    return this.manager.onReport(id, epoch, waitReport({ movablePartitions, ...fields }));
  }

  partitionsLedBy(leaders: readonly number[], except = new Set<string>()): ReportedPartition[] {
    return [...partitionsOf(this.cluster.image)]
      .filter(([topic, , { leader }]) => leaders.includes(leader) && !except.has(topic.name))
      .map(([topic, index, { leaderEpoch }]) => ({ topicId: topic.id, index, leaderEpoch }));
  }

  /** Repeats the reports, and runs a preferred election after each round. */
  async run(reports: Reports, durationMs = 4 * REPORT_MS): Promise<void> {
    for (let passedMs = 0; passedMs < durationMs; passedMs += REPORT_MS) {
      this.clock.advance(REPORT_MS);
      for (const [id, fields] of Object.entries(reports)) {
        await this.report(Number(id), fields);
        await new Promise<void>(inNextIteration);
      }
      this.cluster.submit(electPreferredLeaders);
    }
  }

  leaderOf(topic: string): number {
    return this.cluster.partition(topic).leader;
  }
}

Deno.test("slow leader: loses the partitions whose ISR can spare it, until it is cleared", async () => {
  const fixture = new Fixture();
  const { cluster } = fixture;
  cluster.createTopic("spare", [[1, 2, 3]]);
  cluster.createTopic("pair", [[1, 2]]);
  cluster.createTopic("strict", [[1, 2, 3]], { "min.insync.replicas": "3" });
  await fixture.run(SLOW_LEADER);
  const leaders = () => ({
    spare: fixture.leaderOf("spare"),
    pair: fixture.leaderOf("pair"),
    strict: fixture.leaderOf("strict"),
  });
  assertEquals(leaders(), { spare: 2, pair: 1, strict: 1 });
  assertEquals(cluster.partition("spare").isr, [1, 2, 3], "only the new leader shrinks the ISR");
  await fixture.run({}, 9_000);
  assertEquals(leaders(), { spare: 2, pair: 1, strict: 1 });
  await fixture.run({}, 5_000);
  assertEquals(leaders(), { spare: 1, pair: 1, strict: 1 });
});

Deno.test("slow leader: periodic elections may return its partitions a minute after the move", async () => {
  const fixture = new Fixture();
  fixture.cluster.createTopic("t", [[1, 2, 3]]);
  const allowed = () => [1, 2, 3].filter((id) => fixture.manager.allowsReturn(id));
  await fixture.run(SLOW_LEADER);
  await fixture.run({}, 58_000);
  assertEquals(allowed(), [2, 3]);
  await fixture.run({}, 2_000);
  assertEquals(allowed(), [1, 2, 3]);
});

Deno.test("slow leader: loses a partition whose ISR needs it only if a running replica can replace it", async () => {
  for (const isRunning of [true, false]) {
    const fixture = new Fixture();
    fixture.cluster.createTopic("t", [[1, 2, 3]]);
    fixture.cluster.fence(3);
    if (isRunning) fixture.cluster.heartbeat(3);
    await fixture.run({ 1: { waits: [stalled(1, 1_000)] } });
    assertEquals(fixture.leaderOf("t"), isRunning ? 2 : 1);
    assertEquals(fixture.cluster.partition("t").isr, [1, 2]);
  }
});

Deno.test("slow leader: loses only the partitions that it lists as movable", async () => {
  for (const isReporting of [true, false]) {
    const fixture = new Fixture();
    for (const name of ["unlisted", "listed"]) fixture.cluster.createTopic(name, [[1, 2, 3]]);
    fixture.unmovable.add("unlisted");
    await fixture.run(isReporting ? SLOW_LEADER : WITNESSES);
    assertEquals(fixture.leaderOf("unlisted"), 1);
    assertEquals(fixture.leaderOf("listed"), isReporting ? 2 : 1);
  }
});

Deno.test("slow leader: learns from the response which of its delayed partitions have moved", async () => {
  const fixture = new Fixture();
  const moved = fixture.cluster.createTopic("moved", [[1, 2, 3]]);
  const kept = fixture.cluster.createTopic("kept", [[1, 2]]);
  await fixture.run({ ...WITNESSES, 1: { movablePartitions: [] } });
  const delayedPartitions = [moved, kept].map((topicId) => ({ topicId, index: 0, leaderEpoch: 0 }));
  const { slowBroker, newLeaders } = await fixture.report(1, { delayedPartitions });
  assertEquals(slowBroker?.id, 1);
  assertEquals(slowBroker?.hasLostLeadership, true);
  assertEquals(newLeaders, [{ topicId: moved, index: 0, leaderId: 2, leaderEpoch: 1 }]);
});

Deno.test("slow leader: is only reported if demotion is disabled", async () => {
  const fixture = new Fixture([1, 2, 3], { [DEMOTION_KEY]: "false" });
  fixture.cluster.createTopic("led", [[1, 2, 3]]);
  fixture.cluster.createTopic("followed", [[2, 1, 3]]);
  await fixture.run(SLOW_LEADER);
  const { id, isDemoted } = fixture.manager.slowBroker!;
  assertEquals({ id, isDemoted }, { id: 1, isDemoted: false });
  fixture.cluster.fence(2);
  assertEquals(fixture.leaderOf("led"), 1);
  assertEquals(fixture.leaderOf("followed"), 1);
});

Deno.test("failover: elects a slow or unreachable replica only if there is no other", async () => {
  const faults: Reports[] = [{ 1: { waits: [stalled(2, 1_000)] } }, { 3: { unreachable: [2] } }];
  for (const reports of faults) {
    const fixture = new Fixture();
    fixture.cluster.createTopic("t", [[1, 2, 3]]);
    await fixture.run(reports, 2 * REPORT_MS);
    fixture.cluster.fence(1);
    assertEquals(fixture.leaderOf("t"), 3);
    fixture.cluster.fence(3);
    assertEquals(fixture.leaderOf("t"), 2);
  }
});

Deno.test("handover: any set of broken links moves a leader at most once, to a reachable ISR member", async () => {
  const brokers = [1, 2, 3];
  const links = brokers.flatMap((from) =>
    brokers.filter((to) => to !== from).map((to) => ({ from, to }))
  );
  // Each bit of the mask breaks one link, so the loop covers every set of links.
  for (let mask = 0; mask < 2 ** links.length; mask++) {
    const broken = links.filter((_, i) => (mask & (1 << i)) !== 0);
    const description = JSON.stringify(broken);
    const isBroken = (from: number, to: number) =>
      broken.some((link) => link.from === from && link.to === to);
    const fixture = new Fixture();
    for (const size of brokers) fixture.cluster.createTopic(`t${size}`, [brokers.slice(0, size)]);
    const reports = brokers.map((from) => [from, {
      unreachable: brokers.filter((to) => isBroken(from, to)),
    }]);
    await fixture.run(Object.fromEntries(reports), 12_500);
    for (const size of brokers) {
      const { leader, leaderEpoch, isr, replicas } = fixture.cluster.partition(`t${size}`);
      const isUnreachable = replicas.slice(1).every((id) => isBroken(id, 1));
      if (leader === 1) {
        assertEquals({ isr, leaderEpoch }, { isr: replicas, leaderEpoch: 0 }, description);
        const hasSuccessor = !isBroken(2, 3) || !isBroken(3, 2);
        assert(!(size === 3 && isUnreachable && hasSuccessor), description);
      } else {
        assertEquals(leaderEpoch, 1, description);
        assert(isUnreachable && isr.length > size / 2, description);
        assert(isr.every((id) => !isBroken(id, leader)), description);
      }
    }
  }
});

Deno.test("handover: replaces several unreachable leaders, although no single broker is the cause", async () => {
  const fixture = new Fixture([1, 2, 3, 4, 5]);
  for (const id of [4, 5]) fixture.cluster.createTopic(`t${id}`, [[id, 1, 2]]);
  const report = { unreachable: [4, 5] };
  await fixture.run({ 4: {}, 5: {}, 1: report, 2: report, 3: report });
  assertEquals(fixture.manager.slowBroker, null);
  assertEquals(fixture.leaderOf("t4"), 1);
  assertEquals(fixture.leaderOf("t5"), 1);
});

Deno.test("handover: a broker that is too slow to lead does not replace a leader that it cannot reach", async () => {
  const fixture = new Fixture([1, 2]);
  fixture.cluster.createTopic("t", [[2, 1]]);
  const lossy = { waits: [stalled(2, 3_000)] };
  const witness = { waits: [stalled(1, 3_000)] };
  await fixture.run({ 2: witness });
  await fixture.run({ 1: lossy, 2: witness });
  assertEquals(fixture.manager.slowBroker?.id, 1);
  await fixture.run({ 1: { ...lossy, unreachable: [2] }, 2: witness }, 5_000);
  assertEquals(fixture.leaderOf("t"), 2);
});

Deno.test("handover: moves up to 10,000 partitions in one operation", async () => {
  const fixture = new Fixture([1, 2]);
  for (const name of ["t", "u"]) fixture.cluster.createTopic(name, Array(5_001).fill([1, 2]));
  await fixture.run({ 1: {}, 2: { unreachable: [1] } }, 4 * REPORT_MS);
  const lines = fixture.logger.of("moved leadership away from a slow broker");
  assertEquals(lines.map(({ fields }) => fields.partitions), [10_000, 2]);
});

Deno.test("handover: never elects a replica outside the ISR, even if unclean elections are enabled", async () => {
  const fixture = new Fixture([1, 2]);
  const configs = { "min.insync.replicas": "2", "unclean.leader.election.enable": "true" };
  fixture.cluster.createTopic("t", [[1, 2]], configs);
  fixture.cluster.fence(2);
  fixture.cluster.heartbeat(2);
  await fixture.run({ 1: {}, 2: { unreachable: [1] } });
  const { leader, elr } = fixture.cluster.partition("t");
  assertEquals({ leader, elr }, { leader: 1, elr: [2] });
});

Deno.test("handover: a recently unreachable broker takes over only after a longer fault", async () => {
  const fixture = new Fixture([1, 2]);
  await fixture.run({ 1: { unreachable: [2] } });
  fixture.cluster.createTopic("t", [[1, 2]]);
  await fixture.run({ 1: {}, 2: { unreachable: [1] } }, 10_000);
  assertEquals(fixture.leaderOf("t"), 1);
  await fixture.run({ 1: {}, 2: { unreachable: [1] } }, REPORT_MS);
  assertEquals(fixture.leaderOf("t"), 2);
});

Deno.test("handover: a leader stays if its successor has lost its directory", async () => {
  const fixture = new Fixture([1, 2]);
  const topicId = fixture.cluster.createTopic("t", [[1, 2]]);
  const directories = [directoryOf(1), LOST_DIRECTORY];
  fixture.cluster.apply([
    metadataRecord("PartitionChangeRecord", 2, { topicId, partitionId: 0, directories }),
  ]);
  await fixture.run({ 1: {}, 2: { unreachable: [1] } });
  const { leader, leaderEpoch } = fixture.cluster.partition("t");
  assertEquals({ leader, leaderEpoch }, { leader: 1, leaderEpoch: 0 });
});

Deno.test("handover: a failure is logged unless leadership was lost", async () => {
  const cases = [
    { failure: new Error("no space"), isLogged: true },
    { failure: new KafkaError("NOT_CONTROLLER"), isLogged: false },
  ];
  for (const { failure, isLogged } of cases) {
    const fixture = new Fixture();
    fixture.failure = failure;
    await fixture.run(SLOW_LEADER);
    assertEquals(fixture.logger.of("failed to move leadership").length > 0, isLogged);
  }
});

const SILENT: Partial<WaitReport> = { slowLeaders: [{ brokerId: 1, isSilent: true }] };

const BYPASSES: { reason: string; reports: Reports; isUnresponsive?: false; leader: number }[] = [
  { reason: "all followers confirm", reports: { 2: SILENT, 3: SILENT }, leader: 2 },
  { reason: "one follower does not", reports: { 2: SILENT, 3: {} }, leader: 1 },
  { reason: "no broker does", reports: {}, leader: 1 },
  {
    reason: "one follower has no offer",
    reports: { 2: SILENT, 3: { ...SILENT, movablePartitions: [] } },
    leader: 1,
  },
  {
    reason: "the controller still reaches it",
    reports: { 2: SILENT, 3: SILENT },
    isUnresponsive: false,
    leader: 1,
  },
];

for (const { reason, reports, isUnresponsive = true, leader } of BYPASSES) {
  Deno.test(`unresponsive leader: ${leader === 1 ? "stays" : "is replaced"} if ${reason}`, async () => {
    for (const isEnabled of [true, false]) {
      const fixture = new Fixture([1, 2, 3], { [DEMOTION_KEY]: String(isEnabled) });
      const { cluster } = fixture;
      for (const name of ["busy", "idle"]) cluster.createTopic(name, [[1, 2, 3]]);
      fixture.unmovable.add("idle");
      await fixture.run(reports);
      if (isUnresponsive) fixture.unresponsive = [1];
      fixture.manager.act();
      assertEquals(fixture.leaderOf("busy"), leader);
      assertEquals(cluster.partition("busy").isr, leader === 1 ? [1, 2, 3] : [2, 3]);
      assertEquals(cluster.partition("idle").partitionEpoch, 0);
      assertEquals(cluster.image.brokers.get(1)!.fenced, false);
    }
  });
}

Deno.test("unresponsive leader: the controller's own node is no second witness", async () => {
  const fixture = new Fixture();
  fixture.cluster.createTopic("t", [[1, CONTROLLER_ID]], { "min.insync.replicas": "1" });
  fixture.unresponsive = [1];
  await fixture.run({ [CONTROLLER_ID]: SILENT });
  assertEquals(fixture.leaderOf("t"), 1);
  await fixture.run({ [CONTROLLER_ID]: SILENT, 2: { waits: [stalled(1, 300)] } });
  assertEquals(fixture.leaderOf("t"), CONTROLLER_ID);
});

Deno.test("unresponsive follower: leaves the ISRs in which writes wait, down to the minimum", async () => {
  const fixture = new Fixture();
  const { cluster } = fixture;
  cluster.createTopic("pair", [[2, 1]], { "min.insync.replicas": "1" });
  cluster.createTopic("strict", [[2, 1]], { "min.insync.replicas": "2" });
  const delayedPartitions = fixture.partitionsLedBy([2]);
  cluster.createTopic("idle", [[2, 1]], { "min.insync.replicas": "1" });
  fixture.unresponsive = [1];
  await fixture.run({ 2: { waits: [stalled(1, 300)], delayedPartitions, movablePartitions: [] } });
  const isrs = ["pair", "strict", "idle"].map((name) => cluster.partition(name).isr);
  assertEquals(isrs, [[2], [2, 1], [2, 1]]);
});

Deno.test("unresponsive leaders: those that fail together are replaced, but not one that fails as a result", async () => {
  const fixture = new Fixture([1, 2, 3, 4, 5, 6]);
  for (const id of [4, 5, 6]) fixture.cluster.createTopic(`t${id}`, [[id, 1, 2]]);
  const silent = (ids: readonly number[]): Reports => {
    const report = { slowLeaders: ids.map((brokerId) => ({ brokerId, isSilent: true })) };
    return { 1: report, 2: report };
  };
  const leaders = () => [4, 5, 6].map((id) => fixture.leaderOf(`t${id}`));
  fixture.unresponsive = [4];
  await fixture.run(silent([4, 5]));
  assertEquals(leaders(), [1, 5, 6]);
  fixture.unresponsive = [4, 5, 6];
  await fixture.run(silent([4, 5, 6]), 8_000);
  assertEquals(leaders(), [1, 1, 6]);
});

Deno.test("unresponsive leader: stays if it has stalled since another broker was fenced", async () => {
  const fixture = new Fixture([1, 2, 3, 4]);
  fixture.cluster.createTopic("t", [[1, 2, 3]]);
  fixture.cluster.fence(4);
  fixture.manager.onFenced(4);
  fixture.unresponsive = [1];
  await fixture.run({ 2: SILENT, 3: SILENT }, 8_000);
  assertEquals(fixture.leaderOf("t"), 1);
});

Deno.test("SlowBrokerManager: rejects a report from an earlier incarnation", async () => {
  const { manager } = new Fixture();
  await assertRejects(() => manager.onReport(3, 0, waitReport()), KafkaError, "broker epoch");
});

Deno.test("SlowBrokerManager: a report applies until it expires or the controller changes", async () => {
  const endings: ((fixture: Fixture) => void)[] = [
    ({ clock }) => clock.advance(REPORT_MS),
    ({ manager }) => manager.handleLeaderChange(),
  ];
  for (const end of endings) {
    const fixture = new Fixture();
    await fixture.report(3, { unreachable: [2] });
    fixture.clock.advance(3_000);
    assertEquals(fixture.cluster.mayLead!(2, [3]), false);
    end(fixture);
    assertEquals(fixture.cluster.mayLead!(2, [3]), true);
  }
});

Deno.test("SlowBrokerManager: a report may name a partition whose topic has since been deleted", async () => {
  const fixture = new Fixture();
  const topicId = fixture.cluster.createTopic("t", [[1, 2, 3]]);
  await fixture.run(SLOW_LEADER);
  fixture.cluster.apply([metadataRecord("RemoveTopicRecord", 0, { topicId })]);
  const delayedPartitions = [{ topicId, index: 0, leaderEpoch: 0 }];
  assertEquals((await fixture.report(1, { delayedPartitions })).newLeaders, []);
});
