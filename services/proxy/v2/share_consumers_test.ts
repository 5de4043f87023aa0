import { Producer } from "../../../client/producer/producer.ts";
import { assertEquals, assertRejects } from "../../../lib/testing/assert.ts";
import { KafkaError } from "../../../protocol/errors.ts";
import { ShareFetch } from "../../../protocol/messages/78_share_fetch.ts";
import { startAtEarliest } from "../../../tests/support/share_groups.ts";
import { createTopic, TestBroker } from "../../../tests/support/test_broker.ts";
import { TestCluster } from "../../../tests/support/test_cluster.ts";
import type { Caller } from "../../host.ts";
import { RestProxy } from "../proxy.ts";
import { OpenApiValidator } from "../testing/openapi_validator.ts";
import { ProxyNode } from "../testing/proxy_node.ts";
import { runCases } from "../testing/test_cases.ts";

const V2 = "application/vnd.kafka.v2+json";
const JSON_V2 = "application/vnd.kafka.json.v2+json";
const SMALL = {
  "offsets.topic.num.partitions": "1",
  "share.coordinator.state.topic.num.partitions": "1",
};
const INSTANCE = "/share-consumers/g/instances/i";

const CALLER: Caller = {
  principal: { type: "User", name: "alice" },
  role: "write",
  host: "127.0.0.1",
  port: 1,
  clientId: "http",
};

interface Received {
  readonly offset: number;
  readonly value: unknown;
  readonly delivery_count: number;
  readonly receipt: string;
  readonly error_code: number | null;
}

const deliveries = (records: readonly Received[]) =>
  records.map(({ offset, delivery_count }) => `${offset}#${delivery_count}`);

/** Starts a node whose topic `t` has the values, with the instance `i` in the group `g`. */
async function start(...values: string[]) {
  const proxy = await ProxyNode.start(SMALL);
  await proxy.createTopic("t");
  await startAtEarliest(await proxy.node.connect(), "g");
  const validator = new OpenApiValidator((await proxy.request("GET", "/openapi.json")).body);
  const call = async (method: string, path: string, body?: object) => {
    const response = await proxy.request(method, path, { body, type: V2, accept: JSON_V2 });
    validator.check(method, path.split("?")[0], response);
    assertEquals(response.status < 300, true, JSON.stringify(response.body));
    return response.body;
  };
  const produce = (...values: string[]) =>
    proxy.request("POST", "/topics/t", {
      type: "application/vnd.kafka.binary.v2+json",
      body: { records: values.map((value) => ({ value: btoa(value), partition: 0 })) },
    });
  if (values.length > 0) await produce(...values);
  const create = (name: string) =>
    call("POST", "/share-consumers/g", { name, format: "json", topics: ["t"] });
  await create("i");
  return Object.assign(proxy, {
    call,
    produce,
    create,
    receive: (count: number, instance = INSTANCE): Promise<Received[]> =>
      call("GET", `${instance}/records?timeout=60000&max_records=${count}`),
    async codes(route: string, body: object): Promise<(number | null)[]> {
      const { results } = await call("POST", `${INSTANCE}/${route}`, body);
      return results.map(({ error_code }: Received) => error_code);
    },
  });
}

Deno.test("proxy share consumer: records are accepted, released, rejected and renewed by receipt", async () => {
  await using proxy = await start("1", "2", "not JSON", "4");
  const first = await proxy.receive(3);
  assertEquals(
    first.map(({ value, error_code }) => [value, error_code]),
    [[1, null], [2, null], [null, 40801]],
  );
  const [accept, release, reject] = first.map(({ receipt }) => [receipt]);
  assertEquals(await proxy.codes("renewals", { receipts: [...accept, "other"] }), [null, 40904]);
  assertEquals(await proxy.codes("acknowledgements", { accept, release, reject }), [
    null,
    null,
    null,
  ]);
  const second = [...await proxy.receive(1), ...await proxy.receive(1)];
  assertEquals(deliveries(second), ["1#2", "3#1"]);
  // The first delivery's receipt does not apply to the second.
  assertEquals(await proxy.codes("acknowledgements", { accept: release }), [40904]);
  await proxy.call("DELETE", INSTANCE);
  await proxy.create("j");
  const [again] = await proxy.receive(1, "/share-consumers/g/instances/j");
  assertEquals(deliveries([again]), ["1#3"]);
});

Deno.test("proxy share consumer: a pending receive blocks no acknowledgement, and a newer one ends it", async () => {
  await using proxy = await start("1");
  const [{ receipt }] = await proxy.receive(1);
  const receives = [proxy.receive(1), proxy.receive(1)];
  assertEquals(await Promise.race(receives), []);
  assertEquals(await proxy.codes("acknowledgements", { accept: [receipt] }), [null]);
  await proxy.produce("2");
  assertEquals(deliveries((await Promise.all(receives)).flat()), ["1#1"]);
});

