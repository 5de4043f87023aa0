import { assert, assertEquals, assertThrows } from "../../lib/testing/assert.ts";
import { MemoryFiles } from "../../lib/testing/memory_files.ts";
import { seeds } from "../../lib/testing/runs.ts";
import { SeededRandom } from "../../lib/testing/seeded_random.ts";
import { MalformedFileError, readLeaderEpochs } from "../../storage/text_formats.ts";
import { snapshotFooterBatch, snapshotHeaderBatch } from "./control_batch.ts";
import { CHECKPOINT_FILE } from "./replica_checkpoint.ts";
import { segmentOffsets } from "./log_check.ts";
import { DEFAULT_METADATA_LOG_CONFIG, type MetadataLogConfig } from "./metadata_log_config.ts";
import { listLeftovers, listSnapshots, readSnapshot, snapshotPath } from "./snapshot.ts";
import { DIRECTORY_ID, METADATA_DIRECTORY as DIRECTORY, TestVoter } from "../testing/test_voter.ts";

/** One segment per batch, and no deletion. */
const SMALL: MetadataLogConfig = {
  ...DEFAULT_METADATA_LOG_CONFIG,
  log: { ...DEFAULT_METADATA_LOG_CONFIG.log, segmentBytes: 100 },
};
/** Retains as little as possible. */
const MINIMAL: MetadataLogConfig = { ...SMALL, retentionBytes: 0, retentionMs: -1 };

const ends = ({ files }: TestVoter) =>
  listSnapshots(files, DIRECTORY).map(({ endOffset }) => endOffset);

/**
 * Returns the disk of a stopped voter that wrote `rounds` of two values and a snapshot, then one
 * more value.
 */
async function stopped(
  rounds: number,
  config: MetadataLogConfig = SMALL,
): Promise<{ files: MemoryFiles; values: string[] }> {
  const voter = await TestVoter.started(undefined, 1, config);
  for (let i = 0; i < rounds; i++) {
    await voter.append(`${i}a`).committed;
    await voter.append(`${i}b`).committed;
    await voter.snapshot();
  }
  await voter.append("last").committed;
  const { values } = voter;
  await voter.node.close();
  return { files: voter.files, values };
}

Deno.test("startup loads the latest snapshot and replays the log after it", async () => {
  const { files, values } = await stopped(2);
  const voter = await TestVoter.started(files, 1, SMALL);
  assertEquals(voter.events, [
    { snapshot: [5, 1], values: ["0a", "0b", "1a", "1b"] },
    { commit: [5, 5], values: ["last"] },
    { leader: 1, epoch: 2 },
  ]);
  assertEquals(voter.values, values);
  assertEquals(voter.warnings, []);
  voter.node.abandon();
});

Deno.test("createSnapshot skips an existing snapshot and rejects uncommitted or unaligned offsets", async () => {
  const voter = await TestVoter.started(undefined, 1, MINIMAL);
  await voter.append("a", "b").committed;
  const id = await voter.snapshot();
  assertEquals(id, { endOffset: 3, epoch: 1 });
  const create = (endOffset: number, epoch = 1) =>
    voter.node.createSnapshot({ endOffset, epoch }, 0);
  assertEquals(create(3), null);
  assertThrows(
    () => create(2),
    RangeError,
    "offset (2) because it is not batch aligned. The batch containing the requested offset has " +
      "a base offset of (1)",
  );
  assertThrows(() => create(4), RangeError, "offset 4 of epoch 1 is not committed");
  assertThrows(() => create(3, 2), RangeError, "offset 3 of epoch 2 is not committed");
  const { committed } = voter.append("c");
  assertThrows(() => create(4), RangeError, "not committed");
  await committed;
  await voter.snapshot();
  // The log start offset is now 4.
  assertEquals(create(1), null);
  voter.node.abandon();
});

