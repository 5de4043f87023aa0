import { assertEquals } from "../lib/testing/assert.ts";
import { Numbers } from "./numbers.ts";

Deno.test("CounterStore: slots keep their values when the array grows", () => {
  const store = new Numbers();
  const first = store.take(3);
  store.values[first + 2] = 7;
  const capacity = store.values.length;
  const large = store.take(capacity);
  store.values[large + capacity - 1] = 8;
  assertEquals([store.values[first + 2], store.values[large + capacity - 1]], [7, 8]);
});

Deno.test("CounterStore: released slots are zeroed and reused", () => {
  const store = new Numbers();
  const at = store.take(3);
  const other = store.take(3);
  store.values[at + 1] = 5;
  store.values[other] = 6;
  store.giveBack(at, 3);
  assertEquals(store.take(2) === at, false, "a range of a different length is not reused");
  assertEquals(store.take(3), at);
  assertEquals([...store.values.subarray(at, at + 3)], [0, 0, 0]);
  assertEquals(store.values[other], 6);
});
