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
      for (const [form, file] of Object.entries(files)) {
        await fixture.createTopic(`${topic}-${form}`, count);
        const { code, err } = await fixture.import(`${topic}-${form}`, file);
        assertEquals([code, err], [0, `40 records written to ${topic}-${form}.\n`]);
        assertEquals(await countPlaced(fixture, `${topic}-${form}`, count, partitioner), 40);
      }
      await fixture.createTopic(topic, count);
      assertEquals((await fixture.upload(topic, jsonl)).body.warnings, []);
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

Deno.test("import: keys join the records that the topic already has, unless partitions are forced", async () => {
  await using fixture = await RecordFilesFixture.start();
  await fill(fixture, "java", 4, java);
  await fill(fixture, "librdkafka", 4, librdkafka);
  const fromJava = await fixture.output("export", "java");
  await fixture.import("java", await fixture.output("export", "librdkafka"));
  await fixture.upload("librdkafka", fromJava);
  assertEquals(await countPlaced(fixture, "java", 4, java), 80);
  assertEquals(await countPlaced(fixture, "librdkafka", 4, librdkafka), 80);

  await fixture.createTopic("forced", 8);
  await fixture.import("forced", fromJava, "--keep-partitions");
  assertEquals(await countPlaced(fixture, "forced", 8, (key) => java(key, 4)), 40);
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
