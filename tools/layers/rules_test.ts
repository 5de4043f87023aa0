import { assert } from "../../lib/testing/assert.ts";
import { CATALOGS, LAYERS, TEST_HARNESSES, WRAPPERS } from "./rules.ts";

Deno.test("layer rules: each layer imports only lower layers", () => {
  const lower = new Set<string>();
  for (const { path, imports } of LAYERS) {
    for (const imported of imports) assert(lower.has(imported), `${imported} is not below ${path}`);
    lower.add(path);
  }
});

Deno.test("layer rules: every wrapper, catalog and test harness exists", () => {
  for (const path of [...Object.values(WRAPPERS), ...CATALOGS, ...TEST_HARNESSES]) {
    const { isFile } = Deno.statSync(new URL(`../../${path}`, import.meta.url));
    assert(isFile === path.endsWith(".ts"), `${path} has the wrong file type`);
  }
});
