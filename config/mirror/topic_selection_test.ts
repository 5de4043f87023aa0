import { assertEquals } from "../../lib/testing/assert.ts";
import { groupSelector, principalSelector, topicSelector } from "./topic_selection.ts";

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

Deno.test("groupSelector() matches whole IDs, and an exclusion overrides an inclusion", () => {
  const ids = ["a", "ab", "ba"];
  assertEquals(ids.filter(groupSelector({})), ids);
  assertEquals(ids.filter(groupSelector({ includeGroups: "a.*", excludeGroups: "a" })), ["ab"]);
});

Deno.test("principalSelector() selects a DENY for all users unless it is excluded", () => {
  const isSelected = principalSelector({ includePrincipals: "a" });
  const principals = ["User:a", "User:ab", "User:*"];
  assertEquals(principals.filter((each) => isSelected(each, false)), ["User:a"]);
  assertEquals(principals.filter((each) => isSelected(each, true)), ["User:a", "User:*"]);
  assertEquals(principalSelector({ excludePrincipals: "[*]" })("User:*", true), false);
});
