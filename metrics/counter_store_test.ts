import { assertEquals } from "../lib/testing/assert.ts";
import { CounterStore } from "./counter_store.ts";

Deno.test("CounterStore: slots keep their values when the array grows", () => {
  const store = new CounterStore();
  const first = store.allocate(3);
  store.values[first + 2] = 7;
  const capacity = store.values.length;
  const large = store.allocate(capacity);
  store.values[large + capacity - 1] = 8;
  assertEquals([store.values[first + 2], store.values[large + capacity - 1]], [7, 8]);
});

Deno.test("CounterStore: released slots are zeroed and reused", () => {
  const store = new CounterStore();
  const at = store.allocate(3);
  const other = store.allocate(3);
  store.values[at + 1] = 5;
  store.values[other] = 6;
  store.release(at, 3);
  assertEquals(store.allocate(2) === at, false, "a range of a different length is not reused");
  assertEquals(store.allocate(3), at);
  assertEquals([...store.values.subarray(at, at + 3)], [0, 0, 0]);
  assertEquals(store.values[other], 6);
});
