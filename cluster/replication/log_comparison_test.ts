import { BrokerConfig } from "../../config/broker_config.ts";
import { assertEquals } from "../../lib/testing/assert.ts";
import { LogRecorder } from "../../lib/testing/log_recorder.ts";
import { ManualClock } from "../../lib/testing/manual_clock.ts";
import { ErrorCode } from "../../protocol/errors.ts";
import type { OffsetForLeaderEpoch } from "../../protocol/messages/23_offset_for_leader_epoch.ts";
import type { Decoded } from "../../protocol/schema/schema.ts";
import { settle } from "../../storage/testing/settle.ts";
import { TEST_TOPIC_ID } from "../../storage/testing/test_log.ts";
import { baseFailureTimeoutMs } from "../failure_detector.ts";
import { applyRecords } from "../image/apply.ts";
import { EMPTY_IMAGE, LeaderRecoveryState, NO_LEADER } from "../image/metadata_image.ts";
import { CorruptReplica } from "../replicas/corrupt_replica.ts";
import { recordTimers } from "../testing/record_timers.ts";
import { BACKOFF_MS, SESSION_MS } from "../testing/test_follower.ts";
import { fillLog, imageOf, TestPartition } from "../testing/test_partition.ts";
import { registration } from "../testing/test_replicas.ts";
import type { IsrProposal } from "./isr.ts";
import { type ComparedReplica, LogComparison } from "./log_comparison.ts";

const LEADER_EPOCH = 9;
const FIRST_ROUND_MS = 10;
const DOWN = null;

/** The logs of brokers 1, 2 and so on. Each digit is the leader epoch of a record, and "+1" an epoch without any. */
type Logs = (string | typeof DOWN)[];

const epochsOf = (log: string) => log.split("+").map((part) => Array.from(part, Number));

interface Setup {
  readonly fenced?: number[];
  readonly isUnclean?: boolean;
  readonly isCorrupt?: boolean;
  /** The offset that the log of broker 1 had once reached. */
  readonly expectedEnd?: number;
}

/** Broker 1 with a leaderless partition. */
class Candidate {
  readonly clock = new ManualClock();
  readonly logger = new LogRecorder();
  readonly proposed: IsrProposal[] = [];
  readonly requests: string[] = [];
  readonly local: TestPartition;
  readonly replica: ComparedReplica;
  errorOf: (brokerId: number, epoch: number) => number | Promise<number> = () => ErrorCode.NONE;
  private image = EMPTY_IMAGE;
  readonly comparison = new LogComparison({
    nodeId: 1,
    brokerEpoch: () => 10,
    config: new BrokerConfig(new Map()),
    clock: this.clock,
    logger: this.logger,
    image: () => this.image,
    propose: (proposal) => this.proposed.push(proposal),
    brokers: { request: (id, _api, body) => this.respond(id, body as never) as never },
  });

  constructor(readonly logs: Logs, lastKnownElr: number[], setup: Setup = {}) {
    const replicas = logs.map((_, i) => i + 1);
    for (const id of replicas) this.register(id, 10 * id, setup.fenced?.includes(id));
    const image = imageOf({
      replicas,
      isr: [],
      lastKnownElr,
      leader: NO_LEADER,
      leaderEpoch: LEADER_EPOCH,
      partitionEpoch: 12,
      leaderRecoveryState: LeaderRecoveryState[setup.isUnclean ? "RECOVERING" : "RECOVERED"],
    });
    const { partition, log } = this.local = new TestPartition(image);
    const [epochs, empty = []] = epochsOf(logs[0]!);
    fillLog(log, { epochs });
    for (const epoch of empty) log.leaderEpochs.assign(epoch, epochs.length);
    this.replica = setup.isCorrupt
      ? new CorruptReplica("topic", TEST_TOPIC_ID, 0, image, partition.logEnd)
      : partition;
    if (setup.expectedEnd) this.comparison.expectEnd(this.replica, setup.expectedEnd);
    this.comparison.update(this.replica);
  }

  register(brokerId: number, brokerEpoch: number, fenced = false): void {
    const record = registration(brokerId, brokerEpoch, fenced);
    this.image = applyRecords(this.image, [record], this.image.offset + 1, 1).image;
  }

  private async respond(id: number, { topics }: Decoded<typeof OffsetForLeaderEpoch.request>) {
    const [{ topic, partitions: [{ partition, leaderEpoch: requested }] }] = topics;
    this.requests.push(`epoch ${requested} from ${id}`);
    const log = this.logs[id - 1];
    if (log === DOWN) throw new Error("connection refused");
    const epochs = epochsOf(log).map((part) => part.filter((epoch) => epoch <= requested));
    const end = { leaderEpoch: epochs.flat().at(-1) ?? -1, endOffset: epochs[0].length };
    const errorCode = await this.errorOf(id, requested);
    return { topics: [{ topic, partitions: [{ partition, errorCode, ...end }] }] };
  }

