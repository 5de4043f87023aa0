import { assert, assertEquals, assertThrows } from "../../lib/testing/assert.ts";
import { FileSystemError, MemoryFiles } from "../../lib/testing/memory_files.ts";
import { controlRecordKey, ControlType } from "../../protocol/control_records/mod.ts";
import { KafkaError } from "../../protocol/errors.ts";
import { BatchView, NO_PRODUCER_EPOCH } from "../../protocol/records/batch.ts";
import { buildBatch } from "../../protocol/records/builder.ts";
import { ProducerState } from "./producer_state.ts";
import { readProducerSnapshot } from "./producer_snapshot.ts";
import { producerBatch, TEST_TIME_MS, textRecord } from "../testing/batches.ts";
import { markerBatch } from "../testing/cleaning.ts";
import { failWith } from "../testing/disk_hooks.ts";

const DIRECTORY = "/data/demo-0";
const PRODUCER = 1000;
const DAY_MS = 24 * 60 * 60 * 1000;

function createFiles(): MemoryFiles {
  const files = new MemoryFiles();
  files.createDirectory(DIRECTORY);
  return files;
}

/** Wraps a `ProducerState` and assigns each batch the next offset, as a log does. */
class Fixture {
  readonly state: ProducerState;

  constructor(readonly files = createFiles()) {
    this.state = new ProducerState(files, DIRECTORY, "demo-0");
  }

  /** Validates and applies a client's batch. Returns the error name, or null if it is accepted. */
  produce(epoch: number, sequence: number, options: Options = {}): string | null {
    const batch = producerBatch(options.producerId ?? PRODUCER, epoch, sequence, options);
    try {
      this.state.check(batch, "client", null);
    } catch (error) {
      return (error as KafkaError).errorName;
    }
    batch.baseOffset = this.state.endOffset;
    this.state.update(batch);
    return null;
  }

  /** Returns the offsets of the batch that this one duplicates, or null. */
  duplicateOf(epoch: number, sequence: number, count = 1): [number, number] | null {
    const batch = producerBatch(PRODUCER, epoch, sequence, { count });
    const duplicate = this.state.findDuplicate(batch);
    return duplicate === undefined ? null : [duplicate.firstOffset, duplicate.lastOffset];
  }

  /** Writes the marker that ends a transaction. */
  endTransaction(type: number, epoch: number, coordinatorEpoch = 5, producerId = PRODUCER): void {
    const value = new Uint8Array(6);
    new DataView(value.buffer).setInt32(2, coordinatorEpoch);
    const record = { timestamp: TEST_TIME_MS + 77, key: controlRecordKey(type), value };
    this.state.update(
      new BatchView(buildBatch([record], {
        baseOffset: this.state.endOffset,
        producerId,
        producerEpoch: epoch,
        transactional: true,
        control: true,
      })),
    );
  }

  get snapshots(): string[] {
    return this.files.list(DIRECTORY).map(({ name }) => name);
  }

  /** Returns a new state that is loaded from the snapshots on disk. */
  reloaded(logStartOffset: number, logEndOffset: number, nowMs = TEST_TIME_MS): Fixture {
    const other = new Fixture(this.files);
    other.state.reload(logStartOffset, logEndOffset, nowMs, DAY_MS);
    return other;
  }
}

interface Options {
  readonly count?: number;
  readonly producerId?: number;
  readonly transactional?: boolean;
  readonly timestamp?: number;
}

const OUT_OF_ORDER = "OUT_OF_ORDER_SEQUENCE_NUMBER";

Deno.test("producers: sequence numbers must be consecutive, counted per record", () => {
  const log = new Fixture();
  assertEquals(log.produce(0, 0, { count: 3 }), null);
  assertEquals(log.produce(0, 3), null);
  assertEquals(log.produce(0, 5), OUT_OF_ORDER);
  assertEquals(log.produce(0, 3), OUT_OF_ORDER);
  assertEquals(log.produce(0, 4), null);
  assertEquals(log.state.endOffset, 5);
});

Deno.test("producers: an unknown producer may start at any sequence number", () => {
  const log = new Fixture();
  assertEquals(log.produce(4, 17), null);
  assertEquals(log.produce(4, 18), null);
});

