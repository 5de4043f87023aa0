/** Tests a segment whose file is uncached, unreadable, shortened or deleted. */
import { assert, assertEquals, assertRejects, assertThrows } from "../../lib/testing/assert.ts";
import { FileSystemError } from "../../lib/testing/memory_files.ts";
import { ManualClock } from "../../lib/testing/manual_clock.ts";
import { batchOfSize } from "../testing/batches.ts";
import { failWith, stallDisk, traceOf } from "../testing/disk_hooks.ts";
import { settle } from "../testing/settle.ts";
import { appendTo, batchAt, rangeOf, TestSegments } from "../testing/test_segments.ts";
import { DirectoryWriteback } from "../writeback/directory_writeback.ts";
import { FIRST_SEGMENT_READS_MAX } from "./nonblocking_read.ts";
import { addToDigest, DamagedReadError, newIntegrity } from "./segment_integrity.ts";

type Action = (test: TestSegments) => unknown;

const read: Action = ({ segment }) => segment.readInto(new Uint8Array(400), 0);
const readInBackground: Action = ({ segment }) => segment.readInBackground(new Uint8Array(400), 0);
const load: Action = async ({ segments, segment }) => {
  await segments.newRead().run(() => segment.requireCached(0, 300));
  return "loaded";
};

const badSector: Action = ({ files, segment }) => files.addBadSector(segment.logPath);
const denied: Action = ({ files }) => failWith(files, "EACCES", "read");
const shortened: Action = ({ files, segment }) => files.openWrite(segment.logPath).truncate(299);
const unmonitored: Action = ({ segments }) => segments.owner = null;
const corrupt: Action = ({ segment }) => segment.integrity.addDamage(rangeOf(1));
const rewritten = (times: number): Action => ({ segment }) => {
  let old = newIntegrity();
  for (let i = 1; i <= times; i++) {
    const next = i === times ? segment.integrity : newIntegrity();
    next.onRewritten(old, newIntegrity());
    old = next;
  }
};

/** Runs an action on an uncached segment of 300 bytes. Returns its result, error code or "suspect". */
async function outcomeOf(action: Action, conditions: Action[]): Promise<unknown> {
  const test = new TestSegments();
  for (const apply of conditions) apply(test);
  test.files.evict();
  try {
    return await action(test);
  } catch (error) {
    if (error instanceof FileSystemError) return error.code;
    assert(error instanceof DamagedReadError && test.segment.integrity.suspicion !== null);
    return test.calls.join();
  }
}

Deno.test("segment: a bad sector or a lost end starts a repair, and other errors are the disk's", async () => {
  const cases: [string, Action[], ...outcomes: unknown[]][] = [
    ["intact", [], 300, 300, "loaded"],
    ["bad sector", [badSector], "suspect", "suspect", "suspect"],
    ["known bad sector", [badSector, corrupt], 300, "suspect", "loaded"],
    ["without repairs", [badSector, unmonitored], "EIO", "EIO", "EIO"],
    ["after two repairs", [badSector, rewritten(2)], "suspect", "suspect", "suspect"],
    ["after three repairs", [badSector, rewritten(3)], "EIO", "EIO", "EIO"],
    ["another error", [denied, corrupt], "EACCES", "EACCES", "EACCES"],
    ["shortened", [shortened], "suspect", "suspect", "loaded"],
    ["shortened, without repairs", [shortened, unmonitored], 299, 299, "loaded"],
    ["closed", [({ segment }) => segment.close()], 0, 0, "loaded"],
  ];
  for (const [name, conditions, ...expected] of cases) {
    const outcomes = [read, readInBackground, load].map((each) => outcomeOf(each, conditions));
    assertEquals(await Promise.all(outcomes), expected, name);
  }
});

Deno.test("segment: until a log with repairs is open, bad sectors read as invalid bytes", () => {
  const test = new TestSegments(undefined, {}, { repairs: {} });
  for (const apply of [badSector, unmonitored]) apply(test);
  assertEquals([...test.segment.view(0, 2, new Uint8Array(2))], [0xff, 0xff]);
  assertEquals(test.segment.suspect("invalid").name, "CorruptBatchError");
  assert(!test.segment.integrity.isDamaged);
});