  /** Runs one round of the comparison after `ms`, and returns the broker that it nominates last. */
  async nomineeAfter(ms = FIRST_ROUND_MS): Promise<number | null> {
    this.proposed.length = 0;
    this.comparison.resetBackoff();
    this.clock.jump(ms);
    this.clock.advance(0);
    await settle();
    return this.proposed.at(-1)?.isr[0].brokerId ?? null;
  }
}

Deno.test("LogComparison: the candidate with the longest log nominates itself, or a replica that extends its log", async () => {
  const cases: [Logs, candidates: number[], nominee: number | null][] = [
    [["00", "0"], [1, 2], 1],
    [["00", "00"], [1, 2], 1],
    [["00", "000"], [1, 2], null],
    [["000", "01"], [1, 2], null],
    [["01", "000"], [1, 2], 1],
    [["00", "0", "0"], [2, 3], null],
    [["00", "0", "00"], [1, 2], 1],
    [["00", "0", "000"], [1, 2], 3],
    [["00", "0", "001"], [1, 2], 3],
    [["00", "0", "011"], [1, 2], 1],
    [["01", "0", "002"], [1, 2], 1],
    [["00+1", "0", "000"], [1, 2], 3],
    [["00", "0", "00+1"], [1, 2], 1],
    [["", "", "1"], [1, 2], 3],
    [["0", "0", "000", "01"], [1, 2], 4],
  ];
  for (const [logs, candidates, nominee] of cases) {
    for (const isUnclean of [false, true]) {
      const node = new Candidate(logs, candidates, { isUnclean });
      assertEquals(await node.nomineeAfter(), nominee, `${logs}, unclean: ${isUnclean}`);
    }
  }
});

Deno.test("LogComparison: a nomination is valid only for the compared partition state and broker epoch", async () => {
  const node = new Candidate(["00", "000"], [1]);
  assertEquals(await node.nomineeAfter(), 2);
  const [{ leaderEpoch, partitionEpoch, isr }] = node.proposed;
  assertEquals([leaderEpoch, partitionEpoch, isr], [9, 12, [{ brokerId: 2, brokerEpoch: 20 }]]);
});

Deno.test("LogComparison: a corrupt replica nominates only one that has all of its readable records", async () => {
  for (const [other, nominee] of [["11", 2], ["112", 2], ["1", null], ["122", null]] as const) {
    const node = new Candidate(["11", other], [1], { isCorrupt: true });
    assertEquals(await node.nomineeAfter(), nominee, other);
    assertEquals(node.logger.lines.length, nominee === null ? 1 : 0);
  }
});

Deno.test("LogComparison: an unclean election nominates neither a corrupt nor a fenced replica", async () => {
  const cases: [Logs, Setup, nominee: number | null][] = [
    [["00", "0"], { isCorrupt: true }, null],
    [["00", "0"], { fenced: [1] }, null],
    [["00", "000", "000"], { fenced: [2, 3] }, 1],
  ];
  for (const [logs, setup, nominee] of cases) {
    const node = new Candidate(logs, [1, 2], { ...setup, isUnclean: true });
    assertEquals(await node.nomineeAfter(SESSION_MS), nominee);
  }
});

Deno.test("LogComparison: the wait for an unresponsive replica depends on whether it may have the only copy", async () => {
  const briefMs = baseFailureTimeoutMs(SESSION_MS);
  const cases: [Logs, candidates: number[], Setup, waitMs: number][] = [
    [["0", DOWN, "0"], [1, 2], { fenced: [2] }, Infinity],
    [["0", DOWN], [1], { fenced: [2] }, SESSION_MS],
    [["0", "0", DOWN], [1, 2], {}, SESSION_MS],
    [["0", "0", DOWN], [1, 2], { fenced: [3] }, 0],
    [["0", "0", DOWN], [1, 2], { fenced: [3], expectedEnd: 2 }, Infinity],
    [["0", "00", DOWN], [1], { expectedEnd: 2 }, SESSION_MS],
    [["0", "0"], [1], { expectedEnd: 2 }, 0],
    [["0", DOWN], [1, 2], { isUnclean: true }, SESSION_MS],
    [["0", DOWN], [1, 2], { isUnclean: true, fenced: [2] }, briefMs],
  ];
  const times = [
    FIRST_ROUND_MS,
    briefMs - 10,
    briefMs,
    SESSION_MS - 10,
    SESSION_MS,
    100 * SESSION_MS,
  ];
  for (const [i, [logs, candidates, setup, waitMs]] of cases.entries()) {
    const node = new Candidate(logs, candidates, setup);
    const startMs = node.clock.monotonic();
    for (const ms of times) {
      const nominee = await node.nomineeAfter(startMs + ms - node.clock.monotonic());
      assertEquals(nominee !== null, ms >= waitMs, `case ${i} after ${ms} ms`);
    }
  }
});

