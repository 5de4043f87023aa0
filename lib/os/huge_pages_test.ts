import { assertEquals } from "../testing/assert.ts";
import { loadWithoutHugePages } from "./huge_pages.ts";

Deno.test("loadWithoutHugePages() sets variables only during the load, and keeps the operator's", async () => {
  const initial = { MIMALLOC_EAGER_COMMIT: "1" };
  const env = new Map(Object.entries(initial));
  let during = {};
  await loadWithoutHugePages(
    () => Promise.resolve().then(() => during = Object.fromEntries(env)),
    env,
  );
  assertEquals(during, { ...initial, MIMALLOC_ARENA_EAGER_COMMIT: "0" });
  assertEquals(Object.fromEntries(env), initial);
});
