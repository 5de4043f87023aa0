import { assertEquals } from "../../lib/testing/assert.ts";
import { topicSelector } from "./topic_selection.ts";

Deno.test("topicSelector() matches whole names, and never selects a cluster's own state", () => {
  const names = [
    "a",
    "ab",
    "_schemas",
    "__app",
    "_confluent-x",
    "__consumer_offsets",
    "__takhin_connect_configs",
  ];
  const select = (include: string | null, exclude: string | null = null): string[] =>
    names.filter(topicSelector({ include, exclude }));
  assertEquals(select(null), ["a", "ab", "_schemas"]);
  assertEquals(select(".*"), select(null));
  assertEquals(select(null, "a"), ["ab", "_schemas"]);
  assertEquals(select("a|__.*"), ["a", "__app"]);
});
