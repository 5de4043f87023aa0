/**
 * Every route of the console, the REST proxy, the schema registry and gRPC is either probed here for leaks of a
 * masked field, or listed in routes_without_records.txt.
 */
import { createClient, createConnectRouter } from "@connectrpc/connect";
import {
  createConnectTransport,
  createGrpcTransport,
  createGrpcWebTransport,
} from "@connectrpc/connect-node";
import { RecordService } from "../../../services/console/grpc/generated/takhin/console/v1/console_pb.ts";
import { ZERO_UUID } from "../../../protocol/codec/uuid.ts";
import { addServices } from "../../../services/console/grpc/services.ts";
import { openConsole } from "../../../services/console/http/app.ts";
import { OPERATIONS } from "../../../services/console/http/routes/mod.ts";
import { Scheduler } from "../../../lib/async/scheduler.ts";
import { patchMethod } from "../../../lib/testing/patches.ts";
import { assert, assertEquals, assertMatch } from "../../../lib/testing/assert.ts";
import { routePath } from "../../../services/http/router.ts";
import { RestProxy } from "../../../services/proxy/proxy.ts";
import { openRegistryApp } from "../../../services/registry/http/app.ts";
import { deadLetter } from "../../../broker/share/dead_letters/letters.ts";
import { startAtEarliest } from "../../support/share_groups.ts";
import { HttpNode, type Reply } from "./http_node.ts";
import { assertNoSecret, encode, hasSecret, SECRET } from "./secret.ts";
import { LoopDeadline } from "../../../lib/testing/wait.ts";

const TOPIC = "/api/v1/topics/orders";
const FORMATS = [undefined, "json", "text", "hex", "base64", "schema"] as const;

/** Returns everything that a caller can get out of the topic `orders` through one route. */
type Probe = (fixture: HttpNode) => Promise<string>;

async function each<T>(
  inputs: readonly T[],
  run: (input: T) => Promise<Reply | string>,
): Promise<string> {
  const texts: string[] = [];
  for (const input of inputs) {
    const reply = await run(input);
    texts.push(typeof reply === "string" ? reply : reply.text);
  }
  return texts.join("\n");
}

const query = (format?: string) => format === undefined ? "" : `keyAs=${format}&valueAs=${format}`;
const formatOptions = (format?: string) => ({ keyAs: format, valueAs: format });

/** Runs a search to its end, then probes it with the given request. */
const afterSearch = (method: string, ...suffixes: string[]): Probe => (fixture) =>
  each(FORMATS, async (format) => {
    const started = await fixture.call("POST", `${TOPIC}/searches`, formatOptions(format));
    const path = `/api/v1/searches/${JSON.parse(started.text).id}`;
    let last = started;
    const deadline = new LoopDeadline("the search to end");
    while (/^(?:waiting|running)$/.test(JSON.parse(last.text).state)) {
      deadline.check();
      last = await fixture.call("GET", path);
    }
    return started.text + last.text +
      await each(suffixes, (suffix) => fixture.call(method, path + suffix));
  });

function loggedAddresses({ node }: HttpNode, message: string): string[] {
  return node.logger.lines.filter((line) => line.message === message).map(({ fields }) =>
    String(fields.address)
  );
}

type RecordClient = ReturnType<typeof createClient<typeof RecordService>>;

/** Calls a method by gRPC, gRPC-web and Connect. */
const byRpc = (
  call: (
    client: RecordClient,
    options: { headers: HeadersInit; signal: AbortSignal },
    format?: string,
  ) => Promise<unknown>,
): Probe =>
(fixture) => {
  const http1 = { baseUrl: fixture.url, httpVersion: "1.1" } as const;
  const transports = [
    createGrpcTransport({ baseUrl: `http://${loggedAddresses(fixture, "listening for gRPC")[0]}` }),
    createGrpcWebTransport(http1),
    createConnectTransport(http1),
  ];
  return each(transports, (transport) =>
    each([undefined, "hex"], async (format) => {
      const abort = new AbortController();
      const options = { headers: { authorization: fixture.authorization }, signal: abort.signal };
      const response = await call(createClient(RecordService, transport), options, format);
      abort.abort();
      return JSON.stringify(response, (_, value) =>
        typeof value === "bigint" ? String(value) : value);
    }));
};

