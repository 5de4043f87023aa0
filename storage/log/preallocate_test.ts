/** Tests `preallocate`: segment files are created at full size and padded with zeros. */
import { assert, assertEquals, assertThrows } from "../../lib/testing/assert.ts";
import { CorruptLogError } from "../recovery/corruption.ts";
import { batchOfSize, TEST_TIME_MS } from "../testing/batches.ts";
import { TestLog } from "../testing/test_log.ts";

/** Creates a log of 100-byte batches, three per segment. */
function preallocated(batches: number): TestLog {
  const test = new TestLog({ segmentBytes: 300, indexIntervalBytes: 50, preallocate: true });
  appendMore(test, batches);
  return test;
}

function appendMore(test: TestLog, batches: number): void {
  for (let i = 0; i < batches; i++) {
    test.appendBatch(batchOfSize(100, TEST_TIME_MS + test.log.logEndOffset));
  }
}

/** Returns the sizes of the segment files, in offset order. */
function lengths(test: TestLog): number[] {
  return test.names.filter((name) => name.endsWith(".log"))
    .map((name) => test.files.readFile(test.path(name)).length);
}

const offsets = (test: TestLog) => test.records().map(({ offset }) => offset);

Deno.test("preallocate: the active segment has its full size and closed segments are trimmed", () => {
  const test = preallocated(0);
  assertEquals(lengths(test), [300]);
  appendMore(test, 1);
  assertEquals([lengths(test), test.log.size], [[300], 100]);
  appendMore(test, 3);
  assertEquals([lengths(test), test.log.size], [[300, 300], 400]);
  test.appendBatch(batchOfSize(250));
  assertEquals([lengths(test), test.log.size], [[300, 100, 300], 650]);
});

Deno.test("preallocate: reads and timestamp lookups ignore the padding", () => {
  const test = preallocated(4);
  assertEquals(offsets(test), [0, 1, 2, 3]);
  assertEquals(test.log.findByTimestamp(TEST_TIME_MS + 3)?.offset, 3);
  assertEquals(test.log.findByTimestamp(TEST_TIME_MS + 4), null);
  assertEquals(test.read(4), null);
});

Deno.test("preallocate: a clean shutdown trims the active segment, which stays active", async () => {
  const test = preallocated(4);
  await test.reopen();
  assertEquals([lengths(test), test.log.logEndOffset, test.reports], [[300, 100], 4, []]);
  appendMore(test, 1);
  assertEquals(lengths(test), [300, 200], "an existing segment is not preallocated again");
  appendMore(test, 2);
  assertEquals([lengths(test), offsets(test)], [[300, 300, 300], [0, 1, 2, 3, 4, 5, 6]]);
});

Deno.test("preallocate: a clean shutdown trims an empty segment to zero bytes", async () => {
  const test = preallocated(0);
  await test.reopen();
  assertEquals([lengths(test), test.log.logEndOffset], [[0], 0]);
});

Deno.test("preallocate: after a crash, the padding is truncated and all records remain", () => {
  for (const batches of [0, 1, 3, 4]) {
    const test = preallocated(batches);
    test.crash();
    assertEquals(offsets(test), Array.from({ length: batches }, (_, i) => i));
    assertEquals(lengths(test).at(-1), test.log.size - 300 * (lengths(test).length - 1));
    appendMore(test, 2);
    assertEquals(test.log.logEndOffset, batches + 2);
  }
});

Deno.test("preallocate: a config change applies from the next segment", () => {
  const test = preallocated(0);
  test.log.config = { ...test.config, preallocate: false };
  appendMore(test, 3);
  assertEquals(lengths(test), [300]);
  appendMore(test, 1);
  assertEquals(lengths(test), [300, 100]);
  test.log.config = { ...test.config, segmentBytes: 200 };
  appendMore(test, 2);
  assertEquals(lengths(test), [300, 200, 200]);
});

Deno.test("preallocate: after a crash, the padding is not scanned for batches", () => {
  const sizeMiB = 64;
  const test = new TestLog({ segmentBytes: sizeMiB << 20, preallocate: true });
  appendMore(test, 50);
  let reads = 0;
  const files = test.files.copy();
  files.failure = (operation) => {
    if (operation === "read") reads++;
    return null;
  };
  const later = new TestLog({ preallocate: true }, { clean: false }, files);
  assertEquals(later.log.logEndOffset, 50);
  assert(reads < sizeMiB, `${reads} reads of up to 1 MiB each`);
});

Deno.test("preallocate: an intact batch between corruption and the padding is found", () => {
  const test = preallocated(2);
  const path = test.path(`${"0".repeat(20)}.log`);
  const bytes = test.files.readFile(path);
  bytes[70] ^= 1; // In a record value of the first batch.
  const file = test.files.openExisting(path);
  file.writeAt(bytes.subarray(0, 100), 0);
  file.close();
  assertThrows(() => test.crash(), CorruptLogError, "valid batches follow it");
});
