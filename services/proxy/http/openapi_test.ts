import { assert, assertEquals, assertMatch } from "../../../lib/testing/assert.ts";
import { ProxyNode } from "../testing/proxy_node.ts";

Deno.test("proxy: the OpenAPI document lists every operation with a unique operationId", async () => {
  await using proxy = await ProxyNode.start();
  const { status, body } = await proxy.request("GET", "/openapi.json");
  assertEquals([status, body.openapi, body.servers], [200, "3.1.0", [{ url: proxy.url }]]);
  const ids = new Set<string>();
  for (
    const [path, operations] of Object.entries<Record<string, { operationId: string }>>(body.paths)
  ) {
    const concretePath = path.replaceAll(/\{(\w+)\}/g, "0");
    const allowed = (await proxy.request("OPTIONS", concretePath)).headers.get("allow")!.split(
      ", ",
    );
    const documented = Object.keys(operations).map((method) => method.toUpperCase());
    assertEquals(allowed, ["OPTIONS", ...documented], path);
    for (const { operationId } of Object.values(operations)) {
      assertMatch(operationId, /^[a-z]\w+$/);
      assert(!ids.has(operationId), operationId);
      ids.add(operationId);
    }
  }
  const text = JSON.stringify(body);
  for (const [, name] of text.matchAll(/"#\/components\/schemas\/(\w+)"/g)) {
    assert(name in body.components.schemas, name);
  }
});
