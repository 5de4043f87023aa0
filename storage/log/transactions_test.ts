import { assertEquals, assertThrows } from "../../lib/testing/assert.ts";
import { KafkaError } from "../../protocol/errors.ts";
import { producerBatch } from "../testing/batches.ts";
import { TestLog } from "../testing/test_log.ts";
import type { AbortedTransaction } from "../segment/transaction_index.ts";

const A = 1000;
const B = 2000;

const errorOf = (run: () => unknown) => assertThrows(run, KafkaError).errorName;

/** Writes transactional records and tracks each producer's sequence number. */
class Transactions {
  readonly test: TestLog;
  private readonly sequences = new Map<string, number>();

  constructor(config: ConstructorParameters<typeof TestLog>[0] = {}) {
    this.test = new TestLog(config);
  }

  get log() {
    return this.test.log;
  }

  write(producerId: number, epoch = 0): number {
    const key = `${producerId}/${epoch}`;
    const sequence = this.sequences.get(key) ?? 0;
    this.sequences.set(key, sequence + 1);
    const batch = producerBatch(producerId, epoch, sequence, { transactional: true });
    return this.test.appendBatch(batch.bytes).firstOffset;
  }

  /** Returns the aborted transactions that a `read_committed` consumer sees, starting at `from`. */
  aborted(from = 0): [producerId: number, firstOffset: number][] {
    const found: AbortedTransaction[] = [];
    for (let offset = from; offset < this.log.logEndOffset;) {
      const slice = this.log.read(offset, 1, Infinity, true);
      if (slice === null) break;
      found.push(...this.log.abortedTransactions(slice, offset));
      offset++;
    }
    const seen = new Set<string>();
    return found.filter(({ producerId, firstOffset }) => {
      const key = `${producerId}/${firstOffset}`;
      return seen.has(key) ? false : seen.add(key);
    }).map(({ producerId, firstOffset }) => [producerId, firstOffset]);
  }

  abortedAt(offset: number): number[] {
    const slice = this.log.read(offset, 1, Infinity, true)!;
    return this.log.abortedTransactions(slice, offset).map(({ firstOffset }) => firstOffset);
  }
}

Deno.test("transactions: the last stable offset is the start of the oldest undecided transaction", () => {
  const log = new Transactions();
  log.write(A);
  log.write(B);
  log.write(A);
  log.log.raiseHighWatermark(Infinity);
  assertEquals(log.log.lastStableOffset, 0);
  log.test.endTransaction(A, 0, true);
  log.log.raiseHighWatermark(Infinity);
  assertEquals(log.log.lastStableOffset, 1);
  log.test.endTransaction(B, 0, false);
  log.log.raiseHighWatermark(Infinity);
  assertEquals(log.log.lastStableOffset, 5);
});

Deno.test("transactions: the last stable offset is never below the log start offset", () => {
  for (const shorten of ["DeleteRecords", "retention"]) {
    const log = new Transactions({ segmentBytes: 100, retentionBytes: 0 });
    for (let i = 0; i < 3; i++) log.write(A);
    log.log.raiseHighWatermark(Infinity);
    if (shorten === "retention") log.log.enforceRetention();
    else log.log.raiseLogStart(2);
    const { logStartOffset, lastStableOffset } = log.log;
    assertEquals([logStartOffset, lastStableOffset], shorten === "retention" ? [3, 3] : [2, 2]);
    assertEquals(log.log.read(lastStableOffset, 1, lastStableOffset, true), null);
  }
});

Deno.test("transactions: a transaction is undecided until its marker is below the high watermark", () => {
  const log = new Transactions();
  log.write(A);
  log.log.raiseHighWatermark(1);
  log.test.endTransaction(A, 0, true);
  assertEquals(log.log.lastStableOffset, 0);
  log.log.raiseHighWatermark(2);
  assertEquals(log.log.lastStableOffset, 2);
});

Deno.test("transactions: a read reports the aborted transactions that overlap it", () => {
  const log = new Transactions({ indexIntervalBytes: 1 });
  log.write(A); // 0
  log.write(B); // 1
  log.test.endTransaction(A, 0, false); // 2
  log.test.endTransaction(B, 0, true); // 3
  log.write(A); // 4
  log.test.endTransaction(A, 0, false); // 5
  log.test.append("plain"); // 6
  assertEquals(log.aborted(), [[A, 0], [A, 4]]);
  assertEquals([0, 2, 3, 4].map((offset) => log.abortedAt(offset)), [[0], [0], [], [4]]);
  assertEquals(log.abortedAt(6), []);
});

