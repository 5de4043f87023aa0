import { assertEquals } from "../../lib/testing/assert.ts";
import { parseVersions } from "../../protocol/schema/versions.ts";
import { API_TABLE } from "./preload_handlers.ts";

Deno.test("API table: each module has the handlers of its rows", () => {
  for (const { api, handler, min, advertisedMin } of API_TABLE) {
    assertEquals([handler.api.name, handler.advertisedMin ?? min], [api.name, advertisedMin]);
  }
});

Deno.test("API table: each row has the stable versions and the listeners of its schema", () => {
  for (const { api, min, max, listeners } of API_TABLE) {
    const declared = parseVersions(api.request.versions);
    const stableMax = api.request.latestUnstable ? declared.max - 1 : declared.max;
    assertEquals([min, max], [declared.min, stableMax], api.name);
    assertEquals(listeners, api.listeners.toSorted(), api.name);
  }
});

Deno.test("API table: creating a topic, producing and fetching load no module", () => {
  const basic =
    /^(?:ApiVersions|Metadata|CreateTopics|Envelope|InitProducerId|Produce|ListOffsets|Fetch)$/;
  const lazy = API_TABLE.filter(({ module }) => module !== null).map(({ api }) => api.name);
  assertEquals(lazy.filter((name) => basic.test(name)), []);
});
