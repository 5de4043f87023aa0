import { concatenate } from "../../lib/bytes.ts";
import { assertEquals, assertThrows } from "../../lib/testing/assert.ts";
import { FileSystemError, type MemoryFiles } from "../../lib/testing/memory_files.ts";
import { batchBytes, diskWith, failing, parseEnd, segmentFile } from "../testing/test_disk.ts";
import { salvage, type SalvageOptions, validBatches } from "./salvage.ts";

/** Returns the offsets of the batches that continue a log with end offset 5 in epoch 2. */
function salvaged(files: MemoryFiles, options: Partial<SalvageOptions> = {}): number[] {
  const defaults = { files, paths: files.paths, snapshotOffset: 0, syncedEnd: null };
  return Array.from(
    salvage(parseEnd("5@2"), { ...defaults, ...options }),
    (batch) => batch.baseOffset,
  );
}

const AFTER_SNAPSHOT = { snapshotOffset: 5 };

const RULES: Record<string, [batches: string, offsets: number[], Partial<SalvageOptions>?][]> = {
  "stops at the first missing offset": [
    ["x3@2 4@2 5@2 6@2 x7@2 8@2 9@2", [5, 6]],
    ["6@2 7@2", []],
    ["7@2 8@2 5@2 6@2", [5, 6, 7, 8]],
  ],
  "needs a neighbor, the checkpoint or a snapshot to confirm a base offset": [
    ["3@2 5@2 7@2", []],
    ["4@2 5@2", [5]],
    ["5@2 6@2", [5, 6]],
    ["5@2", [5], { syncedEnd: parseEnd("6@2") }],
    ["5@2", [], { syncedEnd: parseEnd("7@2") }],
    ["5@2", [], AFTER_SNAPSHOT],
    ["L5@2", []],
    ["L5@3", [5], AFTER_SNAPSHOT],
  ],
  "accepts a new epoch only from a control batch that follows the same log": [
    ["4@2 L5@3 6@3", [5, 6]],
    ["4@2 5@3 6@3", []],
    ["4@2 L5@1 6@1", []],
    ["4@1 L5@3 6@3", []],
    ["L5@3 6@3", []],
    ["L5@3 6@3", [5, 6], AFTER_SNAPSHOT],
  ],
  "rejects an epoch that the next batch or the checkpoint contradicts": [
    ["4@2 L5@7 6@3", []],
    ["4@2 5@2 6@1", [5]],
    ["4@2 L5@7", [], { syncedEnd: parseEnd("6@3") }],
    ["4@2 5@2 L6@3", [5, 6], { syncedEnd: parseEnd("7@3") }],
  ],
};

for (const [rule, cases] of Object.entries(RULES)) {
  Deno.test(`salvage ${rule}`, () => {
    for (const [batches, offsets, options] of cases) {
      assertEquals(salvaged(diskWith({ 0: batches }), options), offsets, batches);
    }
  });
}

Deno.test("salvage skips an unreadable file, but fails if it may be readable later", () => {
  const files = diskWith({ 0: "0@2", 5: "5@2", 6: "6@2" });
  files.failure = failing("open", "EIO", segmentFile(0));
  assertEquals([salvaged(files), files.openHandles], [[5, 6], 0]);
  files.failure = failing("open", "EMFILE", segmentFile(0));
  assertThrows(() => salvaged(files), FileSystemError, "EMFILE");
});

Deno.test("salvage yields only valid batches, whichever read first hits a failing sector", () => {
  const batches = batchBytes("4@2 5@2");
  // Only the end of the second batch is on the second page.
  const segment = concatenate([new Uint8Array(4100 - batches.length), batches]);
  const results = Array.from({ length: 20 }, (_, goodReads) => {
    const files = diskWith({});
    files.put(segmentFile(0), segment);
    let reads = 0;
    files.failure = (operation, path) => {
      if (operation === "read" && reads++ === goodReads) files.addBadSector(path, 4096);
      return null;
    };
    return Array.from(validBatches(files, files.paths), ({ isValid }) => isValid).join();
  });
  assertEquals(new Set(results), new Set(["true", "true,true"]));
});
