import { assertEquals } from "../../lib/testing/assert.ts";
import { joinPath } from "../../lib/fs/files.ts";
import { removeTorn } from "./torn_profiles.ts";

Deno.test("removeTorn() deletes truncated profiles and keeps complete ones", async () => {
  const directory = await Deno.makeTempDir({ prefix: "takhin_" });
  const complete = JSON.stringify({ url: "file:///a.ts", functions: [{ ranges: [] }] }, null, 2);
  const lengths = [0, 1, complete.indexOf("}") + 1, complete.length - 1, complete.length];
  for (const length of lengths) {
    Deno.writeTextFileSync(joinPath(directory, `${length}.json`), complete.slice(0, length));
  }
  assertEquals(removeTorn(directory), { removed: 4, kept: 1 });
  assertEquals([...Deno.readDirSync(directory)].map(({ name }) => name), [
    `${complete.length}.json`,
  ]);
  await Deno.remove(directory, { recursive: true });
});
