/** Tests a replicated partition: elections, ISR changes, acknowledgments and truncations. */
import { DESCRIPTOR_BACKOFF_MS } from "../../lib/fs/descriptor_retry.ts";
import { assertEquals, assertThrows } from "../../lib/testing/assert.ts";
import { LogRecorder } from "../../lib/testing/log_recorder.ts";
import { FileSystemError } from "../../lib/testing/memory_files.ts";
import { ErrorCode, KafkaError } from "../../protocol/errors.ts";
import type { LogConfig } from "../../storage/log/log_config.ts";
import { textBatch } from "../../storage/testing/batches.ts";
import { settle } from "../../storage/testing/settle.ts";
import { TestLog } from "../../storage/testing/test_log.ts";
import { NO_LEADER, type PartitionImage } from "../image/metadata_image.ts";
import { FetchTimes } from "../replication/follower.ts";
import { IsrLog } from "../replication/isr_log.ts";
import { LAG_MS_MAX } from "../testing/test_host.ts";
import { errorOf } from "../testing/test_moves.ts";
import {
  ACKS_ONE,
  batchAt,
  imageOf,
  nextImage,
  notifies,
  TestPartition,
} from "../testing/test_partition.ts";
import { ACKS_ALL } from "./partition.ts";

const NOT_LEADER = "NOT_LEADER_OR_FOLLOWER";
const DISK_FAILURE = new Error("disk failure");

type Change = (leader: TestPartition) => unknown;

/** Returns the leader of replicas 1, 2 and 3, which has flushed two records. */
function leaderWith(isr: number[], config: Partial<LogConfig> = {}): TestPartition {
  const leader = new TestPartition(imageOf({ replicas: [1, 2, 3], isr }), config);
  for (const value of ["a", "b"]) leader.appendAndFlush(value);
  return leader;
}

/** Returns a follower in epoch 1, with two uncommitted records. */
function formerLeader(): TestPartition {
  const follower = leaderWith([1, 2]);
  follower.apply({ leader: 2, leaderEpoch: 1 });
  return follower;
}

Deno.test("Partition: ignores metadata that an AlterPartition response has overtaken", () => {
  const leader = leaderWith([1]);
  const { partition, host } = leader;
  const { image } = partition;
  leader.fetch(2, 2);
  host.proposed[0].committed(nextImage(partition, { isr: [1, 2] }));
  partition.applyImage(image!);
  assertEquals(partition.image!.isr, [1, 2]);
});

Deno.test("Partition: ignores the response to a superseded proposal, or from another leader epoch", () => {
  const cases: { reason: string; change: Change; leaderEpoch: number }[] = [
    { reason: "newer metadata", change: (leader) => leader.apply({}), leaderEpoch: 0 },
    {
      reason: "replica removed",
      change: ({ partition }) => partition.markRemoved(),
      leaderEpoch: 0,
    },
    { reason: "new epoch", change: () => {}, leaderEpoch: 1 },
  ];
  for (const { reason, change, leaderEpoch } of cases) {
    const leader = leaderWith([1]);
    leader.fetch(2, 2);
    change(leader);
    leader.host.proposed[0].committed(nextImage(leader.partition, { isr: [1, 2], leaderEpoch }));
    assertEquals(leader.partition.image!.isr, [1], reason);
  }
});

Deno.test("Partition: commits wait for a joining follower until its current proposal is rejected", () => {
  const leader = leaderWith([1]);
  leader.fetch(2, 2);
  leader.apply({});
  leader.fetch(2, 2);
  leader.host.fenced.add(2);
  leader.appendAndFlush("c");
  const [superseded, current] = leader.host.proposed;
  superseded.rejected("INELIGIBLE_REPLICA");
  assertEquals(leader.log.highWatermark, 2);
  current.rejected("INELIGIBLE_REPLICA");
  assertEquals(leader.log.highWatermark, 3);
  assertEquals(current.isOpen, false);
});

