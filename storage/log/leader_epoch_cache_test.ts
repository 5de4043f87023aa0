import { assertEquals, assertRejects, assertThrows } from "../../lib/testing/assert.ts";
import { systemFiles } from "../../lib/fs/files.ts";
import { MissingDirectoryError } from "../../lib/fs/replace_file.ts";
import { FileSystemError, MemoryFiles } from "../../lib/testing/memory_files.ts";
import { epochAt, LeaderEpochCache } from "./leader_epoch_cache.ts";
import { failWith, isPending, stallDisk, traceOf } from "../testing/disk_hooks.ts";
import { upTo } from "../testing/segmented_log.ts";

const PATH = "/data/demo-0/leader-epoch-checkpoint";

/** Creates a persisted cache with these entries on a new in-memory disk. */
function cacheOf(...entries: [epoch: number, startOffset: number][]) {
  const files = new MemoryFiles();
  files.createDirectory("/data/demo-0");
  const epochs = new LeaderEpochCache(files, "/data/demo-0");
  for (const [epoch, startOffset] of entries) epochs.assign(epoch, startOffset);
  epochs.persist();
  return { files, epochs };
}

const entriesOf = (epochs: LeaderEpochCache) =>
  epochs.all.map(({ epoch, startOffset }) => [epoch, startOffset]);

Deno.test("leader epochs: each epoch starts at the offset of its first record", () => {
  const { files, epochs } = cacheOf([1, 0], [4, 10]);
  assertEquals(files.readText(PATH), "0\n2\n1 0\n4 10\n");
  assertEquals(epochs.earliest, { epoch: 1, startOffset: 0 });
  assertEquals(epochs.latest, { epoch: 4, startOffset: 10 });
  assertEquals(epochs.latestEpoch, 4);
  assertEquals(entriesOf(new LeaderEpochCache(files, "/data/demo-0")), [[1, 0], [4, 10]]);
});

Deno.test("leader epochs: an epoch truncated during a background write is not persisted", async () => {
  const { files, epochs } = cacheOf([1, 0]);
  const diskReady = Promise.withResolvers<void>();
  files.diskDelay = diskReady.promise;
  epochs.assign(2, 7);
  const persisted = epochs.persistInBackground();
  epochs.truncateFromEnd(7);
  epochs.persist();
  diskReady.resolve();
  await persisted;
  assertEquals(files.readText(PATH), "0\n1\n1 0\n");
});

Deno.test("leader epochs: an empty log has no epochs", () => {
  const { files, epochs } = cacheOf();
  assertEquals([epochs.earliest, epochs.latest, epochs.latestEpoch], [undefined, undefined, -1]);
  files.openWrite(PATH).close();
  assertEquals(entriesOf(new LeaderEpochCache(files, "/data/demo-0")), []);
});

Deno.test("leader epochs: a new epoch is visible immediately and written only by persist()", () => {
  const { files, epochs } = cacheOf([1, 0]);
  epochs.assign(2, 7);
  assertEquals(entriesOf(epochs), [[1, 0], [2, 7]]);
  epochs.persistStart();
  assertEquals(files.readText(PATH), "0\n1\n1 0\n");
  epochs.assign(3, 7);
  epochs.persist();
  assertEquals(files.readText(PATH), "0\n2\n1 0\n3 7\n", "epoch 2 had no records");
});

Deno.test("leader epochs: closing in an epoch without records leaves the file unchanged", () => {
  const { files, epochs } = cacheOf([1, 0], [2, 7]);
  files.failure = (operation) => new Error(`unexpected ${operation}`);
  epochs.assign(3, 9);
  epochs.beginClosing(9);
  epochs.endClosing();
  assertEquals(entriesOf(epochs), [[1, 0], [2, 7]]);
  files.failure = () => null;
  epochs.beginClosing(7);
  epochs.endClosing();
  assertEquals(files.readText(PATH), "0\n1\n1 0\n");
});

