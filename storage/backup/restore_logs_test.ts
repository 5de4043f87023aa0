import { assertEquals, assertThrows } from "../../lib/testing/assert.ts";
import { FileSystemError, MemoryFiles } from "../../lib/testing/memory_files.ts";
import { SeededRandom } from "../../lib/testing/seeded_random.ts";
import { KafkaError } from "../../protocol/errors.ts";
import { readOffsetCheckpoint } from "../text_formats.ts";
import { DEFAULT_LOG_CONFIG } from "../log/log_config.ts";
import { producerBatch } from "../testing/batches.ts";
import { CompactedLog, keyedBatch, textOf } from "../testing/cleaning.ts";
import { failLinks, LogSource, SNAPSHOT_DIRECTORY, takeSnapshot } from "../testing/snapshots.ts";
import { TestLog } from "../testing/test_log.ts";
import { readManifest } from "./manifest.ts";
import { type RestoredBytes, restoreLogs } from "./restore_logs.ts";
import { verifySnapshot } from "./verify.ts";

const DATA = "/restored";

/** Creates a snapshot of a log, restores it, and opens the restored log. */
async function restore(compacted: CompactedLog, prepare = (_: MemoryFiles) => {}) {
  const { files, clock } = compacted.test;
  await takeSnapshot(files, new LogSource(() => compacted.log));
  const { topics } = readManifest(files, SNAPSHOT_DIRECTORY);
  files.createDirectory(DATA);
  prepare(files);
  const { linkedBytes, copiedBytes } = await restoreLogs({
    files,
    clock,
    random: new SeededRandom(1),
    snapshotDirectory: SNAPSHOT_DIRECTORY,
    dataDirectory: DATA,
    topics,
    configOf: () => DEFAULT_LOG_CONFIG,
    onStep() {},
  });
  files.failure = () => null;
  return { files, bytes: { linkedBytes, copiedBytes }, ...open(files) };
}

function open(files: MemoryFiles) {
  const offsetIn = (name: string) =>
    readOffsetCheckpoint(files, `${DATA}/${name}`).get("topic-0")?.offset;
  const start = offsetIn("log-start-offset-checkpoint");
  const recoveryPoint = offsetIn("recovery-point-offset-checkpoint")!;
  const highWatermark = offsetIn("replication-offset-checkpoint")!;
  const names = files.list(`${DATA}/topic-0`).map(({ name }) => name);
  const test = new TestLog({}, {
    directory: `${DATA}/topic-0`,
    clean: true,
    logStartOffset: start ?? 0,
    recoveryPoint,
    highWatermark,
  }, files);
  const texts = test.records().map((record) => `${record.offset} ${textOf(record)}`);
  return { test, log: test.log, start, recoveryPoint, highWatermark, names, texts };
}

const logName = (offset: number) => `${String(offset).padStart(20, "0")}.log`;

Deno.test("restoreLogs: restores the records, and appends continue at the end offset", async () => {
  const restored = await restore(new CompactedLog().segment("a=1 b=1", "c=1").segment("d=1"));
  assertEquals(restored.texts, ["0 a=1", "1 b=1", "2 c=1", "3 d=1"]);
  const { log, recoveryPoint, highWatermark, start } = restored;
  assertEquals([log.logStartOffset, log.logEndOffset, log.highWatermark], [0, 4, 4]);
  assertEquals([recoveryPoint, highWatermark, start], [4, 4, undefined]);
  assertEquals(restored.test.reports, []);
  const { firstOffset } = log.appendAsLeader(keyedBatch(["e=1"]).bytes, 1, "client");
  log.flush();
  assertEquals(firstOffset, 4);
  assertEquals(verifySnapshot(restored.files, SNAPSHOT_DIRECTORY).problems, []);
});

Deno.test("restoreLogs: hard-links all segments except the last nonempty one", async () => {
  const compacted = new CompactedLog().segment("a=1").segment("b=1").segment("c=1");
  const { files, names, bytes } = await restore(compacted);
  assertEquals(names.filter((name) => name.endsWith(".log")), [0, 1, 2, 3].map(logName));
  const isShared = (offset: number) => {
    const [a, b] = [`${SNAPSHOT_DIRECTORY}/topic-0`, `${DATA}/topic-0`]
      .map((directory) => files.status(`${directory}/${logName(offset)}`)!.inode);
    return a === b;
  };
  assertEquals([0, 1, 2].map(isShared), [true, true, false]);
  assertEquals(bytes.linkedBytes, 2 * bytes.copiedBytes);
});

