import { assert, assertEquals, assertRejects, assertThrows } from "../../lib/testing/assert.ts";
import { MemoryFiles } from "../../lib/testing/memory_files.ts";
import { SeededRandom } from "../../lib/testing/seeded_random.ts";
import { BatchView } from "../../protocol/records/batch.ts";
import { Segment, type SegmentOptions } from "./segment.ts";
import { offsetFileName } from "./file_names.ts";
import { OpenFiles } from "./open_files.ts";
import { TailCache } from "./tail_cache.ts";
import { batchOfSize } from "../testing/batches.ts";

const DIRECTORY = "/data/demo-0";
const BASE = 1000;

interface Fixture {
  readonly files: MemoryFiles;
  readonly tail: TailCache;
  readonly segment: Segment;
}

function createSegment(options: Partial<SegmentOptions> & { tailBytesMax?: number } = {}): Fixture {
  const files = new MemoryFiles();
  files.createDirectory(DIRECTORY);
  const tail = new TailCache(options.tailBytesMax ?? 1 << 20);
  const segment = segmentOn(files, tail, options).create();
  return { files, tail, segment };
}

function segmentOn(files: MemoryFiles, tail: TailCache, options: Partial<SegmentOptions> = {}) {
  return new Segment({
    files,
    openFiles: new OpenFiles(files, 100),
    tail,
    directory: DIRECTORY,
    baseOffset: BASE,
    indexIntervalBytes: 4096,
    indexBytesMax: 1 << 20,
    rollJitterMs: 0,
    createdMs: 0,
    ...options,
  });
}

/** Appends and indexes a single-record batch of `size` bytes, and returns its bytes. */
function append(segment: Segment, offset: number, size: number, timestamp = 5000): Uint8Array {
  const bytes = batchOfSize(size, timestamp);
  const batch = new BatchView(bytes);
  batch.baseOffset = offset;
  const position = segment.size;
  segment.append(bytes);
  segment.indexBatch(batch, position);
  return bytes;
}

const read = (segment: Segment, position: number, length: number) => {
  const target = new Uint8Array(length);
  return target.subarray(0, segment.readInto(target, position));
};

const indexEntries = (files: MemoryFiles) =>
  files.readFile(`${DIRECTORY}/${offsetFileName(BASE, ".index")}`).toHex();

Deno.test("segment: file names are the base offset padded to 20 digits", () => {
  assertEquals(offsetFileName(0, ".log"), "00000000000000000000.log");
  assertEquals(offsetFileName(9007199254740991, ".index"), "00009007199254740991.index");
  const { files } = createSegment();
  assertEquals(files.list(DIRECTORY).map(({ name }) => name), [
    "00000000000000001000.index",
    "00000000000000001000.log",
    "00000000000000001000.timeindex",
  ]);
});

Deno.test("segment: create() replaces the files of an earlier segment with the same base offset", () => {
  const { files, tail, segment } = createSegment();
  append(segment, BASE, 100);
  segment.finalize();
  segment.close();
  const reopened = segmentOn(files, tail).create();
  assertEquals([reopened.size, files.readFile(reopened.logPath).length], [0, 0]);
  assertEquals(reopened.indexes.largestTime.timestamp, -1);
});

Deno.test("segment: appended bytes are readable immediately and written by flush()", () => {
  const { files, segment } = createSegment();
  const bytes = append(segment, BASE, 100);
  assertEquals(read(segment, 0, 100), bytes);
  assertEquals(files.readFile(segment.logPath).length, 0);
  assertEquals([segment.size, segment.writtenSize], [100, 0]);
  segment.flush();
  assertEquals(files.readFile(segment.logPath), bytes);
  assertEquals([segment.size, segment.writtenSize], [100, 100]);
});

Deno.test("segment: flush() combines multiple appends into one write", () => {
  const { files, segment } = createSegment();
  let writes = 0;
  files.failure = (operation) => {
    if (operation === "write") writes++;
    return null;
  };
  for (let i = 0; i < 5; i++) append(segment, BASE + i, 100);
  segment.flush();
  segment.flush();
  assertEquals(writes, 1);
});

