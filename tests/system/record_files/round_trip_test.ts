/** Each way to export, followed by each way to import, on a running node. */
import { assertEquals } from "../../../lib/testing/assert.ts";
import { fc } from "../../../lib/testing/fast_check.ts";
import type { RecordInput } from "../../../protocol/records/builder.ts";
import { encode, fingerprint, records, SCHEMAS } from "./samples.ts";
import { Site, until } from "./site.ts";

const PARTITIONS = 2;
const ENCRYPTED = { "takhin.encryption": "true" };
const CONFIGS = {
  "takhin.encryption.keys": `a=${new Uint8Array(32).fill(1).toBase64()}`,
  "log.cleaner.backoff.ms": "20",
};

type File = Uint8Array<ArrayBuffer>;

async function cli(site: Site, ...args: string[]): Promise<File> {
  const { code, out, err } = await site.cli(...args);
  assertEquals(code, 0, err);
  return new TextEncoder().encode(out);
}

async function saved(site: Site, file: File): Promise<string> {
  const path = `${site.directory}/records`;
  await Deno.writeFile(path, file);
  return path;
}

const IMPORTS: Record<string, (site: Site, topic: string, file: File) => Promise<unknown>> = {
  async api(site, topic, file) {
    const response = await site.post(
      `/topics/${topic}/import?keepPartitions=true`,
      file,
      "application/octet-stream",
    );
    const { problems } = await response.json();
    assertEquals([response.status, problems], [200, []]);
  },
  import: async (site, topic, file) =>
    await cli(site, "import", topic, await saved(site, file), "--keep-partitions"),
  produce: async (site, topic, file) =>
    await cli(site, "produce", topic, "--json", "--file", await saved(site, file)),
};

async function assertRoundTrips(
  site: Site,
  expected: readonly (readonly RecordInput[])[],
): Promise<void> {
  const files: Record<string, File> = {
    compact: await cli(site, "consume", "source", "--json"),
    decoded: await cli(site, "consume", "source", "--json", "--schema"),
  };
  for (const format of ["jsonl", "csv"]) {
    files[format] = await (await site.post(`/topics/source/export?format=${format}`)).bytes();
    assertEquals(await cli(site, "export", "source", "--format", format), files[format], format);
  }
  for (const [form, file] of Object.entries(files)) {
    for (const [route, importFile] of Object.entries(IMPORTS)) {
      if (form === "csv" && route === "produce") continue; // It reads only JSON.
      const topic = `${form}-${route}`;
      await site.createTopic(topic, PARTITIONS, ENCRYPTED);
      await importFile(site, topic, file);
      for (const [partition, inputs] of expected.entries()) {
        assertEquals(
          (await site.read(topic, partition)).map(fingerprint),
          inputs.map(fingerprint),
          topic,
        );
      }
    }
  }
}

Deno.test("an encrypted topic with transactions round-trips through the API and the CLI", async () => {
  await using site = await Site.start(CONFIGS);
  const schemas = [];
  for (const schema of SCHEMAS) schemas.push(await site.register(schema));
  const samples = fc.sample(records(schemas), 200);
  const [committed, aborted, plain, other] = [0, 50, 100, 150].map((at) =>
    samples.slice(at, at + 50)
  );
  await site.createTopic("source", PARTITIONS, ENCRYPTED);
  await site.transact("source", committed, "commit");
  await site.transact("source", aborted, "abort");
  await site.produce("source", plain);
  await site.produce("source", other, 1);
  await assertRoundTrips(site, [[...committed, ...plain], other]);
});

Deno.test("a compacted topic with transactions round-trips through the API and the CLI", async () => {
  await using site = await Site.start(CONFIGS);
  const configs = {
    "cleanup.policy": "compact",
    "segment.ms": "1",
    "min.cleanable.dirty.ratio": "0",
  };
  await site.createTopic("source", PARTITIONS, configs);
  const record = (key: string, value: string | null, timestamp: number) => ({
    key: encode(key),
    value: value === null ? null : encode(value),
    timestamp,
  });
  const [kept, replaced, deleted, last] = [
    record("a", "1", 10),
    record("b", "2", 20),
    record("c", null, 20),
    // A timestamp after the transaction markers rolls the segment, so that it can be compacted.
    record("d", "1", Date.now() + 600_000),
  ];
  await site.transact("source", [kept, record("b", "1", 10), record("c", "1", 10)], "commit");
  await site.transact("source", [record("a", "aborted", 10)], "abort");
  await site.produce("source", [replaced, deleted]);
  await site.produce("source", [last]);
  await until("the log is compacted", async () => (await site.read("source")).length === 4);
  await assertRoundTrips(site, [[kept, replaced, deleted, last], []]);
});