Deno.test("producers: sequence numbers are tracked per producer", () => {
  const log = new Fixture();
  assertEquals(log.produce(0, 0, { producerId: 1 }), null);
  assertEquals(log.produce(0, 0, { producerId: 2 }), null);
  assertEquals(log.produce(0, 1, { producerId: 1 }), null);
  assertEquals(log.produce(0, 2, { producerId: 2 }), OUT_OF_ORDER);
});

Deno.test("producers: sequence numbers wrap around after the maximum int32", () => {
  const log = new Fixture();
  assertEquals(log.produce(0, 0x7ffffffe, { count: 2 }), null);
  assertEquals(log.produce(0, 1), OUT_OF_ORDER);
  assertEquals(log.produce(0, 0), null);
  const within = new Fixture();
  assertEquals(within.produce(0, 0x7fffffff, { count: 3 }), null);
  assertEquals(within.produce(0, 2), null);
});

Deno.test("producers: a new epoch must start at sequence 0, and an old epoch is fenced", () => {
  const log = new Fixture();
  log.produce(3, 0);
  assertEquals(log.produce(4, 1), OUT_OF_ORDER);
  assertEquals(log.produce(2, 1), "INVALID_PRODUCER_EPOCH");
  assertEquals(log.produce(4, 0), null);
  assertEquals(log.produce(3, 1), "INVALID_PRODUCER_EPOCH");
  assertEquals(log.produce(4, 1), null);
});

Deno.test("producers: duplicates of the last five batches are detected", () => {
  const log = new Fixture();
  for (let i = 0; i < 6; i++) log.produce(0, i * 2, { count: 2 });
  assertEquals(log.duplicateOf(0, 0, 2), null, "the sixth most recent batch is evicted");
  for (let i = 1; i < 6; i++) assertEquals(log.duplicateOf(0, i * 2, 2), [i * 2, i * 2 + 1]);
  assertEquals(log.produce(0, 0, { count: 2 }), OUT_OF_ORDER);
});

Deno.test("producers: a duplicate must have the same epoch and sequence range", () => {
  const log = new Fixture();
  log.produce(1, 0, { count: 3 });
  assertEquals(log.duplicateOf(1, 0, 3), [0, 2]);
  assertEquals(log.duplicateOf(1, 0, 2), null);
  assertEquals(log.duplicateOf(1, 1, 2), null);
  assertEquals(log.duplicateOf(2, 0, 3), null);
  log.produce(2, 0, { count: 3 });
  assertEquals(log.duplicateOf(1, 0, 3), null, "a new epoch clears earlier batches");
});

Deno.test("producers: a batch without a producer ID only advances the end offset", () => {
  const log = new Fixture();
  log.state.update(new BatchView(buildBatch([textRecord("a"), textRecord("b")])));
  assertEquals(log.state.endOffset, 2);
  assertEquals(log.state.entries.size, 0);
});

Deno.test("producers: firstOpenOffset is the start of the oldest open transaction", () => {
  const log = new Fixture();
  const transactional = true;
  log.produce(0, 0, { producerId: 1 });
  assertEquals(log.state.firstOpenOffset, undefined);
  log.produce(0, 0, { producerId: 2, transactional, count: 2 });
  log.produce(0, 0, { producerId: 3, transactional });
  log.produce(0, 2, { producerId: 2, transactional });
  assertEquals(log.state.firstOpenOffset, 1);
  log.endTransaction(ControlType.COMMIT, 0, 5, 2);
  assertEquals(log.state.firstOpenOffset, 3);
  log.endTransaction(ControlType.ABORT, 0, 5, 3);
  assertEquals(log.state.firstOpenOffset, undefined);
  assertEquals(log.state.endOffset, 7);
});

Deno.test("producers: only transactional batches are accepted during a transaction", () => {
  const log = new Fixture();
  log.produce(0, 0, { transactional: true });
  assertEquals(log.produce(0, 1), "INVALID_TXN_STATE");
  log.endTransaction(ControlType.COMMIT, 0);
  assertEquals(log.produce(0, 1), null);
});