Deno.test("transactions: an abort that spans segments is indexed in its marker's segment", () => {
  const log = new Transactions({ segmentBytes: 200 });
  for (let i = 0; i < 6; i++) log.write(A);
  log.test.endTransaction(A, 0, false);
  assertEquals(log.log.segments.count > 2, true);
  assertEquals(log.aborted(), [[A, 0]]);
  assertEquals(log.abortedAt(0), [0]);
});

Deno.test("transactions: aborted transactions survive restarts, crashes and index corruption", async () => {
  const corruptions = [
    (log: Transactions, path: string) => log.test.files.remove(path),
    (log: Transactions, path: string) => log.test.files.put(path, new Uint8Array(5)),
    (log: Transactions, path: string) => log.test.files.put(path, new Uint8Array(34).fill(7)),
  ];
  for (const corrupt of corruptions) {
    const log = new Transactions({ segmentBytes: 200, indexIntervalBytes: 1 });
    log.write(A);
    log.write(B);
    for (let i = 0; i < 4; i++) log.write(A);
    log.test.endTransaction(A, 0, false);
    log.test.endTransaction(B, 0, true);
    await log.test.reopen();
    assertEquals(log.aborted(), [[A, 0]]);
    log.test.crash();
    assertEquals(log.aborted(), [[A, 0]]);
    const [path] = log.test.files.paths.filter((each) => each.endsWith(".txnindex"));
    corrupt(log, path);
    log.test.crash();
    assertEquals(log.aborted(), [[A, 0]]);
    log.log.raiseHighWatermark(Infinity);
    assertEquals(log.log.lastStableOffset, log.log.logEndOffset);
  }
});

Deno.test("transactions: the first append requires verification by the coordinator", () => {
  const log = new Transactions();
  const first = () => producerBatch(A, 0, 0, { transactional: true }).bytes;
  assertEquals(errorOf(() => log.log.appendAsLeader(first(), 0, "client")), "INVALID_TXN_STATE");
  const stale = log.log.beginVerification(
    { producerId: A, producerEpoch: 0, baseSequence: 0 },
    true,
  );
  log.test.endTransaction(A, 0, false); // Aborted before the verification completed.
  const late = () =>
    log.log.appendAsLeader(first(), 0, "client", { guard: stale, markerVersion: 0 });
  assertEquals(errorOf(late), "INVALID_TXN_STATE");
  const unverified = new Transactions({ transactionPartitionVerification: false });
  unverified.log.appendAsLeader(first(), 0, "client");
  assertEquals(unverified.log.logEndOffset, 1);
});

Deno.test("transactions: an open transaction skips verification and rejects non-transactional batches", () => {
  const log = new Transactions();
  log.write(A);
  const producer = { producerId: A, producerEpoch: 0, baseSequence: 1 };
  assertEquals(log.log.beginVerification(producer, true), null);
  log.log.appendAsLeader(producerBatch(A, 0, 1, { transactional: true }).bytes, 0, "client");
  const plain = () => log.log.appendAsLeader(producerBatch(A, 0, 2).bytes, 0, "client");
  assertEquals(errorOf(plain), "INVALID_TXN_STATE");
  const older = { producerId: A, producerEpoch: -1, baseSequence: 0 };
  assertEquals(errorOf(() => log.log.beginVerification(older, true)), "INVALID_PRODUCER_EPOCH");
});

Deno.test("transactions: a sequence above one that is awaiting verification is out of order", () => {
  const log = new Transactions();
  const at = (baseSequence: number) => ({ producerId: A, producerEpoch: 0, baseSequence });
  log.log.beginVerification(at(0), false);
  const guard = log.log.beginVerification(at(5), false);
  const append = (sequence: number) =>
    log.log.appendAsLeader(
      producerBatch(A, 0, sequence, { transactional: true }).bytes,
      0,
      "client",
      { guard, markerVersion: 0 },
    );
  assertEquals(errorOf(() => append(5)), "OUT_OF_ORDER_SEQUENCE_NUMBER");
  append(0);
  assertEquals(log.log.logEndOffset, 1);
});

