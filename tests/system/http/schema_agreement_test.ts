/** One table gives the same verdicts, values and bytes in the registry, REST proxy, CLI, console, Connect and streams. */
import { z } from "zod";
import { lines, run } from "../../../cli/testing/run.ts";
import { schemaIdHeader } from "../../../client/schema_registry/wire_format.ts";
import { avroConverter } from "../../../connect/converters/avro/avro_converter.ts";
import { parseAvroSchema } from "../../../connect/converters/avro/avro_text.ts";
import { DataError } from "../../../connect/data/errors.ts";
import { Struct } from "../../../connect/data/value.ts";
import type { PluginContext } from "../../../connect/plugins/plugin.ts";
import {
  assertEquals,
  assertMatch,
  assertRejects,
  assertStringIncludes,
  assertThrows,
} from "../../../lib/testing/assert.ts";
import { waitFor, waitUntil } from "../../../lib/testing/wait.ts";
import { parseExactJson } from "../../../lib/text/exact_json.ts";
import { type Codec, schemaRegistry, topic, Topology } from "../../../sdk/streams/mod.ts";
import { ConnectNode, fileSink, waitForLines } from "../../support/connect/connect_node.ts";
import type { TestBroker } from "../../support/test_broker.ts";
import { addTopics, produceRecords } from "../../support/topics.ts";
import { CASES, type Sample, type SchemaCase } from "./schema_cases.ts";

const REJECTED = "rejected";
const HEADER_NAMES = ["__key_schema_id", "__value_schema_id"];
const PROXY_FORMATS = { AVRO: "avro", JSON: "jsonschema", PROTOBUF: "protobuf" };
const IMPORTED_ID_STEP = 1000;

type Case = SchemaCase & { readonly name: string; readonly node: TestBroker };

/** A record whose key and value are both `bytes`. It is corrupt if it has no sample. */
interface Row {
  readonly sample?: Sample;
  readonly location: "prefix" | "header" | "ID header";
  readonly bytes: Uint8Array;
  readonly headers: [Uint8Array, Uint8Array][];
}

const readable = ({ readable, json }: Sample) => readable ?? json;
const valueOf = ({ value, json }: Sample) => value ?? JSON.parse(json);
const expected = (rows: readonly Row[], form: (sample: Sample) => unknown) =>
  rows.map(({ sample }) => sample ? [form(sample), form(sample)] : [REJECTED, REJECTED]);
const registryUrl = ({ node }: Case) => `${node.broker.httpUrl}/registry`;
const producePath = ({ name }: Case) => `/proxy/v3/clusters/-/topics/${name}/records`;

async function call(
  { node }: Case,
  method: string,
  path: string,
  body?: unknown,
  type = "application/json",
) {
  const headers = { "content-type": type, accept: type };
  const response = await fetch(node.broker.httpUrl + path, {
    method,
    headers,
    body: JSON.stringify(body),
  });
  const text = await response.text();
  return { status: response.status, text, json: JSON.parse(text || "null") };
}

const cli = ({ node }: Case, ...args: string[]) => run(...args, "-b", `127.0.0.1:${node.port}`);

/** The path of a file with this content becomes the last argument. */
async function cliWithFile(each: Case, content: string, ...args: string[]) {
  const path = `${each.node.directory}.input`;
  await Deno.writeTextFile(path, content);
  return await cli(each, ...args, path).finally(() => Deno.remove(path));
}

function codecOf(each: Case, schema = each.codec ?? each.schema): Codec<unknown> {
  const registry = schemaRegistry({ url: registryUrl(each), subject: () => each.name });
  return each.type === "AVRO"
    ? registry.avro(schema, { longs: "bigint" })
    : registry.json(z.unknown(), { jsonSchema: schema });
}

const bindSink = async (each: Case) =>
  await codecOf(each, each.schema).bind!({ topic: each.name, part: "value", use: "sink" });

