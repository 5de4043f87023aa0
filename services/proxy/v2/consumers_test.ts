import { assert, assertEquals, assertMatch } from "../../../lib/testing/assert.ts";
import { type Ask, ProxyNode } from "../testing/proxy_node.ts";

const V2 = "application/vnd.kafka.v2+json";
const JSON_V2 = "application/vnd.kafka.json.v2+json";

/** Its answers come with the first records, however long these take. */
const PATIENT = { "fetch.min.bytes": 0, "consumer.request.timeout.ms": 60_000 };

/** A consumer instance of group `g`, by the address that the proxy told. */
async function createInstance(proxy: ProxyNode, settings?: object) {
  const { status, body } = await proxy.ask("POST", "/consumers/g", { type: V2, body: settings });
  assertEquals(status, 200);
  const { base_uri: uri, instance_id: id } = body;
  return {
    uri,
    id,
    ask: (method: string, path: string, ask: Ask = {}) =>
      proxy.ask(method, uri + path, { type: V2, ...ask }),
  };
}

async function produce(proxy: ProxyNode, topic: string, values: unknown[], partition = 0) {
  const records = values.map((value) => ({ value, partition }));
  const { body } = await proxy.ask("POST", `/topics/${topic}`, {
    type: JSON_V2,
    body: { records },
  });
  assertEquals(body.offsets.map((each: { error: unknown }) => each.error), values.map(() => null));
}

Deno.test("a consumer instance subscribes, reads and commits", async () => {
  await using proxy = await ProxyNode.start();
  await proxy.createTopic("t");
  await produce(proxy, "t", [{ id: 12345678901234567890n.toString() }, 1.5]);
  const { uri, id, ask } = await createInstance(proxy, {
    name: "i",
    format: "json",
    "auto.offset.reset": "earliest",
    "auto.commit.enable": false,
    "fetch.min.bytes": 1,
    "consumer.request.timeout.ms": 20_000,
  });
  assertEquals([id, uri], ["i", `${proxy.url}/consumers/g/instances/i`]);
  assertEquals((await ask("POST", "/subscription", { body: { topics: ["t"] } })).status, 204);
  assertEquals((await ask("GET", "/subscription")).body, { topics: ["t"] });
  assertEquals((await ask("GET", "/assignments")).body, { partitions: [] });
  const read = await ask("GET", "/records", { accept: JSON_V2 });
  assertEquals([read.status, read.headers.get("content-type")], [200, JSON_V2]);
  assertEquals(read.body, [
    { topic: "t", key: null, value: { id: "12345678901234567890" }, partition: 0, offset: 0 },
    { topic: "t", key: null, value: 1.5, partition: 0, offset: 1 },
  ]);
  const partitions = [{ topic: "t", partition: 0 }];
  assertEquals((await ask("GET", "/assignments")).body, { partitions });
  assertEquals((await ask("POST", "/offsets")).body, []);
  const group = (await proxy.ask("GET", `${proxy.cluster}/consumer-groups/g/lag-summary`)).body;
  assertEquals([group.total_lag, group.max_lag_topic_name], [0, "t"]);
  const explicit = { offsets: [{ topic: "t", partition: 0, offset: 0, metadata: "m" }] };
  assertEquals((await ask("POST", "/offsets", { body: explicit })).body, []);
  assertEquals((await ask("DELETE", "/subscription")).status, 204);
  assertEquals((await ask("DELETE", "")).status, 204);
  const gone = await ask("GET", "/records");
  assertEquals([gone.status, gone.body], [404, {
    error_code: 40403,
    message: "Consumer instance not found.",
  }]);
});

Deno.test("committed offsets are told for a request that is a GET with a body", async () => {
  await using proxy = await ProxyNode.start();
  await proxy.createTopic("t");
  const { uri, ask } = await createInstance(proxy);
  await ask("POST", "/assignments", { body: { partitions: [{ topic: "t", partition: 0 }] } });
  const offsets = [{ topic: "t", partition: 0, offset: 20, metadata: "m" }];
  assertEquals((await ask("POST", "/offsets", { body: { offsets } })).status, 200);
  assertEquals((await ask("GET", "/offsets")).body.error_code, 40402);
  const { hostname, port, pathname } = new URL(`${uri}/offsets`);
  const body = '{"partitions":[{"topic":"t","partition":0},{"topic":"u","partition":1}]}';
  using connection = await Deno.connect({ hostname, port: Number(port) });
  const request = `GET ${pathname} HTTP/1.1\r\nhost: ${hostname}\r\nconnection: close\r\n` +
    `content-type: ${V2}\r\ncontent-length: ${body.length}\r\n\r\n${body}`;
  await connection.write(new TextEncoder().encode(request));
  const answer = await new Response(connection.readable).text();
  // What is committed is where to go on.
  assertEquals(JSON.parse(answer.slice(answer.indexOf("\r\n\r\n"))), {
    offsets: [{ topic: "t", partition: 0, offset: 21, metadata: "m" }],
  });
});

