import { assertEquals, assertThrows } from "../../lib/testing/assert.ts";
import { MemoryFiles } from "../../lib/testing/memory_files.ts";
import { CorruptIndexError } from "./index_entries.ts";
import { TimeIndex } from "./time_index.ts";

const PATH = "/data/demo-0/00000000000000001000.timeindex";
const BASE = 1000;

function createFiles(hex?: string): MemoryFiles {
  const files = new MemoryFiles();
  files.createDirectory("/data/demo-0");
  if (hex !== undefined) files.put(PATH, Uint8Array.fromHex(hex));
  return files;
}

const open = (files: MemoryFiles, bytesMax = 1024) => new TimeIndex(files, PATH, BASE, bytesMax);

function indexOf(...entries: [timestamp: number, offset: number][]) {
  const files = createFiles();
  const index = open(files);
  index.reset();
  for (const [timestamp, offset] of entries) index.maybeAppend(timestamp, offset);
  return { files, index };
}

/** Encodes an entry in hex. */
function entry(timestamp: number, relative: number): string {
  return timestamp.toString(16).padStart(16, "0") + relative.toString(16).padStart(8, "0");
}

Deno.test("time index: an entry is an int64 timestamp and an int32 relative offset", () => {
  const { files, index } = indexOf([1_700_000_000_000, 1003], [1_700_000_000_001, 1500]);
  index.persist();
  assertEquals(
    files.readFile(PATH).toHex(),
    "0000018bcfe56800" + "00000003" + "0000018bcfe56801" + "000001f4",
  );
  assertEquals(open(files).last, { timestamp: 1_700_000_000_001, offset: 1500 });
});

Deno.test("time index: only a larger timestamp adds an entry", () => {
  const { index } = indexOf([500, 1003], [500, 1010], [400, 1020], [501, 1030]);
  assertEquals(index.count, 2);
  assertEquals(index.last, { timestamp: 501, offset: 1030 });
});

Deno.test("time index: records without a timestamp add no entry", () => {
  const { index } = indexOf([-1, 1003]);
  assertEquals(index.count, 0);
  assertEquals(index.last, { timestamp: -1, offset: BASE });
});

Deno.test("time index: lookup() returns the floor entry, or the start of the segment", () => {
  const { index } = indexOf([500, 1003], [600, 1010]);
  const found = (timestamp: number) => index.lookup(timestamp).offset;
  assertEquals([-1, 0, 499].map(found), [BASE, BASE, BASE]);
  assertEquals([500, 501, 599].map(found), [1003, 1003, 1003]);
  assertEquals([600, Infinity].map(found), [1010, 1010]);
  assertEquals(index.lookup(499), { timestamp: -1, offset: BASE });
});

Deno.test("time index: the last slot is reserved for the segment's max timestamp", () => {
  const index = open(createFiles(), 12 * 3);
  index.maybeAppend(1, 1001);
  assertEquals(index.isFull, false);
  index.maybeAppend(2, 1002);
  assertEquals(index.isFull, true);
});

Deno.test("time index: truncateTo() removes entries at or after the offset from memory and from the file", () => {
  const { files, index } = indexOf([500, 1003], [600, 1010], [700, 1020]);
  index.persist();
  index.truncateTo(1010);
  assertEquals(index.last, { timestamp: 500, offset: 1003 });
  index.maybeAppend(650, 1011);
  index.persist();
  assertEquals(files.readFile(PATH).toHex(), entry(500, 3) + entry(650, 11));
});

Deno.test("time index: persist() writes only new entries", () => {
  const { files, index } = indexOf([500, 1003]);
  index.persist();
  index.maybeAppend(600, 1010);
  index.persist();
  assertEquals(files.readFile(PATH).toHex(), entry(500, 3) + entry(600, 10));
  files.failure = () => new Error("unexpected write");
  index.persist();
  open(files).persist();
});

Deno.test("time index: a single entry with timestamp 0 survives reloading", () => {
  const { files, index } = indexOf([0, BASE]);
  index.persist();
  assertEquals(open(files).last, { timestamp: 0, offset: BASE });
  index.maybeAppend(5, 1001);
  index.persist();
  assertEquals(open(files).count, 2);
});

Deno.test("time index: out-of-order entries, such as Kafka's preallocated zeros, are corrupt", () => {
  const valid = entry(1000, 5);
  for (const invalid of [entry(999, 6), entry(1001, 4), "a5".repeat(12), "00".repeat(1200)]) {
    const index = open(createFiles(valid + invalid));
    assertThrows(() => index.lookup(1000), CorruptIndexError, "has timestamp");
    assertThrows(() => index.last, CorruptIndexError, PATH);
  }
});

Deno.test("time index: a missing file or a partial entry is reported as corrupt", () => {
  assertThrows(() => open(createFiles()).checkFile(), CorruptIndexError, "does not exist");
  assertThrows(() => open(createFiles("00".repeat(8))).checkFile(), CorruptIndexError, "8 bytes");
  open(createFiles("")).checkFile();
  open(createFiles("00".repeat(24))).checkFile();
});
