import { assert, assertEquals, assertMatch } from "../../../lib/testing/assert.ts";
import { ProxyNode, type RequestOptions } from "../testing/proxy_node.ts";

const V2 = "application/vnd.kafka.v2+json";
const JSON_V2 = "application/vnd.kafka.json.v2+json";

/** Makes a poll wait for the first records, however long they take, and then return immediately. */
const WAIT_FOR_RECORDS = { "fetch.min.bytes": 0, "consumer.request.timeout.ms": 60_000 };

/** Creates a consumer instance in group `g`, and returns a client for its `base_uri`. */
async function createInstance(proxy: ProxyNode, settings?: object) {
  const { status, body } = await proxy.request("POST", "/consumers/g", {
    type: V2,
    body: settings,
  });
  assertEquals(status, 200);
  const { base_uri: uri, instance_id: id } = body;
  return {
    uri,
    id,
    send: (method: string, path: string, options: RequestOptions = {}) =>
      proxy.request(method, uri + path, { type: V2, ...options }),
  };
}

async function produce(proxy: ProxyNode, topic: string, values: unknown[], partition = 0) {
  const records = values.map((value) => ({ value, partition }));
  const { body } = await proxy.request("POST", `/topics/${topic}`, {
    type: JSON_V2,
    body: { records },
  });
  assertEquals(body.offsets.map((each: { error: unknown }) => each.error), values.map(() => null));
}

Deno.test("proxy v2: a consumer instance subscribes, consumes and commits", async () => {
  await using proxy = await ProxyNode.start();
  await proxy.createTopic("t");
  await produce(proxy, "t", [{ id: 12345678901234567890n.toString() }, 1.5]);
  const { uri, id, send } = await createInstance(proxy, {
    name: "i",
    format: "json",
    "auto.offset.reset": "earliest",
    "auto.commit.enable": false,
    "fetch.min.bytes": 1,
    "consumer.request.timeout.ms": 20_000,
  });
  assertEquals([id, uri], ["i", `${proxy.url}/consumers/g/instances/i`]);
  assertEquals((await send("POST", "/subscription", { body: { topics: ["t"] } })).status, 204);
  assertEquals((await send("GET", "/subscription")).body, { topics: ["t"] });
  assertEquals((await send("GET", "/assignments")).body, { partitions: [] });
  const read = await send("GET", "/records", { accept: JSON_V2 });
  assertEquals([read.status, read.headers.get("content-type")], [200, JSON_V2]);
  assertEquals(read.body, [
    { topic: "t", key: null, value: { id: "12345678901234567890" }, partition: 0, offset: 0 },
    { topic: "t", key: null, value: 1.5, partition: 0, offset: 1 },
  ]);
  const partitions = [{ topic: "t", partition: 0 }];
  assertEquals((await send("GET", "/assignments")).body, { partitions });
  assertEquals((await send("POST", "/offsets")).body, []);
  const group = (await proxy.request("GET", `${proxy.cluster}/consumer-groups/g/lag-summary`)).body;
  assertEquals([group.total_lag, group.max_lag_topic_name], [0, "t"]);
  const explicit = { offsets: [{ topic: "t", partition: 0, offset: 0, metadata: "m" }] };
  assertEquals((await send("POST", "/offsets", { body: explicit })).body, []);
  assertEquals((await send("DELETE", "/subscription")).status, 204);
  assertEquals((await send("DELETE", "")).status, 204);
  const deleted = await send("GET", "/records");
  assertEquals([deleted.status, deleted.body], [404, {
    error_code: 40403,
    message: "Consumer instance not found.",
  }]);
});

Deno.test("proxy v2: a GET request with a body returns the committed offsets", async () => {
  await using proxy = await ProxyNode.start();
  await proxy.createTopic("t");
  const { uri, send } = await createInstance(proxy);
  await send("POST", "/assignments", { body: { partitions: [{ topic: "t", partition: 0 }] } });
  const offsets = [{ topic: "t", partition: 0, offset: 20, metadata: "m" }];
  assertEquals((await send("POST", "/offsets", { body: { offsets } })).status, 200);
  assertEquals((await send("GET", "/offsets")).body.error_code, 40402);
  const { hostname, port, pathname } = new URL(`${uri}/offsets`);
  const body = '{"partitions":[{"topic":"t","partition":0},{"topic":"u","partition":1}]}';
  using connection = await Deno.connect({ hostname, port: Number(port) });
  const request = `GET ${pathname} HTTP/1.1\r\nhost: ${hostname}\r\nconnection: close\r\n` +
    `content-type: ${V2}\r\ncontent-length: ${body.length}\r\n\r\n${body}`;
  await connection.write(new TextEncoder().encode(request));
  const response = await new Response(connection.readable).text();
  // The committed offset is the next one to consume.
  assertEquals(JSON.parse(response.slice(response.indexOf("\r\n\r\n"))), {
    offsets: [{ topic: "t", partition: 0, offset: 21, metadata: "m" }],
  });
});

