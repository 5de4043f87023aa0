import type { Caller } from "../host.ts";
import { TestCluster } from "../../tests/support/test_cluster.ts";
import { addTopic } from "../../tests/support/topics.ts";
import { assertEquals } from "../../lib/testing/assert.ts";
import { RestProxy } from "./proxy.ts";
import { LoopDeadline } from "../../lib/testing/wait.ts";

const V2 = "application/vnd.kafka.v2+json";
const JSON_V2 = "application/vnd.kafka.json.v2+json";
const CALLER: Caller = {
  principal: { type: "User", name: "ANONYMOUS" },
  role: "admin",
  host: "127.0.0.1",
  port: 1,
  clientId: "http",
};

type Send = (method: string, path: string, body?: unknown, accept?: string) => Promise<string>;

/** Returns a function that calls a node's REST proxy directly, without HTTP. */
const senderFor = (proxy: RestProxy): Send => async (method, path, body, accept = "*/*") => {
  const url = new URL(path, "http://localhost");
  const type = path.startsWith("/v3/") ? "application/json" : V2;
  const request = new Request(url, {
    method,
    headers: { accept, "content-type": type },
    body: body === undefined ? undefined : JSON.stringify(body),
  });
  const response = await proxy.handle(request, { caller: CALLER, base: "", url });
  const text = await response.text();
  assertEquals(response.ok, true, `${method} ${path}: ${text}`);
  return text;
};

Deno.test("proxy: every node produces to all partitions, and consumers on different nodes share a group", async () => {
  await using cluster = await TestCluster.start(3);
  const proxies = cluster.nodes.map(({ broker }) => new RestProxy(broker!.serviceHost));
  const [first, second, third] = proxies.map(senderFor);
  const clusterId = cluster.nodes[0].broker!.serviceHost.clusterId;
  const topics = `/v3/clusters/${clusterId}/topics`;
  await first("POST", topics, { topic_name: "t", partitions_count: 6, replication_factor: 3 });
  for (const [node, send] of [first, second, third].entries()) {
    for (let partition = 0; partition < 6; partition++) {
      const value = { type: "JSON", data: node * 6 + partition };
      const response = await send("POST", `${topics}/t/records`, {
        partition_id: partition,
        value,
      });
      assertEquals(JSON.parse(response).offset, node);
    }
  }
  const consumers = [first, second];
  const consumer = "/consumers/g/instances/c";
  for (const send of consumers) {
    const settings = { name: "c", format: "json", "auto.offset.reset": "earliest" };
    await send("POST", "/consumers/g", settings);
    await send("POST", `${consumer}/subscription`, { topics: ["t"] });
  }
  const values: number[] = [];
  const assignmentSizes = async () =>
    (await Promise.all(consumers.map((send) => send("GET", `${consumer}/assignments`))))
      .map((text) => JSON.parse(text).partitions.length);
  const deadline = new LoopDeadline("all records and a balanced assignment");
  while (values.length < 18 || (await assignmentSizes()).join() !== "3,3") {
    deadline.check();
    for (const send of consumers) {
      const records = await send("GET", `${consumer}/records?timeout=200`, undefined, JSON_V2);
      values.push(...JSON.parse(records).map((each: { value: number }) => each.value));
    }
  }
  assertEquals(values.sort((a, b) => a - b), Array.from({ length: 18 }, (_, i) => i));
  for (const send of consumers) await send("DELETE", consumer);
  const lag = await third("GET", `/v3/clusters/${clusterId}/consumer-groups/g/lags`);
  assertEquals(JSON.parse(lag).data.map((each: { lag: number }) => each.lag), Array(6).fill(0));
  await Promise.all(proxies.map((proxy) => proxy.close()));
});

Deno.test("proxy: a produce request reaches the new leader after the previous request's leader has stopped", async () => {
  await using cluster = await TestCluster.start(3);
  const [local, leader, next] = cluster.nodes.map(({ broker }) => broker!.serviceHost);
  using admin = local.internalClient("test");
  await addTopic(admin, "t", { replicas: [[leader.nodeId, next.nodeId, local.nodeId]] });
  const proxy = new RestProxy(local);
  const produce = async () =>
    JSON.parse(await senderFor(proxy)("POST", "/v3/clusters/-/topics/t/records", {})).offset;
  assertEquals(await produce(), 0);
  await cluster.nodes[1].broker![Symbol.asyncDispose]();
  assertEquals(await produce(), 1);
  await proxy.close();
});