Deno.test("startup removes partial and deleted snapshot files", async () => {
  const { files } = await stopped(1);
  files.putText(`${DIRECTORY}/00000000000000000004-0000000001.checkpoint.part`, "x");
  files.putText(`${DIRECTORY}/00000000000000000004-0000000001-77.checkpoint.part`, "x");
  files.putText(`${DIRECTORY}/00000000000000000001-0000000001.checkpoint.deleted`, "x");
  const voter = await TestVoter.started(files, 1, SMALL);
  assertEquals([listLeftovers(files, DIRECTORY), ends(voter)], [[], [3]]);
  voter.node.abandon();
});

Deno.test("a corrupt snapshot is skipped if an older snapshot and the log cover it", async () => {
  const { files, values } = await stopped(3);
  const path = snapshotPath(DIRECTORY, { endOffset: 7, epoch: 1 });
  files.put(path, files.readFile(path).slice(0, -1));
  const voter = await TestVoter.started(files, 1, SMALL);
  assertEquals(voter.values, values);
  assertEquals(voter.events[0], { snapshot: [5, 1], values: values.slice(0, 4) });
  assertEquals(voter.warnings, ["recovery: skipping a corrupt snapshot"]);
  assertEquals(ends(voter), [3, 5]);
  await voter.node.close();
  const again = await TestVoter.started(files, 1, SMALL);
  assertEquals([again.values, again.warnings, listLeftovers(files, DIRECTORY)], [values, [], []]);
  again.node.abandon();
});

Deno.test("if no snapshot is readable, startup replays the complete log", async () => {
  const { files, values } = await stopped(2);
  for (const endOffset of [3, 5]) {
    files.putText(snapshotPath(DIRECTORY, { endOffset, epoch: 1 }), "x");
  }
  const voter = await TestVoter.started(files, 1, SMALL);
  assertEquals([voter.values, ends(voter)], [values, []]);
  voter.node.abandon();
});

Deno.test("a corrupt snapshot fails startup if nothing else covers it", async () => {
  const { files } = await stopped(3, MINIMAL);
  const path = snapshotPath(DIRECTORY, { endOffset: 7, epoch: 1 });
  files.put(path, files.readFile(path).slice(0, -1));
  const before = files.paths;
  const { message } = assertThrows(() => new TestVoter(files), MalformedFileError);
  assert(
    message.includes(`Cannot read ${path}: the snapshot is incomplete`),
    message,
  );
  assert(message.includes("Restore the file from a backup"), message);
  assertEquals(files.paths, before);
});

Deno.test("a corrupt snapshot past the log end offset fails startup", async () => {
  const { files } = await stopped(1);
  const path = snapshotPath(DIRECTORY, { endOffset: 100, epoch: 1 });
  files.putText(path, "x");
  assertThrows(() => new TestVoter(files), MalformedFileError, path);
});

Deno.test("a gap between the snapshot and the log fails startup", async () => {
  const { files } = await stopped(3, MINIMAL);
  const newest = snapshotPath(DIRECTORY, { endOffset: 7, epoch: 1 });
  const content = files.readFile(newest);
  files.remove(newest);
  const without = assertThrows(() => new TestVoter(files), MalformedFileError);
  assertEquals(
    without.message,
    `The metadata log is damaged: ${DIRECTORY}/*.log starts at offset 6, but there is no readable ` +
      "snapshot. The metadata from offset 0 to 7 is unavailable. Restore the file from a backup. " +
      'To discard that metadata instead, run "takhin cluster recover /data --apply"',
  );
  const older = snapshotPath(DIRECTORY, { endOffset: 5, epoch: 1 });
  files.put(older, content);
  assertThrows(() => new TestVoter(files), MalformedFileError, "contains the snapshot of offset 7");
  files.put(older, (await stopped(2)).files.readFile(older));
  assertThrows(() => new TestVoter(files), MalformedFileError, `the latest snapshot is ${older}`);
});

