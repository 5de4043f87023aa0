import { assertEquals } from "../testing/assert.ts";
import { SeededRandom } from "../testing/seeded_random.ts";
import { MinHeap } from "./min_heap.ts";

Deno.test("min heap: pop() returns the smallest item after any pushes and pops", () => {
  const random = new SeededRandom(1);
  const ascending = (a: number, b: number) => a - b;
  const items = [...random.bytes(20)];
  const heap = new MinHeap(items, ascending);
  for (const value of random.bytes(2_000)) {
    if (random.fraction() < 0.5) {
      heap.push(value);
      items.push(value);
    } else assertEquals(heap.pop(), items.sort(ascending).shift());
  }
});
