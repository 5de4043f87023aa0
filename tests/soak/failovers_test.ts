import { assertEquals } from "../../lib/testing/assert.ts";
import { ELECTIONS_MAX, isEarlyFailover, problemsOf } from "./failovers.ts";

const LINES = [
  { isEarly: true, message: "detected a slow broker" },
  { isEarly: true, message: "moved leadership away from a slow broker" },
  { isEarly: true, message: "bypassed an unresponsive broker" },
  { isEarly: true, message: "fenced broker", why: "an unknown reason" },
  { isEarly: false, message: "fenced broker", why: "broker session timed out" },
  { isEarly: false, message: "takhin is ready" },
];

Deno.test("isEarlyFailover() reports demotions, and fences before the session timeout", () => {
  for (const { isEarly, ...line } of LINES) {
    assertEquals(isEarlyFailover({ level: "warn", ...line }), isEarly, JSON.stringify(line));
  }
});

Deno.test("problemsOf() reports every early failover, and the elections above the limit", () => {
  const earlyFailovers = [{ level: "warn", message: "detected a slow broker" }];
  const elections = new Map([["a-0", ELECTIONS_MAX], ["a-1", ELECTIONS_MAX + 1]]);

  assertEquals(problemsOf({ earlyFailovers, elections }), [
    'failover without a fault: {"level":"warn","message":"detected a slow broker"}',
    "a-1 moved 3 times (limit: 2)",
  ]);
});
