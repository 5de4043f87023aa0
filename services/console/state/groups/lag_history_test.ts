import { assertEquals } from "../../../../lib/testing/assert.ts";
import { lagAtTime } from "./lag_history.ts";

const committed = [
  ["a-0", { topic: "a", partition: 0, offset: 90 }],
  ["a-1", { topic: "a", partition: 1, offset: 10 }],
] as const;
const ends = new Map([["a", [100, 12]]]);

Deno.test("lag history: uses the last commit before each time, or the current offset if it never changed", () => {
  const commits = {
    since: 0,
    byPartition: new Map([[
      "a-0",
      [{ time: 1_000, offset: 40 }, { time: 2_000, offset: 90 }],
    ]]),
  };
  const lagAt = (time: number) => lagAtTime(time, committed, commits, ends);
  assertEquals([999, 1_000, 1_999, 2_000].map(lagAt), [null, 62, 62, 12]);
});

Deno.test("lag history: a group without recent commits keeps its offsets back to the start of the history", () => {
  const commits = { since: 500, byPartition: new Map() };
  assertEquals(lagAtTime(499, committed, commits, ends), null);
  assertEquals(lagAtTime(500, committed, commits, ends), 12);
});

Deno.test("lag history: deleted offsets and deleted topics add no lag", () => {
  const commits = {
    since: 0,
    byPartition: new Map([["a-0", [{ time: 1, offset: 40 }, { time: 2, offset: null }]]]),
  };
  assertEquals(lagAtTime(2, committed, commits, ends), 2);
  assertEquals(lagAtTime(2, committed, commits, new Map()), 0);
});