Deno.test("segment: a deleted file is re-created for a repair, unless its directory is gone too", async () => {
  const append: Action = ({ segment, openFiles, files, calls }) => {
    openFiles.close(segment);
    appendTo(segment, 3);
    segment.flush();
    return [files.status(segment.logPath)?.size, calls];
  };
  const deleted: Action = ({ files, segment }) => files.remove(segment.logPath);
  const cases: [Action[], unknown][] = [
    [[deleted], [400, ["suspect"]]],
    [[deleted, unmonitored], "ENOENT"],
    [[({ files }) => files.remove("/data")], "ENOENT"],
  ];
  for (const [conditions, expected] of cases) {
    assertEquals(await outcomeOf(append, conditions), expected);
  }
});

Deno.test("segment: a file that fails to open once keeps its records", () => {
  const test = new TestSegments();
  const errors = [new FileSystemError("EACCES", "")];
  test.openFiles.close(test.segment);
  test.files.failure = () => errors.pop() ?? null;
  assertThrows(() => read(test), FileSystemError);
  assertEquals(read(test), 300);
});

Deno.test("segment: a background read sees a concurrent truncation, and raises no suspicion", async () => {
  const test = new TestSegments();
  const resume = stallDisk(test.files);
  const reading = readInBackground(test);
  await settle();
  test.segment.truncate(100, 1);
  resume();
  assertEquals([await reading, test.calls], [100, []]);
});

Deno.test("segment: the last page is loaded only if it is uncached and a write will extend it", async () => {
  const append: Action = ({ segment }) => appendTo(segment, 3);
  const loadPage: Action = ({ segment, calls }) =>
    segment.loadLastPage()?.then(() => calls) ?? null;
  const cases: [Action[], unknown][] = [
    [[], null],
    [[({ segment }) => segment.truncate(0, 0), append], null],
    [[append], []],
    [[append, badSector], ["suspect"]],
    [[append, denied], "EACCES"],
  ];
  for (const [conditions, expected] of cases) {
    assertEquals(await outcomeOf(loadPage, conditions), expected);
  }
  const twice: Action = async (test) => await loadPage(test) && loadPage(test);
  assertEquals(await outcomeOf(twice, [append]), null);
});

Deno.test("segment: the tail cache serves its bytes without the file, and retains unflushed ones", () => {
  const { segment, files, openFiles } = new TestSegments();
  appendTo(segment, 3);
  segment.releaseTail();
  segment.flush();
  files.evict();
  assertEquals([299, 300].map((position) => segment.isCached(position, 100)), [false, true]);
  segment.requireCached(0, 400); // It may block.
  openFiles.close(segment);
  assertEquals([segment.readInto(new Uint8Array(100), 300), openFiles.count], [100, 0]);
  const scratch = new Uint8Array(100);
  const isCopied = (position: number) =>
    segment.view(position, 100, scratch).buffer === scratch.buffer;
  assertEquals([299, 300, 350].map(isCopied), [true, false, false]);
  assertEquals([2, 3].map((offset) => segment.scanStart(offset)), [0, 300]);
  segment.releaseTail();
  files.evict();
  assertEquals([segment.scanStart(3), segment.isCached(400, 100)], [0, true]);
});

Deno.test("segment: sendFrom() sends only flushed, cached bytes of an open file with a descriptor", () => {
  const { segment, files, openFiles } = new TestSegments();
  const sent: number[][] = [];
  const send = (position: number, length: number) =>
    segment.sendFrom(position, length, (...call) => sent.push(call) && call[2]);
  assertEquals(send(0, 100), 0);
  Object.assign(openFiles.use(segment, segment.logPath), { descriptor: 7 });
  appendTo(segment, 3);
  assertEquals([send(0, 50), send(200, 200), send(300, 100)], [50, 100, 0]);
  files.evict();
  assertEquals(send(0, 100), 0);
  segment.close();
  assertEquals([send(0, 100), sent], [0, [[7, 0, 50], [7, 200, 100]]]);
});

