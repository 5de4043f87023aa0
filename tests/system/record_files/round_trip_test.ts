/** Each way to export, followed by each way to import, on a running node. */
import { assertEquals } from "../../../lib/testing/assert.ts";
import { fc } from "../../../lib/testing/fast_check.ts";
import { until } from "../../../lib/testing/wait.ts";
import type { RecordInput } from "../../../protocol/records/builder.ts";
import { encode, fingerprint, records, SCHEMAS } from "./samples.ts";
import { RecordFilesFixture } from "./fixture.ts";

const PARTITIONS = 2;
const ENCRYPTED = { "takhin.encryption": "true" };
const CONFIGS = {
  "takhin.encryption.keys": `a=${new Uint8Array(32).fill(1).toBase64()}`,
  "log.cleaner.backoff.ms": "20",
};

type File = Uint8Array<ArrayBuffer>;

async function cli(fixture: RecordFilesFixture, ...args: string[]): Promise<File> {
  const { code, out, err } = await fixture.cli(...args);
  assertEquals(code, 0, err);
  return new TextEncoder().encode(out);
}

async function saved(fixture: RecordFilesFixture, file: File): Promise<string> {
  const path = `${fixture.directory}/records`;
  await Deno.writeFile(path, file);
  return path;
}

const IMPORTS: Record<
  string,
  (fixture: RecordFilesFixture, topic: string, file: File) => Promise<unknown>
> = {
  async api(fixture, topic, file) {
    const response = await fixture.post(
      `/topics/${topic}/import?keepPartitions=true`,
      file,
      "application/octet-stream",
    );
    const { problems, error } = await response.json();
    assertEquals([response.status, problems], [200, []], error?.message);
  },
  import: async (fixture, topic, file) =>
    await cli(fixture, "import", topic, await saved(fixture, file), "--keep-partitions"),
  produce: async (fixture, topic, file) =>
    await cli(fixture, "produce", topic, "--json", "--file", await saved(fixture, file)),
};

async function assertRoundTrips(
  fixture: RecordFilesFixture,
  expected: readonly (readonly RecordInput[])[],
): Promise<void> {
  const files: Record<string, File> = {
    compact: await cli(fixture, "consume", "source", "--json"),
    decoded: await cli(fixture, "consume", "source", "--json", "--schema"),
  };
  for (const format of ["jsonl", "csv"]) {
    files[format] = await (await fixture.post(`/topics/source/export?format=${format}`)).bytes();
    assertEquals(await cli(fixture, "export", "source", "--format", format), files[format], format);
  }
  for (const [form, file] of Object.entries(files)) {
    for (const [route, importFile] of Object.entries(IMPORTS)) {
      if (form === "csv" && route === "produce") continue; // It reads only JSON.
      const topic = `${form}-${route}`;
      // The samples have timestamps from 1970.
      await fixture.createTopic(topic, PARTITIONS, { ...ENCRYPTED, "retention.ms": "-1" });
      await importFile(fixture, topic, file);
      for (const [partition, inputs] of expected.entries()) {
        assertEquals(
          (await fixture.read(topic, partition)).map(fingerprint),
          inputs.map(fingerprint),
          topic,
        );
      }
    }
  }
}

Deno.test("an encrypted topic with transactions round-trips through the API and the CLI", async () => {
  await using fixture = await RecordFilesFixture.start(CONFIGS);
  const schemas = [];
  for (const schema of SCHEMAS) schemas.push(await fixture.register(schema));
  const samples = fc.sample(records(schemas), 200);
  const [committed, aborted, plain, other] = [0, 50, 100, 150].map((at) =>
    samples.slice(at, at + 50)
  );
  await fixture.createTopic("source", PARTITIONS, ENCRYPTED);
  await fixture.transact("source", committed, "commit");
  await fixture.transact("source", aborted, "abort");
  await fixture.produce("source", plain);
  await fixture.produce("source", other, 1);
  await assertRoundTrips(fixture, [[...committed, ...plain], other]);
});

Deno.test("a compacted topic with transactions round-trips through the API and the CLI", async () => {
  await using fixture = await RecordFilesFixture.start(CONFIGS);
  const configs = {
    "cleanup.policy": "compact",
    "segment.ms": "1",
    "min.cleanable.dirty.ratio": "0",
  };
  await fixture.createTopic("source", PARTITIONS, configs);
  const record = (key: string, value: string | null, timestamp: number) => ({
    key: encode(key),
    value: value === null ? null : encode(value),
    timestamp,
  });
  const retained = record("a", "1", 10);
  const replaced = record("b", "2", 20);
  const deleted = record("c", null, 20);
  // A timestamp after the transaction markers rolls the segment, so that it can be compacted.
  const last = record("d", "1", Date.now() + 600_000);
  await fixture.transact(
    "source",
    [retained, record("b", "1", 10), record("c", "1", 10)],
    "commit",
  );
  await fixture.transact("source", [record("a", "aborted", 10)], "abort");
  await fixture.produce("source", [replaced, deleted]);
  await fixture.produce("source", [last]);
  await until(async () => (await fixture.read("source")).length === 4, "the log is compacted");
  await assertRoundTrips(fixture, [[retained, replaced, deleted, last], []]);
});
