import { Hono } from "hono";
import { assertEquals } from "../../lib/testing/assert.ts";
import type { Operation } from "./operation.ts";
import { addOperations } from "./router.ts";

const OPERATIONS: readonly Operation[] = [
  { method: "get", path: "/items/all" },
  { method: "get", path: "/items/{name}" },
  { method: "put", path: "/items/{name}" },
  { method: "get", path: "/ids/{id}", pathPatterns: { id: "[0-9]+" } },
];

Deno.test("addOperations() routes by path, pattern and method, in declaration order", async () => {
  const app = new Hono();
  addOperations(app, OPERATIONS, {
    prefix: "/v1",
    run: ({ path }, c) => c.json([path, c.req.param()]),
    otherMethod: (allowed, c) => c.json(allowed, 405),
  });
  app.notFound((c) => c.json(null, 404));
  const send = async (method: string, path: string): Promise<unknown> => {
    const response = await app.request(`/v1${path}`, { method });
    return [response.status, await response.json()];
  };
  assertEquals(await send("GET", "/items/all"), [200, ["/items/all", {}]]);
  assertEquals(await send("PUT", "/items/a%20b"), [200, ["/items/{name}", { name: "a b" }]]);
  assertEquals(await send("POST", "/items/a"), [405, ["GET", "PUT"]]);
  assertEquals(await send("GET", "/ids/7"), [200, ["/ids/{id}", { id: "7" }]]);
  assertEquals(await send("POST", "/ids/x"), [404, null]);
});
