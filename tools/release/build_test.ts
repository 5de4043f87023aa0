import { assertEquals, assertThrows } from "../../lib/testing/assert.ts";
import { parseYaml } from "../../lib/text/yaml.ts";
import { withImageRepository, withSourceRepository } from "./build.ts";

Deno.test("withImageRepository() changes only image.repository in the chart's values", async () => {
  const path = new URL("../../deploy/helm/takhin/values.yaml", import.meta.url);
  const text = await Deno.readTextFile(path);
  const expected = parseYaml(text) as { image: Record<string, string> };
  expected.image.repository = "ghcr.io/example/takhin";
  assertEquals(parseYaml(withImageRepository(text, "ghcr.io/example/takhin")), expected);
  assertThrows(() => withImageRepository("image: {}", "takhin"), Error, "image.repository");
});

Deno.test("withSourceRepository() adds repository.url and preserves its case", () => {
  assertEquals(JSON.parse(withSourceRepository('{ "name": "takhin" }', "Example/Takhin")), {
    name: "takhin",
    repository: { type: "git", url: "git+https://github.com/Example/Takhin.git" },
  });
});