Deno.test("Partition: only a leader or an only replica expires records, also after a replica move", () => {
  const cases = [
    { reason: "it leads", replicas: [1, 2], leader: 1, isFollower: false },
    { reason: "another broker leads", replicas: [1, 2], leader: 2, isFollower: true },
    { reason: "another broker may lead", replicas: [1, 2], leader: NO_LEADER, isFollower: true },
    { reason: "it is the only replica", replicas: [1], leader: NO_LEADER, isFollower: false },
  ];
  for (const { reason, isFollower, ...fields } of cases) {
    const { partition, log } = new TestPartition(imageOf(fields));
    const copy = new TestLog().log;
    assertEquals(notifies(partition, () => partition.replaceLog(copy)), true);
    assertEquals(log.isFollower, isFollower, reason);
    assertEquals(copy.isFollower, isFollower, reason);
    assertEquals(notifies(partition, () => copy.replica!.notifySoon!()), true);
  }
});

Deno.test("Partition: only a replicated log journals its producers for truncations", () => {
  for (const replicas of [[1], [1, 2]]) {
    const leader = new TestPartition(imageOf({ replicas }));
    leader.append("a");
    assertEquals(leader.log.producerState.rewindTo(0), replicas.length > 1);
  }
});

Deno.test("Partition: leadership is uninterrupted until another broker leads or the replica is removed", () => {
  const replica = formerLeader();
  const ledSince = () => [0, 1, 2, 3].filter((epoch) => replica.partition.hasLedSince(epoch));
  assertEquals(ledSince(), []);
  replica.apply({ leader: 1, leaderEpoch: 2 });
  replica.apply({ leaderEpoch: 3 });
  assertEquals(ledSince(), [2, 3]);
  replica.partition.markRemoved();
  assertEquals(ledSince(), []);
});

Deno.test("Partition: a removed leader rejects the writes that were already in flight", () => {
  const leader = new TestPartition();
  leader.append("a");
  leader.partition.markRemoved();
  assertThrows(() => leader.append("b"), KafkaError, "Leader not local");
  assertEquals(leader.log.logEndOffset, 1);
});

Deno.test("Partition: only the records of earlier epochs are inherited, and a new replica needs them to join", () => {
  const leader = new TestPartition();
  leader.append("a");
  leader.apply({ leaderEpoch: 1 });
  leader.append("b");
  leader.apply({ replicas: [1, 2], addingReplicas: [2] });
  assertEquals(leader.partition.isInherited(0), true);
  assertEquals(leader.partition.isInherited(1), false);
  assertEquals(leader.partition.replicationFactor, 1);
  leader.fetch(2, 0);
  assertEquals(leader.proposedIsrs, []);
  leader.fetch(2, 1);
  assertEquals(leader.proposedIsrs, [[1, 2]]);
});

Deno.test("Partition: a follower neither starts an epoch nor commits records, even after a hold", () => {
  const { partition, log } = formerLeader();
  partition.hold("tiering");
  partition.release("tiering");
  assertEquals(partition.logEnd, { epoch: 0, endOffset: 2 });
  assertEquals(log.highWatermark, 0);
});

Deno.test("Partition: a held leader commits nothing until it is released", () => {
  const leader = leaderWith([1, 2]);
  const { partition, log } = leader;
  const notifiesOfHold = () => notifies(partition, () => partition.hold("tiering"));
  assertEquals(notifiesOfHold(), true);
  assertEquals(notifiesOfHold(), false, "it is already held");
  leader.fetch(2, 2);
  assertEquals(log.highWatermark, 0);
  assertEquals(notifies(partition, () => partition.release("tiering")), true);
  assertEquals(log.highWatermark, 2);
});

Deno.test("Partition: proposes to remove a lagging follower, unless the epoch is new or the log is offline", () => {
  const cases: { reason: string; change: Change; proposed: number[][] }[] = [
    { reason: "same epoch", change: (leader) => leader.apply({}), proposed: [[1]] },
    { reason: "new epoch", change: (leader) => leader.apply({ leaderEpoch: 1 }), proposed: [] },
    { reason: "offline", change: ({ log }) => log.takeOffline(DISK_FAILURE), proposed: [] },
  ];
  for (const { reason, change, proposed } of cases) {
    const leader = leaderWith([1, 2]);
    leader.test.clock.advance(LAG_MS_MAX + 1);
    change(leader);
    leader.partition.maybeShrinkIsr();
    assertEquals(leader.proposedIsrs, proposed, reason);
  }
});

