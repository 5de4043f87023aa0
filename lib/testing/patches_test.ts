import { assertEquals, assertThrows } from "./assert.ts";
import { assertDetected, replace } from "./patches.ts";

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

Deno.test("assertDetected() accepts a failed check and rejects a check that passed", () => {
  assertDetected(new Error("a committed record is lost", { cause: new RangeError("offset 5") }));
  assertThrows(() => assertDetected(null), Error, "was not detected");
});

Deno.test("assertDetected() rejects a TypeError or ReferenceError, even as a cause", () => {
  for (const crash of [new TypeError("stale"), new ReferenceError("stale")]) {
    for (const failure of [crash, new Error("invariant violated", { cause: crash })]) {
      assertThrows(() => assertDetected(failure), Error, "crashed instead of failing a check");
    }
  }
});
