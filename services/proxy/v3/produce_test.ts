import type { Caller } from "../../host.ts";
import { fetchRecords } from "../../../tests/support/fetch_records.ts";
import { assertEquals, assertMatch } from "../../../lib/testing/assert.ts";
import { Call } from "../http/call.ts";
import { Services } from "../services.ts";
import { ProxyNode } from "../testing/proxy_node.ts";
import { waitUntil } from "../../../lib/testing/wait.ts";
import { produceOperations } from "./produce.ts";

const text = (bytes: Uint8Array | null) => bytes === null ? null : new TextDecoder().decode(bytes);

async function recordsOf({ node }: ProxyNode, topic: string, partition = 0) {
  using client = node.broker.serviceHost.internalClient("test");
  const { records } = await fetchRecords(client, topic, partition, 0);
  return records.map(({ key, value, headers, timestamp }) => ({
    key: text(key),
    value: text(value),
    headers: headers.map(([name, value]) => [text(name), text(value)]),
    timestamp,
  }));
}

Deno.test("proxy v3: a record is produced unchanged, and the response has its partition and offset", async () => {
  await using proxy = await ProxyNode.start();
  await proxy.createTopic("t", 2);
  const { status, body } = await proxy.request("POST", `${proxy.cluster}/topics/t/records`, {
    body: '{"partition_id": 1, "timestamp": "2026-02-05T19:14:42.5Z",' +
      '"headers": [{"name": "h", "value": "YQ=="}, {"name": "h"}],' +
      '"key": {"type": "BINARY", "data": "a2V5"},' +
      '"value": {"type": "JSON", "data": {"id": 12345678901234567890, "price": 1.10}}}',
  });
  assertEquals([status, body], [200, {
    error_code: 200,
    cluster_id: proxy.node.broker.serviceHost.clusterId,
    topic_name: "t",
    partition_id: 1,
    offset: 0,
    timestamp: "2026-02-05T19:14:42.500Z",
    key: { type: "BINARY", size: 3 },
    value: { type: "JSON", size: 40 },
  }]);
  assertEquals(await recordsOf(proxy, "t", 1), [{
    key: "key",
    value: '{"id":12345678901234567890,"price":1.10}',
    headers: [["h", "a"], ["h", null]],
    timestamp: Date.UTC(2026, 1, 5, 19, 14, 42, 500),
  }]);
});

Deno.test("proxy v3: valid and invalid records in a stream get their responses in order", async () => {
  await using proxy = await ProxyNode.start({ "auto.create.topics.enable": "false" });
  await proxy.createTopic("t");
  const { body } = await proxy.request("POST", `${proxy.cluster}/topics/t/records`, {
    body: '{"value":{"type":"STRING","data":"a"}} {"value":{"type":"BINARY","data":1}}\n' +
      '{"records":[]}{"partition_id":9}{"partition_id":-1}{"value":{"type":"STRING"}}' +
      '{"value":{"type":"STRING","data":null}}{}{"value":',
  });
  assertEquals(body.map((each: { error_code: number }) => each.error_code), [
    ...[200, 400, 400, 40401, 40402, 400],
    ...[200, 200, 400],
  ]);
  assertMatch(body[1].message, /data=1 is not a base64 string/);
  assertEquals((await recordsOf(proxy, "t")).map(({ value }) => value), ["a", null, null]);
  const unknown = await proxy.request("POST", `${proxy.cluster}/topics/none/records`, {
    body: "{}",
  });
  assertEquals([unknown.status, unknown.body.error_code], [200, 40401]);
});