Deno.test("Partition: an online leader commits once it stops waiting for a follower outside the ISR", () => {
  const timeOut = ({ test, partition }: TestPartition) => {
    test.clock.advance(LAG_MS_MAX);
    partition.maybeShrinkIsr();
  };
  const fence = ({ partition, host }: TestPartition) => {
    host.fenced.add(2);
    partition.followersChanged();
  };
  const timeOutOffline = (leader: TestPartition) => {
    leader.log.takeOffline(DISK_FAILURE);
    timeOut(leader);
  };
  const cases: { reason: string; change: Change; commits: boolean }[] = [
    {
      reason: "still waiting",
      change: ({ partition }) => partition.maybeShrinkIsr(),
      commits: false,
    },
    { reason: "fenced", change: fence, commits: true },
    { reason: "timed out", change: timeOut, commits: true },
    { reason: "offline", change: timeOutOffline, commits: false },
  ];
  for (const { reason, change, commits } of cases) {
    const leader = leaderWith([1]);
    leader.fetch(2, 2);
    leader.host.proposed[0].rejected("INELIGIBLE_REPLICA");
    leader.appendAndFlush("c");
    assertEquals(notifies(leader.partition, () => change(leader)), commits, reason);
    assertEquals(leader.log.highWatermark, commits ? 3 : 2, reason);
  }
});

Deno.test("Partition: rejects a fetch from a stale broker epoch or a non-replica, or to a follower", () => {
  const leader = leaderWith([1, 2]);
  leader.host.epochs.set(2, 20);
  assertEquals(errorOf(() => leader.fetch(2, 2, { brokerEpoch: 19 })), NOT_LEADER);
  for (const id of [1, 4]) assertEquals(errorOf(() => leader.fetch(id, 2)), NOT_LEADER);
  assertEquals(errorOf(() => formerLeader().fetch(3, 2)), NOT_LEADER);
  assertEquals(leader.log.highWatermark, 0);
  leader.fetch(2, 2, { brokerEpoch: 20 });
  assertEquals(leader.log.highWatermark, 2);
});

Deno.test("Partition: a leader notifies watchers only if a waiting request may be affected", () => {
  const leader = leaderWith([1, 2]);
  const { partition } = leader;
  const steps = [
    { name: "first fetch", run: () => leader.fetch(2, 0), wakes: true },
    { name: "repeated fetch", run: () => leader.fetch(2, 0), wakes: false },
    { name: "commit", run: () => leader.fetch(2, 2), wakes: true },
    {
      name: "idle",
      run: () => partition.follower(2)!.attachSession(new FetchTimes()),
      wakes: false,
    },
    { name: "fetch outside the session", run: () => leader.fetch(2, 2), wakes: true },
    { name: "deletion", run: () => partition.deleteRecords(1), wakes: true },
    {
      name: "follower's deletion",
      run: () => leader.fetch(2, 2, { logStartOffset: 1 }),
      wakes: true,
    },
    { name: "records to replicate", run: () => leader.appendAndFlush("c"), wakes: true },
    { name: "repeated flush", run: () => leader.flush(), wakes: false },
    { name: "brokers changed", run: () => partition.followersChanged(), wakes: true },
    {
      name: "followers removed",
      run: () => leader.apply({ replicas: [1], isr: [1] }),
      wakes: true,
    },
    {
      name: "brokers changed without followers",
      run: () => partition.followersChanged(),
      wakes: false,
    },
  ];
  for (const { name, run, wakes } of steps) {
    assertEquals(notifies(partition, run), wakes, name);
  }
});

Deno.test("Partition: a follower notifies watchers if its readable range changes", () => {
  const { partition } = formerLeader();
  const steps = [
    { name: "append", records: batchAt(2), highWatermark: 0, logStartOffset: 0, wakes: false },
    { name: "commit", records: null, highWatermark: 2, logStartOffset: 0, wakes: true },
    { name: "deletion", records: null, highWatermark: 2, logStartOffset: 1, wakes: true },
    { name: "no change", records: null, highWatermark: 2, logStartOffset: 1, wakes: false },
  ];
  for (const { name, wakes, ...data } of steps) {
    const append = () => assertEquals(partition.appendFetched(data), data.records !== null, name);
    assertEquals(notifies(partition, append), wakes, name);
  }
});