Deno.test("corruption in the middle of the log fails startup and leaves the file unchanged", async () => {
  const voter = await TestVoter.started();
  for (const value of ["a", "b", "c"]) await voter.append(value).committed;
  await voter.node.close();
  const log = `${DIRECTORY}/00000000000000000000.log`;
  const content = voter.files.readFile(log);
  content[voter.batches[2].at + 65] ^= 1;
  voter.files.put(log, content);
  const { message } = assertThrows(() => new TestVoter(voter.files), MalformedFileError);
  assert(message.includes("where offset 2 should start"), message);
  assertEquals(voter.files.readFile(log), content);
});

Deno.test("corruption before the latest snapshot drops the log before that snapshot", async () => {
  const { files, values } = await stopped(2);
  files.putText(`${DIRECTORY}/00000000000000000002.log`, "garbage");
  const voter = await TestVoter.started(files, 1, SMALL);
  assertEquals(voter.values, values);
  assertEquals(segmentOffsets(files, DIRECTORY), [5, 6]);
  voter.node.abandon();
});

Deno.test("a segment that was rolled before its predecessor was fsynced is dropped", async () => {
  const { files, values } = await stopped(1);
  files.remove(`/data/${CHECKPOINT_FILE}`);
  // The last batch was lost entirely, but the next segment was already created.
  files.put(`${DIRECTORY}/00000000000000000003.log`, new Uint8Array(0));
  files.put(`${DIRECTORY}/00000000000000000004.log`, new Uint8Array(0));
  const voter = await TestVoter.started(files, 1, SMALL);
  assertEquals(voter.values, values.slice(0, -1));
  await voter.append("new").committed;
  await voter.node.close();
  const again = await TestVoter.started(files, 1, SMALL);
  assertEquals(again.values, [...values.slice(0, -1), "new"]);
  again.node.abandon();
});

Deno.test("a log that ends before its snapshot restarts at the snapshot's end offset", async () => {
  const { files } = await stopped(1);
  files.remove(`/data/${CHECKPOINT_FILE}`);
  for (const offset of [2, 3]) {
    files.remove(`${DIRECTORY}/${String(offset).padStart(20, "0")}.log`);
  }
  const voter = await TestVoter.started(files, 1, SMALL);
  assertEquals(voter.values, ["0a", "0b"]);
  assertEquals(segmentOffsets(files, DIRECTORY), [3]);
  assertEquals(voter.append("new").baseOffset, 4);
  voter.node.abandon();
});

Deno.test("by default nothing is deleted from a small log", async () => {
  const { files } = await stopped(3);
  assertEquals(segmentOffsets(files, DIRECTORY)[0], 0);
  assertEquals(listSnapshots(files, DIRECTORY).map(({ endOffset }) => endOffset), [3, 5, 7]);
});

Deno.test("above metadata.max.retention.bytes, only the latest snapshot and the log after it remain", async () => {
  const voter = await TestVoter.started(undefined, 1, MINIMAL);
  await voter.append("a").committed;
  await voter.snapshot();
  // The only snapshot is never deleted, nor is the log before it.
  assertEquals([ends(voter), segmentOffsets(voter.files, DIRECTORY)], [[2], [0, 1]]);
  await voter.append("b").committed;
  await voter.append("c").committed;
  await voter.snapshot();
  assertEquals([ends(voter), segmentOffsets(voter.files, DIRECTORY)], [[4], [3]]);
  const epochs = readLeaderEpochs(voter.files, `${DIRECTORY}/leader-epoch-checkpoint`);
  assertEquals(epochs, [{ epoch: 1, startOffset: 4 }]);
  // The file is removed after a delay, because it may still have readers.
  const deleted = `${snapshotPath(DIRECTORY, { endOffset: 2, epoch: 1 })}.deleted`;
  assertEquals(voter.files.exists(deleted), true);
  voter.clock.advance(60_000);
  assertEquals(voter.files.exists(deleted), false);
  await voter.node.close();
  const again = await TestVoter.started(voter.files, 1, MINIMAL);
  assertEquals(again.values, ["a", "b", "c"]);
  again.node.abandon();
});

