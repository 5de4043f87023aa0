import { assertEquals } from "../../lib/testing/assert.ts";
import { ManualClock } from "../../lib/testing/manual_clock.ts";
import { HeldAcks } from "../../cluster/replicas/held_acks.ts";
import type { Partition, PartitionWatcher } from "../../cluster/replicas/partition.ts";
import { ACKS_ONE, imageOf, TestPartition } from "../../cluster/testing/test_partition.ts";
import { NODE } from "../../cluster/testing/test_replicas.ts";
import { ErrorCode } from "../../protocol/errors.ts";
import type { LogManager } from "../../storage/manager/log_manager.ts";
import { textBatch } from "../../storage/testing/batches.ts";
import { isAcknowledged, waitForAcks } from "./acknowledgment.ts";
import { ProduceNode } from "./testing/produce_node.ts";

/** A fake replicated partition with only the members that `waitForAcks` uses. */
class FakePartition {
  highWatermark = 0;
  flushedOffset = 0;
  readonly heldAcks = new HeldAcks();
  isrSize = 3;
  hasMinIsr = true;
  failure: number | null = null;
  readonly log = { isOffline: false };
  readonly watchers = new Set<PartitionWatcher>();

  watch(watcher: PartitionWatcher): void {
    this.watchers.add(watcher);
  }

  unwatch(watcher: PartitionWatcher): void {
    this.watchers.delete(watcher);
  }

  hasLedSince(): boolean {
    return true;
  }

  localResult(offset: number): number | null {
    if (this.log.isOffline) return ErrorCode.KAFKA_STORAGE_ERROR;
    return this.flushedOffset >= offset ? ErrorCode.NONE : null;
  }

  replicationResult(offset: number): number | null {
    return this.failure ?? (this.highWatermark >= offset ? ErrorCode.NONE : null);
  }

  /** Simulates the followers catching up to `highWatermark`. */
  advance(highWatermark: number): void {
    this.highWatermark = highWatermark;
    for (const watcher of this.watchers) watcher.partitionChanged(this.partition);
  }

  /** Simulates writing the log up to `offset`, including an fsync if the topic requires one. */
  onFlushed(offset: number): void {
    this.flushedOffset = offset;
    for (const watcher of this.watchers) watcher.partitionChanged(this.partition);
  }

  fail(code: number): void {
    this.failure = code;
    for (const watcher of this.watchers) watcher.partitionChanged(this.partition);
  }

  get partition(): Partition {
    return this as unknown as Partition;
  }
}

const ACKS_ALL = -1;

/** Starts waiting for writes that end at the given offsets. */
function write(
  partitions: readonly FakePartition[],
  endOffsets: readonly number[],
  acks = ACKS_ALL,
) {
  const clock = new ManualClock();
  const flushes: (() => void)[] = [];
  const logs = { whenFlushed: (then: () => void) => flushes.push(then) } as unknown as LogManager;
  const writes = partitions.map(({ partition }, i) => ({
    partition,
    endOffset: endOffsets[i],
    leaderEpoch: 0,
  }));
  const state = { codes: null as number[] | null };
  waitForAcks(writes, acks, 1000, logs, clock).then((codes) => state.codes = codes);
  return {
    clock,
    flush: () => flushes.splice(0).forEach((then) => then()),
    async codes() {
      await Promise.resolve();
      return state.codes;
    },
  };
}

Deno.test("acknowledgment: acks=1 completes once the write is in the local log", async () => {
  const partition = new FakePartition();
  const offline = new FakePartition();
  offline.log.isOffline = true;
  const waiting = write([partition, offline], [5, 5], 1);
  partition.onFlushed(5);
  assertEquals(await waiting.codes(), null);
  waiting.flush();
  assertEquals(await waiting.codes(), [ErrorCode.NONE, ErrorCode.KAFKA_STORAGE_ERROR]);
});

Deno.test("acknowledgment: acks=1 waits for fsync if the topic requires it", async () => {
  const partition = new FakePartition();
  const waiting = write([partition], [5], 1);
  waiting.flush();
  partition.onFlushed(4);
  assertEquals(await waiting.codes(), null);
  partition.onFlushed(5);
  assertEquals(await waiting.codes(), [ErrorCode.NONE]);
  assertEquals(partition.watchers.size, 0);
});

Deno.test("acknowledgment: acks=all completes once every partition has replicated its write", async () => {
  const a = new FakePartition();
  const b = new FakePartition();
  const waiting = write([a, b], [5, 9]);
  waiting.flush();
  a.advance(5);
  b.advance(8);
  assertEquals(await waiting.codes(), null);
  b.advance(9);
  assertEquals(await waiting.codes(), [ErrorCode.NONE, ErrorCode.NONE]);
  assertEquals([a.watchers.size, b.watchers.size], [0, 0]);
});

Deno.test("acknowledgment: a write that is already replicated does not wait", async () => {
  const partition = new FakePartition();
  partition.advance(7);
  const waiting = write([partition], [7]);
  waiting.flush();
  assertEquals(await waiting.codes(), [ErrorCode.NONE]);
});

Deno.test("acknowledgment: only unreplicated writes time out", async () => {
  const a = new FakePartition();
  const b = new FakePartition();
  const waiting = write([a, b], [5, 5]);
  waiting.flush();
  b.advance(5);
  waiting.clock.advance(999);
  assertEquals(await waiting.codes(), null);
  waiting.clock.advance(1);
  assertEquals(await waiting.codes(), [ErrorCode.REQUEST_TIMED_OUT, ErrorCode.NONE]);
  assertEquals([a.watchers.size, b.watchers.size], [0, 0]);
});