Deno.test("Partition: an acks=1 write completes once it is flushed, even if an earlier fsync ends later", () => {
  const leader = leaderWith([1, 2]);
  const { partition } = leader;
  leader.append("c");
  assertEquals(partition.localResult(3), null);
  assertEquals(partition.isFlushed, false);
  leader.flush();
  partition.onFlushed(2);
  assertEquals(partition.localResult(3), ErrorCode.NONE);
  assertEquals(partition.isFlushed, true);
});

Deno.test("Partition: records that replace truncated ones must be flushed again", async () => {
  const { partition, log } = formerLeader();
  const replace = () =>
    partition.appendFetched({ records: batchAt(1, 1), highWatermark: 0, logStartOffset: 0 });
  await partition.runTruncation(() => log.truncateTo(1));
  replace();
  assertEquals(partition.isFlushed, false);
  partition.onFlushed(2);
  await partition.runTruncation(async () => {
    await log.truncateTo(1);
    partition.onFlushed(1);
    replace();
  });
  assertEquals(partition.isFlushed, false);
  await partition.runTruncation(() => log.truncateFullyAndStartAt(10));
  assertEquals(partition.isFlushed, true, "the log is empty");
});

/** Returns a follower whose truncation to offset 1 has run out of file descriptors. */
function truncatingFollower(): TestPartition {
  const follower = formerLeader();
  follower.test.files.failure = (_, path) => new FileSystemError("EMFILE", path);
  follower.partition.runTruncation(() => follower.log.truncateTo(1));
  return follower;
}

Deno.test("Partition: an elected follower finishes its truncation before it appends", () => {
  const replica = truncatingFollower();
  replica.test.files.failure = () => null;
  replica.apply({ leader: 1, leaderEpoch: 2 });
  assertEquals(replica.append("c").firstOffset, 1);
  assertEquals(replica.partition.localResult(2), null, "the new record is not flushed yet");
});

Deno.test("Partition: a stalled truncation postpones only an update that would allow appends", async () => {
  const cases = [
    { reason: "an election is postponed", leader: 1, isHeld: false, epochDuringStall: 1 },
    { reason: "a held leader cannot append", leader: 1, isHeld: true, epochDuringStall: 2 },
    { reason: "another broker is elected", leader: 3, isHeld: false, epochDuringStall: 2 },
  ];
  for (const { reason, leader, isHeld, epochDuringStall } of cases) {
    const replica = truncatingFollower();
    const { partition, test: { files, clock } } = replica;
    if (isHeld) partition.hold("mirror");
    replica.apply({ leader, leaderEpoch: 2 });
    assertEquals(partition.leaderEpoch, epochDuringStall, reason);
    files.failure = () => null;
    clock.advance(DESCRIPTOR_BACKOFF_MS);
    await settle(() => partition.truncation === null && partition.leaderEpoch === 2);
    assertEquals(partition.leaderId, leader, reason);
    assertEquals(replica.log.logEndOffset, 1, reason);
  }
});

Deno.test("Partition: a leader is isolated if it reaches neither the controller nor a possible successor", () => {
  const cases = [
    { reason: "no follower fetches", fields: { isr: [1, 2, 3] }, fetching: [], isIsolated: true },
    {
      reason: "an ISR member fetches",
      fields: { isr: [1, 2, 3] },
      fetching: [3],
      isIsolated: false,
    },
    {
      reason: "only a non-member fetches",
      fields: { isr: [1, 2] },
      fetching: [3],
      isIsolated: true,
    },
    { reason: "the ELR does not fetch", fields: { elr: [2] }, fetching: [], isIsolated: true },
    { reason: "the ELR fetches", fields: { elr: [2] }, fetching: [2], isIsolated: false },
    { reason: "no follower can be elected", fields: {}, fetching: [], isIsolated: false },
    { reason: "there is no follower", fields: { replicas: [1] }, fetching: [], isIsolated: false },
  ];
  for (const { reason, fields, fetching, isIsolated } of cases) {
    const leader = new TestPartition(imageOf({ replicas: [1, 2, 3], ...fields }));
    const { partition, host } = leader;
    leader.append("a");
    leader.test.clock.advance(host.failureTimeoutMs() + 1);
    for (const id of [...fetching, ...fetching]) leader.fetch(id, 0);
    assertEquals(partition.isIsolated, false);
    host.isOutOfSession = true;
    assertEquals(partition.isIsolated, isIsolated, reason);
    assertEquals(partition.replicationResult(1), isIsolated ? ErrorCode[NOT_LEADER] : null, reason);
    host.wasPaused = true;
    assertEquals(partition.replicationResult(1), null);
  }
});