Deno.test("retention keeps as many snapshots as fit in metadata.max.retention.bytes", async () => {
  const voter = await TestVoter.started(undefined, 1, SMALL);
  const sizes: number[] = [];
  for (const value of ["a", "b", "c", "d"]) {
    await voter.append(value).committed;
    sizes.push(voter.files.readFile(snapshotPath(DIRECTORY, await voter.snapshot())).length);
  }
  await voter.node.close();
  const log = voter.files.readFile(`${DIRECTORY}/00000000000000000004.log`).length;
  // With two snapshots, the log consists of the segments after the older one.
  const twoSnapshotBytes = sizes[2] + sizes[3] + log;
  const at = async (retentionBytes: number) => {
    const config = { ...SMALL, retentionBytes };
    const again = await TestVoter.started(voter.files.copy(), 1, config);
    again.clock.advance(60_000);
    again.node.abandon();
    return { ends: ends(again), firstSegment: segmentOffsets(again.files, DIRECTORY)[0] };
  };
  const leaderChange = 98;
  assertEquals(await at(-1), { ends: [2, 3, 4, 5], firstSegment: 0 });
  assertEquals(await at(twoSnapshotBytes + leaderChange + 100), { ends: [4, 5], firstSegment: 4 });
  assertEquals(await at(twoSnapshotBytes - 100), { ends: [5], firstSegment: 5 });
});

Deno.test("snapshots older than metadata.max.retention.ms are deleted, except the latest", async () => {
  const config = { ...SMALL, retentionBytes: -1, retentionMs: 1_000_000 };
  const voter = await TestVoter.started(undefined, 1, config);
  for (const value of ["a", "b", "c"]) {
    await voter.append(value).committed;
    voter.clock.advance(600_000);
    await voter.snapshot();
  }
  assertEquals(ends(voter), [3, 4]);
  voter.clock.advance(10_000_000);
  assertEquals([ends(voter), segmentOffsets(voter.files, DIRECTORY)], [[4], [3]]);
  voter.node.abandon();
});

Deno.test("a disk failure during cleaning is logged and loses no records", async () => {
  const { files, values } = await stopped(2);
  const voter = await TestVoter.started(files, 1, MINIMAL);
  files.failure = (operation) => operation === "rename" ? new Error("disk failure") : null;
  voter.clock.advance(60_000);
  assert(voter.errors.includes("failed to clean the metadata log"), voter.errors.join());
  voter.node.abandon();
  files.failure = () => null;
  const again = await TestVoter.started(files, 1, MINIMAL);
  assertEquals(again.values, values);
  again.node.abandon();
});

/** Returns a disk that is formatted for dynamic voters (KIP-853). */
function filesOfDynamicQuorum(): MemoryFiles {
  const quorum = {
    kraftVersion: 1,
    voters: [{
      voterId: 1,
      voterDirectoryId: DIRECTORY_ID,
      endpoints: [{ name: "CONTROLLER", host: "localhost", port: 9093 }],
      kRaftVersionFeature: { minSupportedVersion: 0, maxSupportedVersion: 1 },
    }],
  };
  const batchHeader = { leaderEpoch: 0, timestamp: 1 };
  const header = snapshotHeaderBatch({ ...batchHeader, baseOffset: 0 }, 0, quorum);
  const footer = snapshotFooterBatch({ ...batchHeader, baseOffset: 3 });
  const files = new MemoryFiles();
  const path = snapshotPath(DIRECTORY, { endOffset: 0, epoch: 0 });
  files.put(path, new Uint8Array([...header, ...footer]));
  return files;
}