Deno.test("segment: a retired segment stays readable only if its file was open", () => {
  for (const [isOpen, bytes] of [[true, 300], [false, 0]]) {
    const test = new TestSegments();
    if (!isOpen) test.openFiles.close(test.segment);
    test.segments.retire();
    failWith(test.files, "EMFILE", "open");
    // A descriptor shortage closes every file that is not pinned.
    assertThrows(() => test.openFiles.use({}, "/other"), FileSystemError);
    assertEquals(read(test), bytes);
  }
});

Deno.test("segment: indexes are fsynced once per change, and a closed or deleted segment not at all", async () => {
  const { segments, files } = new TestSegments({ 0: [], 1: [1], 2: [2] });
  const [empty, closed, deleted] = segments;
  const synced = traceOf(files, "sync");
  for (const isWritten of [true, false]) {
    assertEquals(empty.isWritten, isWritten);
    await empty.syncData();
  }
  closed.close();
  assertThrows(() => closed.syncNow(), Error, "is closed");
  files.remove(deleted.logPath);
  for (const segment of [closed, deleted]) await segment.syncData();
  assertEquals(synced, ["0.log", "0.index", "0.timeindex", "0.log"]);
  empty.markIndexesUnsynced();
  failWith(files, "EIO", "sync", ".index");
  await assertRejects(() => empty.syncData(), FileSystemError);
  assert(segments.newSegment(1).open().isWritten);
});

Deno.test("segment: truncation leaves a hard link to its file unchanged", () => {
  const { segment, files } = new TestSegments();
  files.link(segment.logPath, "/snapshot");
  const status = files.status.bind(files);
  files.status = (path) => status(path) && { ...status(path)!, links: 2 };
  segment.truncate(100, 1);
  appendTo(segment, 1);
  segment.syncNow();
  assertEquals(files.status("/snapshot")?.size, 300);
  files.crash();
  assertEquals(files.status(segment.logPath)?.size, 200);
});

Deno.test("segment: writeback counts its bytes until they are truncated or deleted", () => {
  const writeback = new DirectoryWriteback({
    clock: new ManualClock(),
    backlogMs: 1000,
    memoryBytesMax: () => 1 << 30,
    callsMax: 1,
    onFailure() {},
  });
  const { segments, segment } = new TestSegments({ 0: [], 2: [] }, {}, {
    writebackAt: () => writeback,
  });
  const page = batchOfSize(4096);
  for (const offset of [0, 1, 2]) appendTo(segments.locate(offset).segment, offset, page);
  for (const each of segments) each.flush();
  const steps = [
    () => {},
    () => segment.truncate(4096, 1),
    () => segment.retire(),
    () => segments.close(),
  ];
  assertEquals(steps.map((step) => (step(), writeback.dirtyBytes / 4096)), [3, 2, 1, 0]);
});

Deno.test("segment: the hole of a preallocated file is found only if the allocated size proves it", () => {
  const { segments, segment } = new TestSegments(undefined, {
    preallocate: true,
    segmentBytes: 20_000,
  });
  segments.roll(3);
  appendTo(segments.active, 3, batchOfSize(5000));
  segments.active.flush();
  const reopened = segments.newSegment(3).open();
  assertEquals([4096, 4097, 8192, 8193].map((at) => reopened.writtenUpTo(at)), [
    20_000,
    8192,
    8192,
    20_000,
  ]);
  assertEquals(segment.writtenUpTo(300), 300);
});

Deno.test("segment: retention uses the modification time if timestamps are missing or may be lost", () => {
  for (
    const [timestamp, intactMs, corruptMs] of [[-1, 5000, 5000], [0, 0, 5000], [9000, 9000, 9000]]
  ) {
    const { segment } = new TestSegments({ 0: [] });
    assertEquals(segment.readableTimeMs, -1);
    appendTo(segment, 0, batchOfSize(100, timestamp));
    assertEquals([segment.retentionTimeMs, segment.readableTimeMs], [intactMs, undefined]);
    segment.suspect("a read failed");
    assertEquals([segment.retentionTimeMs, segment.readableTimeMs], [corruptMs, timestamp]);
  }
});

