import { assert, assertEquals, assertRejects } from "../../lib/testing/assert.ts";
import { systemClock } from "../../lib/async/clock.ts";
import { Scheduler } from "../../lib/async/scheduler.ts";
import { decode, decodeBytes, encodeBytes } from "../../protocol/codec/codec.ts";
import { Reader } from "../../protocol/codec/reader.ts";
import { ZERO_UUID } from "../../protocol/codec/uuid.ts";
import { ErrorCode } from "../../protocol/errors.ts";
import { ApiVersions, ApiVersionsResponse } from "../../protocol/messages/18_api_versions.ts";
import { Fetch } from "../../protocol/messages/01_fetch.ts";
import { ListOffsets } from "../../protocol/messages/02_list_offsets.ts";
import { Metadata } from "../../protocol/messages/03_metadata.ts";
import { Produce } from "../../protocol/messages/00_produce.ts";
import { InitProducerId } from "../../protocol/messages/22_init_producer_id.ts";
import { DescribeLogDirs } from "../../protocol/messages/35_describe_log_dirs.ts";
import { DescribeCluster } from "../../protocol/messages/60_describe_cluster.ts";
import type {
  Api,
  Decoded,
  Draft,
  Field,
  Fields,
  Message,
  Struct,
} from "../../protocol/schema/schema.ts";
import { hasVersion, parseVersions } from "../../protocol/schema/versions.ts";
import type { ApiEntry } from "./api_handler.ts";
import { API_TABLE } from "./preload_handlers.ts";
import { createProcessor } from "./dispatcher.ts";
import { NodeCounters } from "../metrics/node_counters.ts";
import { Client } from "../network/client.ts";
import { CloseConnectionError, type Outcome } from "../network/connection.ts";
import type { Services } from "./services.ts";
import { LogRecorder } from "../../lib/testing/log_recorder.ts";
import { TestBroker } from "../../tests/support/test_broker.ts";
import { WireClient } from "../../tests/support/wire_client.ts";

/**
 * Builds a version 0 request header (key, version, correlation ID), followed by `rest` zero bytes.
 */
function rawRequest(key: number, version: number, correlationId: number, rest = 0): Uint8Array {
  const bytes = new Uint8Array(8 + rest);
  const view = new DataView(bytes.buffer);
  view.setInt16(0, key);
  view.setInt16(2, version);
  view.setInt32(4, correlationId);
  return bytes;
}

function ranges({ apiKeys }: Decoded<typeof ApiVersionsResponse>): number[][] {
  return apiKeys.map(({ apiKey, minVersion, maxVersion }) => [apiKey, minVersion, maxVersion]);
}

/** Returns a client on a listener that serves the API. */
function clientOf({ listeners }: Api): Client {
  const [role] = listeners;
  return new Client("127.0.0.1", 1, role === "broker" ? "PLAINTEXT" : "CONTROLLER", role);
}

/** Returns services that throw on any access by a handler. */
function brokenServices(logger: LogRecorder, error: unknown): Services {
  const available: Record<string, unknown> = {
    logger,
    clock: systemClock,
    quotas: { areEnabled: false },
    authorizer: null,
    counts: new NodeCounters(),
    scheduler: new Scheduler(systemClock, (run) => void setTimeout(run)),
  };
  return new Proxy({} as Services, {
    get(_target, name) {
      if (String(name) in available) return available[String(name)];
      throw error;
    },
  });
}

/** Handles a request without a network. */
async function handle<Q extends Fields, S extends Fields>(
  services: Services,
  api: Api<Q, S>,
  version: number,
  body: Draft<Message<Q>>,
): Promise<{ outcome: Outcome; response: Decoded<Message<S>> }> {
  const encoder = WireClient.prototype.encode.bind({ correlationId: 0, clientId: "c" });
  const frame = (encoder as WireClient["encode"])(api, version, body);
  const outcome = await createProcessor(services)(frame, 0, frame.length, clientOf(api));
  return { outcome, response: outcome?.body as unknown as Decoded<Message<S>> };
}

/**
 * Builds a request with `elements` entries in every array. Small integers are 1, because 0 is not a
 * valid resource type or pattern type. Other scalars have their defaults.
 */
function sample({ fields }: Struct, version: number, elements: number): Record<string, unknown> {
  const values: Record<string, unknown> = {};
  for (const [name, { kind, versions, element, struct }] of Object.entries(fields)) {
    if (!hasVersion(parseVersions(versions), version)) continue;
    if (kind === "int8") values[name] = 1;
    if (kind === "array") values[name] = Array(elements).fill(sampleElement(element!, version));
    if (kind === "struct") values[name] = sample(struct!, version, elements);
    if (kind === "records") values[name] = new Uint8Array(0);
  }
  return values;
}

