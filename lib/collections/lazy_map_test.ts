import { assertEquals } from "../testing/assert.ts";
import { LazyMap } from "./lazy_map.ts";

Deno.test("LazyMap: keeps entries in insertion order", () => {
  const map = new LazyMap<string, number>();
  const empty = map.all;
  assertEquals([map.get("a"), empty.size], [undefined, 0]);
  map.delete("a");
  map.clear();
  map.set("b", 1);
  map.set("a", 2);
  map.set("b", 3);
  assertEquals([map.get("b"), [...map.all]], [3, [["b", 3], ["a", 2]]]);
  assertEquals([empty.size, new LazyMap().all.size], [0, 0], "other instances stay empty");
  map.delete("b");
  assertEquals([...map.all.keys()], ["a"]);
  map.clear();
  assertEquals([map.get("a"), map.all.size], [undefined, 0]);
});

Deno.test("LazyMap: entries can be deleted during iteration", () => {
  const map = new LazyMap<number, number>();
  for (let i = 0; i < 5; i++) map.set(i, i);
  for (const key of map.all.keys()) if (key % 2 === 0) map.delete(key);
  assertEquals([...map.all.keys()], [1, 3]);
});