async function checkRejection(each: Case, error: string): Promise<void> {
  const { name, type, schema } = each;
  const proxy = await call(each, "POST", producePath(each), {
    value: { type: PROXY_FORMATS[type].toUpperCase(), schema, data: {} },
  });
  // Like Confluent's, the proxy does not always report the reason.
  assertMatch(proxy.text, /^{"error_code":4.*Invalid schema/);
  const replies = [
    await call(each, "POST", `/registry/subjects/${name}/versions`, { schemaType: type, schema }),
    await call(each, "POST", `/api/v1/subjects/${name}/check`, { type, schema }),
  ];
  for (const { text } of replies) assertStringIncludes(text, error);
  const { code, err } = await cliWithFile(
    each,
    schema,
    "schema",
    "register",
    "--type",
    type.toLowerCase(),
    name,
  );
  assertEquals([replies[0].status, code], [422, 1]);
  assertStringIncludes(err, error);
  if (type !== "PROTOBUF") await assertRejects(() => bindSink(each), Error, error);
  if (type === "AVRO" && !each.isImported) {
    assertThrows(() => parseAvroSchema(schema), DataError, error);
  }
}

async function register(each: Case): Promise<{ id: number; guid: string }> {
  const { name, type, schema, reference, isImported } = each;
  const path = `/registry/subjects/${name}/versions`;
  if (isImported) await call(each, "PUT", `/registry/mode/${name}`, { mode: "IMPORT" });
  const { status, text } = await call(each, "POST", path, {
    schemaType: type,
    schema,
    references: reference && [{ ...reference, version: 1 }],
    ...isImported && { id: IMPORTED_ID_STEP * Object.keys(CASES).indexOf(name), version: 1 },
  });
  assertEquals(status, 200, text);
  return (await call(each, "GET", `${path}/1`)).json;
}

function rowsOf({ type, samples = [], corrupt = [] }: Case, id: number, guid: string): Row[] {
  const indexes = type === "PROTOBUF" ? "00" : "";
  const prefix = id.toString(16).padStart(10, "0") + indexes;
  const header = `01${guid.replaceAll("-", "")}${indexes}`;
  const headersOf = (hex: string): Row["headers"] =>
    HEADER_NAMES.map((name) => [new TextEncoder().encode(name), Uint8Array.fromHex(hex)]);
  const rows = (hex: string, sample?: Sample): Row[] => [
    { sample, location: "prefix", bytes: Uint8Array.fromHex(prefix + hex), headers: [] },
    { sample, location: "header", bytes: Uint8Array.fromHex(hex), headers: headersOf(header) },
    { sample, location: "ID header", bytes: Uint8Array.fromHex(hex), headers: headersOf(prefix) },
  ];
  return [
    ...samples.flatMap((sample) => rows(sample.hex, sample)),
    ...corrupt.flatMap((hex) => rows(hex)),
  ];
}

/** Writes a row with the REST proxy, the console and the CLI, and returns it once for each. */
async function write(each: Case, id: number, row: Row): Promise<Row[]> {
  const { location } = row;
  const data = readable(row.sample!);
  const part = { schema_id: id, subject: each.name, data: parseExactJson(row.sample!.json) };
  const headers = location === "header" ? HEADER_NAMES.map((name) => ({ name })) : [];
  const proxy = await call(each, "POST", producePath(each), { key: part, value: part, headers });
  assertEquals(proxy.json.error_code, 200, proxy.text);
  const content = { encoding: "schema", data, schemaId: id, schemaIdIn: location };
  const { status, text } = await call(each, "POST", `/api/v1/topics/${each.name}/records`, {
    records: [{ key: content, value: content }],
  });
  assertEquals(status, 201, text);
  const options = ["--key-schema", each.name, "--schema", each.name, "--schema-id-in", location];
  const { code, err } = await cliWithFile(
    each,
    `${data}|${data}\n`,
    "produce",
    each.name,
    ...options,
    "-K",
    "|",
    "-f",
  );
  assertEquals(code, 0, err);
  return [row, row, row];
}

async function checkCliAndConsole(each: Case, rows: readonly Row[]): Promise<void> {
  const consume = async (...options: string[]) =>
    lines((await cli(each, "consume", each.name, ...options)).out);
  assertEquals(
    await consume("--format", "%k{hex}|%v{hex}\\n"),
    rows.map(({ bytes }) => `${bytes.toHex()}|${bytes.toHex()}`),
  );
  const printed = (await consume("--schema", "--json")).map((line) => {
    const record = parseExactJson(line) as Record<string, unknown>;
    return ["key", "value"].map((part) =>
      `${part}Schema` in record ? JSON.stringify(record[part]) : REJECTED
    );
  });
  assertEquals(printed, expected(rows, readable), "CLI");
  const { json } = await call(each, "GET", `/api/v1/topics/${each.name}/records?from=oldest`);
  const items: Record<string, { schema: unknown; data: string }>[] = json.items;
  const shown = items.map(({ key, value }) =>
    [key, value].map(({ schema, data }) => schema ? data : REJECTED)
  );
  assertEquals(shown, expected(rows, readable), "console");
}

/** Reads the last record of the topic, because one corrupt record fails an entire poll. */
async function checkProxy(each: Case, { sample }: Row, offset: number): Promise<void> {
  const format = PROXY_FORMATS[each.type];
  const group = `/proxy/consumers/${each.name}`;
  const send = (method: string, path: string, body?: object) =>
    call(each, method, group + path, body, "application/vnd.kafka.v2+json");
  const partition = { topic: each.name, partition: 0 };
  await send("POST", "", {
    name: "c",
    format,
    "auto.commit.enable": "false",
    "fetch.min.bytes": 1,
    "consumer.request.timeout.ms": 100,
  });
  await send("POST", "/instances/c/assignments", { partitions: [partition] });
  await send("POST", "/instances/c/positions", { offsets: [{ ...partition, offset }] });
  const text = await waitFor(async () => {
    const { text } = await call(
      each,
      "GET",
      `${group}/instances/c/records`,
      undefined,
      `application/vnd.kafka.${format}.v2+json`,
    );
    return text === "[]" ? null : text;
  }, "the proxy to return a record");
  await send("DELETE", "/instances/c");
  assertStringIncludes(
    text,
    sample ? `"key":${sample.json},"value":${sample.json},` : "cannot be decoded",
  );
}

function plain(value: unknown): unknown {
  if (value instanceof Map) return Object.fromEntries(value);
  if (!(value instanceof Struct)) return value;
  return Object.fromEntries(value.schema.fields.map(({ name }) => [name, plain(value.get(name))]));
}

async function checkConnect(each: Case, id: number, rows: readonly Row[]): Promise<void> {
  const config = {
    "schema.registry.url": registryUrl(each),
    "auto.register.schemas": "false",
    "use.schema.id": String(id),
    // Like Confluent's converter, it ignores trailing bytes by default.
    "avro.fail.on.trailing.data": "true",
  };
  for (const part of ["key", "value"] as const) {
    const converter = avroConverter.create(config, part, {} as PluginContext);
    for (const { sample, location, bytes, headers } of rows) {
      const decode = async () =>
        await converter.decode(each.name, bytes, schemaIdHeader(headers, part === "key"));
      if (sample === undefined) {
        await assertRejects(decode, DataError, "invalid Avro data");
        continue;
      }
      const { schema, value } = await decode();
      assertEquals(plain(value), sample.connect ?? valueOf(sample), "Connect");
      if (location !== "prefix" || each.isImported) continue;
      assertEquals(await converter.encode(each.name, schema, value), bytes);
    }
  }
}

async function checkStreamsWriter(each: Case, rows: readonly Row[]): Promise<void> {
  const { encode } = await bindSink(each);
  for (const { sample, location, bytes } of rows) {
    if (sample && location === "prefix") {
      assertEquals(encode(valueOf(sample)).toHex(), bytes.toHex());
    }
  }
}

async function checkStreamsReader(
  node: TestBroker,
  topics: ReadonlyMap<Case, Row[]>,
): Promise<void> {
  const topology = new Topology("agreement");
  const results: Record<string, unknown[]> = {};
  for (const each of topics.keys()) {
    results[each.name] = [];
    topology.stream(topic(each.name, codecOf(each), codecOf(each))).peek((value, key) =>
      void results[each.name].push([key, value])
    );
  }
  await using _app = await topology.start({
    bootstrapServers: `127.0.0.1:${node.port}`,
    deadLetters: "dead",
    onDropped: ({ source }) => void results[source!.topic].push([REJECTED, REJECTED]),
    logger: { info() {}, warn() {} },
  });
  for (const [{ name }, rows] of topics) {
    await waitUntil(() => results[name].length >= rows.length);
    assertEquals(results[name], expected(rows, valueOf), name);
  }
}

/** Runs a connector on the built-in registry. It must print the same line for every row of a sample. */
async function checkSink(connect: ConnectNode, topics: ReadonlyMap<Case, Row[]>): Promise<void> {
  const cases = [...topics.keys()].filter(({ type }) => type === "AVRO");
  const file = connect.files.join("out");
  await connect.api.put("sink", {
    ...fileSink(file, cases.map(({ name }) => name).join()),
    "key.converter": "AvroConverter",
    "value.converter": "AvroConverter",
    "value.converter.avro.fail.on.trailing.data": "true",
    "errors.tolerance": "all",
    "errors.deadletterqueue.topic.name": "rejected",
    "errors.deadletterqueue.topic.replication.factor": "1",
  });
  const rows = cases.flatMap((each) => topics.get(each)!);
  const samples = rows.flatMap(({ sample }) => sample ?? []);
  const printed = await waitForLines(file, ({ length }) => length >= samples.length);
  const rejected = await connect.waitForValues("rejected", rows.length - samples.length);
  const counts = (items: unknown[]) =>
    [...Map.groupBy(items, (item) => item).values()].map(({ length }) => length).sort();
  assertEquals(counts(printed), counts(samples));
  assertEquals(rejected.length, rows.length - samples.length);
}

/** Returns the records that the case's topic has afterward. */
async function checkRecords(each: Case): Promise<Row[]> {
  using client = each.node.broker.serviceHost.internalClient("test");
  const { id, guid } = await register(each);
  const rows = rowsOf(each, id, guid);
  const written: Row[] = [];
  for (const row of rows) {
    const { sample, bytes, headers } = row;
    // Takhin writes only GUIDs to headers.
    if (sample && row.location !== "ID header") written.push(...await write(each, id, row));
    await produceRecords(client, each.name, [{
      key: bytes,
      value: bytes,
      headers,
      timestamp: Date.now(),
    }]);
    await checkProxy(each, row, written.push(row) - 1);
  }
  await checkCliAndConsole(each, written);
  if (each.type === "AVRO") await checkConnect(each, id, rows);
  // A streams codec has no references, and cannot register an invalid schema.
  if (each.type !== "PROTOBUF" && !each.reference && !each.error) {
    await checkStreamsWriter(each, rows);
  }
  return written;
}

Deno.test("schemas: all components agree on keys and values, with IDs in the payload and in headers", async (t) => {
  await using connect = await ConnectNode.start();
  const { node } = connect;
  using client = node.broker.serviceHost.internalClient("test");
  await addTopics(client, Object.keys(CASES).map((name) => ({ name })));
  const topics = new Map<Case, Row[]>();
  for (const [name, given] of Object.entries(CASES)) {
    const each = { ...given, name, node };
    await t.step(name, async () => {
      if (each.error !== undefined) await checkRejection(each, each.error);
      if (each.samples === undefined) return;
      const rows = await checkRecords(each);
      if (each.type !== "PROTOBUF") topics.set(each, rows);
    });
  }
  await t.step("a sink connector reads all Avro topics", () => checkSink(connect, topics));
  await t.step("a streams application reads all topics", () => checkStreamsReader(node, topics));
});