Deno.test("LogComparison: a known loss is forgotten only once the partition has a leader", async () => {
  const node = new Candidate(["0", DOWN], [1]);
  const { comparison, local, replica } = node;
  let elections = 0;
  comparison.expectEnd(replica, 2, () => elections++);
  for (const [leader, expected] of [[NO_LEADER, [null, 0]], [2, [1, 1]]] as const) {
    local.apply({ leader, lastKnownElr: [] });
    comparison.update(replica);
    local.apply({ leader: NO_LEADER, lastKnownElr: [1] });
    comparison.update(replica);
    assertEquals([await node.nomineeAfter(SESSION_MS), elections], [...expected]);
  }
});

Deno.test("LogComparison: a reported log end is discarded if its broker restarts or stops", async () => {
  const node = new Candidate(["00", "0"], [1, 2]);
  assertEquals(await node.nomineeAfter(), 1);
  node.register(2, 21);
  node.errorOf = () => ErrorCode.KAFKA_STORAGE_ERROR;
  assertEquals(await node.nomineeAfter(), null);
  node.errorOf = () => ErrorCode.NONE;
  assertEquals(await node.nomineeAfter(), 1);
  node.logs[1] = DOWN;
  await node.nomineeAfter();
  assertEquals(await node.nomineeAfter(), null);
});

Deno.test("LogComparison: only a log with a later epoch needs a second request, and counts only if that succeeds", async () => {
  const node = new Candidate(["0", "00", "01"], [1]);
  node.errorOf = (_, epoch) => epoch === 0 ? ErrorCode.KAFKA_STORAGE_ERROR : ErrorCode.NONE;
  assertEquals(await node.nomineeAfter(), null);
  assertEquals(node.requests, ["epoch 9 from 2", "epoch 9 from 3", "epoch 0 from 3"]);
  const empty = new Candidate(["", "1"], [1]);
  assertEquals([await empty.nomineeAfter(), empty.requests], [2, ["epoch 9 from 2"]]);
});

Deno.test("LogComparison: a nomination ends with its comparison, and a late response does not renew it", async () => {
  const endings: ((node: Candidate) => void)[] = [
    ({ comparison, replica }) => comparison.update(replica),
    ({ comparison, replica }) => comparison.remove(replica),
    ({ comparison }) => comparison.stop(),
    ({ local }) => local.log.takeOffline(new Error("disk failure")),
    ({ comparison, replica, local }) => {
      local.apply({ leader: 2, isr: [2] });
      comparison.update(replica);
    },
  ];
  for (const end of endings) {
    const node = new Candidate(["0", "0"], [1, 2]);
    await node.nomineeAfter();
    const [nomination] = node.proposed;
    const response = Promise.withResolvers<number>();
    node.errorOf = () => response.promise;
    await node.nomineeAfter();
    assertEquals(nomination.isOpen, true);
    end(node);
    await node.nomineeAfter(BACKOFF_MS);
    response.resolve(ErrorCode.NONE);
    await settle();
    assertEquals(
      [nomination.isOpen, node.proposed, node.requests.length],
      [false, [], 2],
      String(end),
    );
  }
});

Deno.test("LogComparison: it retries, and warns if a partition still waits at the maximum backoff", async () => {
  for (const isRemoved of [false, true]) {
    const node = new Candidate(["0", DOWN], [1, 2]);
    await node.nomineeAfter();
    assertEquals(node.logger.lines, []);
    node.clock.advance(2 * BACKOFF_MS);
    if (isRemoved) node.comparison.remove(node.replica);
    await settle();
    const missing = { broker: 2, log: "topic-0", error: "Error: connection refused" };
    assertEquals(node.logger.lines.map(({ fields }) => fields), isRemoved ? [] : [missing]);
  }
});

Deno.test("LogComparison: it stops polling once no partition waits", async () => {
  const node = new Candidate(["0", "0"], [1, 2]);
  node.comparison.remove(node.replica);
  const timers = recordTimers(node.clock);
  await node.nomineeAfter();
  assertEquals([timers, node.requests], [[], []]);
});
