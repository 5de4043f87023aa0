import { assertEquals } from "../../../../lib/testing/assert.ts";
import { lagTrend, unchangedSince } from "./progress.ts";

Deno.test("unchangedSince: repeated commits of the same offset are not progress", () => {
  const commits = [[110, 4], [120, 7], [130, 7]].map(([time, offset]) => ({ time, offset }));
  const history = { since: 100, byPartition: new Map([["t-0", commits]]) };
  assertEquals(unchangedSince(history, "t-0", 7), 120);
  assertEquals(unchangedSince(history, "t-0", 9), null);
  assertEquals(unchangedSince(history, "t-1", 7), 100);
});

Deno.test("lagTrend: a group that keeps up is steady, and an idle one is growing", () => {
  assertEquals(lagTrend("growing", 4), "steady");
  assertEquals(lagTrend(null, 4), null);
  assertEquals(lagTrend("steady", 7_200, true), "growing");
  assertEquals(lagTrend("shrinking", 7_200), "shrinking");
});
