import { assertEquals } from "../../lib/testing/assert.ts";
import { ProxyNode } from "./testing/proxy_node.ts";

Deno.test("proxy: the node's body limits apply to all requests except record streams", async () => {
  await using proxy = await ProxyNode.start({ "socket.request.max.bytes": "10000" });
  await proxy.createTopic("records");
  const padding = " ".repeat(20_000);
  const body = JSON.stringify({ records: [{ value: 1 }] }) + padding;
  const type = "application/vnd.kafka.json.v2+json";
  assertEquals((await proxy.request("POST", "/topics/records", { body, type })).status, 413);
  const stream = { body: JSON.stringify({ value: { type: "JSON", data: 1 } }) + padding };
  const response = await proxy.request("POST", `${proxy.cluster}/topics/records/records`, stream);
  assertEquals(response.body.error_code, 200);
});