function sampleElement({ kind, struct }: Field, version: number): unknown {
  if (kind === "struct") return sample(struct!, version, 1);
  if (kind === "uuid") return ZERO_UUID;
  return kind === "string" ? "name" : 1;
}

/** Collects all `errorCode` values, at any depth. */
function errorCodesIn(value: unknown): number[] {
  if (Array.isArray(value)) return value.flatMap(errorCodesIn);
  if (typeof value !== "object" || value === null) return [];
  return Object.entries(value).flatMap(([name, field]) =>
    /errorCode$/i.test(name) ? [field as number] : errorCodesIn(field)
  );
}

Deno.test("dispatcher: an unknown ApiVersions version gets a version 0 response with UNSUPPORTED_VERSION", async () => {
  await using broker = await TestBroker.start();
  for (const version of [6, 99, 32767, -1]) {
    const wire = await broker.connect();
    // The bytes after the header are never parsed.
    await wire.sendFrame(rawRequest(18, version, 4711, 20));
    const reader = new Reader((await wire.receiveFrame())!);
    assertEquals(reader.int32(), 4711);
    const response = decode(ApiVersionsResponse, 0, reader);
    assertEquals(reader.remaining, 0);
    assertEquals(response.errorCode, ErrorCode.UNSUPPORTED_VERSION);
    assertEquals(ranges(response), [[18, 0, 5]]);
    // The client retries with a supported version on the same connection.
    const retried = await wire.request(ApiVersions, 4, {
      clientSoftwareName: "test",
      clientSoftwareVersion: "1",
    });
    assertEquals(retried.errorCode, ErrorCode.NONE);
  }
});

Deno.test("dispatcher: ApiVersions lists exactly the supported APIs, with Produce from version 0 for old clients", async () => {
  await using broker = await TestBroker.start();
  const wire = await broker.connect();
  const advertised = ranges(await wire.request(ApiVersions, 0, {}));
  const lowest = ({ api, min }: ApiEntry) => api.key === Produce.key ? 0 : min;
  // The telemetry APIs are advertised only while there is a metrics subscription.
  const served = API_TABLE.filter(({ api }) =>
    api.listeners.includes("broker") && !/Telemetry/.test(api.name)
  );
  assertEquals(advertised, served.map((entry) => [entry.api.key, lowest(entry), entry.max]));
  assertEquals(advertised, advertised.toSorted(([a], [b]) => a - b));
});

Deno.test("dispatcher: an unknown API or version closes only that connection", async () => {
  await using broker = await TestBroker.start();
  const bystander = await broker.connect();
  const cases: [name: string, frame: Uint8Array][] = [
    ["an unknown API", rawRequest(9999, 0, 1)],
    ["a negative API key", rawRequest(-1, 0, 1)],
    ["a controller-only API", rawRequest(62, 0, 1)],
    ["a version that is too high", rawRequest(Metadata.key, 14, 1)],
    ["a version that is too low", rawRequest(Produce.key, 2, 1)],
    ["no header", new Uint8Array(7)],
    ["nothing", new Uint8Array(0)],
    ["a truncated header", rawRequest(Metadata.key, 9, 1)],
    ["a truncated body", rawRequest(Metadata.key, 9, 1, 3)],
  ];
  for (const [name, frame] of cases) {
    const wire = await broker.connect();
    await wire.sendFrame(frame);
    assert(await wire.isClosed(), name);
  }
  assertEquals(broker.logger.closeReasons.length, cases.length);
  for (const { fields } of broker.logger.of("connection closed")) {
    assert(String(fields.reason).length > 0);
    assertEquals(fields.listener, "PLAINTEXT");
  }
  const { brokers } = await bystander.request(Metadata, 12, { topics: [] });
  assertEquals(brokers.length, 1);
});

