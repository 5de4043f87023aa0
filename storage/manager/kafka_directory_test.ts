/** Checks our file formats against the log directory of a stopped Apache Kafka 4.3.1 node. */
import { assert, assertEquals } from "../../lib/testing/assert.ts";
import { ManualClock } from "../../lib/testing/manual_clock.ts";
import { joinPath } from "../../lib/fs/files.ts";
import { MemoryFiles } from "../../lib/testing/memory_files.ts";
import { SeededRandom } from "../../lib/testing/seeded_random.ts";
import { readTestArchive } from "../../lib/testing/testdata.ts";
import { batchesOf, readRecords } from "../../protocol/records/read.ts";
import {
  readCleanShutdown,
  readLeaderEpochs,
  readOffsetCheckpoint,
  readPartitionMetadata,
  writeCleanShutdown,
  writeLeaderEpochs,
  writeOffsetCheckpoint,
  writePartitionMetadata,
} from "../text_formats.ts";
import type { PartitionLog } from "../log/log.ts";
import { DEFAULT_LOG_CONFIG } from "../log/log_config.ts";
import { loadLog } from "../log/log_loader.ts";
import { readMetaProperties, writeMetaProperties } from "./meta_properties.ts";
import {
  type ProducerSnapshotEntry,
  readProducerSnapshot,
  writeProducerSnapshot,
} from "../producer/producer_snapshot.ts";
import { OpenFiles } from "../segment/open_files.ts";
import { TailCache } from "../segment/tail_cache.ts";
import { TEST_TIME_MS } from "../testing/batches.ts";
import { bytesOf } from "../testing/test_log.ts";
import { parsePartitionDirectoryName } from "../topic_partition.ts";
import { ONLY_REPLICA } from "../recovery/recovery_table.ts";

const ROOT = "/kafka";
const ARCHIVE = await readTestArchive("kafka_4_3_1/logs.tar.gz");

/** Returns a fresh in-memory copy of Kafka's log directory. */
function kafkaFiles(): MemoryFiles {
  const files = new MemoryFiles();
  for (const [path, bytes] of ARCHIVE) files.put(`/${path}`, bytes);
  return files;
}

const ORIGINAL = kafkaFiles();
const PARTITIONS = ORIGINAL.list(ROOT).filter(({ isDirectory }) => isDirectory)
  .map(({ name }) => name);
const END_OFFSETS = readOffsetCheckpoint(ORIGINAL, `${ROOT}/replication-offset-checkpoint`);
const START_OFFSETS = readOffsetCheckpoint(ORIGINAL, `${ROOT}/log-start-offset-checkpoint`);

/** Returns the paths that end with `suffix`. */
const pathsOf = (suffix: string, files = ORIGINAL) =>
  files.paths.filter((path) => path.endsWith(suffix));

/** Loads a partition's log from the existing files. */
function load(files: MemoryFiles, name: string, clean: boolean): PartitionLog {
  const directory = joinPath(ROOT, name);
  const fail = (reason: unknown) => {
    throw new Error(`${name}: ${reason}`);
  };
  return loadLog({
    files,
    openFiles: new OpenFiles(files, 100),
    clock: new ManualClock(TEST_TIME_MS),
    random: new SeededRandom(1),
    tail: new TailCache(1 << 20),
    onDirty: fail,
    onFailure: fail,
  }, {
    ...ONLY_REPLICA,
    partition: parsePartitionDirectoryName(name)!,
    directory,
    topicId: readPartitionMetadata(files, directory)!,
    config: DEFAULT_LOG_CONFIG,
    clean,
    logStartOffset: START_OFFSETS.get(name)?.offset ?? 0,
    recoveryPoint: 0,
    highWatermark: Infinity,
    report: fail,
  });
}

/** Reads all batches from `offset` to the log end offset. */
function readAll(log: PartitionLog, offset = log.logStartOffset): Uint8Array {
  const parts: Uint8Array[] = [];
  for (let at = offset; at < log.logEndOffset;) {
    const part = bytesOf(log.read(at, 100_000, log.logEndOffset, true));
    const last = [...batchesOf(part)].at(-1)!;
    parts.push(part.subarray(0, last.end));
    at = last.nextOffset;
  }
  return Uint8Array.from(parts.flatMap((part) => [...part]));
}

Deno.test("Kafka log directory: checkpoints round-trip unchanged", () => {
  for (const path of pathsOf("-offset-checkpoint")) {
    const files = kafkaFiles();
    writeOffsetCheckpoint(files, path, readOffsetCheckpoint(files, path).values());
    assertEquals(files.readText(path), ORIGINAL.readText(path), path);
  }
  for (const path of pathsOf("leader-epoch-checkpoint")) {
    const files = kafkaFiles();
    writeLeaderEpochs(files, path, readLeaderEpochs(files, path));
    assertEquals(files.readText(path), ORIGINAL.readText(path), path);
  }
});

Deno.test("Kafka log directory: metadata files and the clean-shutdown marker round-trip unchanged", () => {
  const files = kafkaFiles();
  for (const name of PARTITIONS) {
    const directory = joinPath(ROOT, name);
    writePartitionMetadata(files, directory, readPartitionMetadata(files, directory)!);
  }
  const { clean, brokerEpoch } = readCleanShutdown(files, ROOT);
  assertEquals([clean, brokerEpoch], [true, 11]);
  writeCleanShutdown(files, ROOT, brokerEpoch);
  const path = `${ROOT}/meta.properties`;
  writeMetaProperties(files, ROOT, readMetaProperties(files, ROOT)!, 0);
  const withoutDate = (text: string) => text.split("\n").toSpliced(1, 1);
  assertEquals(withoutDate(files.readText(path)), withoutDate(ORIGINAL.readText(path)));
  files.put(path, ORIGINAL.readFile(path));
  for (const each of ORIGINAL.paths) {
    assertEquals(files.readFile(each), ORIGINAL.readFile(each), each);
  }
});

