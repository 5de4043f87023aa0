import { assertEquals, assertThrows } from "../../lib/testing/assert.ts";
import { Catalog, PluginNotFoundError } from "./catalog.ts";
import { openCatalog } from "./open_catalog.ts";
import type { PluginEntry } from "./plugin.ts";

const entry = (className: string, type: PluginEntry["type"], version = "1"): PluginEntry => (
  { className, type, version, load: () => Promise.reject(new Error("a lookup loaded a plugin")) }
);

const catalog = new Catalog([
  entry("a.FileSourceConnector", "source"),
  entry("a.JdbcSinkConnector", "sink"),
  entry("b.JdbcSinkConnector", "sink"),
  entry("a.JsonConverter", "converter"),
  entry("a.Cast$Key", "transformation"),
  entry("a.Flatten$Key", "transformation"),
  entry("a.JsonConverter", "converter", "2"),
]);

Deno.test("catalog: finds a plugin by class name, simple name and name without suffix", () => {
  for (const name of ["a.FileSourceConnector", "FileSourceConnector", "FileSource"]) {
    assertEquals(catalog.find("connector", name)?.className, "a.FileSourceConnector");
  }
  assertEquals(catalog.find("converter", "Json")?.version, "1");
  assertEquals(catalog.findAny("a.Cast$Key")?.type, "transformation");
});

Deno.test("catalog: an ambiguous alias or a plugin of another kind is not found", () => {
  assertEquals(catalog.find("transformation", "Key"), null);
  assertEquals(catalog.find("connector", "a.JsonConverter"), null);
  assertEquals(catalog.find("connector", "filesource"), null);
  assertThrows(
    () => catalog.require("connector", "JdbcSink"),
    PluginNotFoundError,
    "Classes found: a.JdbcSinkConnector, b.JdbcSinkConnector",
  );
});

Deno.test("catalog: without file directories, the error for a file connector names the config", async () => {
  const catalog = await openCatalog({ fileDirectories: [], pluginDirectories: [] });
  assertThrows(
    () => catalog.require("connector", "FileStreamSink"),
    PluginNotFoundError,
    "takhin.connect.file.dirs",
  );
});
