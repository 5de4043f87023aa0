import { assertEquals, assertStringIncludes, assertThrows } from "../../../lib/testing/assert.ts";
import { TemporaryDirectory } from "../../../tests/support/temporary_directory.ts";
import { PluginNotFoundError } from "../catalog.ts";
import { openCatalog } from "../open_catalog.ts";
import { pluginVariables } from "./discovery.ts";

Deno.test("a broken plugin is explained and does not hide the others, and listing runs no code", async () => {
  await using directory = await TemporaryDirectory.create();
  const valid = { version: "1.0", type: "sink" };
  const install = async (name: string, manifest: object | string, hasBundle = true) => {
    await Deno.mkdir(directory.join(name));
    const text = typeof manifest === "string" ? manifest : JSON.stringify({ name, ...manifest });
    await Deno.writeTextFile(directory.join(name, "plugin.json"), text);
    if (hasBundle) await Deno.writeTextFile(directory.join(name, "plugin.js"), "while (true);");
  };
  const broken: [string, object | string, string][] = [
    ["json", "{", "plugin.json is not valid JSON"],
    ["array", "[]", "must be an object"],
    ["type", { ...valid, type: "converter" }, '"type" has "converter"'],
    ["version", { type: "sink" }, '"version" has no value'],
    ["field", { ...valid, host: [] }, 'unknown field "host"'],
    ["host", { ...valid, hosts: ["https://example.com"] }, "HOST:PORT"],
    ["port", { ...valid, hosts: ["example.com:99999"] }, "HOST:PORT"],
    ["path", { ...valid, directories: { read: ["data"] } }, "an absolute path"],
    ["variable", { ...valid, variables: ["*"] }, '"variables" has "*"'],
  ];
  for (const [name, manifest] of broken) await install(name, manifest);
  await install("bundle", valid, false);
  await install("good", {
    ...valid,
    variables: ["TOKEN"],
    hosts: ["*", "*.example.com:443", "[::1]:80"],
  });
  await install("good-copy", { ...valid, name: "good", version: "2.0" });
  await install("HttpSink", valid);

  const pluginDirectories = [directory.join(".missing"), directory.path];
  const catalog = await openCatalog({ fileDirectories: [], pluginDirectories });
  assertEquals(catalog.require("connector", "good").version, "1.0");
  assertStringIncludes(catalog.require("connector", "HttpSink").className, "io.aiven.");
  for (const [name, , message] of [...broken, ["bundle", "", "plugin.js"]]) {
    assertThrows(() => catalog.require("connector", name), PluginNotFoundError, message);
  }
  const messages = [...catalog.unavailable.values()].join("\n");
  for (const message of ["failed to list", 'also named "good"', "Rename the plugin"]) {
    assertStringIncludes(messages, message);
  }
  assertEquals(await pluginVariables(pluginDirectories), ["TOKEN"]);
});