Deno.test("leader epochs: assigning the latest epoch again changes nothing", () => {
  const { files, epochs } = cacheOf([1, 0]);
  files.failure = () => new Error("unexpected write");
  epochs.assign(1, 0);
  epochs.assign(1, 5);
  epochs.persist();
  assertEquals(entriesOf(epochs), [[1, 0]]);
});

Deno.test("leader epochs: a new entry removes conflicting entries", () => {
  const before: [number, number][] = [[1, 0], [3, 10], [5, 20]];
  const after = (epoch: number, startOffset: number) => {
    const { epochs } = cacheOf(...before);
    epochs.assign(epoch, startOffset);
    return entriesOf(epochs);
  };
  assertEquals(after(6, 20), [[1, 0], [3, 10], [6, 20]], "epoch 5 had no records");
  assertEquals(after(6, 15), [[1, 0], [3, 10], [6, 15]]);
  assertEquals(after(4, 30), [[1, 0], [3, 10], [4, 30]]);
  assertEquals(after(5, 12), [[1, 0], [3, 10], [5, 12]]);
  assertEquals(after(3, 30), [[1, 0], [3, 30]]);
  assertEquals(after(9, 0), [[9, 0]]);
});

Deno.test("leader epochs: truncateFromEnd() drops epochs that start at or after the offset", () => {
  const truncate = (endOffset: number) => {
    const { files, epochs } = cacheOf([1, 0], [3, 10], [5, 20]);
    epochs.truncateFromEnd(endOffset);
    epochs.persist();
    assertEquals(entriesOf(new LeaderEpochCache(files, "/data/demo-0")), entriesOf(epochs));
    return entriesOf(epochs);
  };
  assertEquals(truncate(25), [[1, 0], [3, 10], [5, 20]]);
  assertEquals(truncate(21), [[1, 0], [3, 10], [5, 20]]);
  assertEquals(truncate(20), [[1, 0], [3, 10]]);
  assertEquals(truncate(10), [[1, 0]]);
  assertEquals(truncate(0), []);
});

Deno.test("leader epochs: truncateFromStart() drops earlier epochs and adjusts the first start offset", async () => {
  const raise = async (startOffset: number, ...entries: [number, number][]) => {
    const { files, epochs } = cacheOf(...entries);
    epochs.truncateFromStart(startOffset);
    await epochs.persistStart();
    assertEquals(entriesOf(new LeaderEpochCache(files, "/data/demo-0")), entriesOf(epochs));
    return entriesOf(epochs);
  };
  const entries: [number, number][] = [[1, 5], [3, 10], [5, 20]];
  assertEquals(await raise(4, ...entries), [[1, 5], [3, 10], [5, 20]]);
  assertEquals(await raise(5, ...entries), [[1, 5], [3, 10], [5, 20]]);
  assertEquals(await raise(7, ...entries), [[1, 7], [3, 10], [5, 20]]);
  assertEquals(await raise(10, ...entries), [[3, 10], [5, 20]]);
  assertEquals(await raise(19, ...entries), [[3, 19], [5, 20]]);
  assertEquals(await raise(99, ...entries), [[5, 99]]);
  assertEquals(await raise(99), []);
});

Deno.test("leader epochs: an epoch ends at the start offset of the next one (KIP-101)", () => {
  const { epochs } = cacheOf([2, 5], [3, 10], [6, 20]);
  const end = (epoch: number) => {
    const { epoch: found, endOffset } = epochs.endOffsetFor(epoch, 30);
    return [found, endOffset];
  };
  assertEquals(end(2), [2, 10]);
  assertEquals(end(3), [3, 20]);
  assertEquals(end(4), [3, 20], "a missing epoch resolves to the previous one");
  assertEquals(end(6), [6, 30], "the latest epoch ends at the log end offset");
  assertEquals(end(0), [0, 5], "an epoch before the first ends at the first start offset");
  assertEquals(end(7), [-1, -1], "a future epoch is undefined");
  assertEquals(end(-1), [-1, -1]);
  assertEquals(cacheOf().epochs.endOffsetFor(0, 30), { epoch: -1, endOffset: -1 });
});

