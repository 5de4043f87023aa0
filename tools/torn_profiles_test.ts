import { assertEquals } from "../lib/testing/assert.ts";
import { joinPath } from "../lib/fs/files.ts";
import { removeTorn } from "./torn_profiles.ts";

Deno.test("torn profiles: what a killed program left of one is removed, whole ones stay", async () => {
  const folder = await Deno.makeTempDir({ prefix: "takhin_" });
  const whole = JSON.stringify({ url: "file:///a.ts", functions: [{ ranges: [] }] }, null, 2);
  const cuts = [0, 1, whole.indexOf("}") + 1, whole.length - 1, whole.length];
  for (const length of cuts) {
    Deno.writeTextFileSync(joinPath(folder, `${length}.json`), whole.slice(0, length));
  }
  assertEquals(removeTorn(folder), { removed: 4, left: 1 });
  assertEquals([...Deno.readDirSync(folder)].map(({ name }) => name), [`${whole.length}.json`]);
  await Deno.remove(folder, { recursive: true });
});