Deno.test("producers: a marker updates the epochs and timestamp, and ends an older epoch's transaction", () => {
  const log = new Fixture();
  log.produce(0, 0, { transactional: true });
  log.endTransaction(ControlType.ABORT, 1, 9);
  const entry = log.state.entries.get(PRODUCER)!;
  assertEquals([entry.epoch, entry.coordinatorEpoch], [1, 9]);
  assertEquals([entry.currentTxnFirstOffset, entry.lastTimestamp], [-1, TEST_TIME_MS + 77]);
  assertEquals(log.produce(0, 1), "INVALID_PRODUCER_EPOCH");
  assertEquals(log.produce(1, 1), OUT_OF_ORDER);
  assertEquals(log.produce(1, 0), null);
});

Deno.test("producers: control batches other than transaction markers are ignored", () => {
  const log = new Fixture();
  log.endTransaction(ControlType.LEADER_CHANGE, 0);
  const short = { timestamp: TEST_TIME_MS, key: new Uint8Array(2), value: new Uint8Array(2) };
  for (const records of [[short], []]) {
    log.state.update(
      new BatchView(buildBatch(records, { producerId: PRODUCER, producerEpoch: 0, control: true })),
    );
  }
  assertEquals(log.state.entries.size, 0);
});

Deno.test("producers: idle producers expire unless they have an open transaction", () => {
  const log = new Fixture();
  log.produce(0, 0, { producerId: 1, timestamp: TEST_TIME_MS });
  log.produce(0, 0, { producerId: 2, timestamp: TEST_TIME_MS + 1 });
  log.produce(0, 0, { producerId: 3, timestamp: TEST_TIME_MS - DAY_MS, transactional: true });
  log.state.removeExpired(TEST_TIME_MS + DAY_MS, DAY_MS);
  assertEquals([...log.state.entries.keys()], [2, 3]);
  assertEquals(
    log.produce(0, 99, { producerId: 1 }),
    null,
    "an expired producer may start at any sequence number",
  );
});

Deno.test("snapshots: are named by offset and contain each producer's last batch", () => {
  const log = new Fixture();
  log.produce(2, 0, { count: 3 });
  log.produce(2, 3, { count: 2, timestamp: TEST_TIME_MS + 5 });
  log.state.takeSnapshot();
  assertEquals(log.snapshots, ["00000000000000000005.snapshot"]);
  assertEquals(readProducerSnapshot(log.files, `${DIRECTORY}/${log.snapshots[0]}`), [{
    producerId: PRODUCER,
    epoch: 2,
    lastSequence: 4,
    lastOffset: 4,
    offsetDelta: 1,
    timestamp: TEST_TIME_MS + 5,
    coordinatorEpoch: -1,
    currentTxnFirstOffset: -1,
  }]);
});

Deno.test("snapshots: are not written for an empty or unchanged log", () => {
  const log = new Fixture();
  log.state.takeSnapshot();
  assertEquals(log.snapshots, []);
  log.produce(0, 0);
  log.state.takeSnapshot();
  log.files.failure = () => new Error("unexpected write");
  log.state.takeSnapshot();
});

Deno.test("snapshots: reloading restores all state except the batches before the last", () => {
  const log = new Fixture();
  log.produce(2, 0, { count: 3 });
  log.produce(2, 3, { count: 2 });
  log.produce(0, 0, { producerId: 7, transactional: true });
  log.endTransaction(ControlType.COMMIT, 4, 8, 9);
  log.state.takeSnapshot();
  const restored = log.reloaded(0, 7);
  assertEquals(restored.state.endOffset, 7);
  assertEquals(restored.duplicateOf(2, 3, 2), [3, 4]);
  assertEquals(restored.duplicateOf(2, 0, 3), null);
  assertEquals(restored.state.firstOpenOffset, 5);
  assertEquals(restored.state.entries.get(9), {
    isFromSnapshot: true,
    epoch: 4,
    coordinatorEpoch: 8,
    lastTimestamp: TEST_TIME_MS + 77,
    currentTxnFirstOffset: -1,
    batches: [],
  });
  assertEquals(restored.produce(2, 6), OUT_OF_ORDER);
  assertEquals(restored.produce(2, 5), null);
});

Deno.test("snapshots: sequences that wrapped within the last batch are restored", () => {
  const log = new Fixture();
  log.produce(0, 0x7fffffff, { count: 3 });
  log.state.takeSnapshot();
  assertEquals(log.reloaded(0, 3).duplicateOf(0, 0x7fffffff, 3), [0, 2]);
});

