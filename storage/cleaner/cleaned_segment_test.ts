import { assertEquals } from "../../lib/testing/assert.ts";
import { MemoryFiles } from "../../lib/testing/memory_files.ts";
import { BatchView } from "../../protocol/records/batch.ts";
import { textBatch } from "../testing/batches.ts";
import { CleanedSegment, UNSYNCED_BYTES_MAX } from "./cleaned_segment.ts";

Deno.test("a cleaned segment is fsynced while it is written, so that its dirty pages are bounded", () => {
  const files = new MemoryFiles();
  files.createDirectory("/t-0");
  const segment = new CleanedSegment({
    files,
    nowMs: 0,
    directory: "/t-0",
    baseOffset: 0,
    indexIntervalBytes: 4096,
    segmentIndexBytes: 4096,
    bufferBytes: 1 << 20,
  });
  const syncedAt: number[] = [];
  files.onBlockingSync = () => void syncedAt.push(segment.size);
  segment.create();
  const batch = textBatch(["x".repeat(UNSYNCED_BYTES_MAX / 4)]);
  for (let offset = 0; offset < 9; offset++) {
    new BatchView(batch).baseOffset = offset;
    segment.append(batch);
  }
  assertEquals(syncedAt, [4 * batch.length, 8 * batch.length]);
});
