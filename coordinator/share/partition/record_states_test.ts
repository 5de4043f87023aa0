/** The sequences of acquisitions and writes that Kafka 4.3.1 produces. */
import { assertEquals, assertThrows } from "../../../lib/testing/assert.ts";
import { KafkaError } from "../../../protocol/errors.ts";
import { encodeFailure, RENEW_EXEMPT, wasReleased } from "../../../protocol/share_exemption.ts";
import { TRACKED_MAX } from "../../../protocol/share_report.ts";
import type { StateBatch } from "../persister.ts";
import { mergeBatches } from "../state/merge.ts";
import { AcknowledgeType, isWellFormed } from "./acknowledgements.ts";
import { type AcquireLimits, ROUNDING_OFFSETS_MAX } from "./acquisition.ts";
import { type Conditions, RecordStates } from "./record_states.ts";
import type { ShareSettings } from "./settings.ts";

const { ACCEPT, RELEASE, REJECT, RENEW } = AcknowledgeType;
const EPOCH = 1_800_000_000_000;
const OWNER = { memberId: "a" };

class Fixture {
  readonly states: RecordStates;
  readonly conditions: Conditions;

  /** @param ends The last offset of each log batch. */
  constructor(private readonly ends: readonly number[], settings: Partial<ShareSettings> = {}) {
    const defaults = { lockDurationMs: 30_000, deliveryCountLimit: 5, recordLocksMax: 2000 };
    const others = { isRenewEnabled: true, retryBackoffMs: 0, retryBackoffMsMax: 1000 };
    const all = { ...defaults, ...others, ...settings };
    this.conditions = { nowMs: 0, timestamp: EPOCH, hasDeadLetters: false, settings: all };
    this.states = new RecordStates(0, [], this.conditions);
  }

  acquire(limits: Partial<AcquireLimits> = {}): number[][] {
    const { states, ends, conditions } = this;
    const offset = states.fetchOffset(conditions.settings) ?? Infinity;
    const lastOffsets = ends.filter((end) => end >= offset);
    const baseOffsets = [-1, ...ends].slice(-lastOffsets.length - 1, -1).map((end) => end + 1);
    if (lastOffsets.length === 0) return [];
    const batches = { count: lastOffsets.length, baseOffsets, lastOffsets, aborted: [] };
    const all = { maxRecords: 500, batchSize: 500, isRecordLimit: false, ...limits };
    return states.acquire(OWNER, batches, all, conditions)
      .map(({ firstOffset, lastOffset }) => [firstOffset, lastOffset]);
  }

  acknowledge([firstOffset, lastOffset]: number[], ...acknowledgeTypes: number[]) {
    const { states, conditions } = this;
    states.acknowledge(OWNER, [{ firstOffset, lastOffset, acknowledgeTypes }], conditions);
    const changes = states.beginWrite();
    states.endWrite(true, conditions);
    return changes;
  }
}

Deno.test("RecordStates: records that are always released come in ever smaller parts", () => {
  const fixture = new Fixture([7]);
  const deliveries: string[] = [];
  for (let [range] = fixture.acquire(); range !== undefined; [range] = fixture.acquire()) {
    deliveries.push([...new Set(range)].join("-"));
    fixture.acknowledge(range, RELEASE);
  }
  assertEquals(deliveries.join(" "), "0-7 0-7 0-7 0-3 0 1 2 3 4-7 4 5 6 7");
  assertEquals(fixture.states.startOffset, 8);
});

Deno.test("RecordStates: batch_optimized rounds up and splits at batch boundaries, within a bound", () => {
  const fixture = new Fixture([2, 5, 8, 11, 14, 99_999]);
  assertEquals(fixture.acquire({ maxRecords: 10, batchSize: 4 }), [[0, 5], [6, 11]]);
  assertEquals(fixture.acquire({ maxRecords: 2, isRecordLimit: true }), [[12, 13]]);
  assertEquals(fixture.acquire({ maxRecords: 2 }), [[14, 14], [15, 15 + ROUNDING_OFFSETS_MAX]]);
});

Deno.test("RecordStates: a write has the start offset before its own effect", () => {
  const fixture = new Fixture([9]);
  fixture.acquire();
  fixture.acknowledge([5, 6], REJECT);
  const { startOffset, deliveryCompleteCount } = fixture.acknowledge([0, 2], ACCEPT);
  assertEquals([startOffset, deliveryCompleteCount, fixture.states.startOffset], [0, 5, 3]);
});

Deno.test("RecordStates: a waiting record blocks the window only without retry backoff", () => {
  for (const [retryBackoffMs, expected] of [[0, []], [100, [[100, 199]]]] as const) {
    const fixture = new Fixture([99, 199], { recordLocksMax: 100, retryBackoffMs });
    fixture.acknowledge([1, fixture.acquire()[0][1]], ACCEPT);
    assertEquals<unknown>(fixture.acquire(), expected);
  }
});

Deno.test("RecordStates: with retry backoff, the number of runs is bounded", () => {
  const ends = Array.from({ length: 30 }, (_, i) => 1000 * i + 999);
  const fixture = new Fixture(ends, { retryBackoffMs: 100 });
  const types = Array.from({ length: 1000 }, (_, i) => i % 2 === 0 ? ACCEPT : REJECT);
  fixture.acknowledge(fixture.acquire()[0], RELEASE, ...types.slice(1));
  for (let [range] = fixture.acquire(); range !== undefined; [range] = fixture.acquire()) {
    fixture.acknowledge(range, ...types);
  }
  assertEquals(fixture.states.runs.length, TRACKED_MAX);
});