Deno.test("proxy share consumer: a client that has disconnected acquires no records", async () => {
  await using proxy = await start("1");
  await using stack = new AsyncDisposableStack();
  const direct = stack.adopt(new RestProxy(proxy.node.broker.serviceHost), (each) => each.close());
  await send(direct, "POST", "/share-consumers/g", { name: "i", topics: ["t"] });
  const url = new URL(`http://localhost${INSTANCE}/records?timeout=60000`);
  const request = new Request(url, { signal: AbortSignal.abort() });
  const response = await direct.handle(request, { caller: CALLER, base: "", url });
  assertEquals(await response.json(), []);
  assertEquals(deliveries(await proxy.receive(1)), ["0#1"]);
});

Deno.test("proxy share consumer: invalid requests are rejected", async () => {
  await using proxy = await start();
  await runCases(proxy, [
    ['POST /share-consumers/g {"name":"i","topics":["t"]}', 409, 40902],
    ["POST /share-consumers/g", 422, 422],
    ['POST /share-consumers/g {"topics":[]}', 422, 422],
    ['POST /share-consumers/g {"topics":["t"],"format":"text"}', 422, 422],
    ['POST /share-consumers/g {"topics":["none"]}', 404, 40403],
    [`GET ${INSTANCE}/records`, 406, 40601],
    [`POST ${INSTANCE}/acknowledgements {"accept":["a"],"reject":["a"]}`, 422, 422],
    [`POST ${INSTANCE}/acknowledgements {"renew":["a"]}`, 422, 422],
    [`POST ${INSTANCE}/renewals {}`, 400, 400],
    ["GET /consumers/g/instances/i/records", 404, 40403],
    ["DELETE /consumers/g/instances/i", 404, 40403],
    ["GET /share-consumers/g/instances/none/records", 404, 40403],
  ], { type: V2 });
  proxy.role = "read";
  await runCases(proxy, [
    ['POST /share-consumers/g {"topics":["t"]}', 403, 40301],
    [`POST ${INSTANCE}/acknowledgements {}`, 403, 40301],
  ], { type: V2 });
});

Deno.test("service host: a share fetch from a masked topic is denied", async () => {
  await using node = await TestBroker.start({ "takhin.mask.fields": "secret:pan" });
  const topicId = await createTopic(await node.connect(), "secret");
  using client = node.broker.serviceHost.clientOf(CALLER);
  const request = { groupId: "g", memberId: "m", topics: [{ topicId, partitions: [{}] }] };
  await assertRejects(() => client.request(ShareFetch, request), KafkaError, "takhin.mask.fields");
});

/** Calls a node's proxy directly, and returns the status and the parsed body. */
async function send(
  proxy: RestProxy,
  method: string,
  path: string,
  body?: object,
  caller = CALLER,
) {
  const url = new URL(path, "http://localhost");
  const init = { method, headers: { "content-type": V2 }, body: body && JSON.stringify(body) };
  const response = await proxy.handle(new Request(url, init), { caller, base: "", url });
  return { status: response.status, body: JSON.parse(await response.text() || "null") };
}

Deno.test("proxy share consumer: sessions on several nodes acquire only the returned records, for their principal", async () => {
  await using cluster = await TestCluster.start(3, () => SMALL);
  const client = cluster.connect(cluster.nodes[0]);
  await startAtEarliest(client, "g");
  await createTopic(client, "t", { partitions: 3 });
  const { serviceHost } = cluster.nodes[0].broker!;
  using writer = serviceHost.internalClient("test");
  const producer = new Producer(writer, { topic: "t" });
  await producer.start();
  for (const partition of [0, 1, 2]) await producer.send({ timestamp: Date.now() }, partition);
  await producer.flush();
  await using stack = new AsyncDisposableStack();
  const proxy = stack.adopt(new RestProxy(serviceHost), (each) => each.close());
  const receiveEach = async (count: number) => {
    await send(proxy, "POST", "/share-consumers/g", { name: "i", topics: ["t"] });
    const records: Received[] = [];
    for (let i = 0; i < count; i++) {
      records.push(...(await send(proxy, "GET", `${INSTANCE}/records?timeout=60000`)).body);
    }
    return records;
  };
  assertEquals(deliveries(await receiveEach(1)), ["0#1"]);
  await send(proxy, "DELETE", INSTANCE);
  const records = await receiveEach(3);
  assertEquals(deliveries(records).sort(), ["0#1", "0#1", "0#2"]);
  const body = { accept: records.map(({ receipt }) => receipt) };
  const accept = (caller: Caller) =>
    send(proxy, "POST", `${INSTANCE}/acknowledgements`, body, caller);
  assertEquals((await accept({ ...CALLER, principal: { type: "User", name: "bob" } })).status, 404);
  const { results } = (await accept(CALLER)).body;
  assertEquals(results.map(({ error_code }: Received) => error_code), [null, null, null]);
});
