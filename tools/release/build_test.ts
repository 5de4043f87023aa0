import { assertEquals, assertThrows } from "../../lib/testing/assert.ts";
import { parseYaml } from "../../lib/text/yaml.ts";
import { withImageRepository } from "./build.ts";

Deno.test("withImageRepository() changes only image.repository in the chart's values", async () => {
  const path = new URL("../../deploy/helm/takhin/values.yaml", import.meta.url);
  const text = await Deno.readTextFile(path);
  const expected = parseYaml(text) as { image: Record<string, string> };
  expected.image.repository = "ghcr.io/example/takhin";
  assertEquals(parseYaml(withImageRepository(text, "ghcr.io/example/takhin")), expected);
  assertThrows(() => withImageRepository("image: {}", "takhin"), Error, "image.repository");
});