Deno.test("restoreLogs: without hard links, copies segments and preserves their modification time", async () => {
  const compacted = new CompactedLog().segment("a=1").segment("b=1");
  const restored = await restore(compacted, failLinks);
  assertEquals(restored.texts, ["0 a=1", "1 b=1"]);
  assertEquals<RestoredBytes>(restored.bytes, { linkedBytes: 0, copiedBytes: 140 });
  const [a, b] = [`${SNAPSHOT_DIRECTORY}/topic-0`, `${DATA}/topic-0`]
    .map((directory) => restored.files.status(`${directory}/${logName(0)}`)!.modifiedMs);
  assertEquals(a, b);
});

Deno.test("restoreLogs: preserves a log start offset in the middle of a segment", async () => {
  const compacted = new CompactedLog().segment("a=1", "b=1", "c=1").segment("d=1");
  compacted.log.raiseLogStart(2);
  const { log, start, texts } = await restore(compacted);
  assertEquals([log.logStartOffset, start], [2, 2]);
  assertEquals(texts, ["2 c=1", "3 d=1"]);
});

Deno.test("restoreLogs: preserves the end offset of a log whose records were all deleted", async () => {
  const compacted = new CompactedLog().segment("a=1").segment("b=1");
  compacted.log.raiseLogStart(2);
  const { log, names } = await restore(compacted);
  assertEquals([log.logStartOffset, log.logEndOffset], [2, 2]);
  assertEquals(names.filter((name) => name.endsWith(".log")), [logName(2)]);
});

Deno.test("restoreLogs: preserves an end offset that follows a compaction gap", async () => {
  const compacted = new CompactedLog();
  const { clock } = compacted.test;
  compacted.segment("a=1").segment("b=1").segment("a!");
  const transaction = { producerEpoch: 0, baseSequence: 0, transactional: true };
  clock.advance(10_000);
  compacted.append(keyedBatch(["t=1"], { producerId: 1, ...transaction, timestamp: clock.now() }));
  for (let pass = 0; pass < 2; pass++) {
    compacted.cleanedOffset = 0;
    compacted.clean();
    clock.advance(compacted.log.config.deleteRetentionMs * 2);
  }
  assertEquals(compacted.texts, ["1 b=1", "3 t=1"]);
  const { log, texts } = await restore(compacted);
  assertEquals(texts, ["1 b=1"]);
  assertEquals(log.logEndOffset, 3);
});

Deno.test("restoreLogs: restored producer state detects duplicates and rejects sequence gaps", async () => {
  const compacted = new CompactedLog({ compact: false, delete: true });
  for (let sequence = 0; sequence < 3; sequence++) {
    compacted.append(producerBatch(5, 0, sequence));
  }
  const { log } = await restore(compacted);
  const retry = log.appendAsLeader(producerBatch(5, 0, 2).bytes, 1, "client");
  assertEquals([retry.duplicate, retry.firstOffset], [true, 2]);
  const gap = () => log.appendAsLeader(producerBatch(5, 0, 9).bytes, 1, "client");
  assertThrows(gap, KafkaError);
});

Deno.test("restoreLogs: rebuilds leader epochs from the batches", async () => {
  const compacted = new CompactedLog().segment("a=1");
  compacted.append(keyedBatch(["b=1"], compacted.now), 3);
  const { log } = await restore(compacted);
  assertEquals(log.leaderEpochs.all, [
    { epoch: 0, startOffset: 0 },
    { epoch: 3, startOffset: 1 },
  ]);
});

Deno.test("restoreLogs: builds the indexes and fsyncs all files", async () => {
  const compacted = new CompactedLog().segment("a=1").segment("b=1").segment("c=1");
  const { files, names } = await restore(compacted);
  for (const offset of [0, 1, 2, 3]) {
    const name = logName(offset).slice(0, -".log".length);
    assertEquals(names.filter((each) => each === `${name}.index`).length, 1);
    assertEquals(names.filter((each) => each === `${name}.timeindex`).length, 1);
  }
  files.crash();
  assertEquals(open(files).texts, ["0 a=1", "1 b=1", "2 c=1"]);
});

Deno.test("restoreLogs: propagates I/O errors", async () => {
  const compacted = new CompactedLog().segment("a=1");
  const failing = (files: MemoryFiles) => {
    files.failure = (operation, path) =>
      operation === "write" && path.startsWith(DATA) ? new FileSystemError("ENOSPC", path) : null;
  };
  let code = "";
  await restore(compacted, failing).catch((error) => code = (error as FileSystemError).code);
  assertEquals(code, "ENOSPC");
});
