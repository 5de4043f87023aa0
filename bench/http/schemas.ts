/**
 * Benchmarks the schema registry with many schema versions, and producing through the REST proxy.
 */
import { cpuSeconds } from "../brokers/process_usage.ts";
import { type Part, scaled } from "../parts/part.ts";
import { atLeast, below, type Figure, Results } from "../results.ts";
import { elapsedMs } from "../time.ts";
import { withHttpNodes } from "./http_node.ts";
import { produceEach, stream } from "./proxy_stream.ts";
import { schemaText, versionTag, writeVersions } from "./schema_texts.ts";

const VERSIONS = 20_000;
const VERSIONS_PER_SUBJECT = 10;
const FIELDS = 10;
const LOOKUPS = 5_000;

const STREAMED = "streamed";
const RECORDS = 100_000;
const REQUESTS = 2_000;

const FIRST_RESPONSE: Figure = {
  name: "first response, including loading all versions",
  unit: "ms",
  digits: 0,
  target: below(2000, "under 2 s"),
};
const LOOKUP: Figure = {
  name: "lookup by ID: CPU",
  unit: "us",
  digits: 0,
};
const PRODUCE: Figure = {
  name: "produce request with one record: CPU",
  unit: "us",
  digits: 0,
  target: below(5000, "under 5 ms"),
};
const STREAM: Figure = {
  name: "streaming produce, records",
  unit: "1/s",
  digits: 0,
  target: atLeast(20_000),
};

export const schemas: Part = async (context) => {
  const [versions, lookups, records] = [VERSIONS, LOOKUPS, RECORDS].map((n) => scaled(context, n));
  const requests = scaled(context, REQUESTS);
  const results = new Results(
    "Schema registry and REST proxy",
    `The registry loads ${versions} Avro schema versions after a restart and serves ` +
      `${lookups} lookups by ID. Then one streaming v3 produce request sends ${records} JSON ` +
      "records of 100 B as fast as the proxy accepts them. " +
      `Finally, ${requests} requests send one record each, after as many for warmup.`,
  );
  const stored = Array.from({ length: versions }, (_, i) => ({
    subject: `topic-${Math.floor(i / VERSIONS_PER_SUBJECT)}-value`,
    version: i % VERSIONS_PER_SUBJECT + 1,
    type: "AVRO" as const,
    text: schemaText("AVRO", FIELDS, versionTag(i)),
  }));
  await withHttpNodes(context, async (node, name) => {
    await writeVersions(node.broker, stored);
    await node.restart();
    const lookUp = (id: number) => node.request(`/registry/schemas/ids/${id}`);
    results.record(FIRST_RESPONSE, name, await elapsedMs(() => lookUp(versions)));
    const before = cpuSeconds(node.broker.pid);
    for (let i = 0; i < lookups; i++) await lookUp(i % versions + 1);
    results.record(LOOKUP, name, (cpuSeconds(node.broker.pid) - before) / lookups * 1e6);
    await node.broker.createTopic(STREAMED, 3);
    const streamMs = await elapsedMs(() => stream(node, STREAMED, records));
    results.record(STREAM, name, records / streamMs * 1000);
    await produceEach(node, STREAMED, requests);
    const warm = cpuSeconds(node.broker.pid);
    await produceEach(node, STREAMED, requests);
    results.record(PRODUCE, name, (cpuSeconds(node.broker.pid) - warm) / requests * 1e6);
  });
  return results;
};
