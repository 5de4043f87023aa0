import { assertEquals, assertStringIncludes, assertThrows } from "../../lib/testing/assert.ts";
import type { MemoryFiles } from "../../lib/testing/memory_files.ts";
import { MalformedFileError } from "../text_formats.ts";
import { CompactedLog } from "../testing/cleaning.ts";
import { LogSource, SNAPSHOT_DIRECTORY, takeSnapshot } from "../testing/snapshots.ts";
import { transactionIndexBytes } from "../segment/transaction_index.ts";
import { computeChecksum } from "./inspect_segment_file.ts";
import { MANIFEST_FILE, readManifest, type SnapshotPartition, writeManifest } from "./manifest.ts";
import { verifySnapshot } from "./verify.ts";

const MANIFEST = `${SNAPSHOT_DIRECTORY}/${MANIFEST_FILE}`;
const PARTITION_DIRECTORY = `${SNAPSHOT_DIRECTORY}/topic-0`;
const FIRST = "00000000000000000000.log";
const LAST = "00000000000000000003.log";

/** A snapshot of offsets 0 to 5, in two segments of two batches each. */
async function snapshot(): Promise<MemoryFiles> {
  const compacted = new CompactedLog();
  compacted.segment("a=1", "b=1 c=1").segment("d=1", "e=1");
  await takeSnapshot(compacted.test.files, new LogSource(() => compacted.log));
  return compacted.test.files;
}

const problemsOf = (files: MemoryFiles) => verifySnapshot(files, SNAPSHOT_DIRECTORY).problems;

/** Overwrites one byte of a file. */
function overwriteByte(files: MemoryFiles, name: string, position: number, byte: number): void {
  const file = files.openExisting(`${PARTITION_DIRECTORY}/${name}`);
  file.writeAt(new Uint8Array([byte]), position);
  file.close();
}

/** Edits the manifest entry of the only partition. */
function rewriteManifest(
  files: MemoryFiles,
  change: (partition: SnapshotPartition) => SnapshotPartition,
): void {
  const manifest = readManifest(files, SNAPSHOT_DIRECTORY);
  const [topic] = manifest.topics;
  const topics = [{ ...topic, partitions: [change(topic.partitions[0])] }];
  writeManifest(files, SNAPSHOT_DIRECTORY, { ...manifest, topics });
}

/** Updates the manifest's lengths and checksums to match the files. */
function updateChecksums(files: MemoryFiles): void {
  rewriteManifest(files, (partition) => ({
    ...partition,
    files: partition.files.map(({ name }) => {
      const path = `${PARTITION_DIRECTORY}/${name}`;
      return { name, length: files.status(path)!.size, crc32c: computeChecksum(files, path) };
    }),
  }));
}

Deno.test("verifySnapshot: finds no problems in a valid snapshot, and reports each partition", async () => {
  const files = await snapshot();
  const verified: unknown[] = [];
  const { manifest, problems } = verifySnapshot(
    files,
    SNAPSHOT_DIRECTORY,
    (topic, partition, n) => {
      verified.push([topic.name, partition.partition, n]);
    },
  );
  assertEquals([problems, verified], [[], [["topic", 0, 5]]]);
  assertEquals([manifest.clusterId, manifest.nodeId, manifest.programVersion], [
    "cluster",
    1,
    "test",
  ]);
});

Deno.test("verifySnapshot: reports a missing file", async () => {
  const files = await snapshot();
  files.remove(`${PARTITION_DIRECTORY}/${LAST}`);
  assertEquals(problemsOf(files), [`topic-0/${LAST}: file is missing`]);
});

Deno.test("verifySnapshot: reports a file truncated at or within a batch", async () => {
  const BATCH_BYTES = 70;
  for (const length of [BATCH_BYTES, BATCH_BYTES + 10]) {
    const files = await snapshot();
    const { size } = files.status(`${PARTITION_DIRECTORY}/${LAST}`)!;
    const file = files.openExisting(`${PARTITION_DIRECTORY}/${LAST}`);
    file.truncate(length);
    file.close();
    const problems = problemsOf(files);
    assertEquals(problems[0], `topic-0/${LAST}: size is ${length} bytes, expected ${size}`);
    const isTorn = length > BATCH_BYTES;
    const torn = `topic-0/${LAST}: the batch at byte ${BATCH_BYTES} is incomplete`;
    assertEquals(problems.includes(torn), isTorn);
  }
});

