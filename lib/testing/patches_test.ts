import { assertEquals, assertThrows } from "./assert.ts";
import { replace } from "./patches.ts";

Deno.test("replace() swaps a member until it is restored", () => {
  const target = { size: 1 };
  const restore = replace(target, "size", { value: 2 });
  assertEquals(target.size, 2);
  restore();
  assertEquals(target.size, 1);
});

Deno.test("replace() throws for a missing member and leaves the target unchanged", () => {
  const target = {};
  assertThrows(() => replace(target, "size", { value: 2 }), Error, 'cannot patch "size"');
  assertEquals(Object.getOwnPropertyNames(target), []);
});
