import { assertEquals } from "../lib/testing/assert.ts";
import { ASSETS, buildPage } from "./web.ts";

Deno.test("console assets: the committed files match a fresh build", async () => {
  const built = await buildPage();
  const stored = new Map<string, Uint8Array>();
  for await (const { name } of Deno.readDir(ASSETS)) {
    stored.set(name, await Deno.readFile(ASSETS + name));
  }
  const different = [...new Set([...built.keys(), ...stored.keys()])]
    .filter((name) => String(built.get(name)) !== String(stored.get(name)));
  assertEquals(different, [], "the assets are stale; rebuild them with `deno task web`");
});
