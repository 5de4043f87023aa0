import { assertEquals, assertThrows } from "../../../lib/testing/assert.ts";
import { allOf, overrideGetter, overrideMethod } from "./overrides.ts";

class Counter {
  readonly field = () => 0;

  private step(): number {
    return 1;
  }

  get next(): number {
    return this.step();
  }
}

Deno.test("overrides: a private method and a getter are replaced until the patch is undone", () => {
  const undo = allOf(
    overrideMethod(Counter.prototype, (counter) => counter["step"], () => () => 2),
    overrideGetter(Counter.prototype, (counter) => counter.next, (next) => 10 * next),
  )();
  assertEquals(new Counter().next, 20);
  undo();
  assertEquals(new Counter().next, 1);
});

Deno.test("overrides: a member that is not on the prototype is rejected", () => {
  const { prototype } = Counter;
  const field = overrideMethod(prototype, (counter) => counter.field, () => () => 1);
  assertThrows(field, Error, "cannot override Counter.field: no such method");
  const method = overrideGetter(prototype, (counter) => counter["step"], (step) => step);
  assertThrows(method, Error, "cannot override Counter.step: no such getter");
});
