import { assertEquals, assertThrows } from "../lib/testing/assert.ts";
import { ArgumentError } from "../lib/text/args.ts";
import { timestamp } from "./command.ts";

const NOW_MS = 1_700_000_000_000;

Deno.test("timestamp() accepts absolute times and times relative to now", () => {
  const cases = [
    ["0", 0],
    ["2023-11-14T22:13:20Z", NOW_MS],
    ["now", NOW_MS],
    ["-1h30m", NOW_MS - 5_400_000],
    ["+10s", NOW_MS + 10_000],
  ] as const;
  for (const [text, expected] of cases) assertEquals(timestamp(text, "time", NOW_MS), expected);
});

Deno.test("timestamp() rejects text that is not a time instead of guessing a date", () => {
  for (const text of ["-5", "1h", "5 min", "1.5", "2000 ms", "-9999w", "1969-01-01", "yesterday"]) {
    assertThrows(() => timestamp(text, "time", NOW_MS), ArgumentError, "not a valid time");
  }
});
