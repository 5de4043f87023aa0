import { assert, assertEquals, assertMatch } from "../../lib/testing/assert.ts";
import { readTestArchive } from "../../lib/testing/testdata.ts";
import { BatchView } from "../../protocol/records/batch.ts";
import { buildBatch } from "../../protocol/records/builder.ts";
import { TestBroker } from "../../tests/support/test_broker.ts";
import { TEST_CIPHER } from "../../storage/testing/test_cipher.ts";
import { pluralize } from "../../lib/text/pluralize.ts";
import { lines, run } from "../testing/run.ts";

const TIME_MS = 1_700_000_000_000;
const BASE = "00000000000000000000";

const bytes = (text: string) => new TextEncoder().encode(text);

/** A temporary directory with the given files. */
class TestDirectory implements AsyncDisposable {
  private constructor(readonly path: string) {}

  static async with(files: Iterable<readonly [name: string, content: Uint8Array]>) {
    const directory = new TestDirectory(await Deno.makeTempDir({ prefix: "takhin_" }));
    for (const [name, content] of files) await directory.write(name, content);
    return directory;
  }

  file(name: string): string {
    return `${this.path}/${name}`;
  }

  async write(name: string, content: Uint8Array): Promise<void> {
    await Deno.mkdir(this.file(name).replace(/\/[^/]*$/, ""), { recursive: true });
    await Deno.writeFile(this.file(name), content);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Deno.remove(this.path, { recursive: true });
  }
}

/** Builds a segment of single-record batches with consecutive offsets and timestamps. */
function log(count: number, offset = 0): Uint8Array<ArrayBuffer> {
  return concat(
    ...Array.from(
      { length: count },
      (_, i) =>
        buildBatch(
          [{ timestamp: TIME_MS + i, key: bytes(`key ${i}`), value: bytes(`value ${i}`) }],
          {
            baseOffset: offset + i,
          },
        ),
    ),
  );
}

function concat(...parts: Uint8Array[]): Uint8Array<ArrayBuffer> {
  return new Uint8Array(parts.flatMap((part) => [...part]));
}

/** Builds an offset index from relative offsets and positions. */
function offsetIndex(...entries: [offset: number, position: number][]): Uint8Array {
  return new Uint8Array(Int32Array.from(entries.flat(), bigEndian).buffer);
}

function bigEndian(value: number): number {
  const view = new DataView(new ArrayBuffer(4));
  view.setInt32(0, value);
  return view.getInt32(0, true);
}

/** Builds a time index from timestamps and relative offsets. */
function timeIndex(...entries: [timestamp: number, offset: number][]): Uint8Array {
  const view = new DataView(new ArrayBuffer(entries.length * 12));
  entries.forEach(([timestamp, offset], i) => {
    view.setBigInt64(i * 12, BigInt(timestamp));
    view.setInt32(i * 12 + 8, offset);
  });
  return new Uint8Array(view.buffer);
}

const BATCH_BYTES = log(1).length;

/** Runs `dump-log --check` on a file and returns the reported problems without the path prefix. */
async function problemsIn(name: string, content: Uint8Array, segment: Uint8Array | null = null) {
  const files: [string, Uint8Array][] = [[name, content]];
  if (segment !== null) files.push([`${BASE}.log`, segment]);
  await using directory = await TestDirectory.with(files);
  const { code, out, err } = await run("dump-log", directory.file(name), "--check");
  assertEquals(out, "", "--check must print only problems");
  const reported = lines(err).map((line) => line.replaceAll(`${directory.path}/${name}: `, ""));
  const summary = reported.pop();
  if (summary === undefined) assertEquals(code, 0);
  else assertEquals([code, summary], [1, `${pluralize(reported.length, "problem")} found.`]);
  return reported;
}

Deno.test("dump-log: finds no problems in files written by Kafka", async () => {
  const archive = await readTestArchive("kafka_4_3_1/logs.tar.gz");
  const supported = [...archive].filter(([name]) =>
    /\.(log|index|timeindex|snapshot|checkpoint)$/.test(name)
  );
  assert(supported.length > 50);
  await using directory = await TestDirectory.with(supported);
  const paths = supported.map(([name]) => directory.file(name));
  assertEquals(await run("dump-log", "--check", ...paths), { code: 0, out: "", err: "" });
});

