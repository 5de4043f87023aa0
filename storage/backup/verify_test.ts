import { assertEquals, assertStringIncludes, assertThrows } from "../../lib/testing/assert.ts";
import type { MemoryFiles } from "../../lib/testing/memory_files.ts";
import { MalformedFileError } from "../text_formats.ts";
import { CompactedLog } from "../testing/cleaning.ts";
import { LogSource, SNAPSHOT_FOLDER, takeSnapshot } from "../testing/snapshots.ts";
import { transactionIndexBytes } from "../segment/transaction_index.ts";
import { checksumOf } from "./inspect_log.ts";
import { MANIFEST_FILE, readManifest, type SnapshotPartition, writeManifest } from "./manifest.ts";
import { verifySnapshot } from "./verify.ts";

const MANIFEST = `${SNAPSHOT_FOLDER}/${MANIFEST_FILE}`;
const FOLDER = `${SNAPSHOT_FOLDER}/topic-0`;
const FIRST = "00000000000000000000.log";
const LAST = "00000000000000000003.log";

/** A snapshot of offsets 0 to 5, in two segments of two batches each. */
async function snapshot(): Promise<MemoryFiles> {
  const compacted = new CompactedLog();
  compacted.segment("a=1", "b=1 c=1").segment("d=1", "e=1");
  await takeSnapshot(compacted.test.files, new LogSource(() => compacted.log));
  return compacted.test.files;
}

const problemsOf = (files: MemoryFiles) => verifySnapshot(files, SNAPSHOT_FOLDER).problems;

/** Writes over a byte of a file. */
function writeOver(files: MemoryFiles, name: string, position: number, byte: number): void {
  const file = files.openExisting(`${FOLDER}/${name}`);
  file.writeAt(new Uint8Array([byte]), position);
  file.close();
}

/** Changes what the manifest says of the only partition. */
function rewriteManifest(
  files: MemoryFiles,
  change: (partition: SnapshotPartition) => SnapshotPartition,
): void {
  const manifest = readManifest(files, SNAPSHOT_FOLDER);
  const [topic] = manifest.topics;
  const topics = [{ ...topic, partitions: [change(topic.partitions[0])] }];
  writeManifest(files, SNAPSHOT_FOLDER, { ...manifest, topics });
}

/** Has the manifest agree with what the files are now. */
function sign(files: MemoryFiles): void {
  rewriteManifest(files, (partition) => ({
    ...partition,
    files: partition.files.map(({ name }) => {
      const path = `${FOLDER}/${name}`;
      return { name, length: files.status(path)!.size, crc32c: checksumOf(files, path) };
    }),
  }));
}

Deno.test("verify: a good snapshot has no problems, and its partitions are told", async () => {
  const files = await snapshot();
  const told: unknown[] = [];
  const { manifest, problems } = verifySnapshot(files, SNAPSHOT_FOLDER, (topic, partition, n) => {
    told.push([topic.name, partition.partition, n]);
  });
  assertEquals([problems, told], [[], [["topic", 0, 5]]]);
  assertEquals([manifest.clusterId, manifest.nodeId, manifest.programVersion], [
    "cluster",
    1,
    "test",
  ]);
});

Deno.test("verify: a missing file is named", async () => {
  const files = await snapshot();
  files.remove(`${FOLDER}/${LAST}`);
  assertEquals(problemsOf(files), [`topic-0/${LAST}: it is missing`]);
});

Deno.test("verify: a file that was cut is named, at a batch's end and within one", async () => {
  const BATCH_BYTES = 70;
  for (const length of [BATCH_BYTES, BATCH_BYTES + 10]) {
    const files = await snapshot();
    const { size } = files.status(`${FOLDER}/${LAST}`)!;
    const file = files.openExisting(`${FOLDER}/${LAST}`);
    file.truncate(length);
    file.close();
    const problems = problemsOf(files);
    assertEquals(problems[0], `topic-0/${LAST}: it has ${length} bytes instead of ${size}`);
    const isTorn = length > BATCH_BYTES;
    const torn = `topic-0/${LAST}: the batch at byte ${BATCH_BYTES} is not whole`;
    assertEquals(problems.includes(torn), isTorn);
  }
});