Deno.test("snapshots: reloading drops producers that have expired", () => {
  const log = new Fixture();
  log.produce(0, 0);
  log.state.takeSnapshot();
  assertEquals(log.reloaded(0, 1, TEST_TIME_MS + DAY_MS - 1).state.entries.size, 1);
  assertEquals(log.reloaded(0, 1, TEST_TIME_MS + DAY_MS).state.entries.size, 0);
});

/** Creates a state with snapshots at offsets 1, 2 and 3. */
function withThreeSnapshots(): Fixture {
  const log = new Fixture();
  for (let sequence = 0; sequence < 3; sequence++) {
    log.produce(0, sequence);
    log.state.takeSnapshot();
  }
  return log;
}

const SNAPSHOTS = [1, 2, 3].map((offset) => `0000000000000000000${offset}.snapshot`);

Deno.test("snapshots: reloading deletes snapshots outside the log's offset range", () => {
  const truncated = withThreeSnapshots().reloaded(0, 2);
  assertEquals(truncated.snapshots, SNAPSHOTS.slice(0, 2));
  assertEquals([truncated.state.endOffset, truncated.duplicateOf(0, 1)], [2, [1, 1]]);
  const raised = withThreeSnapshots().reloaded(2, 9);
  assertEquals(raised.snapshots, SNAPSHOTS.slice(2));
  assertEquals(raised.state.endOffset, 3);
});

Deno.test("snapshots: a corrupt snapshot falls back to an older one, and finally to an empty state", () => {
  const log = withThreeSnapshots();
  log.files.put(`${DIRECTORY}/${SNAPSHOTS[2]}`, new Uint8Array(20));
  const restored = log.reloaded(0, 3);
  assertEquals([restored.state.endOffset, restored.duplicateOf(0, 1)], [2, [1, 1]]);
  assertEquals(restored.snapshots, SNAPSHOTS.slice(0, 2));
  for (const name of SNAPSHOTS) log.files.put(`${DIRECTORY}/${name}`, new Uint8Array(0));
  const none = log.reloaded(0, 3);
  assertEquals([none.state.endOffset, none.state.entries.size, none.snapshots], [0, 0, []]);
});

Deno.test("snapshots: only those at segment base offsets and the latest are retained", () => {
  const log = withThreeSnapshots();
  log.state.removeStraySnapshots(new Set([0, 1]));
  assertEquals(log.snapshots, [SNAPSHOTS[0], SNAPSHOTS[2]]);
});

Deno.test("snapshots: other files in the directory are ignored", () => {
  const files = createFiles();
  files.putText(`${DIRECTORY}/1.snapshot`, "");
  files.putText(`${DIRECTORY}/00000000000000000009.snapshot.deleted`, "");
  const log = new Fixture(files);
  log.state.reload(0, 99, TEST_TIME_MS, DAY_MS);
  assertEquals(log.state.endOffset, 0);
  assertEquals(log.snapshots.length, 2);
});

Deno.test("producers: the end offset advances to a higher log start offset", () => {
  const log = new Fixture();
  log.state.onLogStartIncremented(17);
  assertEquals(log.state.endOffset, 17);
  log.state.onLogStartIncremented(5);
  assertEquals(log.state.endOffset, 17);
});

Deno.test("producers: an error names the producer, partition and sequence number", () => {
  const log = new Fixture();
  log.produce(0, 0);
  const batch = producerBatch(PRODUCER, 0, 7);
  const error = assertThrows(() => log.state.check(batch, "client", null), KafkaError);
  assertEquals(error.message.includes("producer 1000 in partition demo-0"), true);
  assertEquals(error.message.includes("7 "), true);
});

const TRANSACTIONAL = { transactional: true };

Deno.test("producers: producer ID 0 and a transaction at offset 0 survive a reload", () => {
  const log = new Fixture();
  log.produce(0, 0, { producerId: 0, transactional: true });
  log.state.takeSnapshot();
  const { state } = log.reloaded(0, 1);
  assertEquals([state.openProducerIds, state.firstOpenOffset], [[0], 0]);
});