Deno.test("Kafka log directory: producer snapshots round-trip unchanged", () => {
  const paths = pathsOf(".snapshot");
  assert(paths.length > 10);
  for (const path of paths) {
    const files = kafkaFiles();
    writeProducerSnapshot(files, path, readProducerSnapshot(files, path));
    assertEquals(files.readFile(path), ORIGINAL.readFile(path), path);
  }
});

Deno.test("Kafka log directory: rebuilt indexes match Kafka's byte for byte", () => {
  const files = kafkaFiles();
  const paths = [...pathsOf(".index"), ...pathsOf(".timeindex")];
  for (const path of paths) files.put(path, ORIGINAL.readFile(path).fill(0x7f));
  for (const name of PARTITIONS) load(files, name, false);
  let entries = 0;
  for (const path of paths) {
    assertEquals(files.readFile(path).toHex(), ORIGINAL.readFile(path).toHex(), path);
    entries += files.readFile(path).length / 12;
  }
  assert(entries > 200);
});

Deno.test("Kafka log directory: producer state rebuilt from segments matches Kafka's snapshots", () => {
  const files = kafkaFiles();
  for (const path of pathsOf(".snapshot")) files.remove(path);
  const sorted = (entries: ProducerSnapshotEntry[]) =>
    entries.toSorted((a, b) => a.producerId - b.producerId);
  let producers = 0;
  for (const name of PARTITIONS) {
    const log = load(files, name, false);
    const path = pathsOf(`/${name}/${String(log.logEndOffset).padStart(20, "0")}.snapshot`)[0];
    if (path === undefined) continue;
    const expected = readProducerSnapshot(ORIGINAL, path);
    assertEquals(sorted(readProducerSnapshot(files, path)), sorted(expected), name);
    producers += expected.length;
  }
  assert(producers >= 10);
});

Deno.test("Kafka log directory: no transaction is open after loading", () => {
  const log = load(kafkaFiles(), "txn-0", true);
  assertEquals(log.producerState.firstOpenOffset, undefined);
  assertEquals(log.lastStableOffset, log.logEndOffset);
});

Deno.test("Kafka log directory: reads return the stored batches between the checkpointed offsets", () => {
  const files = kafkaFiles();
  for (const [name, { offset: end }] of END_OFFSETS) {
    const log = load(files, name, true);
    assertEquals([log.logEndOffset, log.highWatermark], [end, end], name);
    assertEquals(log.logStartOffset, START_OFFSETS.get(name)?.offset ?? 0, name);
    const stored = pathsOf(".log").filter((path) => path.startsWith(`${ROOT}/${name}/`))
      .flatMap((path) => [...batchesOf(ORIGINAL.readFile(path))])
      .filter((batch) => batch.nextOffset > log.logStartOffset);
    const expected = stored.flatMap(({ bytes, at, end: to }) => [...bytes.subarray(at, to)]);
    assertEquals(readAll(log), Uint8Array.from(expected), name);
    assert(stored.every((batch) => batch.isValid));
  }
});

Deno.test("Kafka log directory: records are found by timestamp", () => {
  const files = kafkaFiles();
  for (const name of ["none-0", "gzip-0", "zstd-0", "logappend-0", "txn-0", "compacted-0"]) {
    const log = load(files, name, true);
    const records = [...batchesOf(readAll(log))].flatMap((batch) => readRecords(batch))
      .filter(({ offset }) => offset >= log.logStartOffset);
    const times = records.map(({ timestamp }) => timestamp);
    const targets = [0, ...times.filter((_, i) => i % 97 === 0).flatMap((t) => [t, t + 1])];
    for (const time of targets) {
      const expected = records.find(({ timestamp }) => timestamp >= time) ?? null;
      assertEquals(log.findByTimestamp(time)?.offset ?? null, expected?.offset ?? null, name);
    }
    const latest = Math.max(...times);
    const first = records.find(({ timestamp }) => timestamp === latest)!;
    assertEquals(log.findMaxTimestamp()?.offset, first.offset, name);
  }
});

for (const clean of [true, false]) {
  Deno.test(`Kafka log directory: ${clean ? "opening" : "recovering"} and closing logs changes no file`, async () => {
    const files = kafkaFiles();
    for (const name of PARTITIONS) await load(files, name, clean).close();
    // As in Kafka, loading drops an epoch that has no records. The leader adds it again.
    const epochs = `${ROOT}/__consumer_offsets-0/leader-epoch-checkpoint`;
    assertEquals([ORIGINAL.readText(epochs), files.readText(epochs)], ["0\n1\n0 0\n", "0\n0\n"]);
    files.put(epochs, ORIGINAL.readFile(epochs));
    // Without a recovery point, a gap may be a loss, so the snapshots after it are not trusted.
    const untrusted = /compacted-0\/0+(2909|6954|8873)\.snapshot$/;
    const expected = ORIGINAL.paths.filter((path) => clean || !untrusted.test(path));
    assertEquals(files.paths, expected);
    for (const path of expected) {
      assertEquals(files.readFile(path), ORIGINAL.readFile(path), path);
    }
    assertEquals(files.openHandles, 0);
  });
}
