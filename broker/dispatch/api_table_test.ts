import { assertEquals } from "../../lib/testing/assert.ts";
import { adminHandlers, API_TABLE } from "./api_table.ts";
import "./preload_handlers.ts";

Deno.test("API table: each module has the handlers of its rows", () => {
  for (const { api, handler, min, advertisedMin } of API_TABLE) {
    assertEquals([handler.api.name, handler.advertisedMin ?? min], [api.name, advertisedMin]);
  }
});

Deno.test("API table: every handler that forwards is loaded no later than Envelope", () => {
  const forwarded = API_TABLE.filter(({ api, handler }) =>
    handler.forwards || api.name === "Envelope"
  );
  assertEquals(forwarded.filter(({ module }) => module !== null && module !== adminHandlers), []);
});
