import { assertEquals } from "../lib/testing/assert.ts";
import { Numbers } from "./numbers.ts";

Deno.test("numbers: places keep their values when the array grows", () => {
  const numbers = new Numbers();
  const first = numbers.take(3);
  numbers.values[first + 2] = 7;
  const capacity = numbers.values.length;
  const large = numbers.take(capacity);
  numbers.values[large + capacity - 1] = 8;
  assertEquals([numbers.values[first + 2], numbers.values[large + capacity - 1]], [7, 8]);
});

Deno.test("numbers: what is given back is used again, from 0", () => {
  const numbers = new Numbers();
  const at = numbers.take(3);
  const other = numbers.take(3);
  numbers.values[at + 1] = 5;
  numbers.values[other] = 6;
  numbers.giveBack(at, 3);
  assertEquals(numbers.take(2) === at, false, "another number of places");
  assertEquals(numbers.take(3), at);
  assertEquals([...numbers.values.subarray(at, at + 3)], [0, 0, 0]);
  assertEquals(numbers.values[other], 6);
});