Deno.test("an instance goes on from where it is told, and gives no more than is asked for", async () => {
  await using proxy = await ProxyNode.start();
  await proxy.createTopic("t");
  await produce(proxy, "t", ["a", "b", "c"]);
  const { ask } = await createInstance(proxy, PATIENT);
  const place = { topic: "t", partition: 0 };
  await ask("POST", "/assignments", { body: { partitions: [place] } });
  const offsets = async (path = "/records") =>
    (await ask("GET", path)).body.map(({ offset }: { offset: number }) => offset);
  const seek = (path: string, body: unknown) => ask("POST", `/positions${path}`, { body });
  assertEquals((await seek("/beginning", { partitions: [] })).status, 204);
  assertEquals(await offsets("/records?max_bytes=7"), [0, 1]);
  assertEquals(await offsets("/records?max_bytes=3&timeout=1"), []);
  assertEquals(await offsets(), [2]);
  assertEquals((await seek("", { offsets: [{ ...place, offset: 1 }] })).status, 204);
  assertEquals(await offsets(), [1, 2]);
  const timestamps = [{ ...place, timestamp: "2020-01-01T00:00:00Z" }];
  assertEquals((await seek("", { timestamps })).status, 204);
  assertEquals(await offsets(), [0, 1, 2]);
  assertEquals((await seek("/end", { partitions: [place] })).status, 204);
  assertEquals(await offsets("/records?timeout=1"), []);
  const elsewhere = await seek("/end", { partitions: [{ topic: "t", partition: 5 }] });
  assertEquals([elsewhere.status, elsewhere.body.error_code], [409, 40903]);
});

Deno.test("who gives up waiting loses nothing, and holds nobody up", async () => {
  await using proxy = await ProxyNode.start();
  await proxy.createTopic("t");
  const { uri, ask } = await createInstance(proxy, {
    ...PATIENT,
    "consumer.request.timeout.ms": 2 ** 31 - 1,
  });
  await ask("POST", "/assignments", { body: { partitions: [{ topic: "t", partition: 0 }] } });
  await ask("POST", "/positions/beginning", { body: { partitions: [] } });
  const abort = new AbortController();
  const givenUp = fetch(`${uri}/records`, { signal: abort.signal }).catch((error) => error.name);
  // By now it waits, most likely; what follows holds either way.
  assertEquals((await ask("GET", "/assignments")).body.partitions.length, 1);
  abort.abort();
  assertEquals(await givenUp, "AbortError");
  const next = ask("GET", "/records");
  await ask("POST", "/offsets");
  await produce(proxy, "t", ["a"]);
  assertEquals((await next).body.map(({ offset }: { offset: number }) => offset), [0]);
  const last = ask("GET", "/records");
  assertEquals((await ask("DELETE", "")).status, 204);
  assertEquals([200, 404].includes((await last).status), true);
});

Deno.test("what cannot be is refused with its code", async () => {
  await using proxy = await ProxyNode.start();
  const create = (body: unknown) => proxy.ask("POST", "/consumers/g", { type: V2, body });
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
  const { id, ask } = await createInstance(proxy);
  assertMatch(id, /^rest-consumer-[\da-f-]{36}$/);
  assertEquals((await create({ name: id })).body.error_code, 40902);
  const mismatch = await ask("GET", "/records", { accept: JSON_V2 });
  assertEquals([mismatch.status, mismatch.body.error_code], [406, 40601]);
  await ask("POST", "/subscription", { body: { topics: ["t"] } });
  const both = await ask("POST", "/assignments", {
    body: { partitions: [{ topic: "t", partition: 0 }] },
  });
  assertEquals([both.status, both.body.error_code], [409, 40903]);
  assert(both.body.message.startsWith("Illegal state: "));
});

Deno.test("behind a common address, a consumer is told to come back to its node", async () => {
  const root = "https://kafka-1.example.org/proxy";
  await using proxy = await ProxyNode.start({ "takhin.proxy.url": root });
  const { uri } = await createInstance(proxy, { name: "i" });
  assertEquals(uri, `${root}/consumers/g/instances/i`);
});

Deno.test("whoever may only read has consumers, too, but commits nothing", async () => {
  await using proxy = await ProxyNode.start();
  await proxy.createTopic("t");
  await produce(proxy, "t", [1]);
  proxy.role = "read";
  const { ask } = await createInstance(proxy, {
    format: "json",
    "auto.offset.reset": "earliest",
    ...PATIENT,
  });
  await ask("POST", "/subscription", { body: { topics: ["t"] } });
  const read = await ask("GET", "/records", { accept: JSON_V2 });
  assertEquals(read.body.map((each: { value: unknown }) => each.value), [1]);
  const commit = await ask("POST", "/offsets");
  assertEquals([commit.status, commit.body.error_code], [403, 40301]);
  assertEquals((await ask("DELETE", "")).status, 204);
  const written = await proxy.ask("POST", `${proxy.cluster}/topics/t/records`, { body: {} });
  assertEquals(written.body.error_code, 40301);
  proxy.role = "view";
  assertEquals((await proxy.ask("DELETE", `${proxy.cluster}/topics/t`)).status, 403);
  assertEquals((await proxy.ask("GET", `${proxy.cluster}/topics/t`)).status, 200);
});