Deno.test("dispatcher: an unexpected error becomes the API's UNKNOWN_SERVER_ERROR response", async () => {
  const logger = new LogRecorder();
  const services = brokenServices(logger, new TypeError("boom"));
  const unknown = ErrorCode.UNKNOWN_SERVER_ERROR;

  const metadata = await handle(services, Metadata, 9, { topics: [{ name: "a" }, { name: "b" }] });
  assertEquals(metadata.response.topics.map(({ name, errorCode }) => [name, errorCode]), [
    ["a", unknown],
    ["b", unknown],
  ]);
  const cluster = await handle(services, DescribeCluster, 1, {});
  assertEquals(cluster.response.errorCode, unknown);
  const producer = await handle(services, InitProducerId, 4, { transactionalId: null });
  assertEquals(producer.response.errorCode, unknown);
  const topics = [{ topic: "t", partitions: [{ partition: 3 }] }];
  const fetched = await handle(services, Fetch, 12, { topics });
  assertEquals(fetched.response.responses[0].partitions[0].errorCode, unknown);

  const lines = logger.of("request failed unexpectedly");
  assertEquals(lines.map(({ level, fields }) => [level, fields.api, fields.version]), [
    ["error", "Metadata", 9],
    ["error", "DescribeCluster", 1],
    ["error", "InitProducerId", 4],
    ["error", "Fetch", 12],
  ]);
  assert(lines.every(({ fields }) => String(fields.error).includes("boom")));
});

Deno.test("dispatcher: every API returns an error response in every supported version", async () => {
  const logger = new LogRecorder();
  const services = brokenServices(logger, new Error("boom"));
  for (const { api, min, max } of API_TABLE) {
    for (let version = min; version <= max; version++) {
      const { outcome } = await handle(services, api, version, {
        ...sample(api.request, version, 1),
        ...(api.key === Produce.key ? { acks: 1 } : {}),
      });
      const { message, body } = outcome!;
      const response = decodeBytes(message, version, encodeBytes(message, version, body));
      const codes = errorCodesIn(response);
      const label = `${api.name} version ${version}: ${JSON.stringify(response)}`;
      const hasError = codes.some((code) => code !== ErrorCode.NONE);
      const hasNoField = api.key === DescribeLogDirs.key && version < 3;
      assertEquals(hasError, !hasNoField, label);
    }
  }
});

Deno.test("dispatcher: every API responds in every supported version", async () => {
  await using broker = await TestBroker.start({
    "listeners": "PLAINTEXT://127.0.0.1:0,CONTROLLER://127.0.0.1:0",
    "controller.listener.names": "CONTROLLER",
  });
  const forClients = await broker.connect();
  const controllerPort = broker.broker.boundAddresses[1].split(":").at(-1);
  using forControllers = await WireClient.connect(Number(controllerPort));
  for (const { api, min, max } of API_TABLE) {
    const wire = api.listeners.includes("broker") ? forClients : forControllers;
    for (let version = min; version <= max; version++) {
      for (const elements of [0, 1, 2]) {
        const request = sample(api.request, version, elements);
        const body = api.key === Produce.key ? { ...request, acks: 1 } : request;
        await wire.request(api, version, body);
      }
    }
  }
  assertEquals(broker.logger.lines.filter(({ level }) => level === "error"), []);
});

Deno.test("dispatcher: an expected KafkaError is not logged", async () => {
  const logger = new LogRecorder();
  const services = brokenServices(logger, new Error("boom"));
  const { response } = await handle(services, InitProducerId, 4, { transactionalId: "" });
  assertEquals(response.errorCode, ErrorCode.INVALID_REQUEST);
  assertEquals(logger.lines, []);
});

Deno.test("dispatcher: a failed Produce with acks=0 closes the connection", async () => {
  const services = brokenServices(new LogRecorder(), new Error("boom"));
  const topicData = [{ name: "t", partitionData: [{ index: 0, records: new Uint8Array(0) }] }];
  const outcome = await handle(services, Produce, 9, { acks: 0, topicData })
    .then(() => null, (error) => error);
  assert(outcome instanceof CloseConnectionError);
});

Deno.test("dispatcher: pipelined requests get their responses in order", async () => {
  await using broker = await TestBroker.start();
  const wire = await broker.connect();
  const first = await wire.send(ApiVersions, 0, {});
  const second = await wire.send(ListOffsets, 7, { replicaId: -1, topics: [] });
  const third = await wire.send(Metadata, 12, { topics: [] });
  assertEquals((await wire.receive(ApiVersions, 0)).correlationId, first);
  assertEquals((await wire.receive(ListOffsets, 7)).correlationId, second);
  assertEquals((await wire.receive(Metadata, 12)).correlationId, third);
});

Deno.test("dispatcher: a request with too many elements is rejected with a reason", async () => {
  const sendTopics = (count: number) =>
    handle(brokenServices(new LogRecorder(), new Error("reached")), Metadata, 9, {
      topics: Array.from({ length: count }, () => ({ name: "" })),
    });
  await assertRejects(() => sendTopics(200_001), CloseConnectionError, "more than 200000 elements");
  const { response } = await sendTopics(200_000);
  assertEquals(response.topics.length, 200_000, "the handler was reached, and failed");
});
