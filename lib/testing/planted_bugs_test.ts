import { assertEquals } from "./assert.ts";
import { findSeed } from "./planted_bugs.ts";

async function search(first: number, detecting: readonly number[]) {
  const tried: number[] = [];
  const detects = (seed: number) => {
    tried.push(seed);
    return Promise.resolve(detecting.includes(seed));
  };
  return [await findSeed(first, { seedsMax: 4, detects }), tried];
}

Deno.test("findSeed() runs only the stored seed if it detects the bug", async () => {
  assertEquals(await search(3, [2, 3]), [3, [3]]);
});

Deno.test("findSeed() tries every other seed once if the stored seed is outdated", async () => {
  assertEquals(await search(2, [4]), [4, [2, 1, 3, 4]]);
  assertEquals(await search(2, [5]), [null, [2, 1, 3, 4]]);
});