Deno.test("proxy v3: a record is acknowledged while the request is still open", async () => {
  await using proxy = await ProxyNode.start();
  await proxy.createTopic("t");
  const { readable, writable } = new TransformStream<Uint8Array, Uint8Array>();
  const writer = writable.getWriter();
  const send = (json: string) => writer.write(new TextEncoder().encode(json));
  void send('{"value":{"type":"STRING","data":"1"}}');
  const response = await fetch(`${proxy.url}${proxy.cluster}/topics/t/records`, {
    method: "POST",
    headers: { "content-type": "application/json" },
    body: readable,
  });
  const reader = response.body!.pipeThrough(new TextDecoderStream()).getReader();
  assertMatch((await reader.read()).value!, /"offset":0/);
  // A record may span several chunks.
  void send('{"value":{"type":"STR');
  void send('ING","data":"2"}}');
  assertMatch((await reader.read()).value!, /"offset":1/);
  void writer.close();
  assertEquals((await reader.read()).done, true);
});

Deno.test("proxy v3: a batch reports each record's result by its ID", async () => {
  await using proxy = await ProxyNode.start();
  await proxy.createTopic("t");
  const produceBatch = (entries: unknown) =>
    proxy.request("POST", `${proxy.cluster}/topics/t/records:batch`, { body: { entries } });
  const value = { type: "STRING", data: "x" };
  const { status, body } = await produceBatch([
    { id: "a", value },
    { id: "b", value: { type: "STRING", data: 1 } },
  ]);
  assertEquals([status, body.successes.length, body.successes[0].id], [207, 1, "a"]);
  assertEquals([body.failures[0].id, body.failures[0].error_code], ["b", 400]);
  for (
    const entries of [
      [],
      [{ id: "a" }, { id: "a" }],
      [{ id: 1 }],
      [{ id: "a b" }],
      Array.from({ length: 11 }, (_, i) => ({ id: `${i}` })),
    ]
  ) {
    const rejected = await produceBatch(entries);
    assertEquals([rejected.status, rejected.body.error_code], [422, 42208]);
  }
});

Deno.test("proxy v3: shutdown does not wait for an open record stream", async () => {
  const proxy = await ProxyNode.start();
  await proxy.createTopic("t");
  const { readable, writable } = new TransformStream<Uint8Array, Uint8Array>();
  const writer = writable.getWriter();
  void writer.write(new TextEncoder().encode('{"value":{"type":"STRING","data":"1"}}')).catch(
    () => {},
  );
  const response = await fetch(`${proxy.url}${proxy.cluster}/topics/t/records`, {
    method: "POST",
    headers: { "content-type": "application/json" },
    body: readable,
  });
  const reader = response.body!.pipeThrough(new TextDecoderStream()).getReader();
  assertMatch((await reader.read()).value!, /"offset":0/);
  await proxy[Symbol.asyncDispose]();
  assertEquals((await reader.read()).done, true);
  await writer.abort().catch(() => {});
});

Deno.test("proxy v3: a disconnect in the middle of a record releases the stream", async () => {
  await using proxy = await ProxyNode.start();
  await proxy.createTopic("t");
  const services = new Services(proxy.node.broker.serviceHost);
  const [stream] = produceOperations(services);
  const caller: Caller = {
    principal: { type: "User", name: "ANONYMOUS" },
    role: "admin",
    host: "127.0.0.1",
    port: 1,
    clientId: "http",
  };
  const body = new TransformStream<Uint8Array, Uint8Array>();
  const writer = body.writable.getWriter();
  const url = new URL("http://localhost/");
  const request = new Request(url, { method: "POST", body: body.readable });
  const response = stream.run(
    new Call({
      serviceHost: proxy.node.broker.serviceHost,
      httpContext: { caller, url, base: "" },
      request,
      path: { cluster: "-", topic: "t" },
      bodyType: "",
      responseType: "",
    }),
  ) as Response;
  const reader = response.body!.pipeThrough(new TextDecoderStream()).getReader();
  void writer.write(new TextEncoder().encode('{"value":{"type":"STRING","data":"1"}}{"value":'));
  assertMatch((await reader.read()).value!, /"offset":0/);
  assertEquals(services.streams.size, 1);
  // On a disconnect, the runtime aborts both the request and the response.
  await writer.abort(new Error("connection reset"));
  await reader.cancel();
  await waitUntil(() => services.streams.size === 0);
  await services[Symbol.asyncDispose]();
  assertEquals((await recordsOf(proxy, "t")).length, 1);
});