Deno.test("the dynamic voter set is carried over from snapshot to snapshot", async () => {
  const files = filesOfDynamicQuorum();
  for (const incarnation of [1, 2, 3]) {
    const voter = await TestVoter.started(files, 1, MINIMAL);
    assertEquals(voter.node.kraftVersionLevel, 1, `run ${incarnation}`);
    await voter.append(`${incarnation}`).committed;
    const { quorum } = readSnapshot(files, snapshotPath(DIRECTORY, await voter.snapshot()));
    assertEquals(quorum.kraftVersion, 1);
    assertEquals(quorum.voters!.map(({ voterDirectoryId }) => voterDirectoryId), [DIRECTORY_ID]);
    assertEquals(ends(voter).length, 1);
    await voter.node.close();
  }
});

/**
 * A disk image. A restart must find all acknowledged values in it, and none that were never
 * appended.
 */
interface Disk {
  readonly files: MemoryFiles;
  readonly operation: string;
  readonly acknowledged: readonly string[];
}

async function assertRecovers(disk: Disk, appended: readonly string[]): Promise<void> {
  const voter = await TestVoter.started(disk.files, 1, MINIMAL);
  const { values } = voter;
  assertEquals(values.slice(0, disk.acknowledged.length), disk.acknowledged, disk.operation);
  assertEquals(values, appended.slice(0, values.length), disk.operation);
  assertEquals(listLeftovers(disk.files, DIRECTORY), [], disk.operation);
  assertEquals(voter.node.integrity.repairs, 0, disk.operation);
  // The recovered log must accept further writes.
  await voter.append("more").committed;
  await voter.snapshot();
  await voter.node.close();
  const again = await TestVoter.started(disk.files, 1, MINIMAL);
  assertEquals(again.values, [...values, "more"], disk.operation);
  again.node.abandon();
}

/** Appends, snapshots and cleans, capturing the disk before every file operation. */
async function run(capture: (files: MemoryFiles, operation: string) => MemoryFiles) {
  const files = new MemoryFiles();
  const disks: Disk[] = [];
  const appended: string[] = [];
  const acknowledged: string[] = [];
  const voter = await TestVoter.started(files, 1, MINIMAL);
  files.failure = (kind, path) => {
    const operation = `${disks.length}: ${kind} ${path}`;
    disks.push({ files: capture(files, operation), operation, acknowledged: [...acknowledged] });
    return null;
  };
  for (let round = 0; round < 4; round++) {
    for (const value of [`${round}a`, `${round}b`]) {
      appended.push(value);
      await voter.append(value).committed;
      acknowledged.push(value);
    }
    await voter.snapshot();
    voter.clock.advance(70_000);
  }
  await voter.node.close();
  return { disks, appended };
}

Deno.test("acknowledged records survive a kill before any file operation", async () => {
  const { disks, appended } = await run((files) => files.copy());
  assert(disks.length > 100, `${disks.length} operations`);
  for (const disk of disks) await assertRecovers(disk, appended);
});

Deno.test("acknowledged records survive a power failure before any file operation", async () => {
  for (const seed of seeds(1)) {
    const random = new SeededRandom(seed);
    const { disks, appended } = await run((files) => files.afterPowerLoss(random));
    for (const disk of disks) await assertRecovers(disk, appended);
  }
});

Deno.test("the log stays usable if any file operation fails while writing a snapshot", async () => {
  const operations = ["open", "write", "sync", "rename", "remove"] as const;
  for (const failing of operations) {
    const voter = await TestVoter.started(undefined, 1, SMALL);
    await voter.append("a").committed;
    voter.files.failure = (operation, path) =>
      operation === failing && path.includes(".checkpoint") ? new Error("no") : null;
    await voter.snapshot().then(
      () => assertEquals("succeeded", "failed", failing),
      (error) => assertEquals(error.message, "no"),
    );
    voter.files.failure = () => null;
    await voter.append("b").committed;
    await voter.snapshot();
    await voter.node.close();
    const again = await TestVoter.started(voter.files, 1, SMALL);
    assertEquals(again.values, ["a", "b"]);
    assertEquals(
      readSnapshot(again.files, snapshotPath(DIRECTORY, { endOffset: 3, epoch: 1 })).values.length,
      2,
    );
    again.node.abandon();
  }
});
