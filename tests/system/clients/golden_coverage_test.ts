/**
 * Every supported version of every API has a request and a response in the golden data, so its
 * encoding is checked against Kafka's.
 */
import { API_TABLE } from "../../../broker/dispatch/preload_handlers.ts";
import { advertisedApis } from "../../../broker/dispatch/api_table.ts";
import { assert, assertEquals } from "../../../lib/testing/assert.ts";
import { readTestText } from "../../../lib/testing/testdata.ts";
import type { GoldenCase } from "../../../protocol/testing/golden.ts";
import { APIS } from "../../../protocol/messages/mod.ts";
import { parseVersions } from "../../../protocol/schema/versions.ts";

const golden = new Set(
  (await readTestText("kafka_spec/golden.jsonl.gz")).trim().split("\n")
    .map((line) => JSON.parse(line) as GoldenCase)
    .map(({ name, version }) => `${name} ${version}`),
);

Deno.test("every supported API version has a golden request and a golden response", () => {
  const missing: string[] = [];
  for (const { api, min, max } of API_TABLE) {
    assert(max >= min, api.name);
    for (let version = min; version <= max; version++) {
      for (const { name } of [api.request, api.response]) {
        if (!golden.has(`${name} ${version}`)) missing.push(`${name} ${version}`);
      }
    }
  }
  assertEquals(missing, []);
});

Deno.test("every advertised API version is supported, except Produce v0 to v2", () => {
  const unhandled: string[] = [];
  for (const role of ["broker", "controller"] as const) {
    for (const { apiKey, minVersion, maxVersion } of advertisedApis(role)) {
      const { api, min, max } = API_TABLE.find(({ api }) => api.key === apiKey)!;
      for (let version = minVersion; version <= maxVersion; version++) {
        if (version < min || version > max) unhandled.push(`${api.name} ${version}`);
      }
    }
  }
  assertEquals(unhandled, ["Produce 0", "Produce 1", "Produce 2"]);
});

Deno.test("the supported API versions are exactly those of Kafka", () => {
  for (const { api, min, max } of API_TABLE) {
    const declared = APIS.find(({ key }) => key === api.key);
    assert(declared === api, `${api.name} is declared twice`);
    const valid = parseVersions(api.request.versions);
    assertEquals([min, max], [valid.min, valid.max - Number(api.request.latestUnstable)], api.name);
  }
});