Deno.test("segment: a large batch is written immediately, after earlier appends", () => {
  const { files, tail, segment } = createSegment();
  const all = [100, 300_000, 200].map((size, i) => append(segment, BASE + i, size));
  const bytes = Uint8Array.from(all.flatMap((each) => [...each]));
  assertEquals([segment.size, segment.writtenSize], [300_300, 300_100]);
  assertEquals(files.readFile(segment.logPath), bytes.subarray(0, 300_100));
  assert(tail.size < 300_000, "the large batch is not cached");
  for (const [position, length] of [[0, 300_300], [50, 100], [300_000, 300], [300_100, 200]]) {
    assertEquals(read(segment, position, length), bytes.subarray(position, position + length));
  }
});

Deno.test("segment: a failed write of a large batch leaves the size unchanged and can be retried", () => {
  const { files, segment } = createSegment();
  const before = append(segment, BASE, 100);
  segment.flush();
  files.failure = () => new Error("the disk is full");
  assertThrows(() => append(segment, BASE + 1, 300_000), Error, "the disk is full");
  assertEquals([segment.size, segment.writtenSize], [100, 100]);
  files.failure = () => null;
  const after = append(segment, BASE + 1, 300_000);
  assertEquals(read(segment, 0, 100), before);
  assertEquals(read(segment, 100, 300_000), after);
});

Deno.test("segment: reads return the same bytes regardless of how much is cached", () => {
  const random = new SeededRandom(5);
  for (const tailBytesMax of [1, 40_000, 1 << 20]) {
    const { segment } = createSegment({ tailBytesMax });
    const all: number[] = [];
    for (let i = 0; i < 60; i++) {
      all.push(...append(segment, BASE + i, 100 + Math.floor(random.fraction() * 3000)));
      if (random.fraction() < 0.4) segment.flush();
    }
    for (let i = 0; i < 200; i++) {
      const position = Math.floor(random.fraction() * segment.size);
      const length = Math.floor(random.fraction() * 20_000);
      const expected = Uint8Array.from(all.slice(position, position + length));
      assertEquals(read(segment, position, length), expected);
      assertEquals(segment.view(position, length, new Uint8Array(4096)).slice(), expected);
    }
    segment.close();
  }
});

Deno.test("segment: a read past the end returns only the available bytes", () => {
  const { segment } = createSegment();
  const bytes = append(segment, BASE, 100);
  assertEquals(read(segment, 90, 50), bytes.subarray(90));
  assertEquals(read(segment, 100, 50).length, 0);
  assertEquals(read(segment, 200, 50).length, 0);
});

Deno.test("segment: a batch is indexed once more than index.interval.bytes precede it", () => {
  const { files, segment } = createSegment({ indexIntervalBytes: 200 });
  append(segment, 1000, 100, 5000);
  append(segment, 1001, 100, 9000); // 100 bytes since the last entry: not enough.
  append(segment, 1002, 100, 7000); // 200 bytes: equal to the interval.
  append(segment, 1003, 100, 7000); // 300 bytes: adds an entry.
  append(segment, 1004, 100, 7000);
  segment.finalize();
  assertEquals(indexEntries(files), "00000003" + "0000012c");
  const time = files.readFile(`${DIRECTORY}/${offsetFileName(BASE, ".timeindex")}`).toHex();
  assertEquals(time, "0000000000002328" + "00000001", "the max timestamp so far and its offset");
});

Deno.test("segment: finalize() adds the max timestamp to the time index only once", () => {
  const { segment } = createSegment();
  append(segment, 1000, 100, 5000);
  append(segment, 1001, 100, 9000);
  append(segment, 1002, 100, 8000);
  segment.finalize();
  assertEquals(segment.indexes.times.count, 1);
  assertEquals(segment.indexes.times.last, { timestamp: 9000, offset: 1001 });
  segment.finalize();
  assertEquals(segment.indexes.times.count, 1);
});

Deno.test("segment: open() restores the size and max timestamp", () => {
  const { files, tail, segment } = createSegment();
  const bytes = append(segment, 1000, 100, 5000);
  segment.finalize();
  segment.close();
  const reopened = segmentOn(files, tail).open();
  assertEquals([reopened.size, reopened.writtenSize], [100, 100]);
  assertEquals(reopened.indexes.largestTime, { timestamp: 5000, offset: 1000 });
  assertEquals(read(reopened, 0, 100), bytes);
  append(reopened, 1001, 120);
  reopened.flush();
  assertEquals(files.readFile(reopened.logPath).length, 220);
});