Deno.test("producers: a producer that had no epoch may continue at any sequence number", () => {
  const log = new Fixture();
  log.endTransaction(ControlType.ABORT, NO_PRODUCER_EPOCH);
  assertEquals(log.produce(0, 17), null);
});

Deno.test("producers: a control batch other than a marker is never fenced", () => {
  const log = new Fixture();
  log.produce(3, 0);
  const key = controlRecordKey(ControlType.LEADER_CHANGE);
  const options = { producerId: PRODUCER, producerEpoch: 0, control: true };
  const check = (batch: BatchView) => log.state.check(batch, "coordinator", null);
  check(new BatchView(buildBatch([{ ...textRecord("value!"), key }], options)));
  assertThrows(() => check(markerBatch("commit", PRODUCER, 1)), KafkaError, "last seen epoch 3");
});

Deno.test("producers: a transaction is undecided until the high watermark passes its marker", () => {
  const log = new Fixture();
  log.endTransaction(ControlType.COMMIT, 0); // It has no records.
  log.produce(0, 0, TRANSACTIONAL);
  log.endTransaction(ControlType.COMMIT, 0);
  assertEquals([0, 2, 3].map((offset) => log.state.firstUndecidedOffset(offset)), [
    1,
    1,
    undefined,
  ]);
});

Deno.test("producers: an abort is indexed with the start of the oldest other open transaction", () => {
  const log = new Fixture();
  for (const producerId of [1, 2]) log.produce(0, 0, { producerId, transactional: true });
  assertEquals([1, 2, 3].map((id) => log.state.transactionAbortedBy(markerBatch("abort", id, 2))), [
    { producerId: 1, firstOffset: 0, lastOffset: 2, lastStableOffset: 1 },
    { producerId: 2, firstOffset: 1, lastOffset: 2, lastStableOffset: 0 },
    null,
  ]);
});

Deno.test("producers: the batches that a snapshot omits are restored only in the same epoch", () => {
  const log = new Fixture();
  log.produce(0, 0);
  log.produce(0, 1);
  log.produce(0, 0, { producerId: 7 });
  log.state.takeSnapshot();
  const { recentBatches } = log.state;
  assertEquals(recentBatches.map(({ producerId }) => producerId), [PRODUCER]);
  const restored = log.reloaded(0, 3);
  restored.state.restoreRecentBatches([{ ...recentBatches[0], epoch: 1 }]);
  assertEquals(restored.duplicateOf(0, 0), null);
  restored.state.restoreRecentBatches(recentBatches);
  assertEquals(restored.duplicateOf(0, 0), [0, 0]);
});

Deno.test("rewindTo() undoes the markers and snapshots after the new end", () => {
  for (const offset of [0, 1, 2]) {
    const log = new Fixture();
    log.state.enableJournal();
    log.produce(0, 0, TRANSACTIONAL);
    log.state.takeSnapshot();
    log.endTransaction(ControlType.COMMIT, 0);
    log.state.takeSnapshot();
    assert(log.state.rewindTo(offset));
    assertEquals([log.state.endOffset, log.snapshots], [offset, SNAPSHOTS.slice(0, offset)]);
    assertEquals(log.state.firstOpenOffset, offset === 1 ? 0 : undefined);
    assertEquals(log.state.firstUndecidedOffset(0), offset === 0 ? undefined : 0);
  }
});

Deno.test("rewindTo() needs the journal, and cannot go back before the state was replaced", () => {
  const replacements: ((state: ProducerState) => void)[] = [
    (state) => state.restartAt(2),
    (state) => state.loadBefore(2, 0),
    (state) => state.restore({ offset: 2, entries: [] }),
  ];
  for (const replace of replacements) {
    for (const hasJournal of [false, true]) {
      const { state } = withThreeSnapshots();
      if (hasJournal) state.enableJournal();
      replace(state);
      assertEquals([state.rewindTo(1), state.rewindTo(2)], [false, hasJournal]);
    }
  }
});

