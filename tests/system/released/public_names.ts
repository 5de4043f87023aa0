/** Lists every name that a program or a script can depend on. */
import { COMMANDS } from "../../../cli/mod.ts";
import { lines, run } from "../../../cli/testing/run.ts";
import { assertEquals } from "../../../lib/testing/assert.ts";
import { until } from "../../../lib/testing/wait.ts";
import * as exported from "../../../mod.ts";
import { buildBatch } from "../../../protocol/records/builder.ts";
import { startNode } from "../../../server/start_node.ts";
import { DOCUMENTED_METRICS } from "../../../tools/docs/metrics_reference.ts";
import { TemporaryDirectory } from "../../support/temporary_directory.ts";
import { WireClient } from "../../support/wire_client.ts";
import { produceBatch } from "../../support/wire_records.ts";
import { type OpenApiDocument, routeNames } from "./route_names.ts";

const PROTO_DIRECTORY = new URL(
  "../../../services/console/grpc/proto/takhin/console/v1/",
  import.meta.url,
);

/** The commands whose `--json` output is listed. */
const JSON_COMMANDS = [
  "topic list",
  "topic describe orders",
  "consume orders",
  "group list",
  "group describe billing",
  "cluster status",
  "api-key list",
  "user list",
];

/** Runs a command that must succeed, and returns the lines of its output. */
async function takhin(command: string, ...args: string[]): Promise<string[]> {
  const { code, out, err } = await run(...command.split(" "), ...args);
  assertEquals(code, 0, `takhin ${command}: ${err}`);
  return lines(out);
}

function* commandNames(): Generator<string> {
  for (const { name, options } of COMMANDS) {
    yield `command ${name}`;
    yield `command ${name} --help`;
    for (const [option, { letter }] of Object.entries(options)) {
      yield `command ${name} --${option}`;
      if (letter !== undefined) yield `command ${name} -${letter}`;
    }
  }
}

function* grpcNames(): Generator<string> {
  for (const { name } of Deno.readDirSync(PROTO_DIRECTORY)) {
    const text = Deno.readTextFileSync(new URL(name, PROTO_DIRECTORY)).replaceAll(/\/\/.*/g, "");
    for (const [, method] of text.matchAll(/\brpc (\w+)/g)) yield `grpc rpc ${method}`;
    for (const [, type, body] of text.matchAll(/^(?:message|enum) (\w+) \{(.*?)^\}/gms)) {
      for (const [field] of body.matchAll(/\w+ = \d+/g)) yield `grpc ${type}.${field}`;
    }
  }
}

/** The path of every field in a JSON value. The items of an array share the array's path. */
function* fieldNames(prefix: string, value: unknown): Generator<string> {
  if (Array.isArray(value)) {
    for (const item of value) yield* fieldNames(prefix, item);
  } else if (typeof value === "object" && value !== null) {
    for (const [key, item] of Object.entries(value)) {
      yield `${prefix}.${key}`;
      yield* fieldNames(`${prefix}.${key}`, item);
    }
  }
}

/** Creates one of everything, because some fields and metrics appear only if they have a subject. */
async function populate(port: number, passwordFile: string): Promise<void> {
  const bootstrap = ["-b", `127.0.0.1:${port}`];
  await takhin("topic create orders", ...bootstrap);
  using client = await WireClient.connect(port);
  const bytes = new TextEncoder().encode("x");
  const batch = buildBatch([
    { timestamp: Date.now(), key: bytes, value: bytes, headers: [[bytes, bytes]] },
  ]);
  assertEquals((await produceBatch(client, "orders", batch)).errorCode, 0);
  await takhin("group reset-offsets billing --topic orders --to-earliest --execute", ...bootstrap);
  await takhin("api-key create ci --role view", ...bootstrap);
  await Deno.writeTextFile(passwordFile, "example-password\n");
  await takhin("user add app --password-file", passwordFile, ...bootstrap);
}

/** The names that only a running node shows: JSON fields, routes and metrics. */
async function* nodeNames(): AsyncGenerator<string> {
  await using directory = await TemporaryDirectory.create();
  await using node = await startNode({
    config: {
      "listeners": "PLAINTEXT://127.0.0.1:0",
      "log.dirs": directory.join("data"),
      "offsets.topic.num.partitions": "1",
      "takhin.log.scrub.interval.ms": "100",
      "takhin.http.address": "127.0.0.1:0",
      "takhin.registry.address": "",
      "takhin.proxy.address": "",
    },
  });
  await populate(node.listeners[0].port, directory.join("password"));
  for (const command of JSON_COMMANDS) {
    for (const line of await takhin(command, "--json", "-b", node.bootstrapServers)) {
      yield* fieldNames(`json ${command}: `, JSON.parse(line));
    }
  }
  const get = async (path: string) => {
    const response = await fetch(node.httpUrl + path);
    const text = await response.text();
    assertEquals(response.status, 200, `GET ${path}: ${text}`);
    return text;
  };
  yield* fieldNames("json /health: ", JSON.parse(await get("/health")));
  for (const [service, path] of [["console", "/api/v1"], ["proxy", "/proxy"]]) {
    yield* routeNames(service, JSON.parse(await get(`${path}/openapi.json`)) as OpenApiDocument);
  }
  // This metric appears only after the scrubber's first pass.
  const scrubMetric = "takhin_last_scrub_timestamp_seconds";
  await until(async () => (await get("/metrics")).includes(scrubMetric), scrubMetric);
  for (const [, name] of (await get("/metrics")).matchAll(/^# TYPE (\S+)/gm)) {
    yield `metric ${name}`;
  }
}

/** Returns the names in sorted order, each with its kind as a prefix, such as `metric kafka_brokers`. */
export async function listPublicNames(): Promise<string[]> {
  const configs = await takhin("config list --json");
  const names = new Set([
    ...Object.keys(exported).map((name) => `export ${name}`),
    ...commandNames(),
    ...configs.map((line) => `config ${JSON.parse(line).name}`),
    ...grpcNames(),
    // A node exports many metrics only while it has a mirror, connectors or tiered topics.
    ...DOCUMENTED_METRICS.map(({ name }) => `declared metric ${name}`),
    ...await Array.fromAsync(nodeNames()),
  ]);
  return [...names].sort();
}
