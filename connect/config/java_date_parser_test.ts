import { systemClock } from "../../lib/async/clock.ts";
import { assertEquals, assertThrows } from "../../lib/testing/assert.ts";
import { InvalidValue } from "./config_def.ts";
import { dateParser } from "./java_date_parser.ts";

const clock = { ...systemClock, now: () => Date.UTC(2026, 5, 15) };

Deno.test("dateParser: a two-digit year is within the century that started 80 years ago", () => {
  assertEquals(
    ["460701", "460601", "990101", "000101"].map(dateParser("yyMMdd", clock)),
    ["1946-07-01", "2046-06-01", "1999-01-01", "2000-01-01"].map((day) => BigInt(Date.parse(day))),
  );
});

Deno.test("dateParser: rejects week-based letters and ambiguous zone names", () => {
  assertThrows(() => dateParser("YYYY-MM-dd", clock), InvalidValue, "yyyy");
  assertEquals(["01 UTC", "01 GMT+1:00", "01 CST"].map(dateParser("HH z", clock)), [
    3_600_000n,
    0n,
    null,
  ]);
});
