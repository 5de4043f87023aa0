/**
 * Benchmarks the schema registry with many schema versions, and producing through the REST proxy.
 */
import { Producer } from "../../client/producer/producer.ts";
import { encodeChange } from "../../services/registry/core/records.ts";
import { SCHEMAS_TOPIC } from "../../services/registry/store/schemas_topic.ts";
import { cpuSeconds } from "../brokers/process_usage.ts";
import { type Part, scaled } from "../parts/part.ts";
import { below, Results } from "../results.ts";
import { BACKGROUND_NOTE, elapsedMs, type HttpNode, withHttpNodes } from "./http_node.ts";

const VERSIONS = 20_000;
const VERSIONS_PER_SUBJECT = 10;
const LOOKUPS = 10_000;

const STREAMED = "streamed";
const RECORDS = 200_000;
const RECORDS_PER_CHUNK = 100;
const RECORDS_PER_SECOND = 20_000;

const encoder = new TextEncoder();

/** Writes each version in a separate batch, as a registry does. */
async function writeVersions({ broker }: HttpNode, count: number): Promise<void> {
  await broker.createTopic(SCHEMAS_TOPIC, 1, { "cleanup.policy": "compact" });
  await broker.withClient(async (client) => {
    const producer = new Producer(client, { topic: SCHEMAS_TOPIC });
    await producer.start();
    for (let i = 0; i < count; i++) {
      const subject = `topic-${Math.floor(i / VERSIONS_PER_SUBJECT)}-value`;
      const version = i % VERSIONS_PER_SUBJECT + 1;
      const fields = Array.from({ length: 5 + version }, (_, n) => {
        return { name: `field${n}`, type: "string", default: "" };
      });
      const text = JSON.stringify({ type: "record", name: `Record${i}`, fields });
      const { key, value } = encodeChange({
        kind: "SCHEMA",
        subject,
        version,
        value: {
          subject,
          version,
          id: i + 1,
          type: "AVRO",
          text,
          references: [],
          metadata: null,
          ruleSet: null,
          isDeleted: false,
        },
      });
      const timestamp = Date.now();
      await producer.send({ key: encoder.encode(key), value: encoder.encode(value!), timestamp });
      await producer.flush();
    }
  });
}

const CHUNK = encoder.encode(
  `${JSON.stringify({ value: { type: "JSON", data: { id: 7, text: "x".repeat(80) } } })}\n`
    .repeat(RECORDS_PER_CHUNK),
);

/** Streams records in one request as fast as the proxy accepts them, and reads all responses. */
async function stream({ url }: HttpNode, count: number): Promise<void> {
  const chunks = Array.from({ length: Math.ceil(count / RECORDS_PER_CHUNK) }, () => CHUNK);
  const response = await fetch(`${url}/proxy/v3/clusters/-/topics/${STREAMED}/records`, {
    method: "POST",
    headers: { "content-type": "application/json" },
    body: ReadableStream.from(chunks),
  });
  const written = (await response.text()).split('"error_code":200').length - 1;
  if (written < count) throw new Error(`only ${written} of ${count} records were written`);
}

export const schemas: Part = async (context) => {
  const [versions, lookups, records] = [VERSIONS, LOOKUPS, RECORDS].map((n) => scaled(context, n));
  const results = new Results(
    "Schema registry and REST proxy",
    `The registry loads ${versions} Avro schema versions after a restart and serves ` +
      `${lookups} lookups by ID. Then one streaming v3 produce request sends ${records} JSON ` +
      `records of 100 B as fast as the proxy accepts them. ${BACKGROUND_NOTE}`,
  );
  await withHttpNodes(context, async (node, name) => {
    await writeVersions(node, versions);
    await node.restart();
    const lookUp = async (id: number) => (await node.fetch(`/registry/schemas/ids/${id}`)).bytes();
    const read = { name: "first response, including loading all versions", unit: "ms", digits: 0 };
    const readMs = await elapsedMs(() => lookUp(versions));
    results.record({ ...read, target: below(2000, "under 2 s") }, name, readMs);
    const before = cpuSeconds(node.broker.pid);
    for (let i = 0; i < lookups; i++) await lookUp(i % versions + 1);
    const cost = { name: "lookup by ID: CPU", unit: "us", digits: 0 };
    const costUs = (cpuSeconds(node.broker.pid) - before) / lookups * 1e6;
    results.record({ ...cost, target: below(200, "under 0.2 ms") }, name, costUs);
    await node.broker.createTopic(STREAMED, 3);
    const baselineP99 = await node.recordBaselineP99(results);
    const target = {
      text: `at least ${RECORDS_PER_SECOND} per second`,
      holds: (rate: number) => rate >= RECORDS_PER_SECOND,
    };
    const rate = records / await elapsedMs(() => stream(node, records)) * 1000;
    results.record(
      { name: "streaming produce, records", unit: "1/s", digits: 0, target },
      name,
      rate,
    );
    await node.recordP99During(
      results,
      "streaming produce",
      baselineP99,
      () => stream(node, records / 4),
    );
  });
  return results;
};
