/** After an import, a key is in the partition to which its producers send its later records. */
import { crc32 } from "node:zlib";
import { partitionForKey } from "../../../client/producer/partitioner.ts";
import { assertEquals, assertMatch } from "../../../lib/testing/assert.ts";
import { RecordFilesFixture } from "./fixture.ts";
import { asOlderExport, encode, withPrefix } from "./samples.ts";

type Partitioner = (key: Uint8Array, count: number) => number;

const java: Partitioner = partitionForKey;
const librdkafka: Partitioner = (key, count) => crc32(key) % count;
/** An application that chooses its partitions itself. */
const custom: Partitioner = (key, count) => (key.at(-1)! * key.at(-2)! + key.length) % 7 % count;

const keysOf = (count: number) => Array.from({ length: count }, (_, i) => encode(`key-${i}`));
const KEYS = keysOf(40);

async function fill(
  fixture: RecordFilesFixture,
  topic: string,
  count: number,
  partitioner: Partitioner,
  keys = KEYS,
): Promise<void> {
  await fixture.createTopic(topic, count);
  for (const [partition, placed] of Map.groupBy(keys, (key) => partitioner(key, count))) {
    const records = placed.map((key) => ({ key, value: encode("v"), timestamp: Date.now() }));
    await fixture.produce(topic, records, partition);
  }
}

/** Returns the number of records, after checking that each is where `expected` puts its key. */
async function countPlaced(
  fixture: RecordFilesFixture,
  topic: string,
  count: number,
  expected: Partitioner,
): Promise<number> {
  let records = 0;
  for (let partition = 0; partition < count; partition++) {
    for (const { key } of await fixture.read(topic, partition)) {
      assertEquals(partition, expected(key!, count), `${topic}: key ${key!.toHex()}`);
      records++;
    }
  }
  return records;
}

Deno.test("import: keys follow their producer's partitioner into any number of partitions", async () => {
  await using fixture = await RecordFilesFixture.start();
  for (const [name, partitioner] of Object.entries({ java, librdkafka })) {
    await fill(fixture, name, 4, partitioner);
    const jsonl = await fixture.output("export", name);
    const files = {
      jsonl,
      older: asOlderExport(await fixture.output("export", name, "--format", "csv")),
      consumed: await fixture.output("consume", name, "--json"),
    };
    for (const count of [4, 8, 3, 1]) {
      const topic = `${name}-${count}`;
      const keysMove = count !== 4 && count !== 1;
      const notice = new RegExp(`^.*Keys move.*${name}.*like the keys in the file.*\n`, "i");
      for (const [form, file] of Object.entries(files)) {
        await fixture.createTopic(`${topic}-${form}`, count);
        const { code, err } = await fixture.import(`${topic}-${form}`, file);
        assertEquals([code, err.replace(notice, "")], [
          0,
          `40 records written to ${topic}-${form}.\n`,
        ]);
        assertEquals(notice.test(err), keysMove);
        assertEquals(await countPlaced(fixture, `${topic}-${form}`, count, partitioner), 40);
      }
      await fixture.createTopic(topic, count);
      const { warnings } = (await fixture.upload(topic, jsonl)).body;
      assertEquals(warnings.map(({ code }) => code), keysMove ? ["keysMoved"] : []);
      assertEquals(await countPlaced(fixture, topic, count, partitioner), 40);
    }
  }
});

Deno.test("import: the partition count in an export decides for a file with few keys", async () => {
  await using fixture = await RecordFilesFixture.start();
  await fill(fixture, "hashed", 2, java, keysOf(3));
  await fill(fixture, "chosen", 4, () => 0, keysOf(3));
  for (const format of ["jsonl", "csv"]) {
    for (const [source, expected] of [["hashed", java], ["chosen", () => 0]] as const) {
      const topic = `${source}-${format}`;
      await fixture.createTopic(topic, 4);
      await fixture.import(topic, await fixture.output("export", source, "--format", format));
      assertEquals(await countPlaced(fixture, topic, 4, expected), 3);
    }
  }
});

Deno.test("import: an application's own partitions are kept if they fit, and refused otherwise", async () => {
  await using fixture = await RecordFilesFixture.start();
  await fill(fixture, "source", 4, custom);
  const file = await fixture.output("export", "source");
  for (const count of [4, 6]) {
    await fixture.createTopic(`t${count}`, count);
    assertEquals((await fixture.import(`t${count}`, file)).code, 0);
    assertEquals(await countPlaced(fixture, `t${count}`, count, (key) => custom(key, 4)), 40);
  }
  await fixture.createTopic("narrow", 3);
  const { code, err } = await fixture.import("narrow", file);
  assertEquals([code, await countPlaced(fixture, "narrow", 3, custom)], [1, 0]);
  assertMatch(err, /partitions 0 to 2, not 3.* Add partitions.* --discard-partitions/);
  const { status, body } = await fixture.upload("narrow", file, "dryRun=true");
  assertEquals([status, body.fileProblem?.options], [409, ["keepPartitions"]]);
  await fixture.import("narrow", file, "--discard-partitions");
  await fixture.upload("narrow", file, "keepPartitions=false");
  assertEquals(await countPlaced(fixture, "narrow", 3, java), 80);
  const both = await fixture.import("narrow", file, "--discard-partitions", "--keep-partitions");
  assertEquals(both.code, 2);
});

