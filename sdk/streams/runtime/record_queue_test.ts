import { assertEquals } from "../../../lib/testing/assert.ts";
import { buildBatch } from "../../../protocol/records/builder.ts";
import { Compression } from "../../../protocol/records/compression/compression.ts";
import { decodeFetch, RecordQueue } from "./record_queue.ts";

Deno.test("streams record queue: from any offset in a batch, it takes each record once and tracks the position", async () => {
  const count = 600;
  const records = Array.from({ length: count }, (_, timestamp) => ({ value: null, timestamp }));
  const bytes = buildBatch(records, { compression: Compression.GZIP });
  const offsets = { logStartOffset: 0, highWatermark: count, lastStableOffset: count };
  const fetched = { bytes, ...offsets, aborted: [] };
  // From 88 on, the last call returns as many records as it may, and ends with the batch.
  for (const offset of [0, 88, 599]) {
    const queue = new RecordQueue(offset);
    queue.push(await decodeFetch({ topic: "t", partition: 0, offset }, fetched, 1_000_000));
    let next = offset;
    while (!queue.isEmpty) {
      assertEquals(queue.position, next);
      for (const record of queue.take()) {
        assertEquals([record.offset, record.timestamp], [next, next++]);
      }
    }
    assertEquals([next, queue.position, queue.bytes], [count, count, 0]);
  }
});