Deno.test("transactions: with transaction version 2, a new producer must start at sequence 0", () => {
  const log = new Transactions();
  const batch = () => producerBatch(A, 0, 3, { transactional: true });
  const guard = log.log.beginVerification(batch(), true);
  const append = () =>
    log.log.appendAsLeader(batch().bytes, 0, "client", { guard, markerVersion: 0 });
  assertEquals(errorOf(append), "OUT_OF_ORDER_SEQUENCE_NUMBER");
});

Deno.test("markers: an older epoch is rejected, and so is the same epoch with transaction version 2", () => {
  const log = new Transactions();
  log.write(A, 4);
  const end = (epoch: number, markerVersion: number) => () =>
    log.test.endTransaction(A, epoch, true, { markerVersion });
  assertEquals(errorOf(end(3, 0)), "INVALID_PRODUCER_EPOCH");
  assertEquals(errorOf(end(4, 2)), "INVALID_PRODUCER_EPOCH");
  end(5, 2)();
  // A coordinator rewrites the marker after a crash, which has no effect.
  end(5, 2)();
  assertEquals(errorOf(end(4, 2)), "INVALID_PRODUCER_EPOCH");
});

Deno.test("markers: a marker from a fenced coordinator is rejected", () => {
  const log = new Transactions();
  log.write(A);
  log.test.endTransaction(A, 0, true, { coordinatorEpoch: 7 });
  log.write(A);
  const old = () => log.test.endTransaction(A, 0, true, { coordinatorEpoch: 6 });
  assertEquals(errorOf(old), "TRANSACTION_COORDINATOR_FENCED");
  log.test.endTransaction(A, 0, true, { coordinatorEpoch: 7 });
});

Deno.test("markers: a new producer epoch resets the sequence", () => {
  const log = new Transactions();
  log.write(A, 0);
  log.test.endTransaction(A, 1, true, { markerVersion: 2 });
  assertEquals(log.write(A, 1), 2);
  const zombie = () =>
    log.log.beginVerification({ producerId: A, producerEpoch: 0, baseSequence: 1 }, true);
  assertEquals(errorOf(zombie), "INVALID_PRODUCER_EPOCH");
});

Deno.test("markers: with transaction version 2, the maximum epoch needs no bump", () => {
  const log = new Transactions();
  log.write(A, 0x7fff);
  log.test.endTransaction(A, 0x7fff, true, { markerVersion: 2 });
  assertEquals(log.log.producerState.openProducerIds, []);
});

Deno.test("markers: a late marker is rejected even if verification is disabled", () => {
  const log = new Transactions({ transactionPartitionVerification: false });
  log.write(A, 4);
  const late = () => log.test.endTransaction(A, 4, false, { markerVersion: 2 });
  assertEquals(errorOf(late), "INVALID_PRODUCER_EPOCH");
});

Deno.test("transactions: an open transaction does not spare a later epoch its verification", () => {
  const log = new Transactions();
  log.write(A, 0);
  const { bytes } = producerBatch(A, 1, 0, { transactional: true });
  assertEquals(errorOf(() => log.log.appendAsLeader(bytes, 0, "client")), "INVALID_TXN_STATE");
});

Deno.test("transactions: before transaction version 2, a new producer may start at any sequence", () => {
  const { log } = new TestLog();
  const batch = producerBatch(A, 0, 3, { transactional: true });
  const transaction = { guard: log.beginVerification(batch, false), markerVersion: 0 };
  assertEquals(log.appendAsLeader(batch.bytes, 0, "client", transaction).firstOffset, 0);
});

Deno.test("transactions: a producer that is known only from a marker counts as new", () => {
  const test = new TestLog();
  test.endTransaction(A, 0, false);
  const { bytes } = producerBatch(A, 0, 3, { transactional: true });
  assertThrows(() => test.appendBatch(bytes), KafkaError, "expected 0 for a new producer");
});

Deno.test("transactions: a non-transactional batch does not cancel a pending verification", () => {
  const { log } = new TestLog();
  const batch = producerBatch(A, 0, 1, { transactional: true });
  const transaction = { guard: log.beginVerification(batch, false), markerVersion: 0 };
  log.appendAsLeader(producerBatch(A, 0, 0).bytes, 0, "client");
  assertEquals(log.appendAsLeader(batch.bytes, 0, "client", transaction).firstOffset, 1);
});