Deno.test("import: stops if the file's partitions fit but the topic's keys disagree with them", async () => {
  await using fixture = await RecordFilesFixture.start();
  for (
    const [i, [ofFile, ofTopic]] of [[librdkafka, java], [java, librdkafka], [custom, java]]
      .entries()
  ) {
    await fill(fixture, `source${i}`, 4, ofFile);
    const file = await fixture.output("export", `source${i}`);
    const followed = `followed${i}`;
    const kept = `kept${i}`;
    for (const topic of [followed, kept]) await fill(fixture, topic, 4, ofTopic, keysOf(12));
    const { code, err } = await fixture.import(followed, file);
    assertEquals(code, 1);
    assertMatch(err, /^0 records written.*\n.*--keep-partitions.*--discard-partitions/);
    const { status, body } = await fixture.upload(followed, file, "dryRun=true");
    assertEquals([status, body.fileProblem?.options], [409, ["keepPartitions"]]);

    await fixture.import(followed, file, "--discard-partitions");
    await fixture.upload(followed, file, "keepPartitions=false");
    assertEquals(await countPlaced(fixture, followed, 4, ofTopic), 92);
    assertEquals((await fixture.import(kept, file, "--keep-partitions")).code, 0);
    for (let partition = 0; partition < 4; partition++) {
      const keysIn = async (topic: string) =>
        (await fixture.read(topic, partition)).map(({ key }) => key);
      const exported = await keysIn(`source${i}`);
      assertEquals((await keysIn(kept)).slice(-exported.length), exported);
    }
  }
});

Deno.test("import: keys that must move join the topic's keys, unless partitions are forced", async () => {
  await using fixture = await RecordFilesFixture.start();
  await fill(fixture, "java", 4, java);
  await fill(fixture, "librdkafka", 8, librdkafka);
  const fromJava = await fixture.output("export", "java");
  const { err } = await fixture.import("librdkafka", fromJava);
  assertMatch(err, /Keys move.*CRC32.*like the keys that librdkafka already has/);
  assertEquals(await countPlaced(fixture, "librdkafka", 8, librdkafka), 80);

  await fixture.createTopic("forced", 8);
  await fixture.import("forced", fromJava, "--keep-partitions");
  assertEquals(await countPlaced(fixture, "forced", 8, (key) => java(key, 4)), 40);
});

const KEYED_CSV = `key,value\n${KEYS.map((_, i) => `key-${i},v\n`).join("")}`;

Deno.test("import: keys without a partition follow the topic's partitioner", async () => {
  await using fixture = await RecordFilesFixture.start();
  await fill(fixture, "t", 4, librdkafka);
  assertEquals((await fixture.import("t", KEYED_CSV)).err, "40 records written to t.\n");
  await fixture.upload("t", KEYED_CSV);
  await fixture.import("t", KEYED_CSV, "--keep-partitions");
  assertEquals(await countPlaced(fixture, "t", 4, librdkafka), 160);
});

Deno.test("import: a resumed import keeps its partitioner, although the topic no longer shows it", async () => {
  await using fixture = await RecordFilesFixture.start();
  for (const query of ["", "keepPartitions=false"]) {
    const topic = `t${query.length}`;
    await fill(fixture, topic, 4, librdkafka);
    const { body } = await fixture.upload(topic, `${KEYED_CSV}"`, query);
    const stray = encode("stray");
    const record = { key: stray, value: stray, timestamp: Date.now() };
    await fixture.produce(topic, [record], (librdkafka(stray, 4) + 1) % 4);
    const file = KEYED_CSV + KEYED_CSV.replace("key,value\n", "");
    await fixture.upload(topic, file, `${query}&resume=${body.resume}`);
    const expected: Partitioner = (key) => (librdkafka(key, 4) + Number(key[0] === stray[0])) % 4;
    assertEquals(await countPlaced(fixture, topic, 4, expected), 121);
  }
});

Deno.test("import: names the assumed partitioner for the keys of a topic with one partition", async () => {
  await using fixture = await RecordFilesFixture.start();
  await fill(fixture, "source", 1, librdkafka);
  await fixture.createTopic("t", 4);
  const { err } = await fixture.import("t", await fixture.output("export", "source"));
  assertMatch(err, /Keys move.*murmur2.*assumed/);
  assertEquals(await countPlaced(fixture, "t", 4, java), 40);
});

Deno.test("import: a key whose schema ID changes moves to the partition of its new bytes", async () => {
  await using source = await RecordFilesFixture.start();
  await using target = await RecordFilesFixture.start();
  const schema = { type: "AVRO", text: '"int"' } as const;
  const { id } = await source.register(schema, "t-key");
  await target.register({ type: "AVRO", text: '"string"' });
  await target.register(schema, "t-key");
  const keys = KEYS.map((_, i) => withPrefix(id, [new Uint8Array(0), Uint8Array.of(2 * i)]));
  await fill(source, "t", 4, librdkafka, keys);
  await target.createTopic("t", 4);
  await target.import("t", await source.output("export", "t"));
  assertEquals(await countPlaced(target, "t", 4, librdkafka), 40);
  assertEquals((await target.read("t"))[0].key![4], id + 1);
});