Deno.test("acknowledgment: a write that waits only for the local disk outlasts a short timeout", async () => {
  for (const isDiskWorking of [true, false]) {
    const alone = Object.assign(new FakePartition(), { isrSize: 1 });
    const belowMinimum = Object.assign(new FakePartition(), { isrSize: 1, hasMinIsr: false });
    const waiting = write([alone, belowMinimum], [5, 5]);
    waiting.flush();
    waiting.clock.advance(29_999);
    assertEquals(await waiting.codes(), null);
    belowMinimum.advance(5);
    if (isDiskWorking) alone.advance(5);
    waiting.clock.advance(1);
    const { NONE, REQUEST_TIMED_OUT } = ErrorCode;
    const expected = [isDiskWorking ? NONE : REQUEST_TIMED_OUT, REQUEST_TIMED_OUT];
    assertEquals(await waiting.codes(), expected);
    assertEquals(alone.watchers.size, 0);
  }
});

Deno.test("acknowledgment: losing leadership fails only that partition", async () => {
  const a = new FakePartition();
  const b = new FakePartition();
  const waiting = write([a, b], [5, 5]);
  waiting.flush();
  a.fail(ErrorCode.NOT_LEADER_OR_FOLLOWER);
  assertEquals(await waiting.codes(), null);
  a.failure = null; // The first result is final.
  b.advance(5);
  assertEquals(await waiting.codes(), [ErrorCode.NOT_LEADER_OR_FOLLOWER, ErrorCode.NONE]);
});

Deno.test("acknowledgment: a change of one partition checks only that partition", async () => {
  let checks = 0;
  class Counted extends FakePartition {
    override replicationResult(offset: number): number | null {
      checks++;
      return super.replicationResult(offset);
    }
  }
  const partitions = Array.from({ length: 100 }, () => new Counted());
  const waiting = write(partitions, partitions.map(() => 1));
  waiting.flush();
  for (const partition of partitions) partition.advance(1);
  assertEquals(await waiting.codes(), partitions.map(() => ErrorCode.NONE));
  assertEquals(checks, 2 * partitions.length);
});

Deno.test("acknowledgment: isAcknowledged() requires the durability that acks specifies", () => {
  const fake = new FakePartition();
  const results = () =>
    [1, ACKS_ALL].map((acks) =>
      isAcknowledged({ partition: fake.partition, endOffset: 5, leaderEpoch: 0 }, acks)
    );
  assertEquals(results(), [false, false]);
  fake.onFlushed(5);
  assertEquals(results(), [true, false]);
  fake.advance(5);
  assertEquals(results(), [true, true]);
  fake.fail(ErrorCode.NOT_ENOUGH_REPLICAS_AFTER_APPEND);
  assertEquals(results(), [true, false]);
});

Deno.test("acknowledgment: a write survives a new leader epoch, but not an interrupted leadership", async () => {
  for (
    const [leaders, error] of [[[NODE], "NONE"], [[-1, NODE], "NOT_LEADER_OR_FOLLOWER"]] as const
  ) {
    const node = new ProduceNode();
    const sent = node.send([{}]);
    for (const leader of leaders) node.elect(leader);
    assertEquals(await node.errors(sent), [error]);
  }
});

Deno.test("acknowledgment: a former leader fails an unwritten write, and reports a disk failure first", async () => {
  const node = new ProduceNode();
  const writes = [{ partition: node.partition(), endOffset: 1, leaderEpoch: 0 }];
  const wait = (acks: number) =>
    node.outcome(waitForAcks(writes, acks, 1000, node.logs, node.clock));
  node.elect(-1);
  node.elect(NODE);
  assertEquals(await wait(1), [ErrorCode.NOT_LEADER_OR_FOLLOWER]);
  node.failDisk();
  assertEquals(await wait(ACKS_ALL), [ErrorCode.KAFKA_STORAGE_ERROR]);
});

/** Returns a leader that has offered a move this long ago, and its latest acks=1 write. */
function writeAfterOffer(offerAgeMs: number) {
  const leader = new TestPartition(imageOf({ replicas: [1, 2, 3], isr: [1, 2, 3] }));
  const { partition, log } = leader;
  partition.append(textBatch(["a"]), "client", ACKS_ALL);
  assertEquals(partition.offerMove(), true);
  leader.test.clock.advance(offerAgeMs);
  leader.appendAndFlush("b");
  const write = { partition, endOffset: log.logEndOffset, leaderEpoch: partition.leaderEpoch };
  return { leader, write };
}

Deno.test("acknowledgment: acks=1 waits for the ISR until an offer of a move has expired", () => {
  assertEquals(isAcknowledged(writeAfterOffer(20_000).write, ACKS_ONE), true);
  const { leader, write } = writeAfterOffer(19_999);
  assertEquals(isAcknowledged(write, ACKS_ONE), false);
  for (const id of [2, 3]) leader.fetch(id, write.endOffset);
  assertEquals(isAcknowledged(write, ACKS_ONE), true);
});

Deno.test("acknowledgment: a held acks=1 write fails if another broker takes over", () => {
  const { leader, write } = writeAfterOffer(0);
  leader.apply({ leader: 2, leaderEpoch: 1, isr: [2] });
  assertEquals(isAcknowledged(write, ACKS_ONE), false);
});

Deno.test("acknowledgment: a held acks=1 write succeeds once the leader can have no successor", () => {
  const { leader, write } = writeAfterOffer(0);
  leader.apply({ isr: [1] });
  assertEquals(isAcknowledged(write, ACKS_ONE), true);
});
