import { assert, assertEquals, assertRejects, assertThrows } from "../../lib/testing/assert.ts";
import { MemoryFiles } from "../../lib/testing/memory_files.ts";
import { ControlType } from "../../protocol/control_records/mod.ts";
import { batchesOf, readRecords } from "../../protocol/records/read.ts";
import { listLeftovers, readSnapshot, readSnapshotTimestamp, snapshotPath } from "./snapshot.ts";
import { SnapshotWriter, type SnapshotWriterOptions } from "./snapshot_writer.ts";
import { DIRECTORY_ID, METADATA_DIRECTORY as DIRECTORY } from "../testing/test_voter.ts";

const ID = { endOffset: 10, epoch: 2 };
const PATH = snapshotPath(DIRECTORY, ID);
const TIME = 1_700_000_000_000;

const bytes = (text: string) => new TextEncoder().encode(text);

function createWriter(
  files: MemoryFiles,
  more: Partial<SnapshotWriterOptions> = {},
): SnapshotWriter {
  files.createDirectory(DIRECTORY);
  return new SnapshotWriter({
    files,
    directory: DIRECTORY,
    id: ID,
    lastContainedLogTimestamp: TIME - 1000,
    quorum: { kraftVersion: 0, voters: null },
    nowMs: TIME,
    onFrozen: () => {},
    ...more,
  });
}

const QUORUM = {
  kraftVersion: 1,
  voters: [{
    voterId: 1,
    voterDirectoryId: DIRECTORY_ID,
    endpoints: [{ name: "CONTROLLER", host: "localhost", port: 9093 }],
    kRaftVersionFeature: { minSupportedVersion: 0, maxSupportedVersion: 1 },
  }],
};

Deno.test("a snapshot has a header, records and a footer, in batches with consecutive offsets", async () => {
  const files = new MemoryFiles();
  const sizes: number[] = [];
  const writer = createWriter(files, { onFrozen: (size) => void sizes.push(size) });
  const values = Array.from({ length: 500 }, (_, i) => bytes(`${i}:${"x".repeat(1000)}`));
  for (const value of values) writer.append(value);
  await writer.freeze();
  const content = files.readFile(PATH);
  assertEquals(sizes, [content.length]);
  const batches = [...batchesOf(content)];
  assertEquals(batches.map(({ isControl }) => isControl).indexOf(true, 1), batches.length - 1);
  assert(batches.length > 5 && batches.length < 15, "expected several batches");
  assert(batches.every(({ size }) => size < 70_000), "a batch is too large");
  let nextOffset = 0;
  for (const batch of batches) {
    assertEquals([batch.baseOffset, batch.leaderEpoch], [nextOffset, ID.epoch]);
    assertEquals([batch.baseTimestamp, batch.maxTimestamp, batch.isValid], [TIME, TIME, true]);
    nextOffset = batch.nextOffset;
  }
  assertEquals(nextOffset, values.length + 2);
  assertEquals(readSnapshot(files, PATH), {
    values,
    quorum: { kraftVersion: 0, voters: null },
    hasEndOffset: true,
  });
  assertEquals(readSnapshotTimestamp(files, PATH), TIME - 1000);
  assertEquals(files.openHandles, 0);
});

Deno.test("a snapshot without records is a header and a footer", async () => {
  const files = new MemoryFiles();
  await createWriter(files).freeze();
  assertEquals([...batchesOf(files.readFile(PATH))].length, 2);
  assertEquals(readSnapshot(files, PATH).values, []);
});

Deno.test("with dynamic voters, the first batch contains the voter set", async () => {
  const files = new MemoryFiles();
  const writer = createWriter(files, { quorum: QUORUM });
  writer.append(bytes("a"));
  await writer.freeze();
  const [first, second] = batchesOf(files.readFile(PATH));
  assertEquals(readRecords(first).map(({ key }) => key![3]), [
    ControlType.SNAPSHOT_HEADER,
    ControlType.KRAFT_VERSION,
    ControlType.KRAFT_VOTERS,
  ]);
  assertEquals(second.baseOffset, 3);
  const { quorum } = readSnapshot(files, PATH);
  assertEquals(quorum.kraftVersion, 1);
  assertEquals(quorum.voters!.map(({ voterId, endpoints: [{ port }] }) => [voterId, port]), [
    [1, 9093],
  ]);
  assertEquals(readSnapshotTimestamp(files, PATH), TIME - 1000);
});

Deno.test("a header with many voters is read completely", async () => {
  const files = new MemoryFiles();
  const voters = Array.from({ length: 50 }, (_, i) => ({ ...QUORUM.voters[0], voterId: i }));
  await createWriter(files, { quorum: { kraftVersion: 1, voters } }).freeze();
  assertEquals(readSnapshotTimestamp(files, PATH), TIME - 1000);
});

Deno.test("a snapshot is renamed only after it is fsynced", async () => {
  const files = new MemoryFiles();
  const order: string[] = [];
  files.failure = (operation, path) => {
    if (operation === "sync" || operation === "rename") order.push(`${operation} ${path}`);
    return null;
  };
  const writer = createWriter(files, { onFrozen: () => void order.push("frozen") });
  writer.append(bytes("a"));
  assertEquals([files.exists(PATH), files.exists(`${PATH}.part`)], [false, true]);
  await writer.freeze();
  assertEquals(order, [
    `sync ${PATH}.part`,
    `rename ${PATH}.part`,
    `sync ${DIRECTORY}`,
    "frozen",
  ]);
  files.crash();
  assertEquals(readSnapshot(files, PATH).values, [bytes("a")]);
});

Deno.test("discard removes a partial snapshot but not a frozen one", async () => {
  const files = new MemoryFiles();
  const writer = createWriter(files);
  writer.append(bytes("a"));
  writer.discard();
  assertEquals([files.exists(PATH), listLeftovers(files, DIRECTORY), files.openHandles], [
    false,
    [],
    0,
  ]);
  const other = createWriter(files);
  await other.freeze();
  other.discard();
  assertEquals(files.exists(PATH), true);
});

Deno.test("a partial file from an earlier attempt is overwritten", async () => {
  const files = new MemoryFiles();
  files.put(`${PATH}.part`, bytes("x".repeat(10_000)));
  const writer = createWriter(files);
  writer.append(bytes("a"));
  await writer.freeze();
  assertEquals(readSnapshot(files, PATH).values, [bytes("a")]);
});

Deno.test("a disk failure leaves no snapshot", async () => {
  const files = new MemoryFiles();
  files.failure = (operation) => operation === "sync" ? new Error("disk failure") : null;
  const writer = createWriter(files);
  await assertRejects(() => writer.freeze(), Error, "disk failure");
  writer.discard();
  assertEquals(files.paths, []);
  files.failure = (operation) => operation === "write" ? new Error("the disk is full") : null;
  assertThrows(() => createWriter(files), Error, "the disk is full");
  assertEquals([files.paths, files.openHandles], [[], 0]);
});