Deno.test("dump-log: finds no problems in files written by Takhin", async () => {
  await using node = await TestBroker.start();
  await node.broker.close();
  const directory = `${node.directory}/__cluster_metadata-0`;
  const paths = [...Deno.readDirSync(directory)].map(({ name }) => `${directory}/${name}`)
    .filter((path) => /\.(log|index|timeindex|snapshot|checkpoint)$/.test(path));
  paths.push(`${node.directory}/bootstrap.checkpoint`);
  assertEquals(await run("dump-log", "--check", ...paths), { code: 0, out: "", err: "" });
});

Deno.test("dump-log: prints encrypted records only with --keys", async () => {
  const { bytes: encrypted } = TEST_CIPHER.seal(new BatchView(log(1)));
  const key = new Uint8Array(32).fill(1).toBase64();
  await using directory = await TestDirectory.with([
    [`${BASE}.log`, encrypted.slice()],
    ["keys", bytes(`a=${key}`)],
    ["other", bytes("a=b")],
  ]);
  const dump = (...args: string[]) => run("dump-log", directory.file(`${BASE}.log`), ...args);
  const withoutKeys = await dump("--records");
  const [, header, record] = lines(withoutKeys.out);
  assert(header.endsWith("isvalid: true encryptedWith: a"), header);
  assertEquals([withoutKeys.code, record], [0, "| encrypted: use --keys to decrypt the records"]);
  const withKeys = await dump("--records", "--keys", directory.file("keys"));
  assertMatch(lines(withKeys.out)[2], /^\| offset: 0 timestamp: \d+ headers: \[\] key: /);
  const { code, err } = await dump("--keys", directory.file("other"));
  assertEquals(code, 2);
  assertMatch(err, /entry 1 \(a\) is not a base64-encoded 32-byte key/);
});

Deno.test("dump-log: prints batches in the format of Kafka's DumpLogSegments", async () => {
  const batch = buildBatch([{ timestamp: TIME_MS }, { timestamp: TIME_MS + 5 }], {
    baseOffset: 7,
    leaderEpoch: 3,
    producerId: 4000,
    producerEpoch: 1,
    baseSequence: 10,
    transactional: true,
  });
  await using directory = await TestDirectory.with([[`${BASE}.log`, concat(log(1), batch)]]);
  const { code, out } = await run("dump-log", directory.file(`${BASE}.log`));
  assertEquals(code, 0);
  const [head, , second] = lines(out);
  assertEquals(head, `Dumping ${directory.file(`${BASE}.log`)}`);
  assertEquals(
    second,
    "baseOffset: 7 lastOffset: 8 count: 2 baseSequence: 10 lastSequence: 11 producerId: 4000 " +
      "producerEpoch: 1 partitionLeaderEpoch: 3 isTransactional: true isControl: false " +
      `deleteHorizonMs: OptionalLong.empty position: ${BATCH_BYTES} CreateTime: ${TIME_MS + 5} ` +
      `size: ${batch.length} magic: 2 compresscodec: none crc: ${new BatchView(batch).crc} ` +
      "isvalid: true",
  );
});

Deno.test("dump-log --records: prints keys, values and headers as text, or as base64 if binary", async () => {
  const batch = buildBatch([
    { timestamp: TIME_MS, key: bytes("k"), value: bytes("v"), headers: [[bytes("h"), null]] },
    { timestamp: TIME_MS, key: null, value: Uint8Array.of(0xff) },
  ]);
  await using directory = await TestDirectory.with([[`${BASE}.log`, batch]]);
  const { out } = await run("dump-log", "--records", directory.file(`${BASE}.log`));
  assertEquals(lines(out).slice(2), [
    `| offset: 0 timestamp: ${TIME_MS} headers: [h: null] key: k value: v`,
    `| offset: 1 timestamp: ${TIME_MS} headers: [] key: null value: [base64 /w==]`,
  ]);
});

const withoutStart = (line: string) => line.replace(/^\| offset: \d+ timestamp: \d+ /, "");