Deno.test("Partition: an isolated leader accepts only a coordinator's acks=1 writes, and a stopped one none", () => {
  const { partition, host, test } = leaderWith([1, 2]);
  const errors = (origin: "client" | "coordinator") => ({
    acksOne: errorOf(() => partition.append(textBatch(["c"]), origin, ACKS_ONE)),
    acksAll: errorOf(() => partition.append(textBatch(["c"]), origin, ACKS_ALL)),
  });
  test.clock.advance(host.failureTimeoutMs() + 1);
  host.isOutOfSession = true;
  assertEquals(errors("client"), { acksOne: NOT_LEADER, acksAll: NOT_LEADER });
  assertEquals(errors("coordinator"), { acksOne: undefined, acksAll: NOT_LEADER });
  host.isStopped = true;
  assertEquals(errors("coordinator"), { acksOne: NOT_LEADER, acksAll: NOT_LEADER });
});

Deno.test("Partition: sends a purge notice to a follower that may get records with gaps", () => {
  // The high watermark is 2. Broker 2 is in the ISR, 3 in the ELR, and 4 in neither.
  const cases = [
    { reason: "below the purge", compact: false, endOffset: 1, offset: 0, notified: [2, 3, 4] },
    { reason: "after the purge", compact: false, endOffset: 1, offset: 1, notified: [] },
    { reason: "may be compacted", compact: true, endOffset: 1, offset: 1, notified: [2, 3, 4] },
    { reason: "at the high watermark", compact: true, endOffset: 1, offset: 2, notified: [] },
    { reason: "purged beyond it", compact: true, endOffset: 3, offset: 2, notified: [4] },
  ];
  for (const { reason, compact, endOffset, offset, notified } of cases) {
    const leader = leaderWith([1]);
    leader.apply({ replicas: [1, 2, 3, 4], isr: [1, 2], elr: [3] });
    leader.log.config = { ...leader.log.config, compact };
    leader.log.purges.record(endOffset);
    for (const id of [2, 3, 4]) {
      const expected = notified.includes(id) ? { endOffset, epoch: 1 } : undefined;
      assertEquals(leader.partition.purgeNotice(id, offset), expected, `${reason}, broker ${id}`);
    }
  }
});

Deno.test("Partition: a running leader logs each ISR change with its reason", () => {
  const lag = (leader: TestPartition) => {
    leader.fetch(2, 0);
    leader.test.clock.advance(LAG_MS_MAX + 1);
    for (const offset of [0, 1]) leader.fetch(2, offset);
    leader.partition.maybeShrinkIsr();
  };
  const stopFetching = ({ test, partition }: TestPartition) => {
    test.clock.advance(LAG_MS_MAX + 1);
    partition.maybeShrinkIsr();
  };
  const failed = "2: it hung or restarted, or its disk or log failed";
  const cases: { prepare?: Change; fields?: Partial<PartitionImage>; logged: string[] }[] = [
    { logged: [failed] },
    {
      prepare: (leader) => leader.fetch(3, 2),
      fields: { isr: [1, 3] },
      logged: ["3: joined", failed],
    },
    { prepare: lag, logged: ["2: it lagged for longer than replica.lag.time.max.ms"] },
    { prepare: stopFetching, logged: ["2: its fetches stopped arriving"] },
    { prepare: ({ host }) => host.fenced.add(2), logged: ["2: it is fenced or shutting down"] },
    { fields: { replicas: [1, 3] }, logged: ["2: its replica was reassigned"] },
    // Neither a former leader nor a stopped one logs the change.
    { fields: { leader: 2, leaderEpoch: 1, isr: [2] }, logged: [] },
    { prepare: ({ host }) => host.isStopped = true, logged: [] },
  ];
  for (const { prepare, fields, logged } of cases) {
    const leader = leaderWith([1, 2]);
    const logger = new LogRecorder();
    leader.host.isrLog = new IsrLog(logger, leader.test.clock);
    prepare?.(leader);
    leader.apply({ isr: [1], ...fields });
    leader.host.isrLog.flush();
    const lines = logger.lines.map(({ fields: { broker, why = "joined" } }) => `${broker}: ${why}`);
    assertEquals(lines, logged);
  }
});
