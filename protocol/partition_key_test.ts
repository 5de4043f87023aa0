import { assertEquals } from "../lib/testing/assert.ts";
import { partitionKey } from "./partition_key.ts";

Deno.test("partitionKey: partitions that share a cache slot have different keys", () => {
  const all = ["abc", "abd", ""].flatMap((id) => [0, 1024, -1024].map((index) => ({ id, index })));
  for (const { id, index } of all.flatMap((first) => all.flatMap((next) => [first, next]))) {
    assertEquals(partitionKey(id, index), `${id}/${index}`);
  }
});