Deno.test("leader epochs: a background write in flight during close does not overwrite newer entries", async () => {
  const { files, epochs } = cacheOf([1, 0]);
  const diskReady = Promise.withResolvers<void>();
  epochs.assign(2, 10);
  files.diskDelay = diskReady.promise;
  const persisted = epochs.persistInBackground();
  epochs.assign(3, 20);
  epochs.beginClosing(30);
  assertEquals(epochs.canEndClosing, false);
  diskReady.resolve();
  await persisted;
  assertEquals(epochs.canEndClosing, false);
  await epochs.persistInBackground();
  assertEquals(files.readText(PATH), "0\n3\n1 0\n2 10\n3 20\n");
  assertEquals(files.exists(`${PATH}.tmp`), false);
});

Deno.test("leader epochs: a background write that completes during close leaves the file intact", async () => {
  const directory = Deno.makeTempDirSync({ prefix: "takhin_" });
  const epochs = new LeaderEpochCache(systemFiles, directory);
  epochs.assign(1, 0);
  epochs.beginClosing(10);
  await epochs.persistInBackground();
  epochs.endClosing();
  assertEquals(entriesOf(new LeaderEpochCache(systemFiles, directory)), [[1, 0]]);
  Deno.removeSync(directory, { recursive: true });
});

Deno.test("leader epochs: the file retains deleted epochs until the log start is checkpointed", async () => {
  const { files, epochs } = cacheOf([1, 0], [2, 7]);
  epochs.truncateFromStart(8);
  epochs.assign(3, 10);
  epochs.assign(4, 12);
  epochs.truncateFromStart(13);
  await epochs.persistInBackground();
  assertEquals(entriesOf(epochs), [[4, 13]]);
  assertEquals(files.readText(PATH), "0\n4\n1 0\n2 7\n3 10\n4 12\n");
  await epochs.persistStart();
  assertEquals(files.readText(PATH), "0\n1\n4 13\n");
});

/** Parses entries that are written as `epoch@startOffset`. */
const parse = (text: string) =>
  Array.from(
    text.matchAll(/(\d+)@(\d+)/g),
    ([, epoch, at]) => ({ epoch: +epoch, startOffset: +at }),
  );

Deno.test("leader epochs: epochAt() returns the epoch that contains the offset", () => {
  assertEquals([4, 5, 9, 10, 99].map((at) => epochAt(parse("1@5 3@10"), at)), [-1, 1, 1, 3, 3]);
});

Deno.test("leader epochs: prepend() adds only entries that precede the earliest one", () => {
  const cases = [
    ["1@0 2@5", "1@0 2@5 3@10 5@20"],
    ["1@0 3@5 5@20", "1@0 3@5 5@20"],
    ["4@5", "3@10 5@20"],
    ["2@10", "3@10 5@20"],
  ];
  for (const [added, expected] of cases) {
    const { epochs } = cacheOf([3, 10], [5, 20]);
    epochs.prepend(parse(added));
    assertEquals(epochs.all, parse(expected), added);
  }
});

Deno.test("leader epochs: insert() adds an epoch or moves its start back, and keeps later epochs", () => {
  const before = "1@0 3@10 5@20";
  const cases = [
    ["2@5", "1@0 2@5 3@10 5@20"],
    ["3@5", "1@0 3@5 5@20"],
    ["4@10", "1@0 4@10 5@20"],
    ["3@15", before],
    ["2@15", before],
  ];
  for (const [added, expected] of cases) {
    const { epochs } = cacheOf();
    epochs.prepend(parse(before));
    const [{ epoch, startOffset }] = parse(added);
    assertEquals(epochs.insert(epoch, startOffset), expected !== before, added);
    assertEquals(epochs.all, parse(expected), added);
  }
});