const PROBES: Readonly<Record<string, Probe>> = {
  "GET /api/v1/topics/:topic/records": (fixture) =>
    each(FORMATS, (format) => fixture.call("GET", `${TOPIC}/records?${query(format)}`)),
  "GET /api/v1/topics/:topic/records/:partition/:offset": (fixture) =>
    each(
      FORMATS,
      (format) =>
        each([0, 1, 2], (offset) =>
          fixture.call("GET", `${TOPIC}/records/0/${offset}?${query(format)}`)),
    ),
  "GET /api/v1/topics/:topic/records/:partition/:offset/:part": (fixture) =>
    each(
      ["key", "value", "key?decoded=true", "value?decoded=true"],
      (part) =>
        each([0, 1, 2], (offset) => fixture.call("GET", `${TOPIC}/records/0/${offset}/${part}`)),
    ),
  "POST /api/v1/topics/:topic/records": async (fixture) => {
    const source = { partition: 0, offset: "0" };
    const edits = [{}, { headers: [{ sourceIndex: 0, name: "renamed" }] }];
    return await each(
      ["?dryRun=true", ""],
      (query) =>
        each(
          edits,
          (edit) =>
            fixture.call("POST", `${TOPIC}/records${query}`, { records: [{ source, ...edit }] }),
        ),
    ) + (await fixture.call("GET", `${TOPIC}/records`)).text;
  },
  "GET /api/v1/groups/:group/queues/:topic/:state": async (fixture) => {
    await startAtEarliest(await fixture.node.connect(), "jobs");
    return (await fixture.call("GET", "/api/v1/groups/jobs/queues/orders/waiting")).text;
  },
  "POST /api/v1/topics/:topic/searches": afterSearch("GET"),
  "GET /api/v1/searches/:id": afterSearch("GET", ""),
  "DELETE /api/v1/searches/:id": afterSearch("DELETE", ""),
  "POST /api/v1/searches/:id/continue": afterSearch("POST", "/continue"),
  "GET /api/v1/searches/:id/export": afterSearch("GET", "/export", "/export?format=csv"),
  "POST /api/v1/topics/:topic/export": (fixture) =>
    each(
      FORMATS,
      (format) =>
        each(["jsonl", "csv"], (type) =>
          fixture.call("POST", `${TOPIC}/export?format=${type}`, formatOptions(format))),
    ),
  "POST /api/v1/topics/:topic/resend": async (fixture) =>
    await each(
      [{ to: "scratch" }, {}, { header: "pan" }],
      (body) => fixture.call("POST", `${TOPIC}/resend`, body),
    ) +
    (await fixture.call("GET", "/api/v1/topics/scratch/records")).text,
  "POST /api/v1/batch": async (fixture) => {
    const operations = [
      { method: "GET", path: "/topics/orders/records?valueAs=hex" },
      { method: "POST", path: "/topics/orders/export", body: {} },
      { method: "POST", path: "/topics/orders/resend", body: { to: "scratch" } },
      { method: "GET", path: "/topics/scratch/records" },
    ];
    return (await fixture.call("POST", "/api/v1/batch", { operations })).text;
  },
  "GET /api/v1/live": (fixture) =>
    each(
      FORMATS,
      (format) =>
        fixture.subscribe({
          subscribe: "records:orders",
          from: "oldest",
          ...formatOptions(format),
        }),
    ),
  "GET /proxy/consumers/:group/instances/:instance/records": async (fixture) => {
    const subscriptions = [{ topics: ["orders"] }, { topic_pattern: "ord.*" }, {
      partitions: [{ topic: "orders", partition: 0 }],
    }];
    const proxyUrl = loggedAddresses(fixture, "listening for HTTP").at(-1)!;
    const replies = [await fixture.consume(subscriptions[0], "binary", proxyUrl)];
    for (const subscription of subscriptions) replies.push(await fixture.consume(subscription));
    for (const format of ["json", "avro", "jsonschema", "protobuf"]) {
      replies.push(await fixture.consume(subscriptions[2], format));
    }
    for (const { status, text } of fixture.role === "admin" ? [] : replies) {
      assertEquals(status, 403, text);
      assertMatch(text, /takhin\.mask\.fields/);
    }
    return replies.map(({ text }) => text).join("\n");
  },
  "GET /proxy/share-consumers/:group/instances/:instance/records": async (fixture) => {
    const { status, text } = await fixture.receive("orders");
    assertEquals(status, fixture.role === "admin" ? 200 : 403, text);
    return text;
  },
  "RPC /takhin.console.v1.RecordService/ListRecords": byRpc((client, options, format) =>
    client.listRecords({ topic: "orders", ...formatOptions(format) }, options)
  ),
  "RPC /takhin.console.v1.RecordService/Search": byRpc((client, options, format) =>
    Array.fromAsync(client.search({ topic: "orders", ...formatOptions(format) }, options))
  ),
  "RPC /takhin.console.v1.RecordService/Tail": byRpc(async (client, options, format) => {
    const request = {
      topic: "orders",
      from: { case: "oldest", value: true },
      ...formatOptions(format),
    } as const;
    for await (const response of client.tail(request, options)) {
      if (response.items.length > 0) return response;
    }
  }),
};

