import { assertEquals, assertMatch } from "../../../lib/testing/assert.ts";
import { ConsoleNode } from "./testing/console_node.ts";

Deno.test("api: reports the caller, serves the OpenAPI document, and explains rejected requests", async () => {
  await using api = await ConsoleNode.start();
  const { status, body } = await api.request("GET", "/me", undefined, "read");
  assertEquals([status, body], [200, { user: "User:ANONYMOUS", role: "read" }]);

  const document = (await api.request("GET", "/openapi.json")).body;
  assertEquals(document.openapi, "3.1.0");
  assertEquals(document.paths["/me"].get.operationId, "getMe");

  const missing = await api.request("GET", "/nothing");
  assertEquals([missing.status, missing.body.error.name], [404, "RESOURCE_NOT_FOUND"]);
  const other = await api.request("DELETE", "/me");
  assertEquals([other.status, other.headers.get("allow")], [405, "HEAD, OPTIONS, GET"]);
  const unknown = await api.request("GET", "/me?a=1");
  assertEquals([unknown.status, unknown.body.error.field], [400, "a"]);
  assertMatch(unknown.body.error.message, /Unknown field/);
});

Deno.test("api: works behind a proxy with a path prefix, whether or not the proxy strips it", async () => {
  await using api = await ConsoleNode.start({
    "takhin.http.proxies": "127.0.0.1",
    "takhin.http.auth": "none",
  });
  const headers = { "x-forwarded-prefix": "/tools/kafka" };
  for (const before of ["", "/tools/kafka"]) {
    const url = `${api.node.broker.httpUrl}${before}/api/v1/me`;
    assertEquals((await (await fetch(url, { headers })).json()).role, "admin");
  }
});

Deno.test("api: serves the documentation page", async () => {
  await using api = await ConsoleNode.start();
  const page = await api.request("GET", "/docs");
  assertMatch(page.body, /docs\/swagger-ui-bundle\.js/);
  assertEquals((await api.request("GET", "/docs/")).body, page.body);
  for (const name of ["swagger-ui-bundle.js", "swagger-ui.css", "begin.js", "LICENSES.txt"]) {
    assertEquals((await api.request("GET", `/docs/${name}`)).status, 200);
  }
  assertEquals((await api.request("GET", "/docs/none.js")).status, 404);
  assertEquals((await api.request("GET", "/docs/swagger-initializer.js")).status, 404);
});