Deno.test("leader epochs: the file is rewritten only if an epoch or a start offset has changed", async () => {
  for (const [epoch, startOffset, writes] of [[3, 10, 0], [4, 10, 1], [3, 9, 1]]) {
    const { files, epochs } = cacheOf([3, 10]);
    const written = traceOf(files, "write");
    epochs.truncateFromStart(10);
    await epochs.persistStart();
    epochs.assign(epoch, startOffset);
    await epochs.persistInBackground();
    assertEquals([files.readText(PATH), written.length], [
      `0\n1\n${epoch} ${startOffset}\n`,
      writes,
    ]);
  }
});

Deno.test("leader epochs: the file retains deleted epochs unless all others are truncated", () => {
  for (const [endOffset, text] of [[10, "0\n2\n1 0\n2 7\n"], [8, "0\n0\n"]] as const) {
    const { files, epochs } = cacheOf([1, 0], [2, 7], [3, 10]);
    epochs.truncateFromStart(8);
    epochs.truncateFromEnd(endOffset);
    epochs.persist();
    assertEquals(files.readText(PATH), text);
  }
});

Deno.test("leader epochs: the file retains the last 64 deleted epochs", () => {
  const { files, epochs } = cacheOf(...upTo(100).map((n): [number, number] => [n, n]));
  epochs.truncateFromStart(90);
  epochs.persist();
  assertEquals(new LeaderEpochCache(files, "/data/demo-0").earliest?.epoch, 90 - 64);
});

Deno.test("leader epochs: nothing is written, and closing fails, until every hold is released", async () => {
  const { files, epochs } = cacheOf([1, 0]);
  const written = traceOf(files, "write");
  epochs.hold();
  epochs.hold();
  const released = epochs.whenReleased()!;
  epochs.release();
  epochs.assign(2, 7);
  epochs.persist();
  await epochs.persistInBackground();
  epochs.beginClosing(9);
  assertThrows(() => epochs.endClosing(), Error, "still being truncated");
  assertEquals([written, epochs.isHeld, await isPending(released)], [[], true, true]);
  epochs.release();
  assertEquals([epochs.whenReleased(), epochs.isHeld, await isPending(released)], [
    null,
    false,
    false,
  ]);
});

Deno.test("leader epochs: an abandoned cache writes nothing and closes without an error", async () => {
  const { files, epochs } = cacheOf([1, 0]);
  epochs.assign(2, 7);
  epochs.abandon();
  await epochs.persistInBackground();
  epochs.endClosing();
  assertEquals(files.readText(PATH), "0\n1\n1 0\n");
});

Deno.test("leader epochs: a write fails if the directory vanishes, unless the log was moved or deleted", async () => {
  const writeDuringRename = async (notify: (epochs: LeaderEpochCache) => void) => {
    const { files, epochs } = cacheOf([1, 0]);
    const resumeDisk = stallDisk(files);
    epochs.assign(2, 7);
    const persisted = epochs.persistInBackground();
    files.rename("/data/demo-0", "/data/renamed");
    notify(epochs);
    resumeDisk();
    await persisted;
    return new LeaderEpochCache(files, "/data/renamed").latestEpoch;
  };
  assertEquals(await writeDuringRename((epochs) => epochs.movedTo("/data/renamed")), 2);
  assertEquals(await writeDuringRename((epochs) => epochs.abandon()), 1);
  await assertRejects(() => writeDuringRename(() => {}), MissingDirectoryError);
});

Deno.test("leader epochs: a file that was found corrupt is written again", () => {
  const { files, epochs } = cacheOf([1, 0]);
  files.putText(PATH, "corrupt");
  epochs.markUnwritten();
  epochs.persist();
  assertEquals(files.readText(PATH), "0\n1\n1 0\n");
});

Deno.test("leader epochs: a raised start stays pending until its write succeeds", async () => {
  const { files, epochs } = cacheOf([1, 0]);
  epochs.truncateFromStart(5);
  failWith(files, "ENOSPC", "write");
  await assertRejects(() => epochs.persistStart(), FileSystemError);
  files.failure = () => null;
  await epochs.persistStart();
  assertEquals([files.readText(PATH), epochs.isStartRaised], ["0\n1\n1 5\n", false]);
});