Deno.test("segment: canHold() requires the relative offset to be a non-negative int32", () => {
  const { segment } = createSegment();
  assertEquals(segment.canHold(BASE - 1), false);
  assertEquals(segment.canHold(BASE), true);
  assertEquals(segment.canHold(BASE + 0x7fffffff), true);
  assertEquals(segment.canHold(BASE + 0x80000000), false);
});

Deno.test("segment: truncate() shortens the cache, file and indexes, and updates the max timestamp", () => {
  const { files, segment } = createSegment({ indexIntervalBytes: 50 });
  append(segment, 1000, 100, 5000);
  append(segment, 1001, 100, 4000);
  append(segment, 1002, 100, 9000);
  append(segment, 1003, 100, 9500);
  segment.truncate(200, 1002);
  assertEquals([segment.size, files.readFile(segment.logPath).length], [200, 200]);
  assertEquals(segment.indexes.last.offset, 1001);
  assertEquals(segment.indexes.largestTime, { timestamp: 5000, offset: 1000 });
  assertEquals(segment.firstBatchTimestamp, 5000);
  segment.truncate(0, 1000);
  assertEquals(segment.firstBatchTimestamp, -1);
  const bytes = append(segment, 1000, 120, 100);
  segment.flush();
  assertEquals(files.readFile(segment.logPath), bytes);
});

Deno.test("segment: truncate() preserves a max timestamp that is not in the time index", () => {
  const { segment } = createSegment();
  append(segment, 1000, 100, 9000);
  append(segment, 1001, 100, 5000);
  append(segment, 1002, 100, 7000);
  segment.truncate(200, 1002);
  assertEquals(segment.indexes.largestTime, { timestamp: 9000, offset: 1000 });
});

Deno.test("segment: a closed segment reads nothing, writes nothing and holds no memory", async () => {
  const { files, tail, segment } = createSegment();
  append(segment, 1000, 100);
  segment.flush();
  segment.close();
  assertEquals(tail.size, 0);
  assertEquals(read(segment, 0, 100).length, 0);
  files.remove(segment.logPath);
  await segment.syncData();
  assert(!files.exists(segment.logPath), "the file must not be re-created");
});

Deno.test("segment: close() writes nothing", () => {
  const { files, tail, segment } = createSegment();
  append(segment, 1000, 100);
  segment.close();
  assertEquals(files.readFile(segment.logPath).length, 0);
  assertEquals(tail.size, 0);
});

Deno.test("segment: a failed flush is retried at the same position", () => {
  const { files, segment } = createSegment();
  const bytes = append(segment, 1000, 100);
  files.failure = () => new Error("the disk is full");
  assertThrows(() => segment.flush(), Error, "the disk is full");
  files.failure = () => null;
  segment.flush();
  assertEquals(files.readFile(segment.logPath), bytes);
});

Deno.test("segment: syncData() flushes first and rejects if the fsync fails", async () => {
  const { files, segment } = createSegment();
  const bytes = append(segment, 1000, 100);
  await segment.syncData();
  files.crash();
  assertEquals(files.readFile(segment.logPath), bytes);
  files.failure = (operation) => operation === "sync" ? new Error("disk failure") : null;
  await assertRejects(() => segment.syncData(), Error, "disk failure");
});

Deno.test("segment: syncData() ignores an error if the segment was closed concurrently", async () => {
  const { files, segment } = createSegment();
  append(segment, 1000, 100);
  files.failure = (operation) => {
    if (operation !== "sync") return null;
    segment.close();
    return new Error("bad file descriptor");
  };
  await segment.syncData();
});

Deno.test("segment: syncData() also fsyncs the indexes of a finalized segment", async () => {
  const { files, segment } = createSegment({ indexIntervalBytes: 50 });
  append(segment, 1000, 100, 5000);
  append(segment, 1001, 100, 9000);
  segment.finalize();
  await segment.syncData();
  files.crash();
  assertEquals(indexEntries(files), "00000001" + "00000064");
  assertEquals(files.readFile(segment.paths[2]).length, 12);
});

Deno.test("segment: paths lists every file that a segment can have", () => {
  const { segment } = createSegment();
  const suffixes = segment.paths.map((path) => path.split("/").at(-1)!.slice(20));
  assertEquals(suffixes, [".log", ".index", ".timeindex", ".txnindex"]);
});