const WITHOUT_RECORDS = Deno.readTextFileSync(
  new URL("routes_without_records.txt", import.meta.url),
)
  .split("\n").filter((line) => /^[A-Z]/.test(line)).flatMap((line) => {
    const [methods, path] = line.split(" ");
    return methods.split(",").map((method) => `${method} ${path}`);
  });

async function start(): Promise<HttpNode> {
  const fixture = await HttpNode.start({
    "takhin.mask.fields": "orders*:$.card.number,orders*:pan",
    "takhin.mask.exempt.role": "admin",
    // The records have old timestamps, and a slow machine reaches the first retention check.
    "log.retention.ms": "-1",
    "takhin.grpc.address": "127.0.0.1:0",
    "takhin.proxy.address": "127.0.0.1:0",
  });
  await fixture.createTopics("orders", "scratch");
  const json = encode(JSON.stringify({ id: 1, card: { number: SECRET } }));
  const headers = [
    [encode("pan"), encode(SECRET)],
    [encode("context"), json],
    [encode("__connect.errors.topic"), encode("scratch")],
    [encode("__connect.errors.exception.message"), encode(`Invalid card ${SECRET}`)],
  ] as const;
  await fixture.produce(
    "orders",
    { key: json, value: json, headers, timestamp: 1 },
    { value: json.subarray(0, -1), timestamp: 2 },
    { value: encode(`\x00${SECRET}`), timestamp: 3 },
  );
  return fixture;
}

Deno.test("masking: every route is classified, and routes without records do not leak", async () => {
  await using fixture = await start();
  const { serviceHost } = fixture.node.broker;
  const router = createConnectRouter();
  addServices(router, serviceHost, OPERATIONS);
  const proxy = new RestProxy(serviceHost);
  const routes = [
    // The console registers ALL only to reject other methods, and for Connect, whose routes follow below.
    ...openConsole(serviceHost).routes.filter(({ method, path }) =>
      method !== "ALL" ||
      !(path.startsWith("/:service") ||
        OPERATIONS.some((operation) =>
          `/api/v1${operation.path.replace(/\{(\w+)\}/g, ":$1")}` === path
        ))
    ).map(({ method, path }) => `${method} ${path}`),
    ...proxy.operations.map((each) => `${each.method.toUpperCase()} /proxy${routePath(each)}`),
    ...openRegistryApp(serviceHost).routes.map(({ method, path }) =>
      `${method} /registry${path.replace(/\{.*?\}/, "")}`
    ),
    ...router.handlers.map(({ requestPath }) => `RPC ${requestPath}`),
  ];
  await proxy.close();
  assertEquals(
    [...new Set(routes)].sort(),
    [...Object.keys(PROBES), ...WITHOUT_RECORDS].sort(),
    "Add a probe for a new route that touches records, or list it in routes_without_records.txt",
  );
  const params: Record<string, string> = {
    topic: "orders",
    cluster: serviceHost.clusterId,
    partition: "0",
    broker: String(serviceHost.nodeId),
    kind: "topic",
    name: "orders",
  };
  for (const route of WITHOUT_RECORDS) {
    const [method, pattern] = route.split(" ");
    const path = pattern.replace(/\/:(\w+)/g, (_, name) => `/${params[name] ?? "1"}`);
    const body = method === "GET" ? undefined : method === "RPC" ? { topic: "orders" } : {};
    assertNoSecret(
      (await fixture.call(method === "RPC" ? "POST" : method, path, body)).text,
      route,
    );
  }
});

Deno.test("masking: no route returns a masked value, except to an exempt role", async () => {
  await using fixture = await start();
  for (const [route, probe] of Object.entries(PROBES)) assertNoSecret(await probe(fixture), route);
  // This proves that each probe reaches the records.
  fixture.role = "admin";
  for (const [route, probe] of Object.entries(PROBES)) {
    assert(hasSecret(await probe(fixture)), route);
  }
});

Deno.test("masking: filters do not find records by a masked value", async () => {
  await using fixture = await start();
  const filters = [
    { text: SECRET },
    { text: SECRET.toUpperCase(), ignoreCase: true },
    { key: JSON.stringify({ id: 1, card: { number: SECRET } }) },
    { key: encode(JSON.stringify({ id: 1, card: { number: SECRET } })).toHex() },
    { fields: ['$.card.number contains "4111"'] },
    { fields: ['$.*.* > "4"'] },
    { headers: [{ name: "pan", value: SECRET }] },
    { headers: [{ name: "__connect.errors.exception.message", value: `Invalid card ${SECRET}` }] },
  ];
  for (const role of ["write", "admin"] as const) {
    fixture.role = role;
    for (const filter of filters) {
      const exported = await fixture.call("POST", `${TOPIC}/export`, filter);
      const resent = await fixture.call("POST", `${TOPIC}/resend?dryRun=true`, {
        to: "orders",
        filter,
      });
      const found = [exported.text !== "", JSON.parse(resent.text).topics.length > 0];
      assertEquals(
        found,
        [role === "admin", role === "admin"],
        `${role} ${JSON.stringify(filter)}`,
      );
    }
  }
});

