import { assertEquals, assertStringIncludes } from "../../lib/testing/assert.ts";
import { ProxyNode } from "./testing/proxy_node.ts";

const JSON_V2 = "application/vnd.kafka.json.v2+json";
const RECORD = '{"value":{"type":"STRING","data":"Zo\xeb"}}';

Deno.test("proxy: a body that is not valid UTF-8 is rejected, and nothing is written", async () => {
  await using proxy = await ProxyNode.start();
  await proxy.createTopic("t");
  const records = `${proxy.cluster}/topics/t/records`;
  const requests = [
    ["/topics/t", JSON_V2, '{"records":[{"value":"ok"},{"value":"Zo\xeb"}]}'],
    ["/topics/t", JSON_V2, '{"value_schema":"\xeb","records":[{"value":1}]}'],
    ["/topics/t", JSON_V2, '{"records":[{"value":1}],"value_schema":"\xeb"}'],
    [records, "application/json", RECORD],
    [records, "application/json; charset=ISO-8859-1", RECORD],
    [records, "application/json", RECORD.replace("\xeb", "\\ud800")],
    [`${records}:batch`, "application/json", `{"entries":[{"id":"a",${RECORD.slice(1)}]}`],
    ["/consumers/g", "application/vnd.kafka.v2+json", '{"name":"Zo\xeb"}'],
  ];
  for (const [path, type, latin1] of requests) {
    const response = await fetch(proxy.url + path, {
      method: "POST",
      headers: { "content-type": type },
      body: Uint8Array.from(latin1, (character) => character.charCodeAt(0)),
    });
    const { error_code, message } = await response.json();
    assertEquals(error_code, 400, `${path} ${latin1}`);
    assertStringIncludes(message, "UTF-8");
  }
  assertEquals((await proxy.request("POST", records, { body: RECORD })).body.offset, 0);
});
