import { assertEquals, assertThrows } from "../../lib/testing/assert.ts";
import { FileSystemError, MemoryFiles } from "../../lib/testing/memory_files.ts";
import { MalformedFileError } from "../text_formats.ts";
import { failWith, traceOf } from "../testing/disk_hooks.ts";
import { CorruptIndexError } from "./index_entries.ts";
import { IndexPageCache } from "./index_page_cache.ts";
import {
  type AbortedTransaction,
  readTransactionIndex,
  TransactionIndex,
  transactionIndexBytes,
} from "./transaction_index.ts";

const PATH = "/data/00000000000000000000.txnindex";
const ENTRIES = [
  { producerId: 7, firstOffset: 10, lastOffset: 19, lastStableOffset: 12 },
  { producerId: 2 ** 40, firstOffset: 12, lastOffset: 2 ** 33, lastStableOffset: 2 ** 33 + 1 },
];

Deno.test("transaction index: an entry has a version, a producer ID and three offsets", () => {
  assertEquals(
    transactionIndexBytes(ENTRIES.slice(0, 1)).toHex(),
    "0000" + "0000000000000007" + "000000000000000a" + "0000000000000013" + "000000000000000c",
  );
});

Deno.test("transaction index: entries round-trip, and a torn last entry is ignored", () => {
  const files = new MemoryFiles();
  const bytes = transactionIndexBytes(ENTRIES);
  files.put(PATH, bytes);
  assertEquals(readTransactionIndex(files, PATH), ENTRIES);
  files.put(PATH, bytes.subarray(0, bytes.length - 1));
  assertEquals(readTransactionIndex(files, PATH), ENTRIES.slice(0, 1));
});

Deno.test("transaction index: a missing file has no entries", () => {
  assertEquals(readTransactionIndex(new MemoryFiles(), PATH), []);
});

Deno.test("transaction index: an unknown version is rejected", () => {
  const files = new MemoryFiles();
  const bytes = transactionIndexBytes(ENTRIES);
  bytes[1] = 1;
  files.put(PATH, bytes);
  assertThrows(() => readTransactionIndex(files, PATH), MalformedFileError, "version 1");
});

const [FIRST, SECOND] = ENTRIES;

function indexOf(entries: AbortedTransaction[]) {
  const files = new MemoryFiles();
  files.createDirectory("/data");
  if (entries.length > 0) files.put(PATH, transactionIndexBytes(entries));
  const index = new TransactionIndex(files, PATH, new IndexPageCache());
  const assertStored = (expected: AbortedTransaction[]) => {
    const found: AbortedTransaction[] = [];
    index.collect(0, Infinity, found);
    assertEquals([found, readTransactionIndex(files, PATH)], [expected, expected]);
    assertEquals([files.exists(PATH), files.openHandles], [expected.length > 0, 0]);
  };
  return { files, index, assertStored };
}

Deno.test("transaction index: collect() finds the overlapping transactions, and whether more can follow", () => {
  const { index } = indexOf(ENTRIES);
  const collect = (
    offset: number,
    upperOffset: number,
    found: AbortedTransaction[] = [],
  ) => [index.collect(offset, upperOffset, found), ...found];
  assertEquals(collect(0, 10), [true]);
  assertEquals(collect(0, 12), [true, FIRST]);
  assertEquals(collect(19, SECOND.lastStableOffset), [true, FIRST, SECOND]);
  assertEquals(collect(20, SECOND.lastStableOffset + 1), [false, SECOND]);
});

Deno.test("transaction index: truncation removes the markers from an offset on, and an empty file", () => {
  for (const [offset, retained] of [[2 ** 33 + 1, 2], [20, 1], [19, 0]]) {
    const { index, assertStored } = indexOf(ENTRIES);
    index.truncateTo(offset);
    assertStored(ENTRIES.slice(0, retained));
  }
});

Deno.test("transaction index: any content can be replaced, and replace() fsyncs only a change", () => {
  const contents = [[], [FIRST], [SECOND], ENTRIES];
  for (const method of ["replace", "rewrite"] as const) {
    for (const [before, after] of contents.flatMap((a) => contents.map((b) => [a, b]))) {
      const { files, index, assertStored } = indexOf(before);
      assertStored(before);
      const changes = traceOf(files, "sync", "remove");
      index[method](after);
      assertStored(after);
      if (method === "replace") assertEquals(changes.length, before === after ? 0 : 1);
    }
  }
});

Deno.test("transaction index: replace() overwrites a bad sector, but reports other read errors", () => {
  const { files, index, assertStored } = indexOf(ENTRIES);
  files.addBadSector(PATH);
  index.replace(ENTRIES);
  assertStored(ENTRIES);
  failWith(files, "EACCES", "read");
  assertThrows(() => index.replace(ENTRIES), FileSystemError);
});

Deno.test("transaction index: check() rejects impossible entries, and content that was not written", () => {
  const bytes = transactionIndexBytes(ENTRIES);
  const cases: [Uint8Array, string][] = [
    [bytes.with(35, 1), "unknown version 1"],
    [bytes.subarray(0, 40), "not a multiple"],
    [transactionIndexBytes([FIRST, FIRST]), "follows a marker"],
    [transactionIndexBytes([{ ...FIRST, firstOffset: 19 }]), "starts at offset 19"],
    [transactionIndexBytes([{ ...FIRST, lastOffset: 18 }]), "below the base offset"],
  ];
  for (const [content, message] of cases) {
    const { files, index } = indexOf([]);
    files.put(PATH, content);
    assertThrows(() => index.check(19), CorruptIndexError, message);
  }
  const { files, index } = indexOf([]);
  index.rewrite(ENTRIES);
  index.check(19);
  files.put(PATH, bytes.with(9, 8));
  assertThrows(() => index.check(19), CorruptIndexError, "checksum");
});
