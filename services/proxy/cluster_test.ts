import type { Caller } from "../host.ts";
import { TestCluster } from "../../tests/support/test_cluster.ts";
import { assertEquals } from "../../lib/testing/assert.ts";
import { RestProxy } from "./proxy.ts";
import { Deadline } from "../../lib/testing/wait.ts";

const V2 = "application/vnd.kafka.v2+json";
const JSON_V2 = "application/vnd.kafka.json.v2+json";
const ASKER: Caller = {
  principal: { type: "User", name: "ANONYMOUS" },
  role: "admin",
  host: "127.0.0.1",
  port: 1,
  clientId: "http",
};

type Ask = (method: string, path: string, body?: unknown, accept?: string) => Promise<string>;

/** Asks the REST proxy of a node, without HTTP. */
const asking = (proxy: RestProxy): Ask => async (method, path, body, accept = "*/*") => {
  const url = new URL(path, "http://localhost");
  const type = path.startsWith("/v3/") ? "application/json" : V2;
  const request = new Request(url, {
    method,
    headers: { accept, "content-type": type },
    body: body === undefined ? undefined : JSON.stringify(body),
  });
  const response = await proxy.handle(request, { asker: ASKER, base: "", url });
  const text = await response.text();
  assertEquals(response.ok, true, `${method} ${path}: ${text}`);
  return text;
};

Deno.test("each node of a cluster writes to all partitions, and consumers of several share a group", async () => {
  await using cluster = await TestCluster.start(3);
  const proxies = cluster.nodes.map(({ broker }) => new RestProxy(broker!.surface));
  const [first, second, third] = proxies.map(asking);
  const clusterId = cluster.nodes[0].broker!.surface.clusterId;
  const topics = `/v3/clusters/${clusterId}/topics`;
  await first("POST", topics, { topic_name: "t", partitions_count: 6, replication_factor: 3 });
  for (const [node, ask] of [first, second, third].entries()) {
    for (let partition = 0; partition < 6; partition++) {
      const value = { type: "JSON", data: node * 6 + partition };
      const told = await ask("POST", `${topics}/t/records`, { partition_id: partition, value });
      assertEquals(JSON.parse(told).offset, node);
    }
  }
  const readers = [first, second];
  const consumer = "/consumers/g/instances/c";
  for (const ask of readers) {
    const settings = { name: "c", format: "json", "auto.offset.reset": "earliest" };
    await ask("POST", "/consumers/g", settings);
    await ask("POST", `${consumer}/subscription`, { topics: ["t"] });
  }
  const values: number[] = [];
  const shares = async () =>
    (await Promise.all(readers.map((ask) => ask("GET", `${consumer}/assignments`))))
      .map((text) => JSON.parse(text).partitions.length);
  const deadline = new Deadline("all records and a balanced assignment");
  while (values.length < 18 || (await shares()).join() !== "3,3") {
    deadline.check();
    for (const ask of readers) {
      const records = await ask("GET", `${consumer}/records?timeout=200`, undefined, JSON_V2);
      values.push(...JSON.parse(records).map((each: { value: number }) => each.value));
    }
  }
  assertEquals(values.sort((a, b) => a - b), Array.from({ length: 18 }, (_, i) => i));
  for (const ask of readers) await ask("DELETE", consumer);
  const lag = await third("GET", `/v3/clusters/${clusterId}/consumer-groups/g/lags`);
  assertEquals(JSON.parse(lag).data.map((each: { lag: number }) => each.lag), Array(6).fill(0));
  await Promise.all(proxies.map((proxy) => proxy.close()));
});