Deno.test("verifySnapshot: detects a flipped bit at any position", async () => {
  const original = await snapshot();
  const bytes = original.readFile(`${PARTITION_DIRECTORY}/${FIRST}`);
  for (let position = 0; position < bytes.length; position++) {
    const files = original.copy();
    overwriteByte(files, FIRST, position, bytes[position] ^ 1);
    const [problem] = problemsOf(files);
    assertStringIncludes(problem, `topic-0/${FIRST}: `);
  }
});

Deno.test("verifySnapshot: checks batch CRCs even if the file checksum matches", async () => {
  const files = await snapshot();
  overwriteByte(files, FIRST, 65, 0xff);
  updateChecksums(files);
  assertEquals(problemsOf(files), [`topic-0/${FIRST}: the batch at byte 0 has a CRC mismatch`]);
});

Deno.test("verifySnapshot: reports offsets that are out of order or outside the segment", async () => {
  // The lowest byte of the base offset, which the batch CRC does not cover.
  const LOWEST = 7;
  const cases: [name: string, offset: number][] = [[LAST, 1], [LAST, 8], [FIRST, 3]];
  for (const [name, offset] of cases) {
    const files = await snapshot();
    overwriteByte(files, name, LOWEST, offset);
    updateChecksums(files);
    const problem = "the batch at byte 0 has out-of-order offsets";
    assertEquals(problemsOf(files), [`topic-0/${name}: ${problem}`]);
  }
});

Deno.test("verifySnapshot: reports every corrupt batch", async () => {
  const files = await snapshot();
  const { size } = files.status(`${PARTITION_DIRECTORY}/${FIRST}`)!;
  overwriteByte(files, FIRST, 65, 0xff);
  overwriteByte(files, FIRST, size - 1, 0xff);
  updateChecksums(files);
  const expected = [0, 70].map((position) =>
    `topic-0/${FIRST}: the batch at byte ${position} has a CRC mismatch`
  );
  assertEquals(problemsOf(files), expected);
});

Deno.test("verifySnapshot: checks the record count and start offset against the manifest", async () => {
  const files = await snapshot();
  rewriteManifest(files, (partition) => ({ ...partition, records: 6 }));
  assertEquals(problemsOf(files), ["topic-0: found 5 records, expected 6"]);
  const shortened = await snapshot();
  rewriteManifest(shortened, (partition) => ({ ...partition, files: partition.files.slice(1) }));
  assertEquals(problemsOf(shortened)[0], "topic-0: no segment contains the start offset 0");
});

Deno.test("verifySnapshot: reports an aborted transaction that ends beyond the snapshot", async () => {
  const files = await snapshot();
  const name = "00000000000000000003.txnindex";
  const transaction = { producerId: 1, firstOffset: 4, lastOffset: 5, lastStableOffset: 4 };
  files.put(`${PARTITION_DIRECTORY}/${name}`, transactionIndexBytes([transaction]));
  rewriteManifest(files, (partition) => ({
    ...partition,
    files: [...partition.files, { name, length: 0, crc32c: "00000000" }],
  }));
  updateChecksums(files);
  assertEquals(problemsOf(files), [
    `topic-0/${name}: a transaction ends at offset 5, which is not below the end offset 5`,
  ]);
});

Deno.test("verifySnapshot: rejects a directory without a manifest", async () => {
  const files = await snapshot();
  files.remove(MANIFEST);
  const error = assertThrows(() => problemsOf(files), MalformedFileError);
  assertStringIncludes(error.message, `${MANIFEST_FILE} not found`);
});

Deno.test("verifySnapshot: rejects an invalid manifest with the reason", async () => {
  const original = await snapshot();
  const text = original.readText(MANIFEST);
  const cases: [from: string | RegExp, to: string, problem: string][] = [
    [/[^]*/, "not JSON", "JSON"],
    [/"formatVersion": 1/, '"formatVersion": 2', "unsupported format version 2"],
    ['"name": "topic"', '"name": "../topic"', "characters other than ASCII"],
    [FIRST, "../../passwords.log", "must be a .log or .txnindex file name"],
    [/"crc32c": "[0-9a-f]+"/, '"crc32c": "?"', "must be a checksum"],
    [/"endOffset": 5/, '"endOffset": -5', "must be a non-negative integer"],
    [/"partition": 0/, '"partition": 3', "topic lists partition 3 at index 0"],
    [/"files": \[[^\]]*\]/, '"files": {}', "files must be an array"],
  ];
  for (const [from, to, problem] of cases) {
    const files = original.copy();
    files.putText(MANIFEST, text.replace(from, to));
    const error = assertThrows(() => problemsOf(files), MalformedFileError);
    assertStringIncludes(error.message, problem);
  }
});
