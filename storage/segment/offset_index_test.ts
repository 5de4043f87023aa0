import { assert, assertEquals, assertThrows } from "../../lib/testing/assert.ts";
import { fc } from "../../lib/testing/fast_check.ts";
import { MemoryFiles } from "../../lib/testing/memory_files.ts";
import { scaled } from "../../lib/testing/runs.ts";
import { CorruptIndexError, PAGE_ENTRIES } from "./index_entries.ts";
import { IndexPageCache } from "./index_page_cache.ts";
import { OffsetIndex } from "./offset_index.ts";

const PATH = "/data/demo-0/00000000000000001000.index";
const BASE = 1000;

function createFiles(hex?: string): MemoryFiles {
  const files = new MemoryFiles();
  files.createDirectory("/data/demo-0");
  if (hex !== undefined) files.put(PATH, Uint8Array.fromHex(hex));
  return files;
}

const open = (files: MemoryFiles, bytesMax = 1024) => new OffsetIndex(files, PATH, BASE, bytesMax);

function indexOf(...entries: [offset: number, position: number][]) {
  const files = createFiles();
  const index = open(files);
  index.reset();
  for (const [offset, position] of entries) index.append(offset, position);
  return { files, index };
}

Deno.test("offset index: an entry is an int32 relative offset and an int32 position", () => {
  const { files, index } = indexOf([1003, 70], [1500, 0x01020304]);
  index.persist();
  assertEquals(files.readFile(PATH).toHex(), "0000000300000046" + "000001f401020304");
  const reopened = open(files);
  assertEquals([reopened.count, reopened.last.offset], [2, 1500]);
  assertEquals(reopened.lookup(1500), { offset: 1500, position: 0x01020304 });
});

Deno.test("offset index: lookup() returns the floor entry, or the start of the segment", () => {
  const { index } = indexOf([1003, 70], [1010, 200], [1020, 300]);
  const position = (offset: number) => index.lookup(offset).position;
  assertEquals([0, 999, 1000, 1002].map(position), [0, 0, 0, 0]);
  assertEquals([1003, 1004, 1009].map(position), [70, 70, 70]);
  assertEquals([1010, 1019].map(position), [200, 200]);
  assertEquals([1020, 1021, 1e9].map(position), [300, 300, 300]);
  assertEquals(index.lookup(1005).offset, 1003);
  assertEquals(index.lookup(1001), { offset: BASE, position: 0 });
});

Deno.test("offset index: an empty index returns the start of the segment", () => {
  const { files, index } = indexOf();
  assertEquals([index.count, index.last.offset, index.lookup(1005).position], [0, BASE, 0]);
  index.persist();
  assertEquals(files.status(PATH)?.size, 0);
});

Deno.test("offset index: is full when another entry would exceed its size limit", () => {
  const index = open(createFiles(), 8 * 2 + 7);
  index.append(1001, 10);
  assertEquals(index.isFull, false);
  index.append(1002, 20);
  assertEquals(index.isFull, true);
});

Deno.test("offset index: truncateTo() removes entries at or after the offset from memory and from the file", () => {
  const truncated = (offset: number) => {
    const { files, index } = indexOf([1003, 70], [1010, 200], [1020, 300]);
    index.persist();
    index.truncateTo(offset);
    index.persist();
    assertEquals(open(files).count, index.count);
    return files.status(PATH)!.size / 8;
  };
  assertEquals([1021, 1020, 1011, 1010, 1003, 1000].map(truncated), [3, 2, 2, 1, 0, 0]);
});

Deno.test("offset index: after truncation, new entries overwrite old ones in the file", () => {
  const { files, index } = indexOf([1003, 70], [1010, 200]);
  index.persist();
  index.truncateTo(1010);
  index.append(1012, 222);
  index.persist();
  assertEquals(files.readFile(PATH).toHex(), "0000000300000046" + "0000000c000000de");
});

Deno.test("offset index: persist() writes only new entries", () => {
  const { files, index } = indexOf([1003, 70]);
  index.persist();
  index.append(1010, 200);
  index.persist();
  assertEquals(files.readFile(PATH).toHex(), "0000000300000046" + "0000000a000000c8");
  files.failure = () => new Error("unexpected write");
  index.persist();
  open(files).persist();
});

Deno.test("offset index: persist() throws if the file was deleted or truncated externally", () => {
  for (const size of [null, 8]) {
    const { files, index } = indexOf([1003, 70], [1010, 200]);
    index.persist();
    if (size === null) files.remove(PATH);
    else files.put(PATH, new Uint8Array(size));
    index.append(1020, 300);
    assertThrows(() => index.persist(), CorruptIndexError, "was truncated or deleted");
  }
});

Deno.test("offset index: persisted entries use no memory beyond the page cache limit", () => {
  const files = createFiles();
  const pages = new IndexPageCache(8192);
  const index = new OffsetIndex(files, PATH, BASE, 1 << 20, pages);
  index.reset();
  const count = 10 * PAGE_ENTRIES + 7;
  for (let i = 1; i <= count; i++) index.append(BASE + i, i * 100);
  assert(files.status(PATH)!.size >= 10 * 4096, "full pages are already written");
  index.persist();
  assertEquals(pages.size, 0);
  for (let i = 0; i <= count; i += 97) {
    const found = index.lookup(BASE + i);
    assertEquals(found, { offset: BASE + i, position: i * 100 });
    assert(pages.size <= 8192, `${pages.size} bytes`);
  }
  assert(pages.size > 0);
});

Deno.test("offset index: a missing file or a partial entry is reported as corrupt", () => {
  assertThrows(() => open(createFiles()).checkFile(), CorruptIndexError, "does not exist");
  assertThrows(() => open(createFiles("00".repeat(9))).checkFile(), CorruptIndexError, "9 bytes");
  open(createFiles("")).checkFile();
  open(createFiles("00".repeat(16))).checkFile();
});

Deno.test("offset index: out-of-order entries, such as Kafka's preallocated zeros, are corrupt", () => {
  const valid = "0000000300000046";
  const invalid = [
    valid + "00000002000000c8",
    valid + "0000000400000045",
    valid + "00".repeat(8 * 100),
    "a5a5a5a500000046",
    "00000003a5a5a5a5",
    "00".repeat(8),
  ];
  for (const hex of invalid) {
    const index = open(createFiles(hex));
    assertThrows(() => index.lookup(1009), CorruptIndexError, "relative offset");
    assertThrows(() => index.last, CorruptIndexError, PATH);
  }
});

Deno.test("offset index: lookups match a linear search, before and after reloading", () => {
  const offsets = fc.uniqueArray(fc.integer({ min: 1, max: 500 }), { maxLength: 60 });
  fc.assert(
    fc.property(offsets, fc.array(fc.integer({ min: -5, max: 520 })), (relative, targets) => {
      const entries = relative.sort((a, b) => a - b).map((r, i) => [BASE + r, 10 + i] as const);
      const { files, index } = indexOf(...entries.map(([o, p]) => [o, p] as [number, number]));
      index.persist();
      const reopened = open(files);
      for (const offset of targets.map((r) => BASE + r)) {
        const [, position] = entries.findLast(([at]) => at <= offset) ?? [BASE, 0];
        assertEquals(index.lookup(offset).position, position);
        assertEquals(reopened.lookup(offset), index.lookup(offset));
      }
    }),
    { numRuns: scaled(100), seed: 7 },
  );
});