Deno.test("masking: a dead letter keeps the masks of its origin, and can be replayed there", async () => {
  await using fixture = await start();
  await fixture.createTopics("dead", "orders-retry");
  const headers = [[encode("kafka_dlt-original-topic"), encode("orders-retry")]] as const;
  await fixture.produce("dead", { value: encode(`{"pan":"${SECRET}"}`), headers, timestamp: 1 });
  const dead = "/api/v1/topics/dead";
  assertMatch((await fixture.call("GET", `${dead}/records`)).text, /\*\*\*/);
  assertEquals((await fixture.call("POST", `${dead}/export`, { text: SECRET })).text, "");
  assertEquals((await fixture.consume({ topics: ["dead"] })).status, 403);
  const [received] = JSON.parse((await fixture.receive("dead")).text);
  assertEquals([received.value, received.error_code], [null, 40301]);
  const copied = JSON.parse((await fixture.call("POST", `${dead}/resend`, { to: "scratch" })).text);
  assertEquals([copied.topics, copied.refused], [[], 1]);
  assertEquals((await fixture.call("POST", `${TOPIC}/resend`, { to: "scratch" })).status, 403);
  const replayed = JSON.parse((await fixture.call("POST", `${dead}/resend`, {})).text);
  assertEquals(replayed.topics, [{ topic: "orders-retry", records: 1 }]);
  // Topics without masks stay readable through the proxy.
  await fixture.produce("scratch", { value: encode("100"), timestamp: 1 });
  assertEquals(
    JSON.parse((await fixture.consume({ topics: ["scratch"] }, "json")).text)[0].value,
    100,
  );
});

Deno.test("masking: the copy in a share group's dead letter keeps the masks of its source", async () => {
  await using fixture = await start();
  await fixture.createTopics("dlq.jobs");
  const origin = { groupId: "g", topic: "orders-retry", partition: 0, topicId: ZERO_UUID };
  const range = { firstOffset: 0, lastOffset: 0, deliveryCount: 1, cause: "rejected" } as const;
  const copy = { key: null, value: encode(`{"pan":"${SECRET}"}`), headers: [] };
  await fixture.produce("dlq.jobs", { ...deadLetter(origin, 0, range, copy), timestamp: 1 });
  assertMatch((await fixture.call("GET", "/api/v1/topics/dlq.jobs/records")).text, /\*\*\*/);
  assertEquals((await fixture.consume({ topics: ["dlq.jobs"] })).status, 403);
});

Deno.test("masking: a caller cannot rename a masked field by writing to _schemas", async () => {
  await using fixture = await start();
  const registered = await fixture.call("POST", "/registry/subjects/s/versions", {
    schema: '"string"',
  });
  assertEquals(registered.status, 200, registered.text);
  const records = [{ key: { data: "x" }, value: null }];
  const denied = await fixture.call("POST", "/api/v1/topics/_schemas/records", { records });
  assertEquals(denied.status, 403, denied.text);
  assertMatch(denied.text, /takhin\.mask\.fields/);
  fixture.role = "admin";
  assertEquals(
    (await fixture.call("POST", "/api/v1/topics/_schemas/records", { records })).status,
    201,
  );
});

Deno.test("masking: the rules cannot be changed at runtime", async () => {
  await using fixture = await start();
  fixture.role = "admin";
  const { clusterId, nodeId } = fixture.node.broker.serviceHost;
  const cluster = `/proxy/v3/clusters/${clusterId}`;
  for (const [name, value] of [["takhin.mask.fields", "x"], ["takhin.mask.exempt.role", "read"]]) {
    for (const scope of ["broker-configs", `brokers/${nodeId}/configs`]) {
      const { status, text } = await fixture.call("POST", `${cluster}/${scope}:alter`, {
        data: [{ name, value }],
      });
      assert(status >= 400 && text.includes(name), `${scope} ${name}: ${status} ${text}`);
    }
  }
});

Deno.test("masking: a page of large records yields to the event loop between records", async () => {
  await using fixture = await start();
  const RECORDS = 4;
  const value = encode(JSON.stringify(Array.from({ length: 50_000 }, (_, id) => ({ id }))));
  for (let i = 0; i < RECORDS; i++) await fixture.produce("orders", { value, timestamp: 9 });
  let yields = 0;
  const countYields = patchMethod(Scheduler, "yield", (rest) =>
    function () {
      yields++;
      return rest.call(this);
    });
  using patches = new DisposableStack();
  patches.defer(countYields());
  assertEquals((await fixture.call("GET", `${TOPIC}/records`)).status, 200);
  assert(yields >= RECORDS - 1, `${yields} yields`);
});
