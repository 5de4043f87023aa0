/** The schema registry with many versions, and records that come through the REST proxy. */
import { Producer } from "../../client/producer/producer.ts";
import { encodeChange } from "../../services/registry/core/records.ts";
import { SCHEMAS_TOPIC } from "../../services/registry/store/schemas_topic.ts";
import { cpuSeconds } from "../brokers/process_use.ts";
import { type Part, scaled } from "../parts/part.ts";
import { below, Results } from "../results.ts";
import { BESIDE_NOTE, type HttpNode, msOf, withHttpNodes } from "./http_node.ts";

const VERSIONS = 20_000;
const VERSIONS_PER_SUBJECT = 10;
const LOOK_UPS = 10_000;

const STREAMED = "streamed";
const RECORDS = 200_000;
const RECORDS_PER_PIECE = 100;
const RECORDS_PER_SECOND = 20_000;

const encoder = new TextEncoder();

/** Each in a batch of its own, as registries write them. */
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
        ...{ kind: "SCHEMA", subject, version },
        value: {
          ...{ subject, version, id: i + 1, type: "AVRO", text, references: [] },
          ...{ metadata: null, ruleSet: null, isDeleted: false },
        },
      });
      const timestamp = Date.now();
      await producer.send({ key: encoder.encode(key), value: encoder.encode(value!), timestamp });
      await producer.flush();
    }
  });
}

const PIECE = encoder.encode(
  `${JSON.stringify({ value: { type: "JSON", data: { id: 7, text: "x".repeat(80) } } })}\n`
    .repeat(RECORDS_PER_PIECE),
);

/** Sends records in one request, as fast as they are taken, and reads all answers. */
async function stream({ url }: HttpNode, count: number): Promise<void> {
  const pieces = Array.from({ length: Math.ceil(count / RECORDS_PER_PIECE) }, () => PIECE);
  const response = await fetch(`${url}/proxy/v3/clusters/-/topics/${STREAMED}/records`, {
    method: "POST",
    headers: { "content-type": "application/json" },
    body: ReadableStream.from(pieces),
  });
  const written = (await response.text()).split('"error_code":200').length - 1;
  if (written < count) throw new Error(`${written} of ${count} records were written`);
}

export const schemas: Part = async (context) => {
  const [versions, lookUps, records] = [VERSIONS, LOOK_UPS, RECORDS].map((n) => scaled(context, n));
  const results = new Results(
    "Schema registry and REST proxy",
    `${versions} versions of Avro schemas are read after a start, and ${lookUps} looked up by their ids. Then ` +
      `${records} JSON records of 100 B go through one request of version 3, as fast as they are taken. ${BESIDE_NOTE}`,
  );
  await withHttpNodes(context, async (node, name) => {
    await writeVersions(node, versions);
    await node.restart();
    const lookUp = async (id: number) => (await node.fetch(`/registry/schemas/ids/${id}`)).bytes();
    const read = { name: "the first answer, with all versions read", unit: "ms", digits: 0 };
    const readMs = await msOf(() => lookUp(versions));
    results.record({ ...read, target: below(2000, "under 2 s") }, name, readMs);
    const before = cpuSeconds(node.broker.pid);
    for (let i = 0; i < lookUps; i++) await lookUp(i % versions + 1);
    const cost = { name: "a look-up by id: CPU", unit: "us", digits: 0 };
    const costUs = (cpuSeconds(node.broker.pid) - before) / lookUps * 1e6;
    results.record({ ...cost, target: below(200, "under 0.2 ms") }, name, costUs);
    await node.broker.createTopic(STREAMED, 3);
    const alone = await node.recordAlone(results);
    const target = {
      text: `at least ${RECORDS_PER_SECOND} a second`,
      holds: (rate: number) => rate >= RECORDS_PER_SECOND,
    };
    const rate = records / await msOf(() => stream(node, records)) * 1000;
    results.record({ name: "records of a stream", unit: "1/s", digits: 0, target }, name, rate);
    await node.recordBeside(results, "a stream", alone, () => stream(node, records / 4));
  });
  return results;
};
