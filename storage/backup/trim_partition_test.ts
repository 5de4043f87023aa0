import { assertEquals, assertRejects } from "../../lib/testing/assert.ts";
import { BatchView } from "../../protocol/records/batch.ts";
import { readTransactionIndex } from "../segment/transaction_index.ts";
import { producerBatch } from "../testing/batches.ts";
import { BATCH, logName, rewrite, segmented, segmentFile } from "../testing/segmented_log.ts";
import { failLinks, pinLog, SNAPSHOT_DIRECTORY } from "../testing/snapshots.ts";
import { TestLog } from "../testing/test_log.ts";
import { CorruptPartitionError, trimPartition } from "./trim_partition.ts";

const trim = async (test: TestLog, startOffset: number, endOffset: number) =>
  trimPartition(test.files, await pinLog(test), startOffset, endOffset);

Deno.test("trimPartition() durably keeps the segments in the range, and links the complete ones", async () => {
  const cases: [start: number, end: number, segments: number[], linked: number, copied: number][] =
    [
      [0, 8, [0, 3, 6], 6, 2],
      [2, 4, [0, 3], 3, 1],
      [3, 6, [3], 3, 0],
      [4, 4, [], 0, 0],
    ];
  for (const [start, end, segments, linked, copied] of cases) {
    for (const canLink of [true, false]) {
      const test = segmented(8);
      if (!canLink) failLinks(test.files);
      const { files, records, linkedBytes, copiedBytes } = await trim(test, start, end);
      assertEquals(records, linked + copied);
      assertEquals(
        [linkedBytes / BATCH, copiedBytes / BATCH],
        canLink ? [linked, copied] : [0, records],
      );
      assertEquals(
        test.files.list(SNAPSHOT_DIRECTORY).map(({ name }) => name),
        segments.map(logName),
      );
      test.files.crash();
      const sizes = segments.map((base) =>
        test.files.status(`${SNAPSHOT_DIRECTORY}/${logName(base)}`)!.size
      );
      assertEquals(files.map(({ length }) => length), sizes);
    }
  }
});

Deno.test("trimPartition() gives a copy its source's modification time, and never touches a source", async () => {
  const test = segmented(5);
  test.files.setModified(segmentFile(3, "log"), 1000);
  const pinned = await pinLog(test);
  test.files.setModified(segmentFile(0, "log"), 2000);
  trimPartition(test.files, pinned, 0, 4);
  assertEquals(test.files.status(`${SNAPSHOT_DIRECTORY}/${logName(3)}`)!.modifiedMs, 1000);
  assertEquals(test.files.status(segmentFile(0, "log"))!.modifiedMs, 2000);
});

Deno.test("trimPartition() rejects a log that has lost its first segment", async () => {
  const test = segmented(5);
  test.files.remove(segmentFile(0, "log"));
  await assertRejects(() => trim(test, 2, 5), CorruptPartitionError, "log start offset 2");
});

Deno.test("trimPartition() rejects a segment that overlaps the next one", async () => {
  const test = segmented(5);
  rewrite(test, 0, (bytes) => void (new BatchView(bytes.subarray(2 * BATCH)).baseOffset = 3));
  await assertRejects(() => trim(test, 0, 5), CorruptPartitionError, `${logName(0)} is corrupt`);
});

Deno.test("trimPartition() lists a transaction as aborted only if it includes the marker", async () => {
  for (const [endOffset, count] of [[1, 0], [2, 1]]) {
    const test = new TestLog();
    test.appendBatch(producerBatch(1, 0, 0, { transactional: true }).bytes);
    test.endTransaction(1, 0, false);
    const { files: [, index] } = await trim(test, 0, endOffset);
    const paths = [`${SNAPSHOT_DIRECTORY}/${index.name}`, test.path(index.name)];
    assertEquals(paths.map((path) => readTransactionIndex(test.files, path).length), [count, 1]);
  }
});