Deno.test("RecordStates: waiting retries hold no locks, and their number is bounded", () => {
  const ends = Array.from({ length: 60 }, (_, i) => 500 * i + 499);
  const fixture = new Fixture(ends, { retryBackoffMs: 100 });
  for (let [range] = fixture.acquire(); range !== undefined; [range] = fixture.acquire()) {
    fixture.acknowledge(range, RELEASE);
  }
  assertEquals(fixture.states.unfinishedCount, TRACKED_MAX);
});

Deno.test("RecordStates: a load continues a backoff, and restarts one without a timestamp only once", () => {
  const { conditions } = new Fixture([], { retryBackoffMs: 100 });
  const load = (stored: StateBatch[], elapsedMs: number) =>
    new RecordStates(0, stored, { ...conditions, timestamp: EPOCH + elapsedMs });
  const old = { firstOffset: 0, lastOffset: 0, deliveryState: 0, deliveryCount: 2 };
  const upgraded = mergeBatches([old], load([old], 0).beginWrite().stateBatches, 0);
  assertEquals(upgraded, [{ ...old, unknownTaggedFields: encodeFailure(false, EPOCH + 200) }]);
  const deadlines = [-5000, 0, 150, 200].map((elapsedMs) => load(upgraded, elapsedMs).deadlineMs);
  assertEquals(deadlines, [200, 200, 50, Infinity]);
});

Deno.test("RecordStates: a release is reported only on request, and not after a crash", () => {
  const batches = { count: 1, baseOffsets: [0], lastOffsets: [1], aborted: [] };
  for (const reportsReleases of [false, true]) {
    const fixture = new Fixture([1]);
    const { states, conditions } = fixture;
    const limits = { maxRecords: 2, batchSize: 2, isRecordLimit: true, reportsReleases };
    const afterCrash = () => {
      states.release(OWNER, conditions);
      return states.acquire(OWNER, batches, limits, conditions).map(wasReleased);
    };
    fixture.acquire();
    const [stored] = fixture.acknowledge([0, 0], RELEASE).stateBatches;
    assertEquals(stored.unknownTaggedFields, undefined);
    assertEquals(afterCrash(), reportsReleases ? [true, false] : [false]);
    fixture.acknowledge([0, 1], RENEW_EXEMPT);
    assertEquals(afterCrash(), [false]);
  }
});

Deno.test("RecordStates: a crash during an exempt delivery replaces the stored release", () => {
  const fixture = new Fixture([0], { retryBackoffMs: 100 });
  const { states, conditions } = fixture;
  const released = fixture.acknowledge(fixture.acquire()[0], RELEASE).stateBatches;
  states.expire({ ...conditions, nowMs: 100 });
  fixture.acknowledge(fixture.acquire()[0], RENEW_EXEMPT);
  states.release(OWNER, conditions);
  assertEquals(mergeBatches(released, states.beginWrite().stateBatches, 0), [
    { ...released[0], unknownTaggedFields: encodeFailure(false, EPOCH + 100) },
  ]);
});

Deno.test("RecordStates: invalid acknowledgements fail with Kafka's errors", () => {
  const fixture = new Fixture([4], { isRenewEnabled: false });
  const errorOf = (range: number[], type: number) =>
    assertThrows(() => fixture.acknowledge(range, type), KafkaError).errorName;
  assertEquals(errorOf([0, 0], ACCEPT), "INVALID_RECORD_STATE");
  fixture.acquire();
  assertEquals(errorOf([4, 5], ACCEPT), "INVALID_REQUEST");
  assertEquals(errorOf([0, 0], RENEW), "INVALID_RECORD_STATE");
  fixture.acknowledge([2, 2], ACCEPT);
  assertEquals(errorOf([0, 4], ACCEPT), "INVALID_RECORD_STATE");
  assertEquals(fixture.states.acquiredCount, 4);
});

Deno.test("isWellFormed() rejects unordered ranges and invalid types", () => {
  const check = (...batches: number[][]) =>
    isWellFormed(
      batches.map(([firstOffset, lastOffset, ...acknowledgeTypes]) => (
        { firstOffset, lastOffset, acknowledgeTypes }
      )),
      false,
    );
  assertEquals(check([0, 1, ACCEPT], [2, 3, ACCEPT, RELEASE]), true);
  const invalid = [[1, 0, ACCEPT], [0, 0], [0, 2, ACCEPT, ACCEPT], [0, 0, RENEW], [0, 0, -1]];
  for (const batch of invalid) assertEquals(check(batch), false, `${batch}`);
  assertEquals(check([2, 3, ACCEPT], [0, 1, ACCEPT]), false);
});

Deno.test("RecordStates: one read skips a whole aborted batch, even with a record limit of 1", () => {
  const { states, conditions } = new Fixture([]);
  const aborted = [{ firstOffset: 0, lastOffset: 999 }];
  const batches = { count: 1, baseOffsets: [0], lastOffsets: [999], aborted };
  const limits = { maxRecords: 1, batchSize: 1, isRecordLimit: true };
  assertEquals(states.acquire(OWNER, batches, limits, conditions), []);
  assertEquals(states.startOffset, 1000);
});