Deno.test("dump-log --records: prints the types of transaction markers and metadata records", async () => {
  const archive = await readTestArchive("kafka_4_3_1/logs.tar.gz");
  await using directory = await TestDirectory.with(archive);
  const shown = async (name: string) =>
    lines((await run("dump-log", "-r", directory.file(name))).out).filter((line) =>
      line[0] === "|"
    );
  const markers = (await shown("kafka/txn-0/00000000000000000076.log"))
    .filter((line) => line.includes("control"));
  assert(markers.some((line) => line.endsWith("control: COMMIT")));
  assert(markers.some((line) => line.endsWith("control: ABORT")));
  const metadata = await shown(`kafka/__cluster_metadata-0/${BASE}.log`);
  const topic = metadata.find((line) => line.includes(" TopicRecord version 0 "))!;
  assertMatch(topic, /TopicRecord version 0 \{"name":"[\w-]+","topicId":"[\w-]{22}"\}$/);
  assert(metadata.every((line) => !line.includes("base64")));
  const bootstrap = await shown("kafka/bootstrap.checkpoint");
  assert(bootstrap.some((line) => line.includes("FeatureLevelRecord")));
  assertEquals(bootstrap.filter((line) => line.includes("control")).map(withoutStart), [
    'control: SNAPSHOT_HEADER {"version":0,"lastContainedLogTimestamp":"0"}',
    'control: SNAPSHOT_FOOTER {"version":0}',
  ]);
  assertEquals(
    withoutStart(metadata[0]),
    'control: LEADER_CHANGE {"version":0,"leaderId":1,"voters":[{"voterId":1}],' +
      '"grantingVoters":[{"voterId":1}]}',
  );
});

Deno.test("dump-log: prints multiple files in order", async () => {
  await using directory = await TestDirectory.with([["a-0/x.log", log(1)], ["b-0/x.log", log(2)]]);
  const { out } = await run("dump-log", directory.file("a-0/x.log"), directory.file("b-0/x.log"));
  const heads = lines(out).filter((line) => line.startsWith("Dumping "));
  assertEquals(heads.map((line) => line.slice(-9)), ["a-0/x.log", "b-0/x.log"]);
  assertEquals(lines(out).length, 5);
});

Deno.test("dump-log: reports corruption with its position and exits with 1", async () => {
  const flipped = log(3);
  flipped[2 * BATCH_BYTES - 1] ^= 1;
  assertEquals(await problemsIn("x.log", flipped), [
    `the batch at byte ${BATCH_BYTES} has an invalid checksum`,
  ]);
  const truncated = log(3).subarray(0, 3 * BATCH_BYTES - 5);
  assertEquals(await problemsIn("x.log", truncated), [
    `found ${BATCH_BYTES - 5} invalid bytes at the end of the file`,
  ]);
  const backwards = concat(log(2, 10), log(1, 5));
  assertEquals(await problemsIn("x.log", backwards), [
    `the batch at byte ${2 * BATCH_BYTES}: offset 5 follows 11`,
  ]);
  const garbage = concat(log(1), new Uint8Array(100));
  const [size, rest] = await problemsIn("x.log", garbage);
  assert(size.startsWith(`after byte ${BATCH_BYTES}: `), size);
  assertEquals(rest, "found 100 invalid bytes at the end of the file");
  assertEquals(await problemsIn("x.log", log(3)), []);
  assertEquals(await problemsIn("x.log", new Uint8Array(0)), []);
});

Deno.test("dump-log: reports a record count mismatch even if the checksum is valid", async () => {
  const batch = new BatchView(log(1));
  batch.view.setInt32(57, 2);
  batch.updateCrc();
  const [reported, ...others] = await problemsIn("x.log", batch.bytes);
  assert(reported.startsWith("invalid records in the batch at byte 0: "), reported);
  assertEquals(others, []);
});

Deno.test("dump-log: an offset index entry must point to the batch that ends with its offset", async () => {
  const content = log(4);
  const good = offsetIndex([1, BATCH_BYTES], [3, 3 * BATCH_BYTES]);
  const name = `${BASE}.index`;
  assertEquals(await problemsIn(name, good, content), []);
  assertEquals(await problemsIn(name, new Uint8Array(0), content), []);
  const invalid = offsetIndex([1, BATCH_BYTES], [2, 3 * BATCH_BYTES], [9, 10_000]);
  assertEquals(await problemsIn(name, invalid, content), [
    `offset 2 points to byte ${3 * BATCH_BYTES}, but no batch there ends with that offset`,
    "offset 9 points to byte 10000, but no batch there ends with that offset",
  ]);
  const odd = concat(good, new Uint8Array(3));
  assertEquals(await problemsIn(name, odd, content), [
    "the size of 19 bytes is not a multiple of the entry size",
  ]);
});

Deno.test("dump-log: ignores the preallocated space at the end of a Kafka index", async () => {
  const padding = new Uint8Array(240);
  const offsets = concat(offsetIndex([1, BATCH_BYTES]), padding);
  assertEquals(await problemsIn(`${BASE}.index`, offsets, log(4)), []);
  const times = concat(timeIndex([TIME_MS + 1, 1]), padding);
  assertEquals(await problemsIn(`${BASE}.timeindex`, times, log(4)), []);
  assertEquals(await problemsIn(`${BASE}.timeindex`, padding, log(4)), []);
  assertEquals(await problemsIn(`${BASE}.index`, padding, log(4)), []);
});

