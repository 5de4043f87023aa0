import { assertEquals } from "../../lib/testing/assert.ts";
import { BatchView } from "../../protocol/records/batch.ts";
import { endTxnMarkerBatch } from "../../protocol/records/end_txn_marker.ts";
import { producerBatch, TEST_TIME_MS } from "../testing/batches.ts";
import { TestManager } from "../testing/test_manager.ts";

const PRODUCER_ID = 7;

Deno.test("a follower without consumers evicts completed transactions below its high watermark", () => {
  const log = new TestManager().open("t");
  const marker = { committed: true, coordinatorEpoch: 0, timestamp: TEST_TIME_MS };
  for (let epoch = 0; epoch < 3; epoch++) {
    const records = producerBatch(PRODUCER_ID, epoch, 0, { transactional: true });
    for (const batch of [records, new BatchView(endTxnMarkerBatch(marker, PRODUCER_ID, epoch))]) {
      batch.baseOffset = log.logEndOffset;
      log.appendAssigned(batch.bytes);
    }
  }
  log.raiseHighWatermark(5);
  // A high watermark of 0 reveals the oldest completed transaction that is still in memory.
  assertEquals(log.producerState.firstUndecidedOffset(0), 4);
  assertEquals(log.lastStableOffset, 4);
});