Deno.test("segment: its age comes from the first intact batch, which is read at most once", () => {
  for (const [corruptOffset, timestamp] of [[0, 2000], [1, 1000]]) {
    const { segment, segments, files } = new TestSegments({ 0: [0] });
    const reads = traceOf(files, "read");
    const reopened = segments.newSegment(0).open();
    appendTo(segment, 1, batchOfSize(100, 2000));
    for (const each of [segment, reopened, reopened]) assertEquals(each.firstBatchTimestamp, 1000);
    assertEquals(reads, ["0.log"]);
    segment.integrity.addDamage(rangeOf(corruptOffset));
    assertEquals(segment.firstBatchTimestamp, timestamp);
  }
});

Deno.test("segment: a walk that reads many first batches yields, and empty segments do not stall it", async () => {
  const { segments } = new TestSegments({ 0: [0], 1: [] });
  for (const [baseOffset, yields] of [[0, true], [1, false]] as const) {
    const walked = Array.from(
      { length: FIRST_SEGMENT_READS_MAX },
      () => segments.newSegment(baseOffset).open(),
    );
    const result = segments.newRead().run(() => walked.map((each) => each.firstBatchTimestamp));
    assertEquals(result instanceof Promise, yields);
    await result;
  }
});

Deno.test("segment: a busy segment gets larger chunks, and a flush writes only those with new bytes", () => {
  const { segment, tail, files } = new TestSegments();
  const writes = traceOf(files, "write");
  // The last append bypasses the cache.
  for (const [appendedKib, cachedKib] of [[8, 16], [8, 16], [1, 80], [256, 0]]) {
    segment.append(new Uint8Array(appendedKib << 10));
    segment.flush();
    assertEquals([tail.size >> 10, writes.splice(0).length], [cachedKib, 1]);
  }
});

Deno.test("segment: its file is not opened again for a read or a readahead at its end", async () => {
  const test = new TestSegments();
  const { segment, openFiles } = test;
  await readInBackground(test);
  openFiles.close(segment);
  segment.readAhead(300, 100);
  assertEquals([
    segment.isCached(300, 1),
    segment.readInto(new Uint8Array(1), 300),
    openFiles.count,
  ], [true, 0, 0]);
});

Deno.test("segment: an append during a background read does not make the read look short", async () => {
  const test = new TestSegments();
  const resume = stallDisk(test.files);
  const reading = readInBackground(test);
  await settle();
  appendTo(test.segment, 3);
  test.segment.flush();
  resume();
  assertEquals(await reading, 300);
});

Deno.test("segment: a new one has known checksums, and no aborts of an earlier one with its name", () => {
  const test = new TestSegments({});
  const path = test.segments.newSegment(0).transactionIndex.path;
  test.files.put(path, new Uint8Array(34));
  const { integrity, indexFiles } = test.write(0, [0]);
  assertEquals(integrity.knownDigest, addToDigest(0, batchAt(0)));
  assertEquals([indexFiles.map(({ summary }) => summary?.[0]), test.files.exists(path)], [[
    0,
    12,
    0,
  ], false]);
});

Deno.test("segment: truncation also removes the aborts, corrupt ranges and last batch beyond its end", () => {
  const { segment, files } = new TestSegments();
  files.rename("/data/topic-0", "/moved");
  segment.movedTo("/moved");
  appendTo(segment, 3);
  segment.transactionIndex.append({
    producerId: 1,
    firstOffset: 0,
    lastOffset: 3,
    lastStableOffset: 4,
  });
  segment.integrity.addDamage(rangeOf(2));
  segment.truncate(100, 1);
  assertEquals([segment.writtenSize, segment.transactionIndex.count, segment.integrity.damage], [
    100,
    0,
    [],
  ]);
  segment.append(batchAt(5).bytes);
  assertEquals(segment.scanStart(5), 0);
});

Deno.test("segment: its descriptor can be reclaimed after preallocation, a writeback and an fsync", async () => {
  const { segment, files, openFiles } = new TestSegments(undefined, {
    preallocate: true,
    segmentBytes: 1000,
  });
  await segment.writeBack(0, 300, true);
  await segment.syncData();
  failWith(files, "EMFILE", "open");
  assertThrows(() => openFiles.use({}, "/other"), FileSystemError);
  assertEquals(files.openHandles, 0);
});