Deno.test("verify: a flipped bit is found wherever it is", async () => {
  const whole = await snapshot();
  const bytes = whole.readFile(`${FOLDER}/${FIRST}`);
  for (let position = 0; position < bytes.length; position++) {
    const files = whole.copy();
    writeOver(files, FIRST, position, bytes[position] ^ 1);
    const [problem] = problemsOf(files);
    assertStringIncludes(problem, `topic-0/${FIRST}: `);
  }
});

Deno.test("verify: a batch is checked by itself, whatever the manifest says", async () => {
  const files = await snapshot();
  writeOver(files, FIRST, 65, 0xff);
  sign(files);
  assertEquals(problemsOf(files), [`topic-0/${FIRST}: the batch at byte 0 has a wrong checksum`]);
});

Deno.test("verify: offsets ascend and lie within the segment", async () => {
  // The lowest byte of a base offset, which the batch's own checksum leaves out.
  const LOWEST = 7;
  const wrong: [name: string, offset: number][] = [[LAST, 1], [LAST, 8], [FIRST, 3]];
  for (const [name, offset] of wrong) {
    const files = await snapshot();
    writeOver(files, name, LOWEST, offset);
    sign(files);
    const problem = "the batch at byte 0 has offsets that do not follow those before it";
    assertEquals(problemsOf(files), [`topic-0/${name}: ${problem}`]);
  }
});

Deno.test("verify: each batch that is damaged is named", async () => {
  const files = await snapshot();
  const { size } = files.status(`${FOLDER}/${FIRST}`)!;
  writeOver(files, FIRST, 65, 0xff);
  writeOver(files, FIRST, size - 1, 0xff);
  sign(files);
  const damaged = [0, 70].map((position) =>
    `topic-0/${FIRST}: the batch at byte ${position} has a wrong checksum`
  );
  assertEquals(problemsOf(files), damaged);
});

Deno.test("verify: records and bounds are as the manifest says", async () => {
  const files = await snapshot();
  rewriteManifest(files, (partition) => ({ ...partition, records: 6 }));
  assertEquals(problemsOf(files), ["topic-0: 5 records are there, 6 were"]);
  const shortened = await snapshot();
  rewriteManifest(shortened, (partition) => ({ ...partition, files: partition.files.slice(1) }));
  assertEquals(problemsOf(shortened)[0], "topic-0: no file holds offset 0, where it begins");
});

Deno.test("verify: no aborted transaction ends beyond the cut", async () => {
  const files = await snapshot();
  const name = "00000000000000000003.txnindex";
  const transaction = { producerId: 1, firstOffset: 4, lastOffset: 5, lastStableOffset: 4 };
  files.put(`${FOLDER}/${name}`, transactionIndexBytes([transaction]));
  rewriteManifest(files, (partition) => ({
    ...partition,
    files: [...partition.files, { name, length: 0, crc32c: "00000000" }],
  }));
  sign(files);
  assertEquals(problemsOf(files), [`topic-0/${name}: a transaction ends with 5, beyond 5`]);
});

Deno.test("verify: without its manifest a folder is no snapshot", async () => {
  const files = await snapshot();
  files.remove(MANIFEST);
  const error = assertThrows(() => problemsOf(files), MalformedFileError);
  assertStringIncludes(error.message, `there is no ${MANIFEST_FILE} in it`);
});

Deno.test("verify: a manifest that is not as it must be is refused, with what is wrong", async () => {
  const whole = await snapshot();
  const text = whole.readText(MANIFEST);
  const wrong: [from: string | RegExp, to: string, problem: string][] = [
    [/[^]*/, "no JSON", "JSON"],
    [/"formatVersion": 1/, '"formatVersion": 2', "format version 2 is not known"],
    ['"name": "topic"', '"name": "../topic"', "characters other than ASCII"],
    [FIRST, "../../passwords.log", "is not the name of a file"],
    [/"crc32c": "[0-9a-f]+"/, '"crc32c": "?"', "is not a checksum"],
    [/"endOffset": 5/, '"endOffset": -5', "is not a whole number from 0 on"],
    [/"partition": 0/, '"partition": 3', "topic has partition 3 in place 0"],
    [/"files": \[[^\]]*\]/, '"files": {}', "files is not a list"],
  ];
  for (const [from, to, problem] of wrong) {
    const files = whole.copy();
    files.putText(MANIFEST, text.replace(from, to));
    const error = assertThrows(() => problemsOf(files), MalformedFileError);
    assertStringIncludes(error.message, problem);
  }
});