Deno.test("proxy v2: a consumer instance honors seeks and max_bytes", async () => {
  await using proxy = await ProxyNode.start();
  await proxy.createTopic("t");
  await produce(proxy, "t", ["a", "b", "c"]);
  const { send } = await createInstance(proxy, WAIT_FOR_RECORDS);
  const topicPartition = { topic: "t", partition: 0 };
  await send("POST", "/assignments", { body: { partitions: [topicPartition] } });
  const offsets = async (path = "/records") =>
    (await send("GET", path)).body.map(({ offset }: { offset: number }) => offset);
  const seek = (path: string, body: unknown) => send("POST", `/positions${path}`, { body });
  assertEquals((await seek("/beginning", { partitions: [] })).status, 204);
  assertEquals(await offsets("/records?max_bytes=7"), [0, 1]);
  assertEquals(await offsets("/records?max_bytes=3&timeout=1"), []);
  assertEquals(await offsets(), [2]);
  assertEquals((await seek("", { offsets: [{ ...topicPartition, offset: 1 }] })).status, 204);
  assertEquals(await offsets(), [1, 2]);
  const timestamps = [{ ...topicPartition, timestamp: "2020-01-01T00:00:00Z" }];
  assertEquals((await seek("", { timestamps })).status, 204);
  assertEquals(await offsets(), [0, 1, 2]);
  assertEquals((await seek("/end", { partitions: [topicPartition] })).status, 204);
  assertEquals(await offsets("/records?timeout=1"), []);
  const unassigned = await seek("/end", { partitions: [{ topic: "t", partition: 5 }] });
  assertEquals([unassigned.status, unassigned.body.error_code], [409, 40903]);
});

Deno.test("proxy v2: an aborted read loses no records and does not block other requests", async () => {
  await using proxy = await ProxyNode.start();
  await proxy.createTopic("t");
  const { uri, send } = await createInstance(proxy, {
    ...WAIT_FOR_RECORDS,
    "consumer.request.timeout.ms": 2 ** 31 - 1,
  });
  await send("POST", "/assignments", { body: { partitions: [{ topic: "t", partition: 0 }] } });
  await send("POST", "/positions/beginning", { body: { partitions: [] } });
  const abort = new AbortController();
  const aborted = fetch(`${uri}/records`, { signal: abort.signal }).catch((error) => error.name);
  // The read is probably waiting by now, but the assertions hold either way.
  assertEquals((await send("GET", "/assignments")).body.partitions.length, 1);
  abort.abort();
  assertEquals(await aborted, "AbortError");
  const next = send("GET", "/records");
  await send("POST", "/offsets");
  await produce(proxy, "t", ["a"]);
  assertEquals((await next).body.map(({ offset }: { offset: number }) => offset), [0]);
  const last = send("GET", "/records");
  assertEquals((await send("DELETE", "")).status, 204);
  assertEquals([200, 404].includes((await last).status), true);
});

Deno.test("proxy v2: invalid consumer requests are rejected with Confluent's error codes", async () => {
  await using proxy = await ProxyNode.start();
  const create = (body: unknown) => proxy.request("POST", "/consumers/g", { type: V2, body });
  for (
    const [body, code] of [
      [{ format: "xml" }, 422],
      [{ nothing: 1 }, 422],
      [{ "auto.offset.reset": "bad" }, 42204],
      [{ "fetch.min.bytes": -2 }, 40001],
    ] as const
  ) {
    const { status, body: { error_code } } = await create(body);
    assertEquals([status, error_code], [422, code]);
  }
  const { id, send } = await createInstance(proxy);
  assertMatch(id, /^rest-consumer-[\da-f-]{36}$/);
  assertEquals((await create({ name: id })).body.error_code, 40902);
  const mismatch = await send("GET", "/records", { accept: JSON_V2 });
  assertEquals([mismatch.status, mismatch.body.error_code], [406, 40601]);
  await send("POST", "/subscription", { body: { topics: ["t"] } });
  const both = await send("POST", "/assignments", {
    body: { partitions: [{ topic: "t", partition: 0 }] },
  });
  assertEquals([both.status, both.body.error_code], [409, 40903]);
  assert(both.body.message.startsWith("Illegal state: "));
});

Deno.test("proxy v2: base_uri uses takhin.proxy.url, so that clients bypass a load balancer", async () => {
  const root = "https://kafka-1.example.org/proxy";
  await using proxy = await ProxyNode.start({ "takhin.proxy.url": root });
  const { uri } = await createInstance(proxy, { name: "i" });
  assertEquals(uri, `${root}/consumers/g/instances/i`);
});

Deno.test("proxy v2: the read role can consume, but cannot commit or produce", async () => {
  await using proxy = await ProxyNode.start();
  await proxy.createTopic("t");
  await produce(proxy, "t", [1]);
  proxy.role = "read";
  const { send } = await createInstance(proxy, {
    format: "json",
    "auto.offset.reset": "earliest",
    ...WAIT_FOR_RECORDS,
  });
  await send("POST", "/subscription", { body: { topics: ["t"] } });
  const read = await send("GET", "/records", { accept: JSON_V2 });
  assertEquals(read.body.map((each: { value: unknown }) => each.value), [1]);
  const commit = await send("POST", "/offsets");
  assertEquals([commit.status, commit.body.error_code], [403, 40301]);
  assertEquals((await send("DELETE", "")).status, 204);
  const written = await proxy.request("POST", `${proxy.cluster}/topics/t/records`, { body: {} });
  assertEquals(written.body.error_code, 40301);
  proxy.role = "view";
  assertEquals((await proxy.request("DELETE", `${proxy.cluster}/topics/t`)).status, 403);
  assertEquals((await proxy.request("GET", `${proxy.cluster}/topics/t`)).status, 200);
});