Deno.test("dump-log: time index entries must ascend and hold the maximum timestamp so far", async () => {
  const name = `${BASE}.timeindex`;
  const good = timeIndex([TIME_MS, 0], [TIME_MS + 2, 2]);
  assertEquals(await problemsIn(name, good, log(4)), []);
  const invalid = timeIndex([TIME_MS + 2, 2], [TIME_MS + 1, 1]);
  assertEquals(await problemsIn(name, invalid, log(4)), [
    `timestamp ${TIME_MS + 1} follows ${TIME_MS + 2}`,
  ]);
  const other = timeIndex([TIME_MS + 1, 2]);
  assertEquals(await problemsIn(name, other, log(4)), [
    `timestamp ${TIME_MS + 1} is not the largest up to offset 2`,
  ]);
});

Deno.test("dump-log: index offsets are relative to the base offset in the file name", async () => {
  const name = "00000000000000000100";
  await using directory = await TestDirectory.with([
    [`${name}.log`, log(2, 100)],
    [`${name}.index`, offsetIndex([1, BATCH_BYTES])],
    [`${name}.timeindex`, timeIndex([TIME_MS + 1, 1])],
  ]);
  const paths = [`${name}.index`, `${name}.timeindex`].map((each) => directory.file(each));
  const { code, out } = await run("dump-log", ...paths);
  assertEquals(code, 0);
  assertEquals(lines(out).filter((line) => !line.startsWith("Dumping")), [
    `offset: 101 position: ${BATCH_BYTES}`,
    `timestamp: ${TIME_MS + 1} offset: 101`,
  ]);
});

Deno.test("dump-log: prints the producers of a snapshot, and reports a corrupt snapshot", async () => {
  const archive = await readTestArchive("kafka_4_3_1/logs.tar.gz");
  const snapshot = archive.get("kafka/txn-0/00000000000000001540.snapshot")!;
  const name = "00000000000000001540.snapshot";
  await using directory = await TestDirectory.with([[name, snapshot]]);
  const { code, out } = await run("dump-log", directory.file(name));
  assertEquals(code, 0);
  assert(lines(out).length > 1);
  for (const line of lines(out).slice(1)) {
    assertMatch(
      line,
      /^producerId: \d+ producerEpoch: \d+ coordinatorEpoch: \d+ currentTxnFirstOffset: OptionalLong(\.empty|\[\d+\]) lastTimestamp: \d+( firstSequence: \d+ lastSequence: \d+ lastOffset: \d+ offsetDelta: \d+ timestamp: \d+)?$/,
    );
  }
  const corrupt = snapshot.slice();
  corrupt[10] ^= 1;
  assertEquals((await problemsIn(name, corrupt)).length, 1);
});

Deno.test("dump-log: ignores unsupported files of a partition directory", async () => {
  await using directory = await TestDirectory.with([
    [`${BASE}.log`, log(2)],
    ["leader-epoch-checkpoint", bytes("0\n")],
    ["partition.metadata", bytes("version: 0\n")],
  ]);
  const paths = [`${BASE}.log`, "leader-epoch-checkpoint", "partition.metadata"]
    .map((name) => directory.file(name));
  const { code, out, err } = await run("dump-log", ...paths);
  assertEquals([code, lines(out).length], [0, 3]);
  assertEquals(lines(err).map((line) => line.split(" is ignored")[0]), paths.slice(1));
});

Deno.test("dump-log: rejects a file that it cannot verify", async () => {
  await using directory = await TestDirectory.with([
    ["leader-epoch-checkpoint", bytes("0\n")],
    ["named.index", new Uint8Array(8)],
  ]);
  for (const name of ["leader-epoch-checkpoint", "named.index"]) {
    const { code, out, err } = await run("dump-log", directory.file(name), "--check");
    assertEquals([code, out, lines(err).length], [2, "", 1], err);
    assert(err.includes(name), err);
  }
});

Deno.test("dump-log: reports an index whose segment is missing", async () => {
  await using directory = await TestDirectory.with([[`${BASE}.index`, offsetIndex([0, 0])]]);
  const { code, err } = await run("dump-log", directory.file(`${BASE}.index`), "--check");
  assertEquals(code, 1);
  assert(err.includes(`${BASE}.log does not exist`), err);
});