Deno.test("copyFrom() replaces the producers, their transactions and the snapshot at the end", () => {
  const original = new Fixture();
  for (const producerId of [1, 2]) original.produce(0, 0, { producerId, transactional: true });
  original.endTransaction(ControlType.COMMIT, 0, 5, 1);
  const copy = withThreeSnapshots();
  copy.state.copyFrom(original.state);
  assertEquals([copy.state.firstUndecidedOffset(0), copy.state.firstOpenOffset], [0, 1]);
  assertEquals(copy.snapshots, SNAPSHOTS);
  assertEquals([...copy.reloaded(0, 3).state.entries.keys()].sort(), [1, 2]);
});

Deno.test("adoptSnapshot() takes over only a snapshot at exactly that offset", () => {
  const { state: original } = withThreeSnapshots();
  const copy = new Fixture();
  copy.produce(0, 0, { producerId: 7 });
  copy.state.takeSnapshot();
  copy.state.adoptSnapshot(original, 4);
  assertEquals([copy.snapshots, [...copy.state.entries.keys()]], [[SNAPSHOTS[0]], [7]]);
  copy.state.adoptSnapshot(original, 2);
  assertEquals([copy.snapshots, [...copy.state.entries.keys()]], [[SNAPSHOTS[1]], [PRODUCER]]);
});

Deno.test("producers: beyond 8,192 idle producers, half are packed, and keep their state", () => {
  const log = new Fixture();
  const batch = producerBatch(0, 0, 0);
  const unpackedCounts = Array.from({ length: 8194 }, (_, producerId) => {
    batch.baseOffset = producerId;
    batch.view.setBigInt64(43, BigInt(producerId));
    log.state.update(batch);
    return log.state.producers.unpacked.size;
  });
  assertEquals(unpackedCounts[8192], 8193);
  assert(unpackedCounts[8193] < 4100);
  assertEquals(log.duplicateOf(0, 0), [PRODUCER, PRODUCER]);
});

Deno.test("rewindTo() undoes an open transaction, but no committed batch", () => {
  const log = new Fixture();
  log.state.enableJournal();
  log.produce(0, 0);
  log.produce(0, 1, TRANSACTIONAL);
  log.state.commit(1);
  assertEquals([log.state.rewindTo(0), log.state.rewindTo(1)], [false, true]);
  assertEquals([log.state.openProducerIds, log.duplicateOf(0, 1)], [[], null]);
});

Deno.test("verifications: the first batch must have the lowest sequence seen in the latest epoch", () => {
  // The second request follows one for sequence 5 in epoch 1.
  for (
    const [producerEpoch, baseSequence, lowest] of [[1, 3, 3], [1, 7, 5], [0, 3, 5], [2, 7, 7]]
  ) {
    const log = new Fixture();
    log.state.beginVerification(producerBatch(PRODUCER, 1, 5), false, 0);
    log.state.beginVerification(producerBatch(PRODUCER, producerEpoch, baseSequence), false, 0);
    const epoch = Math.max(1, producerEpoch);
    const produce = (sequence: number) => log.produce(epoch, sequence, TRANSACTIONAL);
    assertEquals([lowest + 1, lowest].map(produce), [OUT_OF_ORDER, null]);
  }
});

Deno.test("verifications: a guard that is never used expires like an idle producer", () => {
  const { state } = new Fixture();
  const guardAt = (nowMs: number) => {
    state.removeExpired(nowMs, DAY_MS);
    return state.beginVerification(producerBatch(PRODUCER, 0, 0), true, nowMs);
  };
  const [first, ...later] = [0, DAY_MS - 1, DAY_MS].map(guardAt);
  assertEquals(later.map((guard) => guard === first), [true, false]);
});

Deno.test("snapshots: a transient read error does not discard a snapshot", () => {
  const log = withThreeSnapshots();
  failWith(log.files, "EMFILE", "read", ".snapshot");
  assertThrows(() => log.reloaded(0, 3), FileSystemError);
  assertEquals(log.snapshots, SNAPSHOTS);
});

Deno.test("snapshots: removeSnapshotsBefore() deletes only earlier ones, and skips missing files", () => {
  for (const [offset, retained] of [[1, [1, 3]], [3, [3]], [4, []]] as const) {
    const log = withThreeSnapshots();
    log.files.remove(`${DIRECTORY}/${SNAPSHOTS[1]}`);
    log.state.removeSnapshotsBefore(offset, reportError);
    assertEquals(log.snapshots, retained.map((at) => SNAPSHOTS[at - 1]));
  }
});
