/** The individual rules behind the simulation in `transaction_cut_test.ts`. */
import { assertEquals } from "../../lib/testing/assert.ts";
import { BatchView } from "../../protocol/records/batch.ts";
import { buildBatch } from "../../protocol/records/builder.ts";
import { transactionRecords } from "../../protocol/transaction_records/mod.ts";
import { producerBatch, TEST_TIME_MS, textBatch } from "../testing/batches.ts";
import { markerBatch } from "../testing/cleaning.ts";
import { traceOf } from "../testing/disk_hooks.ts";
import { segmented } from "../testing/segmented_log.ts";
import { pinLog } from "../testing/snapshots.ts";
import { committingProducers, cutTransactions, pinnedBatches } from "./transaction_cut.ts";

/** Builds the batch of `plain`, or of `data`, `commit` or `abort` with a producer ID. */
function batchOf(text: string, baseOffset: number): BatchView {
  const [kind, id = 9] = text.split(":");
  if (kind === "commit" || kind === "abort") return markerBatch(kind, Number(id), baseOffset);
  return producerBatch(Number(id), 0, 0, { baseOffset, transactional: kind === "data" });
}

Deno.test("cutTransactions() ends at the first open transaction, but includes every committed record", () => {
  const COMMITTING = 3;
  const cases = [
    { why: "no transaction", log: "plain plain", endOffset: 2 },
    { why: "the first of two open transactions", log: "plain data:1 data:2 data:1", endOffset: 1 },
    { why: "an aborted transaction is not open", log: "data:1 abort:1 plain", endOffset: 3 },
    { why: "a producer's second transaction", log: "data:1 commit:1 plain data:1", endOffset: 3 },
    { why: "a later commit is included", log: "data:1 data:2 commit:2 data:1", endOffset: 3 },
    { why: "a later abort is not included", log: "data:1 data:2 abort:2", endOffset: 0 },
    {
      why: "a later record without a transaction is included",
      log: "data:1 plain data:1",
      endOffset: 2,
    },
    {
      why: "a commit whose marker is pending includes the whole log",
      log: "data:1 data:3 data:1",
      endOffset: 3,
      committing: [COMMITTING],
    },
    { why: "the marker is no longer pending", log: "data:1 data:3 commit:3 data:1", endOffset: 3 },
  ];
  for (const { why, log, endOffset, committing = [] } of cases) {
    const batches = log.split(" ").map(batchOf);
    const cut = cutTransactions(batches, batches.length, (id) => id === COMMITTING);
    assertEquals(cut, { endOffset, committing }, why);
  }
});

Deno.test("committingProducers() returns the producers whose latest state is PrepareCommit", () => {
  const ONGOING = 1;
  const PREPARE_COMMIT = 2;
  const PREPARE_ABORT = 3;
  const COMPLETE_COMMIT = 4;
  // The index is the producer ID, and null is a tombstone.
  const histories = [
    [ONGOING],
    [ONGOING, PREPARE_COMMIT],
    [PREPARE_ABORT],
    [PREPARE_COMMIT, COMPLETE_COMMIT],
    [PREPARE_COMMIT, null],
  ];
  const batches = histories.map((statuses, producerId) =>
    new BatchView(buildBatch(statuses.map((status) => {
      const id = { transactionalId: `id-${producerId}` };
      const state = { producerId, transactionStatus: status ?? 0 };
      const { key, value } = transactionRecords.encode(
        transactionRecords.record("TransactionLog", id, state),
      );
      return { key, value: status === null ? null : value, timestamp: TEST_TIME_MS };
    })))
  );
  assertEquals(committingProducers(batches), [1]);
});

Deno.test("pinnedBatches() yields the batches in a range, and opens only their segments", async () => {
  const test = segmented(7);
  test.log.appendAssigned(textBatch(["after a gap"], { baseOffset: 9, leaderEpoch: 0 }));
  test.log.flush();
  const pinned = await pinLog(test);
  const cases = [
    { why: "an empty range", from: 4, to: 4, batches: [], segments: [] },
    { why: "across two segments", from: 2, to: 4, batches: [2, 3], segments: ["0.log", "3.log"] },
    { why: "exactly one segment", from: 3, to: 6, batches: [3, 4, 5], segments: ["3.log"] },
    { why: "ends with a gap", from: 6, to: 9, batches: [6], segments: ["6.log"] },
    { why: "starts with a gap", from: 7, to: 10, batches: [9], segments: ["6.log"] },
  ];
  for (const { why, from, to, batches, segments } of cases) {
    const opened = traceOf(test.files, "open");
    const found = Array.from(pinnedBatches(test.files, pinned, from, to), (it) => it.baseOffset);
    assertEquals(found, batches, why);
    assertEquals(opened, segments, why);
  }
});
